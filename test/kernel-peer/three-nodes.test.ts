/** Two kernel DRBD 9 hosts and one of ours in one resource. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { NbdClient } from '../../src/lab/nbd-client';
import { INDEX_INTERNAL, superblockByte } from '../../src/metadata/layout';
import { decodeSuperblock09 } from '../../src/metadata/superblock-09';
import { DeviceFlag } from '../../src/metadata/superblock-flags';
import { onKernel } from './kernel-host';
import { Trio } from './trio';

const kernel = onKernel('three nodes, two of them kernels');
let trio: Trio;
beforeAll(async () => {
  if (kernel.lab !== undefined) trio = await Trio.start(kernel.lab);
}, 360_000);
afterAll(async () => {
  if (kernel.lab !== undefined) await trio.end();
});

/** The first kernel is Primary, and has been writing for two seconds. */
async function kernelWrites(): Promise<{ readonly ended: Promise<unknown> }> {
  await trio.kernel(1).sh('drbdsetup primary r0');
  const ended = trio
    .kernel(1)
    .sh('dd if=/dev/urandom of=/dev/drbd0 bs=4k count=4000 oflag=direct 2>/dev/null')
    .catch(() => undefined);
  await new Promise((resolve) => setTimeout(resolve, 2000));
  return { ended };
}
/** Flags of the superblock, as they are on our disk. */
function ownFlags(): number {
  const disk = fs.readFileSync(trio.ours.disk);
  return decodeSuperblock09(disk.subarray(superblockByte(disk.length, INDEX_INTERNAL))).flags;
}

kernel.test('each in turn is Primary, all get what it writes', async () => {
  await trio.ready();
  await trio.ours.setup('primary', 'r0');
  await trio.ours.write([1, 2, 300, 4085]);
  await trio.ours.setup('secondary', 'r0');
  for (const id of [1, 2])
    await trio.kernel(id).sh(`drbdsetup primary r0
      dd if=/dev/urandom of=/dev/drbd0 bs=4k seek=${id * 700} count=100 oflag=direct 2>/dev/null
      drbdsetup secondary r0`);
  await trio.untilAllUpToDate();
  expect(await trio.difference()).toBeUndefined();
});

kernel.test('a host that was away gets what the two others wrote, whoever was away', async () => {
  await trio.ready();
  await trio.ours.setup('primary', 'r0');
  await trio.kernel(1).sh('drbdsetup down r0');
  await trio.ours.write([10, 20, 30]);
  await trio.kernelUp(1);
  await trio.untilAllUpToDate();
  expect(await trio.difference()).toBeUndefined();
  await trio.ours.setup('down', 'r0').catch(() => trio.ours.setup('secondary', 'r0'));
  await trio.ours.setup('down', 'r0');
  await trio.kernel(2).sh(`drbdsetup primary r0
    dd if=/dev/urandom of=/dev/drbd0 bs=4k seek=2000 count=50 oflag=direct 2>/dev/null`);
  await trio.oursUp();
  await trio.untilAllUpToDate();
  await trio.kernel(2).sh('drbdsetup secondary r0');
  expect(await trio.difference()).toBeUndefined();
});

kernel.test('we die as Primary; the kernels reconcile, we come back', async () => {
  await trio.ready();
  await trio.ours.setup('primary', 'r0');
  const client = await NbdClient.open(trio.ours.socket);
  const writing = (async () => {
    for (let count = 0; ; count++)
      try {
        await client.write((count * 53248) % (15 << 20), randomBytes(4096));
      } catch {
        return count;
      }
  })();
  await new Promise((resolve) => setTimeout(resolve, 1500));
  await trio.ours.kill();
  expect(await writing).toBeGreaterThan(3);
  await trio.untilStatus(1, /disk:UpToDate[^]*node2 role:Secondary\s+peer-disk:UpToDate/);
  await trio.kernel(1).sh(`drbdsetup primary r0
    dd if=/dev/urandom of=/dev/drbd0 bs=4k seek=100 count=20 oflag=direct 2>/dev/null`);
  await trio.oursUp();
  await trio.untilAllUpToDate();
  await trio.kernel(1).sh('drbdsetup secondary r0');
  expect(await trio.difference()).toBeUndefined();
});

