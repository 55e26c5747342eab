/** Reads under quorum need a lease (docs/internals/read-lease.md). `ping-timeout` is 500 ms. */
// Differences from the kernel module that are tested here:
// - A diskless Primary is cut off together with one of three disks, which still reports quorum. udrbd: reads wait until
//   the two-phase commit after the loss has updated the report. Kernel module: it reads old data from that disk.
import { type Extent } from '../../../src/engine/application-io';
import { Errno } from '../../../src/engine/ports';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';
import { checkPeers } from '../../../src/engine/send/keep-alive';

const QUIET = { 'ping-int': 10 };
const PING_BYTES = 16;

interface Read {
  error?: number;
  took?: number;
}
function beginRead(cluster: QuorumCluster, host: TestHost): Read {
  const read: Read = {};
  const began = cluster.world.now();
  const onIoDone = (error: number): void =>
    void Object.assign(read, { error, took: cluster.world.now() - began });
  host.machine.input(() => cluster.openerOf(host).read(0, new Uint8Array(4096), { onIoDone }));
  return read;
}
/** Milliseconds. */
function timeOfRead(cluster: QuorumCluster, host: TestHost): number {
  const read = beginRead(cluster, host);
  cluster.until(() => read.error !== undefined);
  expect(read.error).toBe(0);
  return read.took ?? NaN;
}
/** The Primary has written, and has been idle for a second. */
function serving(layout: ConstructorParameters<typeof QuorumCluster>[0], primary = 0): QuorumCluster {
  const cluster = new QuorumCluster({ ...layout, net: { ...QUIET, ...layout.net } });
  const host = cluster.hosts[primary] as TestHost;
  cluster.promote(host);
  cluster.write(host, 0, 1);
  cluster.world.run(1000);
  return cluster;
}
function pingsDuring(host: TestHost, peer: TestHost, action: () => void): number {
  const sent = (): number =>
    host.engine.resources.get('r0')?.connectionTo(peer.nodeId)?.link.controlLevel.accepted ?? NaN;
  const before = sent();
  action();
  return (sent() - before) / PING_BYTES;
}
/** A node notices a cut at once if something makes it ping. */
const ping = (host: TestHost): void =>
  host.machine.input(() => {
    for (const resource of host.engine.resources.values()) checkPeers(resource, () => undefined);
  });

test('the first read after a pause waits for the faster peer, and later ones for nobody', () => {
  const cluster = serving({ disks: 3 });
  const [a, b, c] = cluster.named;
  cluster.lag(a, b, 400);
  cluster.lag(a, c, 50);
  const first = timeOfRead(cluster, a);
  expect(first).toBeGreaterThan(50);
  expect(first).toBeLessThan(70);
  const end = cluster.world.now() + 2000;
  const pings = pingsDuring(a, c, () => {
    while (cluster.world.now() < end) {
      expect(timeOfRead(cluster, a)).toBeLessThan(20);
      cluster.world.run(5);
    }
  });
  expect(pings).toBeGreaterThanOrEqual(14);
  expect(pings).toBeLessThanOrEqual(17);
  expect(pingsDuring(a, c, () => cluster.world.run(3000))).toBe(0);
});

test.each([
  ['two nodes', { disks: 2 }],
  ['quorum off', { disks: 3, resource: { quorum: 'off' } }],
  ['quorum all', { disks: 3, resource: { quorum: 'all' } }],
])('with %s a read sends no ping', (_, layout) => {
  const cluster = serving(layout);
  const [a, b] = cluster.named;
  expect(pingsDuring(a, b, () => timeOfRead(cluster, a))).toBe(0);
});

test.each([
  ['three disks', { disks: 3 }, 0, [1], [2]],
  ['the other disk', { disks: 2, clients: 1 }, 0, [1], [2]],
  ['a tiebreaker', { disks: 2, clients: 1 }, 0, [2], [1]],
  ['three disks and a client', { disks: 3, clients: 1 }, 0, [1], [2]],
  ['a diskless Primary', { disks: 3, clients: 1 }, 3, [2], [1]],
])('%s: one silent peer delays no read, and two stop it', (_, layout, primary, first, second) => {
  const cluster = serving(layout, primary);
  const host = cluster.hosts[primary] as TestHost;
  const silence = (peers: number[]): void => {
    for (const peer of peers) cluster.cut(host, cluster.hosts[peer] as TestHost);
  };
  silence(first);
  expect(timeOfRead(cluster, host)).toBeLessThan(20);
  silence(second);
  cluster.world.run(250);
  expect(cluster.read(host, 0)).toBeUndefined();
});

