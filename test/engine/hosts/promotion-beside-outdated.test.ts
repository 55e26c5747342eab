import { DiskState } from '../../../src/contract/states';
import { QuorumCluster } from './quorum-cluster';

test('a client is promoted on a disk that an Outdated voter has deleted', () => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1, resource: { quorum: 'off' } });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 1);
  b.must({ command: 'del-peer', resource: 'r0', peerNodeId: a.nodeId, force: false });
  cluster.write(a, 0, 2);
  cluster.demote(a);
  expect(b.disk).toBe(DiskState.Outdated);
  cluster.promote(c);
  expect(cluster.isPrimary(c)).toBe(true);
});
