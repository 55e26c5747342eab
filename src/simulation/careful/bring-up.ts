import { type CheckedCluster } from '../checker/checked-cluster';
import { clearBitmapRequest, roleRequest } from '../cluster/requests';
import { Violation } from '../cluster/violation';

/** All hosts are started, connected and in sync; nobody is Primary. */
export function bringUp(cluster: CheckedCluster): void {
  const [first] = cluster.nodes;
  if (first === undefined) throw new Violation('a cluster without nodes');
  for (const node of cluster.nodes) node.start();
  cluster.waitFor('all nodes to be up', () =>
    cluster.nodes.every((node) => node.pending === 0 && node.engine?.hasDisk === !node.layout.diskless),
  );
  if (cluster.usesQuorum || !cluster.settings.garbage)
    cluster.waitFor('all connections', () => cluster.areAllEstablished);
  if (!cluster.settings.garbage) {
    // All disks read as zeros: there is nothing to sync.
    first.run([clearBitmapRequest]);
    cluster.waitFor('the first UUID', () => cluster.isInSync);
    return;
  }
  first.run([roleRequest('primary', true)]);
  cluster.waitFor('the first promotion', () => first.isPrimary && first.pending === 0);
  cluster.waitFor('the initial sync', () => cluster.isInSync);
  first.run([roleRequest('secondary')]);
  cluster.waitFor('the first demotion', () => !first.isPrimary && first.pending === 0);
}