test('peers that answer later than ping-timeout serve the read, and are not dropped for it', () => {
  const cluster = serving({ disks: 3 });
  const [a, b, c] = cluster.named;
  for (const peer of [b, c]) cluster.lag(a, peer, 2000);
  expect(timeOfRead(cluster, a)).toBeLessThan(2020);
  expect([cluster.sees(a, b), cluster.sees(a, c)]).toEqual([true, true]);
});

test('a ping that is asked for behind one for the lease is sent anew', () => {
  const cluster = serving({ disks: 3 });
  const [a, b] = cluster.named;
  cluster.lag(a, b, 300);
  const pings = pingsDuring(a, b, () => {
    timeOfRead(cluster, a);
    ping(a);
    cluster.world.run(2000);
  });
  expect([pings, cluster.sees(a, b)]).toEqual([2, true]);
});

test.each([
  ['suspend-io', undefined, 0],
  ['io-error', Errno.EIO, Errno.EIO],
])('a read of an isolated Primary follows on-no-quorum %s', (policy, isolated, healed) => {
  const cluster = serving({ disks: 3, resource: { 'on-no-quorum': policy } });
  const [a, b, c] = cluster.named;
  for (const peer of [b, c]) cluster.cut(a, peer);
  const read = beginRead(cluster, a);
  cluster.until(() => !cluster.hasQuorum(a));
  cluster.settle();
  expect(read.error).toBe(isolated);
  cluster.heal();
  cluster.until(() => read.error !== undefined);
  expect(read.error).toBe(healed);
});

test('the last node reads on after its peers have left in order', () => {
  const cluster = serving({ disks: 3 });
  const [a, b, c] = cluster.named;
  for (const peer of [b, c]) {
    peer.must({ command: 'down', resource: 'r0' });
    cluster.world.run(1000);
  }
  expect(timeOfRead(cluster, a)).toBeLessThan(20);
});

test('an isolated Primary does not report holes', () => {
  const cluster = serving({ disks: 3 });
  const [a, b, c] = cluster.named;
  for (const peer of [b, c]) cluster.cut(a, peer);
  let found: readonly Extent[] | undefined;
  a.machine.input(() => cluster.openerOf(a).findExtents(1 << 16, 4096, 1, (extents) => (found = extents)));
  cluster.until(() => found !== undefined);
  expect([cluster.hasQuorum(a), found]).toEqual([false, [{ length: 4096, isHole: false }]]);
});

test('a read waits for the other Primary, though a third node has answered', () => {
  const cluster = serving({ disks: 3, net: { 'allow-two-primaries': true } });
  const [a, b] = cluster.named;
  cluster.promote(b);
  cluster.world.run(1000);
  cluster.lag(a, b, 100);
  expect(timeOfRead(cluster, a)).toBeGreaterThan(100);
});

test('a diskless Primary reads nothing from a disk that is cut off with it and still reports quorum', () => {
  const cluster = serving({ disks: 3, clients: 1 }, 3);
  const [a, b, c, d] = cluster.named;
  for (const one of [a, d]) for (const two of [b, c]) cluster.cut(one, two);
  const read = beginRead(cluster, d);
  ping(d);
  cluster.until(() => !cluster.sees(d, b) && !cluster.sees(d, c));
  expect(cluster.hasQuorum(d)).toBe(true);
  cluster.until(() => !cluster.hasQuorum(d));
  cluster.settle();
  expect(read.error).toBeUndefined();
});

test('a diskless Primary reads on through its only peer, if that one reaches the others', () => {
  const cluster = serving({ disks: 3, clients: 1 }, 3);
  const [, b, c, d] = cluster.named;
  for (const peer of [b, c]) cluster.cut(d, peer);
  expect(timeOfRead(cluster, d)).toBeLessThan(12_000);
  expect(timeOfRead(cluster, d)).toBeLessThan(20);
});

test('a Primary whose machine was suspended asks its peers again, although its clock stood still', () => {
  const cluster = serving({ disks: 3 });
  const [a, b, c] = cluster.named;
  timeOfRead(cluster, a);
  for (const peer of [b, c]) cluster.cut(a, peer);
  timeOfRead(cluster, a);
  const { scheduler } = a.engine.ports;
  const wallClock = scheduler.wallClock.bind(scheduler);
  scheduler.wallClock = () => wallClock() + 60_000;
  const read = beginRead(cluster, a);
  cluster.world.run(100);
  expect(read.error).toBeUndefined();
  cluster.heal();
  cluster.until(() => read.error === 0);
});
