/** Root's daemon with its default directories, in namespaces that have their own /run, /var/lib, /dev and network. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { testWith } from './device-lab';

const canUnshare = spawnSync('unshare', ['-mn', 'true']).status === 0;
const onHost = testWith('a default host', ['setpriv', 'ip'], canUnshare ? undefined : 'no namespaces');

const HOST = `set -e
mkdir clone dev; mount --bind "$CLONE" clone
mount -t tmpfs -o mode=755 run /run; mkdir /run/lock; mount -t tmpfs -o mode=755 lib /var/lib; ip link set lo up
mount -t tmpfs -o mode=755,dev dev dev; mkdir dev/shm
for name in null zero random urandom fd stdin stdout stderr $DEVICES; do cp -a /dev/$name dev/; done
mount --move dev /dev
export PATH=$PWD/clone/bin:$PATH UDRBD_CONFIG=$PWD/drbd.conf UDRBD_RESIDENT=no
truncate -s 16M disk
echo "resource r0 { device /dev/drbd0; disk \\"$PWD/disk\\"; meta-disk internal;
  on \\"$(uname -n)\\" { node-id 0; address 127.0.0.1:7788; } }" >drbd.conf
stop() { pid=$(cat /run/udrbd/drbdd.pid) && kill $pid && while [ -e /run/udrbd/drbdd.pid ]; do sleep 0.1; done; }
trap 'stop 2>/dev/null' EXIT
as_user() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
drbdadm create-md r0 >/dev/null 2>&1
set +e; exec 2>&1
`;

function play(devices: string, script: string): string {
  const cwd = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-host-'));
  fs.chmodSync(cwd, 0o755);
  const env = { PATH: process.env.PATH, CLONE: path.resolve(__dirname, '../..'), DEVICES: devices };
  const words = ['-mn', '--propagation', 'private', 'bash', '--norc', '-c', HOST + script];
  const { stdout, stderr } = spawnSync('unshare', words, { cwd, env, encoding: 'utf8' });
  fs.rmSync(cwd, { recursive: true });
  return stdout + stderr;
}

onHost('without sudo, commands fail and say so; a container without /dev/fuse is told what it lacks', () => {
  const said = play(
    '',
    `drbdadm up r0; echo "up: $?"
    for words in 'down r0' status 'primary r0' 'why r0' 'why --check'; do
      as_user drbdadm $words 2>&1 | grep -c 'again with sudo' | xargs echo "$words:"
      as_user drbdadm $words 2>/dev/null >&2 && echo "$words succeeds"
    done
    as_user with-proc-drbd true`,
  );
  expect(said).toMatch(/\/dev\/drbd0 does not exist: \/dev\/fuse does not exist[^]*^up: 0$/m);
  expect(said).toContain(
    'down r0: 1\nstatus: 1\nprimary r0: 1\nwhy r0: 1\nwhy --check: 1\nwith-proc-drbd: only root',
  );
});

onHost(
  'a container that has no /dev/loopN gets its block device; the view of /proc ends after the daemon',
  () => {
    const said = play(
      'fuse loop-control',
      `drbdadm up r0; test -b /dev/drbd0 && echo device
    with-proc-drbd test -e /proc/drbd && echo view; stop
    timeout 60 sh -c 'while grep -q " /run/udrbd-proc/" /proc/mounts; do sleep 0.2; done' && echo gone`,
    );
    expect(said).toBe('device\nview\ngone\n');
  },
);

onHost('up fails if the block device cannot be created, and why says so', () => {
  const said = play(
    'fuse loop-control',
    'touch /dev/drbd0; drbdadm up r0; echo "up: $?"; drbdadm dstate r0; drbdadm why --check r0',
  );
  expect(said).toMatch(
    /\/dev\/drbd0 could not be created: .*not a block device[^]*^up: 1\nInconsistent\n[^]*\/dev\/drbd0 is missing/m,
  );
});
