/** The shell scripts of the Debian package, with stand-ins for what they call. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

const packaging = path.join(__dirname, '../../packaging');
const text = (name: string): string => fs.readFileSync(path.join(packaging, name), 'utf8');
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-scripts-'));
afterAll(() => fs.rmSync(folder, { recursive: true }));

test("drbd-reactor's stop command demotes by force when the device is held open", () => {
  const standIn = '#!/bin/sh\necho "$*"\n[ "$2" = --force=yes ] || exit 11\n';
  fs.writeFileSync(`${folder}/drbdsetup`, standIn, { mode: 0o755 });
  const shim = text('drbd-service-shim.sh').replaceAll('/usr/bin/', `${folder}/`);
  const call = (verb: string): unknown =>
    spawnSync('sh', ['-c', shim, 'shim', verb, 'r0'], { encoding: 'utf8' });
  expect(call('secondary')).toMatchObject({ status: 11, stdout: 'secondary r0\n' });
  expect(call('secondary-secondary-force')).toMatchObject({
    status: 0,
    stdout: 'secondary r0\nsecondary --force=yes r0\n',
  });
  for (const name of ['scripts/drbd-service-shim.sh', 'drbd-demote-or-escalate@.service'])
    expect(text('debian/diverted')).toContain(name);
  expect(text('systemd/drbd-promote@.service')).toContain('OnFailureJobMode=replace-irreversibly');
});

test('after a restart of the network, only the peers that were not StandAlone are connected again', () => {
  const peer = (id: number, state: string): string =>
    `echo exists connection name:r0 peer-node-id:${id} conn-name:n connection:${state} role:Unknown`;
  const standIn = `#!/bin/sh\n[ "$1" = events2 ] || exec echo "$*"\n${peer(1, 'StandAlone')}\n${peer(2, 'Connected')}\n`;
  fs.writeFileSync(`${folder}/drbdsetup`, standIn, { mode: 0o755 });
  const shim = text('drbd-service-shim.sh').replaceAll('/usr/bin/', `${folder}/`);
  const env = { ...process.env, UDRBD_RUN_DIR: folder };
  const calls = ['disconnect', 'reconnect', 'reconnect'].map((verb) =>
    spawnSync('sh', ['-c', shim, 'shim', `graceful-${verb}`], { encoding: 'utf8', env }),
  );
  expect(calls).toMatchObject(
    ['disconnect r0 2\n', 'connect r0 2\n', ''].map((stdout) => ({ status: 0, stdout })),
  );
});

test('prerm leaves alone a process that a stale pid file names', async () => {
  const other = spawn('cat');
  const ended = once(other, 'exit');
  fs.writeFileSync(`${folder}/drbdd.pid`, `${other.pid}\n`);
  const prerm = text('debian/prerm').replace(/\/run\/udrbd|\/run\/systemd|\/usr\/lib\/udrbd/g, folder);
  expect(spawnSync('sh', ['-c', prerm, 'prerm', 'remove']).status).toBe(0);
  other.stdin.end();
  expect(await ended).toEqual([0, null]);
});
