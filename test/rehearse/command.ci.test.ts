import fs from 'node:fs';
import { folder, QUORUM, rehearse, reportFor, resourceText, udrbd } from './configurations';

const pair = resourceText(2, 0);

test('two nodes without quorum split when their link is cut, and the report says what to do', async () => {
  const report = await reportFor(pair, '--failures', '1');
  expect(Object.keys(report).slice(0, 3)).toEqual(['resource', 'verdict', 'cases']);
  expect(report).toMatchObject({
    exitCode: 1,
    resource: 'r0',
    verdict: { tolerates: 1, splitBrain: true, lostWrites: true },
  });
  expect(report.cases[0]).toMatchObject({
    history: ['cut alpha beta', 'heal alpha beta'],
    servedBy: ['alpha', 'beta'],
    prevention: { change: 'a diskless tiebreaker and quorum majority', remaining: [] },
  });
  expect(report.cases[0]?.operator).toContainEqual({
    node: 'beta',
    command: 'drbdadm connect --discard-my-data r0',
  });
  const failover = report.cases.find(({ serves }) => serves === 'after primary');
  expect(failover).toMatchObject({
    problems: [],
    history: ['power-off alpha', 'start alpha'],
    synced: 'activity log',
  });
  // ping-int and ping-timeout.
  expect(failover?.stallSeconds).toBeCloseTo(10.5, 0);
  expect(report.failOverSeconds).toBeCloseTo(10.5, 0);
});

test('--try shows the verdict with and without a change, and no handler is run', async () => {
  const text = resourceText(2, 0, 'handlers { fence-peer "touch fenced"; }');
  const { exitCode, stdout } = await rehearse(
    text,
    '--failures',
    '1',
    '--try',
    'fencing resource-and-stonith; ping-int 1; ping-timeout 20',
  );
  expect(stdout).toMatch(/Fail-over, DRBD's share: +up to [23](\.\d)? s \(before: up to 10\.\d s\)/);
  expect(stdout).toMatch(/Split brain: +no \(before: possible\)/);
  expect(exitCode).toBe(0);
  expect(fs.readdirSync(folder)).not.toContain('fenced');
});

test.each([
  ['a wrong file', 'resource r0 { nonsense; }', [], /conf:1: Parse error/],
  ['no resource', '', [], /has no resource/],
  ['an unknown resource', pair, ['r1'], /no resource 'r1'\. The resources are: r0/],
  ['an unknown volume', pair, ['r0/7'], /no volume 7/],
  ['no disk', resourceText(0, 2), [], /has a disk/],
  ['an option without effect', pair, ['--try', 'c-max-rate 1M'], /depends on these options only: quorum,/],
  ['a wrong value', pair, ['--try', 'protocol=D'], /Allowed values are: A \| B \| C/],
  ['a wrong number', pair, ['--failures', '0'], /Give 1 to 20/],
  ['days of work', resourceText(5, 0, QUORUM), ['--failures', '6'], /would take about [\d,]+ (days|years)/],
])('%s: status 2 and the reason', async (_, text, words, reason) => {
  const { exitCode, stdout, stderr } = await rehearse(text, ...words);
  expect(stderr).toMatch(reason);
  expect([exitCode, stdout]).toEqual([2, '']);
});
test('a file that is not there', async () => {
  expect(await udrbd('rehearse', '--config', 'missing.conf')).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('missing.conf'),
  });
});

test.each(['--format=html', '--script=1'])('%s shows no secret', async (flag) => {
  const text = resourceText(2, 0, 'net { cram-hmac-alg sha256; shared-secret "not-for-everybody"; }');
  const { stdout, stderr } = await rehearse(text, '--failures', '1', flag);
  expect(stdout).toContain('alpha');
  expect(stdout + stderr).not.toContain('not-for-everybody');
});
