// A disk that the new Primary reaches only through a tiebreaker, as in LINBIT's scenario quorum-far-away-and-down.
import { DiskState } from '../../../src/contract/states';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const peerDisk = (host: TestHost, { nodeId }: TestHost): DiskState | undefined =>
  host.engine.minors.get(0)?.peerDeviceOf(nodeId)?.now.pdsk;

function disconnectedDisks(): QuorumCluster {
  const cluster = new QuorumCluster({ disks: 2, clients: 1 });
  const [a, b] = cluster.named;
  a.must({ command: 'disconnect', resource: 'r0', peerNodeId: b.nodeId, force: false });
  cluster.settle();
  return cluster;
}

test('each promotion ends with the distant disk Outdated, and the Primary knows it', () => {
  const cluster = disconnectedDisks();
  const [a, b] = cluster.named;
  for (const value of [1, 2]) {
    cluster.promote(a);
    cluster.settle();
    expect([b.disk, peerDisk(a, b)]).toEqual([DiskState.Outdated, DiskState.Outdated]);
    cluster.write(a, 0, value);
    cluster.demote(a);
  }
  a.connect(b);
  cluster.expectHealthy(2);
});

test('the Primary then writes without the tiebreaker, and the distant disk stays Outdated after a power cut', () => {
  const cluster = disconnectedDisks();
  const [a, b, tiebreaker] = cluster.named;
  cluster.promote(a);
  cluster.until(() => peerDisk(a, b) === DiskState.Outdated);
  cluster.powerOff(b);
  cluster.cut(a, tiebreaker);
  cluster.settle();
  cluster.write(a, 0, 1);
  cluster.start(b);
  cluster.settle();
  expect(b.disk).toBe(DiskState.Outdated);
  expect(() => b.primary()).toThrow();
  cluster.heal();
  a.connect(b);
  cluster.expectHealthy(1);
});
