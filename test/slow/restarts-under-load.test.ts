/** fio verifies a mounted ext4 while the daemon is reloaded and killed. UDRBD_RESTARTS: how often each (`npm run suite restarts`). */
import fs from 'node:fs';
import { DeviceLab, oldKernel, testWith } from '../e2e/device-lab';
import { until } from '../until';

const ROUNDS = Number(process.env.UDRBD_RESTARTS ?? 3);
const onMachine = testWith('restarts under load', ['fio', 'mkfs.ext4', 'e2fsck'], oldKernel());

const FIO = [
  'fio --directory=mnt --size=8M --rw=randwrite --verify=crc32c --verify_fatal=1 --verify_state_save=0',
  '--name=direct --direct=1 --ioengine=libaio --iodepth=16 --bs=4k --verify_backlog=64 --rate_iops=4000',
  '--name=large --direct=1 --ioengine=libaio --iodepth=4 --bs=512k --rate=16M',
  '--name=buffered --bs=16k --fsync=16 --rate_iops=1000',
].join(' ');

/** Passes of fio, each with its verification, until the file `stop` is there. */
const LOAD = `until [ -e stop ]; do ${FIO} >fio.out 2>&1 || { cat fio.out; exit 1; }; echo >>passes; done`;

/** Milliseconds from each hand-over to the moment that I/O goes on. */
function pausesIn(log: string): readonly number[] {
  const pairs = log.matchAll(/^(\S+) notice: drbdd hands over[^]*?^(\S+) notice: drbd r0: Goes on/gm);
  return [...pairs].map(([, from = '', to = '']) => Date.parse(to) - Date.parse(from)).sort((a, b) => a - b);
}

onMachine(
  `${ROUNDS} reloads and ${ROUNDS} kills give no error, no promotion of the peer and no full sync`,
  () =>
    DeviceLab.run(
      '--size 96M --option ping-timeout=100 --option socket-check-timeout=5',
      async (lab) => {
        await lab.sh('mkfs.ext4 -q $A && mount $A mnt');
        const load = lab.attempt(LOAD);
        const resumed = (): number => lab.log('alpha').split('r0: Goes on').length - 1;
        const written = (): string => fs.readFileSync(`/sys/dev/block/${numbers}/stat`, 'utf8');
        const numbers = await lab.sh('stat -c %Hr:%Lr $A');
        const underLoad = (): Promise<void> => {
          const before = written();
          return until('I/O goes on', () => written() !== before);
        };
        try {
          for (let round = 1; round <= ROUNDS; round++) {
            await underLoad();
            await lab.sh('on alpha drbdd --reload');
            await underLoad();
            // The three ways to come back: by the supervisor, set up by a command, and started by one.
            const command = [undefined, 'drbdadm up r0', 'drbdd --detach'][round % 3];
            const kill = `kill -9 ${lab.daemon('alpha')}`;
            if (command === undefined) await lab.sh(kill);
            else
              await lab.sh(
                `touch lab/alpha/run/no-restart && ${kill} && flock lab/alpha/run true && on alpha ${command}`,
              );
            await until(
              'it goes on',
              () => resumed() === 2 * round || lab.log('alpha').includes('get I/O errors'),
            );
            expect(lab.log('alpha')).not.toContain('get I/O errors');
          }
        } finally {
          await lab.sh('touch stop');
        }
        expect(await load).toEqual({ failed: false, output: '' });
        await lab.sh('umount mnt');
        await lab.untilSays('on alpha drbdadm status', /^r0 role:Secondary\n.*\n.*\n +peer-disk:UpToDate/);
        await lab.sh('e2fsck -fn $A && cmp -n $(blockdev --getsize64 $A) lab/alpha/disk lab/beta/disk');
        expect(lab.log('beta')).not.toMatch(/role\( Secondary -> Primary|set-bitmap/);
        const pauses = pausesIn(lab.log('alpha'));
        expect(pauses).toHaveLength(ROUNDS);
        const passes = await lab.sh('wc -l <passes');
        process.stderr.write(
          `${ROUNDS} reloads and ${ROUNDS} kills in ${passes} passes of fio; pause of a reload: median ${pauses[ROUNDS >> 1]} ms, longest ${pauses.at(-1)} ms\n`,
        );
      },
      { UDRBD_RESTART_WAIT: '120' },
    ),
  120_000 + ROUNDS * 60_000,
);
