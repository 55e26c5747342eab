/** A kernel DRBD 9 and we are of one generation, and blocks are marked: they are brought over, though a kernel forgets such marks. */
import fs from 'node:fs';
import path from 'node:path';
import { BASIS_TAG } from '../../src/metadata/superblock-flags';
import { until } from '../until';
import { onKernel } from './kernel-host';
import { Pair } from './pair';

const kernel = onKernel('marked blocks with a kernel peer');
let pair: Pair;
beforeAll(async () => {
  if (kernel.lab !== undefined) pair = await Pair.start(kernel.lab);
});
afterAll(async () => {
  if (kernel.lab !== undefined) await pair.end();
});

const ourMarks = async (): Promise<number> =>
  Number(/out-of-sync:(\d+)/.exec(await pair.ours.setup('status', 'r0', '--verbose', '--statistics'))?.[1]);

async function verifyWithDifferences(): Promise<void> {
  await pair.kernel.sh(
    'dd if=/dev/urandom of=/dev/vda bs=4k seek=100 count=3 conv=notrunc,fsync 2>/dev/null; drbdsetup verify r0 0 0',
  );
  await until(
    () => `three blocks to be found\n${pair.tail()}`,
    async () => (await ourMarks()) === 12,
  );
  await pair.ours.setup('wait-sync-volume', 'r0', '1', '0');
}
async function untilSame(): Promise<void> {
  await until(
    () => `the same data and no marks\n${pair.tail()}`,
    async () => (await ourMarks()) === 0 && (await pair.difference()) === undefined,
    60_000,
  );
  await pair.untilDisks('UpToDate', 'UpToDate');
}

for (const primary of ['nobody', 'the kernel', 'ours'])
  kernel.test(`what a verify found is synced when both connect again, ${primary} being Primary`, async () => {
    await pair.ready({ net: ['--verify-alg=sha1'] });
    if (primary === 'the kernel') await pair.kernel.sh('drbdsetup primary r0');
    if (primary === 'ours') await pair.ours.setup('primary', 'r0');
    await verifyWithDifferences();
    await pair.ours.setup('disconnect', 'r0', '1');
    await pair.kernel.ask('drbdsetup disconnect r0 0; drbdsetup connect r0 0');
    await pair.ours.setup('connect', 'r0', '1', ...(primary === 'nobody' ? ['--discard-my-data'] : []));
    await untilSame();
  });

for (const primary of ['nobody', 'the kernel'])
  kernel.test(`only the kernel has marks, ${primary} being Primary`, async () => {
    await pair.ready({ net: ['--verify-alg=sha1'] });
    if (primary === 'the kernel') await pair.kernel.sh('drbdsetup primary r0');
    await verifyWithDifferences();
    await pair.ours.setup('down', 'r0');
    await forgetOurMarks();
    await pair.oursUp({ net: ['--verify-alg=sha1'] });
    await pair.kernel.ask('drbdsetup connect r0 0');
    await pair.untilConnected();
    await untilSame();
    expect(pair.ours.log()).toContain('Peer has marked 3 blocks for us');
  });

kernel.test("a kernel attaches a disk that has udrbd's hash in its peer flags, and keeps it", async () => {
  const meta = 'drbdmeta --force 0 v09 /dev/vda internal';
  const flagsOfOurSlot = `${meta} dump-md | sed -n '/^peer.0/,/}/s/.*flags 0x\\(.*\\);/\\1/p'`;
  const down = `drbdsetup down r0; ${meta} apply-al`;
  await pair.ready();
  await pair.kernel.sh(`${down}
    ${meta} dump-md | sed '/^peer.0/,/}/s/flags 0x.*;/flags 0x7fff0010;/' >/tmp/dump
    ${meta} restore-md /tmp/dump`);
  await pair.ours.setup('primary', 'r0');
  await pair.ours.write([7]);
  await pair.kernelUp();
  await pair.untilConnected();
  await untilSame();
  expect(pair.ours.log()).toContain('will sync 4 KB');
  await pair.kernel.sh(down);
  expect(parseInt(await pair.kernel.sh(flagsOfOurSlot), 16) & BASIS_TAG).toBe(BASIS_TAG);
});

async function forgetOurMarks(): Promise<void> {
  const { ours, directory } = pair;
  const words = ['0', 'v09', ours.disk, 'internal'];
  await ours.ask('drbdmeta', ...words, 'apply-al');
  const dump = await ours.ask('drbdmeta', ...words, 'dump-md');
  const file = path.join(directory, 'without-marks.txt');
  const clean = dump.stdout.replace(/^bitmap\[\d+\] \{[^}]*\}/gm, (slot) =>
    slot.replace(/0x[0-9a-f]+/gi, '0x0000000000000000'),
  );
  // What a verify has found is among udrbd's own records, which a dump keeps in comments.
  fs.writeFileSync(file, clean.replace(/^# udrbd-bytes .*\n/gm, ''));
  await ours.ask('drbdmeta', '--force', ...words, 'wipe-md');
  const { status, stderr } = await ours.ask('drbdmeta', '--force', ...words, 'restore-md', file);
  if (status !== 0) throw new Error(`restore-md: ${status} ${stderr}`);
}

kernel.test(
  'our host stops answering again and again when a resync has ended under a steady writer',
  async () => {
    const net = ['--timeout=30', '--ko-count=1'];
    await pair.ready({ net });
    await pair.kernel.sh('drbdsetup primary r0');
    await pair.ours.kill();
    await pair.kernel.sh('dd if=/dev/urandom of=/dev/drbd0 bs=4k seek=2000 count=1 oflag=direct 2>/dev/null');
    await pair.kernel.sh(`cat >/tmp/writer <<'END'
while [ ! -e /tmp/enough ]; do
  dd if=/dev/urandom of=/dev/drbd0 bs=4k seek=$((RANDOM % 1024)) count=4 oflag=direct 2>/dev/null
done
touch /tmp/ended
END
rm -f /tmp/enough /tmp/ended; setsid sh /tmp/writer >/dev/null 2>&1 </dev/null &`);
    await pair.oursUp({ net });
    for (let round = 0; round < 3; round++) {
      await pair.untilDisks('UpToDate', 'UpToDate', 60_000);
      const pid = pair.ours.daemonPid();
      process.kill(pid, 'SIGSTOP');
      await new Promise((resolve) => setTimeout(resolve, 5000));
      process.kill(pid, 'SIGCONT');
    }
    await pair.kernel.sh('touch /tmp/enough; while [ ! -e /tmp/ended ]; do sleep 0.1; done');
    await pair.untilConnected();
    await untilSame();
  },
);