kernel.test(
  'a kernel Primary loses power; we and the other kernel reconcile',
  async () => {
    await trio.ready();
    const { ended } = await kernelWrites();
    await trio.kernel(1).kill();
    await ended;
    await trio.untilStatus(0, /disk:UpToDate[^]*node2 role:Secondary\s+peer-disk:UpToDate/);
    await trio.ours.setup('primary', 'r0');
    await trio.ours.write([5, 55, 555]);
    await trio.kernel(1).boot();
    await trio.kernelUp(1);
    await trio.untilAllUpToDate();
    await trio.ours.setup('secondary', 'r0');
    expect(await trio.difference()).toBeUndefined();
  },
  300_000,
);

kernel.test(
  'a kernel Primary and we die together; we say that we may lack writes, and get them',
  async () => {
    await trio.ready();
    const { ended } = await kernelWrites();
    await Promise.all([trio.kernel(1).kill(), trio.ours.kill()]);
    await ended;
    await trio.untilStatus(2, /disk:UpToDate/);
    await trio.oursUp();
    expect(ownFlags() & DeviceFlag.MAY_LACK_WRITES).not.toBe(0);
    await trio.untilStatus(0, /disk:UpToDate[^]*node2 role:Secondary\s+peer-disk:UpToDate/);
    await trio.kernel(1).boot();
    // If the kernels meet while one of them resyncs us, the other may start its resync twice and go StandAlone.
    await trio.kernelUp(1, [], [0]);
    await trio.untilOursInSync();
    await trio.kernel(1).sh('drbdsetup connect r0 2');
    await trio.untilAllUpToDate();
    expect(await trio.difference()).toBeUndefined();
  },
  300_000,
);

kernel.test(
  'while one kernel syncs the other we bring over what is marked for the source; both become UpToDate',
  async () => {
    await trio.ready();
    const slow = 'drbdsetup peer-device-options r0 2 0 --resync-rate=500 --c-plan-ahead=0 --c-min-rate=0';
    await trio.kernel(1).sh(`${slow}; drbdsetup disconnect r0 0; drbdsetup disconnect r0 2`);
    await trio.kernel(2).sh(`drbdsetup primary r0
    dd if=/dev/urandom of=/dev/drbd0 bs=64k count=250 oflag=direct 2>/dev/null
    drbdsetup secondary r0`);
    // The one that connects first is the source.
    await trio.kernel(1).sh('drbdsetup connect r0 2');
    await trio.untilStatus(1, /node2 role:Secondary\s+replication:SyncTarget/);
    await trio.kernel(1).sh('drbdsetup connect r0 0');
    await trio.ours.setup('invalidate-remote', 'r0', '2', '0', '--reset-bitmap=no');
    expect(await trio.status(1)).toContain('disk:Inconsistent');
    await trio.untilAllUpToDate();
    expect(await trio.difference()).toBeUndefined();
  },
);

kernel.test('with quorum majority a lone host refuses writes and goes on when a peer is back', async () => {
  const options = ['--quorum=majority', '--on-no-quorum=io-error'];
  await trio.ready(options);
  await trio.ours.setup('primary', 'r0');
  const client = await NbdClient.open(trio.ours.socket);
  await client.write(4096, randomBytes(4096));
  for (const id of [1, 2]) await trio.kernel(id).link('down');
  await trio.untilStatus(0, /quorum:no/);
  await expect(client.write(8192, randomBytes(4096))).rejects.toThrow('I/O error');
  for (const id of [1, 2]) await trio.kernel(id).link('up');
  await trio.untilAllUpToDate();
  await client.write(12288, randomBytes(4096));
  await client.close();
  await trio.ours.setup('secondary', 'r0');
  expect(await trio.difference()).toBeUndefined();
});
