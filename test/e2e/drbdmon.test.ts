/** `drbdmon` of the package: LINBIT's where there is one, else our overview. Neither hides the other, nor asks it in turn. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { copiesMounts } from '../mount-turns';

copiesMounts();

const programs = path.resolve(__dirname, '../../bin');
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-drbdmon-'));
afterAll(() => fs.rmSync(folder, { recursive: true }));

/** As npm links it, in a folder that comes first. */
const linked = path.join(folder, 'npm');
beforeAll(() => {
  fs.mkdirSync(linked);
  fs.symlinkSync(path.join(programs, 'drbdmon'), path.join(linked, 'drbdmon'));
});

const mayMount = spawnSync('unshare', ['-r', '-m', 'true']).status === 0;
if (!mayMount) process.stderr.write('SKIPPED: no mount namespaces: drbdmon without that of LINBIT\n');

/** Where the system has no drbdmon of its own. */
function run(...folders: readonly string[]): string {
  const hide = 'for f in /usr/sbin/drbdmon /sbin/drbdmon; do [ ! -f $f ] || mount --bind /dev/null $f; done';
  const words = ['-r', '-m', 'sh', '-c', `${hide}; drbdmon --freqlmt 1s`];
  const env = { ...process.env, PATH: [...folders, process.env.PATH].join(':') };
  const { stdout, stderr } = spawnSync('unshare', words, { env, encoding: 'utf8' });
  return stdout + stderr;
}

(mayMount ? test : test.skip)('what drbdmon starts', () => {
  const other = path.join(folder, 'other');
  fs.mkdirSync(other);
  fs.writeFileSync(path.join(other, 'drbdmon'), '#!/bin/sh\necho "the other one: $*"\n', { mode: 0o755 });
  expect(run(linked, other)).toBe('the other one: --freqlmt 1s\n');
  expect(run(other, linked)).toBe('the other one: --freqlmt 1s\n');
  expect(run(linked, programs)).toMatch(/drbdadm top/);
});
