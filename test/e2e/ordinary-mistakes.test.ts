/** Ordinary mistakes with `why` and with labs are answered in a sentence that leads on. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { programDirectory } from '../../src/lab/lab-host';

const home = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-m-'));
const directory = path.join(home, 'udrbd/labs/new1');

function run(
  line: string,
  more: NodeJS.ProcessEnv = {},
): { readonly status: number | null; readonly stderr: string } {
  const [program = '', ...words] = line.split(' ');
  const env = { ...process.env, XDG_STATE_HOME: home, UDRBD_LAB: '', ...more };
  const { status, stderr } = spawnSync(path.join(programDirectory(), program), words, {
    env,
    encoding: 'utf8',
  });
  return { status, stderr };
}
const refused = (text: string): object => ({ status: 1, stderr: expect.stringContaining(text) });

beforeAll(() => expect(run('udrbd lab up new1 --resources 2').status).toBe(0));
afterAll(() => {
  run('udrbd lab down new1');
  fs.rmSync(home, { recursive: true });
});

test.each(['why', 'why --cluster', 'status --short'])('%s in a run directory that is not safe', (words) => {
  const open = path.join(home, 'open');
  fs.mkdirSync(open, { recursive: true });
  fs.chmodSync(open, 0o777);
  fs.writeFileSync(path.join(open, 'control.sock'), '');
  const answer = run(`drbdadm ${words}`, { UDRBD_RUN_DIR: open });
  expect(answer).toEqual(refused('may be written to by others'));
  expect(answer.stderr).not.toContain('    at ');
});

test.each(['status', 'kill alpha', 'status new2'])(
  'lab %s misses its lab, and another one is up',
  (words) => {
    expect(run(`udrbd lab ${words}`)).toEqual(refused("There is the lab 'new1': choose with --lab NAME."));
  },
);

test('a host that is up is started', () => {
  expect(run('udrbd lab start --lab new1 alpha')).toEqual(refused('alpha is up already'));
});

test('a host that is up is continued', () => {
  expect(run('udrbd lab continue --lab new1 alpha')).toEqual(refused('alpha is not stopped'));
});

test('--check names the resource', () => {
  expect(run('udrbd lab exec --lab new1 alpha -- drbdadm detach r1').status).toBe(0);
  expect(run('udrbd lab status new1 --check')).toEqual(refused('alpha: r1: no disk'));
});

test('--check names the resource whose configured peer does not run', () => {
  expect(run('udrbd lab exec --lab new1 beta -- drbdadm del-peer r0').status).toBe(0);
  expect(run('udrbd lab status new1 --check').stderr).toMatch(/beta: r0: .*alpha missing/);
});

test('a lab that others can write to is not used', () => {
  const file = path.join(directory, 'lab.json');
  fs.chmodSync(file, 0o666);
  const answer = run(`udrbd lab exec --dir ${directory} alpha -- true`);
  fs.chmodSync(file, 0o600);
  expect(answer).toEqual(refused('is not yours'));
});
