/** A sync target works on its peers' disks as a diskless node does, and holds together two that may not see each other. */
// Differences from the kernel module that are tested here:
// - An Inconsistent or Outdated node sees two UpToDate peers, and one has newer data than the other. udrbd: the older
//   one counts as Outdated, for reads and for quorum.
import { DiskState } from '../../../src/control/contract/states';
import { raiseDisk } from '../../../src/engine/state/raise-disk';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { placeOf } from './grown-disks';
import { decideAlone, peerOf } from './inside';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const detach = (host: TestHost): void =>
  host.must({ command: 'detach', minor: 0, force: true, diskless: false });
function attach(host: TestHost): void {
  applyActivityLog(placeOf(host));
  host.attach();
}

test('a sync target does not read from a peer that its source has left behind, whatever that peer says of itself', () => {
  const cluster = new QuorumCluster({ disks: 3, resource: { quorum: 'off' } });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 1);
  detach(a);
  detach(b);
  cluster.cut(b, c);
  cluster.settle();
  cluster.write(a, 0, 2);
  attach(b);
  cluster.settle();
  cluster.demote(a);
  c.must({ command: 'pause-sync', resource: 'r0', peerNodeId: a.nodeId, volume: 0 });
  attach(a);
  cluster.world.run(100);
  // As when a late two-phase commit of b finds no Primary.
  decideAlone(b, a, ({ device }) => void raiseDisk(device, 'operator'));
  cluster.world.run(100);
  expect([a.disk, b.disk]).toEqual([DiskState.Inconsistent, DiskState.UpToDate]);
  expect(peerOf(a, b).now.pdsk).toBeLessThan(DiskState.UpToDate);
  cluster.promote(a);
  // Each makes b send its state again.
  for (const command of ['pause-sync', 'resume-sync'] as const)
    b.must({ command, resource: 'r0', peerNodeId: a.nodeId, volume: 0 });
  cluster.world.run(100);
  expect([cluster.read(a, 0), cluster.read(a, 0), cluster.read(a, 0)]).toEqual([2, 2, 2]);
  c.must({ command: 'resume-sync', resource: 'r0', peerNodeId: a.nodeId, volume: 0 });
  cluster.heal();
  cluster.expectHealthy(2);
});
