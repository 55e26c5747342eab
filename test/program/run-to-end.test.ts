import { failureOf, runNow, shellStatus, startProgram } from '../../src/program/run-to-end';

test('runNow gives the exit code and both outputs, and no input', () => {
  const ended = runNow(['sh', '-c', 'cat; echo out; echo err >&2; exit 3']);
  expect(ended).toEqual({ exitCode: 3, stdout: 'out\n', stderr: 'err\n' });
  expect(runNow(['sh', '-c', 'kill -9 $$'])).toMatchObject({ exitCode: 128, signal: 'SIGKILL' });
  expect(runNow(['/no/such/program'])).toMatchObject({
    exitCode: 128,
    stdout: '',
    error: { code: 'ENOENT' },
  });
});

test.each([
  ['sh', 'echo warning >&2', undefined],
  ['sh', 'echo reason >&2; exit 1', 'reason'],
  ['sh', 'kill -9 $$', 'it was ended by SIGKILL'],
  ['/no/such/program', '', 'it could not be started (spawn /no/such/program ENOENT)'],
])('failureOf %s -c "%s"', async (program, script, wanted) => {
  expect(await failureOf(startProgram([program, '-c', script], {}), 'it')).toBe(wanted);
});

test('shellStatus is the exit code, or 128 plus the signal', async () => {
  const exits = ['exit 0', 'exit 3', 'kill $$'].map((script) => startProgram(['sh', '-c', script], {}).ended);
  expect((await Promise.all(exits)).map(shellStatus)).toEqual([0, 3, 143]);
});
