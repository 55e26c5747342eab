/** Resyncs that went wrong in DRBD before 9.3.4 and 9.3.5, according to their announcements. */
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { targetRunOf } from '../../../src/engine/model/resync-run';
import { DISK } from './grown-disks';
import { mark, marks, peerOf } from './inside';
import { QuorumCluster } from './quorum-cluster';
import { setLink } from './clients';
import { DATA_SECTORS, type TestHost, twoInSync } from './two-hosts';

const r0 = { resource: 'r0' };
const setPace = (host: TestHost, peer: TestHost, options: object): void =>
  host.must({
    command: 'peer-device-options',
    ...r0,
    peerNodeId: peer.nodeId,
    volume: 0,
    setDefaults: true,
    options,
  });
const setDisk = (host: TestHost, options: object): void =>
  host.must({ command: 'disk-options', minor: 0, setDefaults: false, options });
/** A resync steps over holes. */
const fill = ({ machine }: TestHost, bytes = DATA_SECTORS * 512): void =>
  machine.medium(DISK).writeNow(0, new Uint8Array(bytes).fill(1));

/** A resync of about four seconds is running. */
function beginResync(cluster: QuorumCluster, source: TestHost, target: TestHost): void {
  setPace(target, source, { 'c-plan-ahead': 0, 'resync-rate': 4096 });
  target.must({ command: 'invalidate', minor: 0, syncFromPeerNodeId: source.nodeId });
  cluster.until(() => target.replication(source) === ReplicationState.SyncTarget);
}
function clusterWithData(layout: ConstructorParameters<typeof QuorumCluster>[0]): QuorumCluster {
  const cluster = new QuorumCluster(layout);
  for (const host of cluster.hosts) fill(host, 1 << 20);
  return cluster;
}

test('a frozen write reaches a peer that got the current UUID from a third node', () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  cluster.cut(a, c);
  cluster.write(a, 0, 1);
  cluster.cut(a, b);
  const frozen = cluster.beginWrite(a, 1, 2);
  cluster.until(() => c.inSyncWith(b) && c.machine.medium(DISK).readNow(0, 512)[0] === 1);
  expect(frozen.error).toBeUndefined();
  setLink(cluster.world, a, c, true);
  cluster.expectDone(frozen);
  cluster.heal();
  cluster.expectHealthy(1, 2);
});

test('a frozen write that no disk has fails when one change ends the suspension and starts io-error', () => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1 });
  const [a, b, client] = cluster.named;
  cluster.promote(client);
  for (const disk of [a, b]) cluster.cut(client, disk);
  const frozen = cluster.beginWrite(client, 0, 1);
  cluster.settle();
  expect(frozen.error).toBeUndefined();
  const options = { quorum: 'off', 'on-no-data-accessible': 'io-error' } as const;
  client.must({ command: 'resource-options', ...r0, setDefaults: false, options });
  cluster.settle();
  expect(frozen.error).toBe(5);
});

test('a diskless Primary that has lost source and target goes on with the former target', () => {
  const cluster = clusterWithData({ disks: 2, clients: 1, resource: { quorum: 'off' } });
  const [a, b, client] = cluster.named;
  cluster.promote(client);
  beginResync(cluster, a, b);
  for (const disk of [a, b]) cluster.cut(client, disk);
  const frozen = cluster.beginWrite(client, 0, 7);
  cluster.until(() => b.inSyncWith(a) && !cluster.sees(client, a) && !cluster.sees(client, b));
  setLink(cluster.world, client, b, true);
  cluster.expectDone(frozen);
  cluster.heal();
  cluster.expectHealthy(7);
});

describe.each([0, 1])('a Primary loses the source of a resync (diskless: %i)', (clients) => {
  function begin(): QuorumCluster {
    const cluster = clusterWithData({ disks: 3, clients, resource: { quorum: 'off' } });
    const [a, b] = cluster.named;
    cluster.promote(primaryOf(cluster));
    beginResync(cluster, a, b);
    cluster.cut(primaryOf(cluster), a);
    return cluster;
  }
  const primaryOf = ({ named }: QuorumCluster): TestHost => named[clients === 0 ? 2 : 3];

  test('the target becomes UpToDate without it, and keeps the write', () => {
    const cluster = begin();
    const [, b] = cluster.named;
    cluster.write(primaryOf(cluster), 4000, 7);
    cluster.until(() => b.disk === DiskState.UpToDate, 120_000);
    expect(b.contents()[4000 * 4096]).toBe(7);
    cluster.heal();
    cluster.expectHealthy();
  });

  test('and the target too, as that changes its source', () => {
    const cluster = begin();
    const [, b] = cluster.named;
    const write = cluster.beginWrite(primaryOf(cluster), 0, 7);
    cluster.untilLogged(b, 'repl( SyncTarget ->');
    cluster.cut(primaryOf(cluster), b);
    cluster.expectDone(write);
    cluster.settle();
    cluster.heal();
    cluster.expectHealthy(7);
  });
});

test('a crashed Primary returns during a resync between the others', () => {
  const cluster = clusterWithData({ disks: 3 });
  const [a, b, c] = cluster.named;
  cluster.promote(c);
  cluster.write(c, 0, 7);
  cluster.powerOff(c);
  cluster.settle();
  beginResync(cluster, a, b);
  cluster.start(c);
  cluster.until(() => cluster.sees(b, c));
  expect(b.disk).toBe(DiskState.Inconsistent);
  cluster.expectHealthy(7);
});

