/** Outages that overlap need neither an operator nor a full sync. */
// Differences from the kernel module that are tested here:
// - The target's current UUID is only in the source's history, and the source's bitmap UUID is one that the target had
//   earlier. udrbd: resync by bitmap. Kernel module: full sync.
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const sync = (host: TestHost, command: 'pause-sync' | 'resume-sync', peer: TestHost): void =>
  host.must({ command, resource: 'r0', peerNodeId: peer.nodeId, volume: 0 });

test('two nodes that were away one after the other resync by their bitmaps', () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 1);
  cluster.kill(b);
  cluster.write(a, 0, 2);
  cluster.kill(c);
  cluster.start(b);
  cluster.settle();
  cluster.write(a, 1, 3);
  cluster.cut(a, c);
  cluster.start(c);
  cluster.settle();
  cluster.heal();
  cluster.expectHealthy(2, 3);
  expect(cluster.logs()).not.toContain('set-bitmap');
});

test('a sync target that is promoted remembers the current UUID that it leaves', () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b, c] = cluster.named;
  cluster.promote(b);
  cluster.write(b, 0, 1);
  cluster.kill(a);
  cluster.write(b, 0, 2);
  cluster.powerOff(b);
  cluster.start(a);
  cluster.settle();
  cluster.kill(a);
  sync(c, 'pause-sync', b);
  cluster.start(b);
  cluster.until(() => b.replication(c) === ReplicationState.PausedSyncT);
  cluster.promote(b);
  cluster.write(b, 1, 3);
  sync(c, 'resume-sync', b);
  cluster.settle();
  cluster.cut(a, c);
  cluster.start(a);
  cluster.settle();
  cluster.heal();
  cluster.expectHealthy(2, 3);
  expect(cluster.logs()).not.toMatch(/Split-Brain|set-bitmap/);
});

test('the only good disk is not outdated for a diskless Primary that has yet to notice its loss', () => {
  const cluster = new QuorumCluster({ disks: 3, clients: 1 });
  const [a, b, c, d] = cluster.named;
  cluster.promote(d);
  sync(b, 'pause-sync', c);
  cluster.kill(c);
  cluster.write(d, 0, 1);
  cluster.kill(a);
  cluster.start(c);
  cluster.settle();
  cluster.write(d, 1, 2);
  const setPingTimeout = (tenths: number): void =>
    d.must({
      command: 'net-options',
      resource: 'r0',
      peerNodeId: b.nodeId,
      setDefaults: false,
      options: { 'ping-timeout': tenths },
    });
  setPingTimeout(100);
  cluster.cut(a, b);
  cluster.cut(a, d);
  cluster.cut(d, b);
  cluster.until(() => !cluster.sees(b, d));
  cluster.start(a);
  cluster.settle();
  expect(b.disk).toBe(DiskState.UpToDate);
  cluster.until(() => !cluster.sees(d, b));
  cluster.demote(d);
  sync(b, 'resume-sync', c);
  setPingTimeout(5);
  cluster.heal();
  cluster.expectHealthy(1, 2);
});
