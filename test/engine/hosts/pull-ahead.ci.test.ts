/** on-congestion: a writer is not held back by a slow link, and the peer catches up afterwards. */
import { ConnectionState, DiskState, ReplicationState } from '../../../src/contract/states';
import { type Opener } from '../../../src/engine/application-io';
import { INDEX_INTERNAL } from '../../../src/metadata/layout';
import { createMetadata, diskSizeFor } from '../../../src/simulation/metadata-tool';
import { type World } from '../../../src/simulation/world/world';
import { peerOf } from './inside';
import { type TestHost, threeInSync, twoInSync } from './two-hosts';

const KIB = 1024;
const MIB = KIB * KIB;
const PULL_AHEAD = { protocol: 'A', 'on-congestion': 'pull-ahead', 'congestion-fill': 512 } as const;

/** 20 Mbit/s, and 50 ms there and back. */
function slowDown(world: World, from: TestHost, to: TestHost): void {
  Object.assign(world.network.link(from.address, to.address), { rate: 2500, latency: 25 });
  world.network.link(to.address, from.address).latency = 25;
}
function burst(host: TestHost, file: Opener, bytes: number, fill: number): void {
  const block = new Uint8Array(64 * KIB).fill(fill);
  for (let at = 0; at < bytes; at += block.length) expect(host.write(file, at, block)).toBe(0);
}
function expectToCatchUp(world: World, source: TestHost, target: TestHost): void {
  expect(world.runUntil(() => source.inSyncWith(target) && target.inSyncWith(source), 120_000)).toBe(true);
  world.run(1000);
  expect(Buffer.compare(source.contents(), target.contents())).toBe(0);
}
const timesAhead = ({ log }: TestHost): number => log.filter((line) => line.includes('-> Ahead )')).length;
function congestedPair(net: object = {}): ReturnType<typeof twoInSync> & { file: Opener } {
  const { world, a, b } = twoInSync(1, { ...PULL_AHEAD, ...net });
  slowDown(world, a, b);
  return { world, a, b, file: a.open(true) };
}

test('a burst is taken at the speed of the disk, and the peer catches up without another write', () => {
  const { world, a, b, file } = congestedPair();
  const began = world.now();
  burst(a, file, 8 * MIB, 1);
  expect(world.now() - began).toBeLessThan(1000);
  world.run(200);
  expect([a.replication(b), b.replication(a), b.disk]).toEqual([
    ReplicationState.Ahead,
    ReplicationState.Behind,
    DiskState.Outdated,
  ]);
  expectToCatchUp(world, a, b);
  expect(timesAhead(a)).toBe(1);
  expect(a.kernelLog()).not.toContain('Connected ->');
});

test('the first write after the peer has caught up waits for no round trip', () => {
  const { world, a, b, file } = congestedPair();
  burst(a, file, 2 * MIB, 1);
  expectToCatchUp(world, a, b);
  const began = world.now();
  burst(a, file, 64 * KIB, 2);
  expect(world.now() - began).toBeLessThan(25);
  expectToCatchUp(world, a, b);
});

test('a writer that is just too fast stays Ahead, and the peer keeps a consistent disk', () => {
  const { world, a, b, file } = congestedPair();
  // 3.2 MB/s for 20 s.
  const block = new Uint8Array(32 * KIB);
  for (let i = 0; i < 2000; i++) {
    a.write(file, (i % 256) * block.length, block.fill(i));
    world.run(9);
  }
  expect([timesAhead(a), b.disk]).toEqual([1, DiskState.Outdated]);
  expectToCatchUp(world, a, b);
});

test('the resync starts and ends under a writer that has slowed down', () => {
  const { world, a, b, file } = congestedPair();
  burst(a, file, 2 * MIB, 1);
  const block = new Uint8Array(4 * KIB);
  for (let i = 0; i < 300 && !b.inSyncWith(a); i++) {
    a.write(file, (i * 7 * block.length) % (4 * MIB), block.fill(i));
    world.run(50);
  }
  expect([b.inSyncWith(a), timesAhead(a)]).toEqual([true, 1]);
  expectToCatchUp(world, a, b);
});

