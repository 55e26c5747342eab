/** What a Primary has read or written stays, whichever disk serves the next read. */
import { type Extent } from '../../../src/engine/application-io';
import { type Pending, QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const BLOCK = 4096;
const faultsOf = (host: TestHost) => host.machine.faults('/dev/sda');

function beginRead(cluster: QuorumCluster, host: TestHost): Pending & { readonly into: Uint8Array } {
  const read: Pending & { into: Uint8Array } = { into: new Uint8Array(BLOCK) };
  const waiter = { onIoDone: (error: number) => void (read.error = error) };
  host.machine.input(() => cluster.openerOf(host).read(0, read.into, waiter));
  return read;
}
function beginUnflushedWrite(cluster: QuorumCluster, host: TestHost, value: number): Pending {
  const write: Pending = {};
  const waiter = { onIoDone: (error: number) => void (write.error = error) };
  host.machine.input(() => cluster.openerOf(host).write(0, new Uint8Array(BLOCK).fill(value), false, waiter));
  return write;
}
function reset(cluster: QuorumCluster, one: TestHost, two: TestHost): void {
  cluster.cut(one, two);
  cluster.world.network.resetStreams(one.address, two.address);
}

/** Only the first disk has a write to block 0, since it crashed as Primary. The two disks cannot reach each other. */
function differingDisks(): QuorumCluster {
  const cluster = new QuorumCluster({ disks: 2, clients: 1 });
  const [a, b] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 9, 1);
  cluster.world.run(500);
  cluster.hold(a, b);
  beginUnflushedWrite(cluster, a, 2);
  cluster.world.run(20);
  cluster.kill(a);
  cluster.cut(a, b);
  cluster.settle();
  cluster.start(a);
  cluster.settle();
  return cluster;
}

describe.each([0, 1] as const)('a read of disks that differ, of which disk %i', (index) => {
  test('is lost meanwhile', () => {
    const cluster = differingDisks();
    const [lost, client] = [cluster.named[index], cluster.named[2]];
    cluster.promote(client);
    cluster.world.run(500);
    cluster.lag(lost, client, 50);
    const first = beginRead(cluster, client);
    cluster.world.run(10);
    reset(cluster, client, lost);
    cluster.settle();
    cluster.heal();
    cluster.expectDone(first);
    cluster.expectHealthy(first.into[0] ?? NaN);
  });

  test('fails that one read', () => {
    const cluster = differingDisks();
    const client = cluster.named[2];
    cluster.promote(client);
    cluster.world.run(500);
    faultsOf(cluster.named[index]).readError = 1;
    const first = beginRead(cluster, client);
    cluster.expectDone(first);
    faultsOf(cluster.named[index]).readError = 0;
    cluster.settle();
    expect(cluster.read(client, 0)).toBe(first.into[0]);
  });
});

test('no hole is reported where an absent disk may have data', () => {
  const cluster = differingDisks();
  const [, b] = cluster.named;
  cluster.promote(b);
  let extents: readonly Extent[] = [];
  b.machine.input(() => cluster.openerOf(b).findExtents(0, BLOCK, 4, (found) => (extents = found)));
  cluster.until(() => extents.length > 0);
  expect(extents).toEqual([{ length: BLOCK, isHole: false }]);
});

test('a peer serves no read that has waited for a write which its disk then failed', () => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1, net: { protocol: 'B' } });
  const [a, , c] = cluster.named;
  a.must({ command: 'disk-options', minor: 0, setDefaults: false, options: { 'on-io-error': 'pass_on' } });
  cluster.promote(c);
  cluster.write(c, 0, 1);
  cluster.read(c, 0);
  Object.assign(faultsOf(a), { writeError: 1, losesCache: true, slowest: 20 });
  cluster.expectDone(beginUnflushedWrite(cluster, c, 2));
  const reads = [beginRead(cluster, c), beginRead(cluster, c)];
  for (const read of reads) cluster.expectDone(read);
  expect(reads.map(({ into }) => into[0])).toEqual([2, 2]);
});

test.each([0, 0.3])('resent writes keep their order if the links break again after %d ms', (milliseconds) => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1, net: { protocol: 'A' } });
  const [a, b, c] = cluster.named;
  const breakLinks = (): void => {
    for (const disk of [a, b]) reset(cluster, c, disk);
    cluster.world.run(3000);
    cluster.heal();
  };
  cluster.promote(c);
  cluster.write(c, 0, 1);
  cluster.world.run(500);
  for (const disk of [a, b]) cluster.hold(c, disk);
  for (const value of [2, 3]) cluster.expectDone(beginUnflushedWrite(cluster, c, value));
  breakLinks();
  cluster.untilLogged(c, 'writes again');
  cluster.world.run(milliseconds);
  breakLinks();
  cluster.write(c, 5, 5);
  cluster.expectHealthy(3);
});

test("a former Primary's disk is not taken for current once another Primary may have written", () => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1 });
  const [a, b] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 1);
  a.must({ command: 'detach', minor: 0, force: false, diskless: false });
  cluster.settle();
  cluster.demote(a);
  cluster.promote(b);
  cluster.write(b, 0, 2);
  cluster.demote(b);
  cluster.promote(a);
  cluster.cut(a, b);
  cluster.settle();
  expect(() => a.reattach()).toThrow(/150/);
  cluster.heal();
  cluster.settle();
  a.reattach();
  cluster.expectHealthy(2);
});

test.each([
  [2, 2, 3],
  [1, 2, 0],
] as const)(
  'with %i clients, Primary %i resends no write over a later one of Primary %i',
  (clients, first, second) => {
    const cluster = new QuorumCluster({ disks: 2, clients, net: { 'allow-two-primaries': true } });
    const [client, other] = [cluster.named[first], cluster.named[second]];
    for (const host of [client, other]) cluster.promote(host);
    for (const host of [client, other]) cluster.write(host, 1, 1);
    const write = beginUnflushedWrite(cluster, client, 2);
    while (write.error === undefined && cluster.world.step(cluster.world.now() + 1000));
    for (const host of cluster.hosts) if (host !== client) cluster.cut(client, host);
    cluster.settle();
    cluster.write(other, 0, 3);
    cluster.heal();
    cluster.settle();
    cluster.settle();
    expect([write.error, cluster.read(other, 0)]).toEqual([0, 3]);
  },
);

test("a writer's flush fails for its lost write, although another opener has flushed first", () => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1 });
  const [a, b] = cluster.named;
  cluster.promote(a);
  const [writer, reader] = [cluster.openerOf(a), a.open(false)];
  b.must({ command: 'down', resource: 'r0' });
  cluster.write(a, 0, 1);
  cluster.expectDone(beginUnflushedWrite(cluster, a, 2));
  Object.assign(faultsOf(a), { writeError: 1, losesCache: true });
  beginUnflushedWrite(cluster, a, 3);
  cluster.world.run(2000);
  faultsOf(a).writeError = 0;
  a.reattach();
  cluster.kill(b);
  cluster.start(b);
  cluster.settle();
  const failures = [reader, writer, writer].map((opener) => {
    const flush: Pending = {};
    a.machine.input(() => opener.flush({ onIoDone: (error) => void (flush.error = error) }));
    cluster.until(() => flush.error !== undefined);
    return flush.error !== 0;
  });
  expect(failures).toEqual([true, true, false]);
});
