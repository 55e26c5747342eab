/** A Secondary refuses writers, and whoever holds a block device keeps its host Primary. */
import fs from 'node:fs';
import { DeviceLab, testWith } from './device-lab';
import { mountsFileSystems } from '../mount-turns';

mountsFileSystems();

const onMachine = testWith('holders of block devices', ['mkfs.ext4', 'mkfs.btrfs', 'addpart', 'losetup']);

onMachine('writes to a Secondary fail for the program, which waits once and is named', () =>
  DeviceLab.run('--size 16M --option auto-promote-timeout=5', async (lab) => {
    await lab.sh('head -c 1M /dev/urandom >image && on alpha drbdadm primary r0');
    await lab.untilSays('blockdev --getro $B', /1/);
    for (const writer of [
      'dd if=image of=$B',
      'cp image $B',
      'cat image >$B',
      'mkfs.ext4 -qF $B',
      'mount $B mnt',
    ])
      await lab.refused(writer);
    await lab.refused('cmp -n 1M image lab/beta/disk');
    expect(lab.log('beta').split('Auto-promote failed').length - 1).toBeLessThanOrEqual(2);
    expect(lab.log('beta')).toMatch(/Refused to let mkfs.ext4 \(pid \d+\) (read|write): alpha is Primary/);
    expect(lab.log('beta')).toMatch(/Refused to let mount \(pid \d+\) read: alpha is Primary/);
    expect((await lab.attempt('on beta drbdadm why r0')).output).toMatch(
      /mount \(pid \d+\) was not allowed to read/,
    );

    await lab.sh('on alpha drbdadm secondary r0');
    await lab.untilSays('blockdev --getro $B', /0/);
    await lab.sh('dd if=image of=$B conv=fsync && cmp -n 1M image lab/alpha/disk');
  }),
);

onMachine('a reader that holds on while a peer writes reads no stale page', () =>
  DeviceLab.run('--size 16M', async (lab) => {
    const reader = await fs.promises.open(`${lab.folder}/lab/beta/dev/drbd0`);
    const firstBytes = async (): Promise<string> =>
      (await reader.read(Buffer.alloc(3), 0, 3, 0)).buffer.toString();
    try {
      expect(await firstBytes()).toBe('\0\0\0');
      await lab.sh('on alpha drbdadm disconnect r0 && echo new | dd of=$A conv=fsync');
      await lab.untilSays('on alpha drbdadm role r0', /Secondary/);
      await lab.sh('on alpha drbdadm connect r0');
      await lab.untilLogged('beta', /disk\( Inconsistent -> UpToDate \) \[resync-finished/);
      await lab.untilSays('head -c 3 $B', /new/);
      expect(await firstBytes()).toBe('new');
    } finally {
      await reader.close();
    }
  }),
);

const partition =
  'IFS=: read major minor </sys/dev/block/$(stat -c %Hr:%Lr $A)/*p1/dev; mknod part b $major $minor';
const holders = [
  ['btrfs', 'mkfs.btrfs -q $A && mount $A mnt', ':'],
  [
    'a partition',
    `addpart $A 1 2048 65536 && ${partition} && mkfs.ext4 -q part && mount part mnt`,
    'delpart $A 1',
  ],
  [
    'a loop device on top',
    'mkfs.ext4 -qF -E offset=1048576 $A 32M && mount -o loop,offset=1048576 $A mnt',
    ':',
  ],
] as const;

onMachine('file systems that /proc does not connect with the device hold it, too', () =>
  DeviceLab.run('--size 128M', async (lab) => {
    for (const [, mount, undo] of holders) {
      await lab.sh(`${mount} && echo one >mnt/file && sync -f mnt`);
      const refusal = await lab.refused('on alpha drbdadm secondary r0');
      // The one who opened it first, mkfs, is gone.
      expect(refusal).toMatch(/held open.*opened by (mount|kernel) /s);
      await lab.refused('on beta drbdadm primary r0');
      await lab.sh('umount mnt');
      await lab.untilSays('on alpha drbdadm role r0', /Secondary/);
      await lab.untilSays(`${undo} && echo done`, /done/);
    }
  }),
);

onMachine(
  'an idle loop device on top is a writer by how it was set up, whatever its read-only flag says',
  () =>
    DeviceLab.run('--size 16M', async (lab) => {
      await lab.sh('on alpha drbdadm primary r0 && losetup -f --show $A >upper');
      try {
        await lab.sh('blockdev --setro $(cat upper)');
        expect(await lab.refused('on alpha drbdadm secondary r0')).toMatch(/held open.*opened by kernel /s);
      } finally {
        await lab.sh('blockdev --setrw $(cat upper) && losetup -d $(cat upper)');
      }
      await lab.sh('losetup -r -f --show $A >upper');
      try {
        await lab.sh('on alpha drbdadm secondary r0');
      } finally {
        await lab.sh('losetup -d $(cat upper)');
      }
    }),
);

onMachine('a program that opens /dev/loopN holds the device only if it stays', () =>
  DeviceLab.run(
    '--hosts 1 --size 16M',
    async (lab) => {
      const loop = '/dev/$(basename $(readlink /sys/dev/block/$(stat -c %Hr:%Lr $A)))';
      // As `losetup -f` does when the daemon has taken the free device first.
      const passing = `exec 3<>${loop}; sleep 0.5 & exec 3>&-`;
      await lab.sh(`on alpha drbdadm primary r0; ${passing}; on alpha drbdadm secondary r0`);
      await lab.sh(`${passing}; on alpha drbdadm down r0 && on alpha drbdadm up r0`);
      expect(lab.log('alpha')).not.toContain('auto-promote');
      const staying = `on alpha drbdadm primary r0; exec 3<>${loop}; on alpha drbdadm secondary r0 3>&-`;
      expect(await lab.refused(staying)).toMatch(/held open.*opened by bash /s);
    },
    { UDRBD_BLOCK_DRIVER: 'loop' },
  ),
);

onMachine(
  'every node is there after up while others ask for the state; lab down leaves no mount',
  async () => {
    let folder = '';
    await DeviceLab.run('--hosts 1 --volumes 4 --size 8M', async (lab) => {
      ({ folder } = lab);
      const monitor = lab.sh(
        `on alpha sh -c 'until [ -e stop ]; do drbdsetup show --json; done' >/dev/null 2>&1; :`,
      );
      const nodes = 'for n in 0 1 2 3; do test -b $UDRBD_DEVICE_DIR/drbd$n || exit; done';
      const rounds = await lab.attempt(
        `on alpha sh -ec 'for i in 1 2 3 4 5; do drbdadm down r0; drbdadm up r0; ${nodes}; done'`,
      );
      await lab.sh('touch stop');
      await monitor;
      expect(rounds).toEqual({ failed: false, output: '' });
      expect(lab.log('alpha')).not.toContain('there again');
      await lab.sh('on alpha with-proc-drbd cat /proc/drbd');
    });
    expect(fs.readFileSync('/proc/self/mountinfo', 'utf8')).not.toContain(folder);
  },
);