test('a burst during the resync sends the source Ahead again', () => {
  const { world, a, b, file } = congestedPair({ 'congestion-fill': 128 });
  burst(a, file, 4 * MIB, 1);
  world.runUntil(() => b.replication(a) === ReplicationState.SyncTarget, 10_000);
  world.run(500);
  burst(a, file, 4 * MIB, 2);
  expectToCatchUp(world, a, b);
  expect(a.kernelLog()).not.toContain('Connected ->');
});

test('congestion-extents counts the extents that wait for the peer', () => {
  const { world, a, b, file } = congestedPair({ 'congestion-fill': 0, 'congestion-extents': 3 });
  for (let extent = 0; extent < 4; extent++) a.write(file, extent * 4 * MIB, new Uint8Array(4 * KIB).fill(1));
  expect(a.kernelLog()).toContain('Congestion-extents threshold reached (3 >= 3)');
  expectToCatchUp(world, a, b);
});

test('the peer is known to be older if the link breaks while it is Behind', () => {
  const { world, a, b, file } = congestedPair();
  burst(a, file, 2 * MIB, 1);
  world.network.resetStreams(a.address, b.address);
  expectToCatchUp(world, a, b);
  expect(a.kernelLog()).toContain('uuid_compare()=source-use-bitmap');
});

test('a paused resync does not start, so the peer stays consistent', () => {
  const { world, a, b, file } = congestedPair();
  const toB = { resource: 'r0', peerNodeId: b.nodeId, volume: 0 };
  a.must({ command: 'pause-sync', ...toB });
  burst(a, file, 2 * MIB, 1);
  world.run(10_000);
  expect([a.replication(b), b.disk]).toEqual([ReplicationState.Ahead, DiskState.Outdated]);
  a.must({ command: 'resume-sync', ...toB });
  expectToCatchUp(world, a, b);
});

test('on-congestion disconnect drops the connection', () => {
  const { world, a, b, file } = congestedPair({ 'on-congestion': 'disconnect' });
  burst(a, file, 2 * MIB, 1);
  world.run(1000);
  expect(peerOf(a, b).connection.now.cstate).toBe(ConnectionState.StandAlone);
  expect(peerOf(a, b).connection.refusal).toEqual({ kind: 'congestion' });
  a.connect(b);
  expectToCatchUp(world, a, b);
});

test('a near peer stays UpToDate while a far one is Behind', () => {
  const { world, a, b, c } = threeInSync(1, PULL_AHEAD, { quorum: 'majority' });
  a.must({
    command: 'net-options',
    resource: 'r0',
    peerNodeId: b.nodeId,
    options: { 'on-congestion': 'block' },
    setDefaults: false,
  });
  slowDown(world, a, c);
  burst(a, a.open(true), 2 * MIB, 1);
  world.run(300);
  expect([a.replication(c), a.inSyncWith(b)]).toEqual([ReplicationState.Ahead, true]);
  expectToCatchUp(world, a, c);
  expectToCatchUp(world, b, c);
});

test('the writer waits for the link if going Ahead would cost quorum', () => {
  const { world, a, b, file } = congestedPair();
  const options = { quorum: 'majority', 'quorum-minimum-redundancy': 2 } as const;
  a.must({ command: 'resource-options', resource: 'r0', options, setDefaults: false });
  burst(a, file, 2 * MIB, 1);
  expect(timesAhead(a)).toBe(0);
  expectToCatchUp(world, a, b);
});

