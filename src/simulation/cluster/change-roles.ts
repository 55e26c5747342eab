/** How a careful operator promotes and demotes. */
import { type ExportedDevice } from '../../engine/application-io';
import { type Cluster } from './cluster';
import { type ClusterNode } from './cluster-node';
import { roleRequest } from './requests';

export const promotable = (cluster: Cluster): ClusterNode[] =>
  cluster.settings.quorum ? triedForPromotion(cluster) : fitForPromotion(cluster);

/** Whom an operator may promote who looks at all nodes, also at those that are down. */
function fitForPromotion(cluster: Cluster): ClusterNode[] {
  if (cluster.nodes.some((node) => node.isPrimary || node.changingRole || node.application.isBusy)) return [];
  // The next generation may be on a slow link, and on no disk yet.
  if (cluster.nodes.some((node) => node.hearsDisklessPrimary)) return [];
  return cluster.aliveNodes.filter(
    (node) =>
      node.diskIsUpToDate &&
      node.pending === 0 &&
      cluster.positions.isNewest(node.name) &&
      cluster.peersOf(node).every((peer) => node.knowsGenerationOf(peer)),
  );
}
/** Whom he tries to promote if quorum keeps him from doing wrong. */
function triedForPromotion(cluster: Cluster): ClusterNode[] {
  return cluster.aliveNodes.filter(
    (node) =>
      node.isWhole &&
      !node.isPrimary &&
      !node.changingRole &&
      !node.application.isBusy &&
      !node.application.isOpen &&
      node.pending === 0,
  );
}

/** Its application opens the device then. */
export function promote(node: ClusterNode, device: ExportedDevice): void {
  node.changingRole = true;
  node.run('primary', [roleRequest('primary')], (reply) => {
    node.changingRole = false;
    if (reply !== undefined && node.isPrimary) node.application.open(device);
  });
}
export function demote(cluster: Cluster, node: ClusterNode): void {
  node.changingRole = true;
  node.application.close(() => {
    if (cluster.settings.reopens) node.changingRole = false;
    else node.run('secondary', [roleRequest('secondary')], () => (node.changingRole = false));
  });
}
