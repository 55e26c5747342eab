/** A disk was away while another got a full sync. That one has all bits set for it, and its source an exact bitmap. */
import { StateCode } from '../../../src/contract/codes';
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { marks, peerOf } from './inside';
import { QuorumCluster } from './quorum-cluster';
import { DATA_SECTORS, type TestHost } from './two-hosts';

const BLOCKS = DATA_SECTORS / 8;
const on = (peer: TestHost) => ({ resource: 'r0', volume: 0, peerNodeId: peer.nodeId });
const copiedBlocks = (host: TestHost): number =>
  (host.engine.minors.get(0)?.io.resyncWrittenSectors ?? NaN) / 8;

/** `b` misses one write, and the full sync of `c`, which has ended or is paused. */
function afterFullSync(absence: string, sync = 'ended'): QuorumCluster {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  if (absence === 'killed') cluster.kill(b);
  else b.must({ command: 'detach', minor: 0, force: true, diskless: false });
  cluster.settle();
  cluster.write(a, 0, 1);
  c.must({ command: 'invalidate', minor: 0, syncFromPeerNodeId: a.nodeId, resetBitmap: true });
  if (sync === 'paused') c.must({ command: 'pause-sync', ...on(a) });
  cluster.settle();
  expect(marks(c, b)).toBe(BLOCKS);
  return cluster;
}

test.each([
  ['killed', 'ended', 'old'],
  ['killed', 'ended', 'new'],
  ['killed', 'paused', 'old'],
  ['killed', 'paused', 'new'],
  ['detached', 'ended', 'old'],
  ['detached', 'ended', 'new'],
  ['detached', 'paused', 'old'],
  ['detached', 'paused', 'new'],
])('%s, full sync %s, %s node slower: only the missed block is copied', (absence, sync, slower) => {
  const cluster = afterFullSync(absence, sync);
  const [a, b, c] = cluster.named;
  cluster.lag(slower === 'old' ? a : c, b, 20);
  if (absence === 'killed') cluster.start(b);
  else b.reattach();
  cluster.settle();
  expect(b.disk).toBe(DiskState.UpToDate);
  if (sync === 'paused') c.must({ command: 'resume-sync', ...on(a) });
  cluster.expectHealthy(1);
  expect(copiedBlocks(b)).toBe(1);
  expect(copiedBlocks(c)).toBeLessThan(1.5 * BLOCKS);
});

test('the old node stays out of reach: the new one is the source', () => {
  const cluster = afterFullSync('killed');
  const [a, b, c] = cluster.named;
  cluster.cut(a, b);
  cluster.start(b);
  cluster.until(() => b.replication(c) === ReplicationState.SyncTarget, 5000);
  expect(marks(b, a)).toBe(BLOCKS);
  cluster.heal();
  cluster.expectHealthy(1);
});

test('the smaller resync is paused: the larger sets its bits for the old node before it copies', () => {
  const cluster = afterFullSync('detached');
  const [a, b, c] = cluster.named;
  b.must({ command: 'pause-sync', ...on(a) });
  b.reattach();
  cluster.until(() => peerOf(b, c).io.resyncRequests.all().length > 0);
  expect([copiedBlocks(b), marks(b, a)]).toEqual([0, BLOCKS]);
  b.must({ command: 'resume-sync', ...on(a) });
  cluster.expectHealthy(1);
});

test("invalidate-remote of an absent peer is refused, since a third disk's resync would undo it", () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b] = cluster.named;
  cluster.promote(a);
  cluster.kill(b);
  cluster.settle();
  const { code } = a.request({ command: 'invalidate-remote', ...on(b), resetBitmap: true });
  expect([code, marks(a, b)]).toEqual([StateCode.NeedConnection, 0]);
});

test('a Primary that gets a full sync does not wait for an absent peer with fewer bits', () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b, c] = cluster.named;
  cluster.promote(b);
  b.must({ command: 'detach', minor: 0, force: false, diskless: false });
  cluster.write(b, 0, 2);
  c.must({ command: 'invalidate', minor: 0, syncFromPeerNodeId: a.nodeId, resetBitmap: true });
  cluster.settle();
  cluster.kill(a);
  cluster.settle();
  cluster.write(b, 0, 3);
  b.reattach();
  cluster.world.run(10);
  const began = cluster.world.now();
  cluster.write(b, 1, 1);
  expect(cluster.world.now() - began).toBeLessThan(100);
});