test('before-resync-target sees the consistent disk, although the source replicates again', () => {
  const { world, a, b } = twoInSync(1);
  // Not agreed at the connect, so that the resync runs with replication.
  a.must({
    command: 'net-options',
    resource: 'r0',
    peerNodeId: b.nodeId,
    options: PULL_AHEAD,
    setDefaults: false,
  });
  slowDown(world, a, b);
  const file = a.open(true);
  b.machine.helperScript = ({ command }) =>
    command === 'before-resync-target' ? { exitCode: 0, takes: 2000 } : undefined;
  burst(a, file, 2 * MIB, 1);
  world.runUntil(() => a.replication(b) === ReplicationState.SyncSource, 10_000);
  const before = b.contents();
  burst(a, file, 64 * KIB, 2);
  world.run(1500);
  expect([b.disk, Buffer.compare(before, b.contents())]).toEqual([DiskState.Outdated, 0]);
  expectToCatchUp(world, a, b);
});

test('a node that is promoted while Behind reads the newest data, and catches up', () => {
  const { world, a, b, file } = congestedPair();
  burst(a, file, 2 * MIB, 1);
  a.machine.input(() => file.close());
  world.run(300);
  a.secondary();
  expect(b.replication(a)).toBe(ReplicationState.Behind);
  b.primary();
  const there = b.open(true);
  expect(b.read(there, 2 * MIB - 4 * KIB, 4 * KIB)[0]).toBe(1);
  expect(b.write(there, MIB, new Uint8Array(4 * KIB).fill(2))).toBe(0);
  expectToCatchUp(world, a, b);
  expect(a.contents()[MIB]).toBe(2);
});

test('all volumes go Ahead together, and come back', () => {
  const { world, a, b, file } = congestedPair();
  const disk = { backingDevice: '/dev/sdb', metaDevice: '/dev/sdb', metaIndex: INDEX_INTERNAL };
  for (const host of [a, b]) {
    host.machine.addDisk('/dev/sdb', diskSizeFor(2048, 1));
    createMetadata({ medium: host.machine.medium('/dev/sdb'), index: INDEX_INTERNAL }, 1);
    host.must({ command: 'new-minor', resource: 'r0', minor: 1, volume: 1, options: {} });
    host.must({ command: 'attach', minor: 1, ...disk, options: {} });
    world.run(1000);
  }
  a.must({ command: 'new-current-uuid', minor: 1, clearBitmap: true, forceResync: false });
  world.run(1000);
  const states = (): ReplicationState[] => peerOf(b, a).connection.peerDevices.map(({ now }) => now.repl);
  burst(a, file, 2 * MIB, 1);
  burst(a, a.open(true), 64 * KIB, 2);
  world.run(300);
  expect(states()).toEqual([ReplicationState.Behind, ReplicationState.Behind]);
  expect(b.machine.medium('/dev/sdb').readNow(0, 1)[0]).not.toBe(2);
  expectToCatchUp(world, a, b);
  expect(states()).toEqual([ReplicationState.Established, ReplicationState.Established]);
  expect(b.machine.medium('/dev/sdb').readNow(0, 1)[0]).toBe(2);
});

test('the resync keeps the link busy, and its queue short', () => {
  const { world, a, b, file } = congestedPair();
  burst(a, file, 12 * MIB, 1);
  world.runUntil(() => b.replication(a) === ReplicationState.SyncTarget, 10_000);
  const began = world.now();
  let most = 0;
  world.runUntil(
    () => {
      most = Math.max(most, peerOf(a, b).connection.resyncInFlight * 512);
      return b.inSyncWith(a);
    },
    30_000,
    5,
  );
  expect(most).toBeLessThan(0.4 * 2_500_000);
  expect(world.now() - began).toBeLessThan((1.2 * 12 * MIB) / 2500);
});

test('the resync ends although its cancelled requests overtake the news that the source is Ahead', () => {
  const { world, a, b, file } = congestedPair({ 'congestion-fill': 128 });
  burst(a, file, 4 * MIB, 1);
  world.runUntil(() => b.replication(a) === ReplicationState.SyncTarget, 10_000);
  world.run(500);
  world.network.link(a.address, b.address).lag.data = 400;
  burst(a, file, 5 * MIB, 2);
  expect([a.replication(b), b.replication(a)]).toEqual([ReplicationState.Ahead, ReplicationState.SyncTarget]);
  expectToCatchUp(world, a, b);
});
