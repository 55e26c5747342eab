/** What commands say goes into logs and questions: secrets do not. What peers say is text there, not a command. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { DaemonLog } from '../../src/daemon/logs/daemon-log';
import { plainName } from '../../src/engine/connection/agree';

const SECRET = 'hunter2 and more';
const launcher = path.resolve(__dirname, '../../bin/drbdadm');
let folder: string;
beforeEach(() => (folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-secrets-'))));
afterEach(() => fs.rmSync(folder, { recursive: true, force: true }));

const good = `resource r0 {
  net { cram-hmac-alg sha256; shared-secret "${SECRET}"; }
  on alpha { device minor 0; disk none; address 127.0.0.1:7000; }
  on beta { device minor 0; disk none; address 127.0.0.2:7000; }
}
`;
function drbdadm(text: string, ...words: readonly string[]): string {
  const file = path.join(folder, 'drbd.conf');
  fs.writeFileSync(file, text);
  const env = { PATH: process.env.PATH, UDRBD_RUN_DIR: folder, __DRBD_NODE__: 'alpha' };
  const { stdout, stderr } = spawnSync(launcher, ['-c', file, ...words], { env, encoding: 'utf8' });
  return stdout + stderr;
}

test.each([
  ['an unknown option beside it', good.replace('cram-hmac-alg', 'cram-hmc-alg'), 'cram-hmc-alg'],
  ['a misspelt keyword', good.replace('shared-secret', 'shared-secert'), 'shared-secert'],
  ['a semicolon that is missing', good.replace(`${SECRET}";`, `${SECRET}"`), "got '}'"],
  ['a quotation mark that is missing', good.replace(`${SECRET}"`, SECRET), 'Unterminated'],
  ['no quotation marks', good.replace(`"${SECRET}"`, SECRET), "';' expected"],
  ['a value in the next line', good.replace('secret "', 'secret\n"').replace('";', '" x;'), "got 'x'"],
])('a syntax error shows no secret: %s', (_, text, says) => {
  for (const words of [['dump'], ['check']]) {
    const said = drbdadm(text, ...words);
    expect(said).toContain(says);
    expect(said).toContain('*');
    expect(said).not.toMatch(/hunter2|and more/);
  }
});

test('nor does the command line of a step that failed; a dry run does', () => {
  const tool = path.join(folder, 'fails');
  fs.writeFileSync(tool, '#!/bin/sh\nexit 10\n', { mode: 0o755 });
  const failed = drbdadm(good, `--drbdsetup=${tool}`, 'new-peer', 'r0');
  expect(failed).toMatch(/Command '.*--shared-secret=\*\*\*.*' terminated with exit code 10/);
  expect(failed).not.toContain('hunter2');
  expect(drbdadm(good, '-d', 'new-peer', 'r0')).toContain('hunter2');
});

test('names that a peer sends are neither longer nor more than text', () => {
  expect(plainName('crc32c')).toBe('crc32c');
  expect(plainName('\u001b]0;x\u0007\n\u009bm\u00e9')).toBe('?]0;x???m?');
});

test('no line of the log is a command for a terminal', async () => {
  const file = path.join(folder, 'log');
  const log = new DaemonLog({ file, toStandardError: false, verbose: false, clock: () => 0 });
  log.write('info', 'a\u001b[2J\tb\u009b');
  await log.written(60_000);
  expect(fs.readFileSync(file, 'utf8')).toBe('1970-01-01T00:00:00.000Z info: a\\x1b[2J\tb\\x9b\n');
});
