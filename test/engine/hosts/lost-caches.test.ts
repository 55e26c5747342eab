/** A flush or a FUA write succeeds only for data on stable storage, whichever caches were lost before it. */
import { DiskState } from '../../../src/contract/states';
import { createMetadata } from '../../../src/simulation/metadata-tool';
import { type Pending, QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const BLOCK = 4096;
const DISK = '/dev/sda';
const detach = { command: 'detach', minor: 0, diskless: false } as const;
const firstByte = (host: TestHost, block = 0): number | undefined =>
  host.machine.medium(DISK).readNow(block * BLOCK, 1)[0];

function setPulled(host: TestHost, isPulled: boolean): void {
  const chance = Number(isPulled);
  const faults = { writeError: chance, flushError: chance, readError: chance, losesCache: isPulled };
  Object.assign(host.machine.faults(DISK), faults);
  if (isPulled) host.machine.medium(DISK).loseCache();
}

/** Block 0 holds a flushed 1. The last write is not flushed, so the next one is not taken for a commit. */
function promote(cluster: QuorumCluster, host: TestHost): void {
  cluster.promote(host);
  cluster.write(host, 0, 1);
  host.write(cluster.openerOf(host), 5 * BLOCK, new Uint8Array(BLOCK));
  cluster.world.run(500);
}

/** Writes 2 to block 0, and returns at the moment when that has completed. */
function writeTwo(cluster: QuorumCluster, host: TestHost, fua = false): void {
  const write: Pending = {};
  const waiter = { onIoDone: (error: number) => void (write.error = error) };
  host.machine.input(() => cluster.openerOf(host).write(0, new Uint8Array(BLOCK).fill(2), fua, waiter));
  while (write.error === undefined && cluster.world.step(cluster.world.now() + 20_000));
  expect(write.error).toBe(0);
}

test.each([
  { disks: 2, clients: 1 },
  { disks: 3, clients: 0 },
  { disks: 2, clients: 0, resource: { quorum: 'off' } },
])("the flush fails when the Primary's disk and then all others have lost their caches: %j", (layout) => {
  const cluster = new QuorumCluster(layout);
  const [a] = cluster.named;
  const others = cluster.hosts.slice(1, layout.disks);
  promote(cluster, a);
  writeTwo(cluster, a);
  for (const host of [...others, a]) setPulled(host, true);
  a.machine.input(() => a.sendOnly({ ...detach, force: true }, () => undefined));
  cluster.settle();
  for (const host of others) {
    setPulled(host, false);
    host.reattach();
  }
  cluster.settle();
  expect(others.map((host) => firstByte(host))).not.toContain(2);
  expect(a.flush(cluster.openerOf(a))).not.toBe(0);
});

test.each(['A', 'B'])(
  "a diskless Primary's FUA write under protocol %s is on a disk when it completes",
  (protocol) => {
    const cluster = new QuorumCluster({ disks: 2, clients: 1, net: { protocol } });
    const [a, b, c] = cluster.named;
    promote(cluster, c);
    for (const host of [a, b]) host.machine.faults(DISK).slowest = 200;
    writeTwo(cluster, c, true);
    for (const host of [a, b]) host.machine.medium(DISK).loseCache();
    expect([firstByte(a), firstByte(b)]).toContain(2);
  },
);

test('a sync target flushes its data disk, although its external meta-data need no flushes', () => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1 });
  const [a, b] = cluster.named;
  b.must({ ...detach, force: false });
  b.machine.addDisk('/dev/md', 1 << 21);
  createMetadata({ medium: b.machine.medium('/dev/md'), index: -2 }, 3, BLOCK);
  const disks = { backingDevice: DISK, metaDevice: '/dev/md', metaIndex: -2 };
  b.must({ command: 'attach', minor: 0, ...disks, options: { 'md-flushes': false } });
  cluster.until(() => a.inSyncWith(b), 200_000);
  promote(cluster, a);
  cluster.cut(a, b);
  cluster.settle();
  cluster.write(a, 0, 2);
  cluster.heal();
  cluster.until(() => a.inSyncWith(b));
  b.machine.medium(DISK).loseCache();
  expect(firstByte(b)).toBe(2);
});

test('without an activity log, a Secondary that loses power copies everything to a third disk', () => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1 });
  const [a, b, c] = cluster.named;
  a.must({ command: 'disk-options', minor: 0, setDefaults: false, options: { 'al-updates': false } });
  promote(cluster, c);
  b.must({ command: 'down', resource: 'r0' });
  cluster.kill(b);
  for (const block of [0, 1]) cluster.write(c, block, 2);
  cluster.world.run(60_000);
  for (const host of [a, c]) cluster.powerOff(host);
  for (const host of [a, b, c]) cluster.start(host);
  cluster.expectHealthy(2, 2);
});

describe('a read error on the Primary', () => {
  const DAMAGED = 0xee;
  function afterUnflushedWrite(): { cluster: QuorumCluster; a: TestHost } {
    const cluster = new QuorumCluster({ disks: 3, clients: 0 });
    const [a] = cluster.named;
    promote(cluster, a);
    writeTwo(cluster, a);
    return { cluster, a };
  }
  function startRead(cluster: QuorumCluster, host: TestHost, block: number): Uint8Array {
    const into = new Uint8Array(BLOCK);
    host.machine.input(() => cluster.openerOf(host).read(block * BLOCK, into, { onIoDone: () => undefined }));
    return into;
  }

  test('detaches a disk that has lost its cache and works again for the next request', () => {
    const { cluster, a } = afterUnflushedWrite();
    Object.assign(a.machine.faults(DISK), { readError: 1, losesCache: true });
    const read = startRead(cluster, a, 0);
    while (firstByte(a) === 2 && cluster.world.step(cluster.world.now() + 20_000));
    setPulled(a, false);
    cluster.settle();
    expect([firstByte(a), read[0], a.disk]).toEqual([1, 2, DiskState.Diskless]);
    expect(a.flush(cluster.openerOf(a))).toBe(0);
  });

  test('keeps a disk with a bad block, and repairs that', () => {
    const { cluster, a } = afterUnflushedWrite();
    a.machine.faults(DISK).damagedFill = DAMAGED;
    a.machine.medium(DISK).write(9 * BLOCK, BLOCK, new Uint8Array(BLOCK).fill(DAMAGED), true);
    startRead(cluster, a, 9);
    cluster.settle();
    expect([firstByte(a), firstByte(a, 9), a.disk]).toEqual([2, 0, DiskState.UpToDate]);
  });
});
