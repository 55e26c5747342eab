/** A Secondary's disk fails between a write and its flush. The link is fine, so it stays: a lost one would have the host fenced. */
import { DiskState } from '../../../src/contract/states';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';
import { outOfSyncBits } from '../../../src/engine/model/meta-data';

const DISK = '/dev/sda';
const FENCING = { fencing: 'resource-and-stonith' };

function failFlush(cluster: QuorumCluster, primary: TestHost, secondary: TestHost) {
  cluster.promote(primary);
  // The extent is in the activity log then, and the next flush is that of the write.
  cluster.write(primary, 0, 1);
  cluster.settle();
  Object.assign(secondary.machine.faults(DISK), { flushError: 1, losesCache: true });
  const flush = cluster.beginWrite(primary, 1, 2);
  cluster.settle();
  expect([secondary.disk, secondary.kernelLog().includes('FLUSH FAILED')]).toEqual([
    DiskState.Diskless,
    true,
  ]);
  expect(cluster.logs()).not.toContain('conn( Connected ->');
  const mend = (): void => {
    Object.assign(secondary.machine.faults(DISK), { flushError: 0, losesCache: false });
    secondary.reattach();
  };
  return { flush, mend };
}

test.each([
  ['two disks', { disks: 2 }, 1],
  ['protocol A', { disks: 2, net: { protocol: 'A' } }, 1],
  ['three disks', { disks: 3 }, 1],
  ['a diskless Primary', { disks: 2, clients: 1, net: FENCING }, 2],
])('%s: the write is out of sync on every other disk', (_name, layout, primary) => {
  const cluster = new QuorumCluster(layout);
  const [a] = cluster.named;
  const { flush, mend } = failFlush(cluster, cluster.hosts[primary] ?? a, a);
  expect(flush.error).toBe(0);
  for (const { engine } of cluster.hosts.slice(1, layout.disks)) {
    const peerDevice = engine.minors.get(0)?.peerDeviceOf(a.nodeId);
    expect(peerDevice && outOfSyncBits(peerDevice)).toBe(1);
  }
  mend();
  cluster.expectHealthy(1, 2);
});

test('a diskless Primary writes the block again when its only disk is back', () => {
  const cluster = new QuorumCluster({ disks: 1, clients: 1, resource: { quorum: 'off' }, net: FENCING });
  const [a, b] = cluster.named;
  const { flush, mend } = failFlush(cluster, b, a);
  expect(flush.error).toBeUndefined();
  mend();
  cluster.expectDone(flush);
  cluster.expectHealthy(1, 2);
});