describe('equal current UUIDs with out-of-sync bits', () => {
  function differ(host: TestHost, others: readonly TestHost[]): void {
    host.machine.medium(DISK).writeNow(4096, new Uint8Array(4096).fill(9));
    for (const other of others) mark(host, other, 1);
  }

  test.each([2, 3])('a Secondary that has them connects to the Primary, of %i disks', (disks) => {
    const cluster = new QuorumCluster({ disks });
    const [a, b] = cluster.named;
    cluster.promote(a);
    differ(b, [a]);
    cluster.world.network.resetStreams(a.address, b.address);
    cluster.expectHealthy(0, 0);
    expect(marks(b, a)).toBe(0);
  });

  test.each(['demote', 'powerOff'] as const)(
    'two disks become stable together: %s of the diskless Primary',
    (how) => {
      const cluster = new QuorumCluster({ disks: 2, clients: 1 });
      const [a, b, client] = cluster.named;
      cluster.promote(client);
      cluster.write(client, 0, 7);
      differ(a, [b]);
      mark(b, a, 2);
      cluster[how](client);
      cluster.settle();
      if (how === 'powerOff') cluster.start(client);
      cluster.expectHealthy(7);
    },
  );
});

test('a peer that a connect makes UpToDate gets the next write', () => {
  const cluster = new QuorumCluster({ disks: 2, resource: { quorum: 'off' } });
  const [a, b] = cluster.named;
  b.must({ command: 'disconnect', ...r0, peerNodeId: a.nodeId, force: false });
  b.must({ command: 'outdate', minor: 0 });
  cluster.promote(a);
  b.connect(a);
  cluster.untilLogged(b, 'disk( Outdated -> UpToDate )');
  cluster.write(a, 0, 7);
  cluster.expectHealthy(7);
});

test('an Outdated source stays Outdated after a resync with failed blocks', () => {
  const cluster = clusterWithData({ disks: 2, resource: { quorum: 'off' } });
  const [a, b] = cluster.named;
  b.must({ command: 'disconnect', ...r0, peerNodeId: a.nodeId, force: false });
  a.must({ command: 'outdate', minor: 0 });
  b.must({ command: 'invalidate', minor: 0 });
  b.connect(a);
  cluster.until(() => b.replication(a) === ReplicationState.SyncTarget);
  b.machine.input(() => peerOf(b, a).io.resync?.noteFailed(8));
  cluster.untilLogged(b, 'failed blocks');
  expect([a.disk, peerOf(b, a).now.pdsk]).toEqual([DiskState.Outdated, DiskState.Outdated]);
});

test('resync-rate holds with c-plan-ahead 0', () => {
  const { world, a, b } = twoInSync();
  fill(a);
  setPace(b, a, { 'c-plan-ahead': 0, 'resync-rate': 1024 });
  b.must({ command: 'invalidate', minor: 0 });
  const began = world.now();
  expect(world.runUntil(() => b.disk === DiskState.Inconsistent, 1000)).toBe(true);
  expect(world.runUntil(() => b.inSyncWith(a), 60_000)).toBe(true);
  expect(Math.abs(world.now() - began - 16_000)).toBeLessThan(1600);
});

test.each([
  ['a', 0, 0],
  ['a', 65536, 0],
  ['a', 65536, 20],
  ['b', 0, 0],
  ['b', 0, 20],
] as const)(
  'a slow disk of %s has a short queue: rs-discard-granularity %i, c-plan-ahead %i',
  (slow, granularity, planAhead) => {
    const cluster = twoInSync(1, { 'max-buffers': 256, 'ko-count': 0 });
    const { world, a, b } = cluster;
    fill(a);
    setDisk(b, { 'rs-discard-granularity': granularity });
    setPace(b, a, { 'c-plan-ahead': planAhead, 'resync-rate': 100_000, 'c-min-rate': 0 });
    b.must({ command: 'invalidate', minor: 0 });
    cluster[slow].machine.faults(DISK).slowest = 3000;
    let most = 0;
    const isDone = (): boolean => {
      const run = targetRunOf(peerOf(b, a));
      most = Math.max(most, run === undefined ? 0 : (run.inFlight + run.writing) / 8);
      return most > 0 && b.inSyncWith(a);
    };
    expect(world.runUntil(isDone, 1_000_000, 50)).toBe(true);
    // Once on the way, and once at the target's disk.
    expect(most).toBeLessThanOrEqual(slow === 'a' ? 256 : 2 * 256);
  },
);

test('a write that waits for an unacknowledged resync block does not hold up the end of the connection', () => {
  const cluster = clusterWithData({ disks: 2, resource: { quorum: 'off' } });
  const [a, b] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 6);
  beginResync(cluster, a, b);
  const intervals = a.engine.minors.get(0)?.io.intervals;
  expect(cluster.world.runUntil(() => intervals?.find(0, 8, ~0) !== undefined, 1000, 0.02)).toBe(true);
  cluster.cut(a, b);
  cluster.write(a, 0, 7);
  cluster.heal();
  cluster.expectHealthy(7);
});
