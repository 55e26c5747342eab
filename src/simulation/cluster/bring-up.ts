import { type Cluster } from './cluster';
import { clearBitmapRequest, resourceOptionsRequest, roleRequest } from './requests';
import { Violation } from './violation';
import { allConnected, allInSync, waitFor } from './wait-for';

/** All hosts are started, connected and in sync; nobody is Primary. */
export function bringUp(cluster: Cluster): void {
  const [first] = cluster.nodes;
  if (first === undefined) throw new Violation('a cluster without nodes');
  for (const node of cluster.nodes) node.start();
  waitFor(cluster, 'all nodes to be up', () =>
    cluster.nodes.every((node) => node.pending === 0 && node.door?.hasDisk === !node.isDiskless),
  );
  if (cluster.settings.quorum || !cluster.settings.garbage)
    waitFor(cluster, 'all connections', () => allConnected(cluster));
  if (!cluster.settings.garbage) {
    // All disks read as zeros: there is nothing to sync.
    first.run('new-current-uuid', [clearBitmapRequest], () => undefined);
    waitFor(cluster, 'the first generation', () => allInSync(cluster));
    return;
  }
  // Nobody is UpToDate yet.
  if (cluster.settings.copies) requireCopies(cluster, 'off');
  first.run('primary', [roleRequest('primary', true)], () => undefined);
  waitFor(cluster, 'the first promotion', () => first.isPrimary && first.pending === 0);
  waitFor(cluster, 'the initial sync', () => allInSync(cluster));
  first.run('secondary', [roleRequest('secondary')], () => undefined);
  waitFor(cluster, 'the first demotion', () => !first.isPrimary && first.pending === 0);
  if (cluster.settings.copies) requireCopies(cluster, 'majority');
}
function requireCopies(cluster: Cluster, redundancy: 'off' | 'majority'): void {
  const request = resourceOptionsRequest({ 'quorum-minimum-redundancy': redundancy });
  for (const node of cluster.nodes) node.run('resource-options', [request], () => undefined);
  waitFor(cluster, 'the rules of quorum', () => cluster.nodes.every((node) => node.pending === 0));
}
