/** How a careful operator promotes and demotes. */
import { type CheckedCluster } from '../checker/checked-cluster';
import { type CheckedNode } from '../checker/checked-node';
import { roleRequest } from '../cluster/requests';

export const promotable = (cluster: CheckedCluster): CheckedNode[] =>
  cluster.usesQuorum ? triedForPromotion(cluster) : fitForPromotion(cluster);

/** Whom an operator may promote who looks at all nodes, also at those that are down. */
function fitForPromotion(cluster: CheckedCluster): CheckedNode[] {
  if (cluster.nodes.some((node) => node.isPrimary || node.changingRole || node.application.isBusy)) return [];
  // A new current UUID may be on a slow link, and on no disk yet.
  if (cluster.nodes.some((node) => node.hearsDisklessPrimary)) return [];
  return cluster.aliveNodes.filter(
    (node) =>
      node.diskIsUpToDate &&
      node.pending === 0 &&
      cluster.positions.isNewest(node.name) &&
      node.peers.every((peer) => node.knowsGenerationOf(peer)),
  );
}
/** Whom the operator tries to promote if quorum prevents mistakes. */
function triedForPromotion(cluster: CheckedCluster): CheckedNode[] {
  return cluster.aliveNodes.filter(
    (node) =>
      node.diskState === node.healthyDisk &&
      !node.isPrimary &&
      !node.changingRole &&
      !node.application.isBusy &&
      !node.application.isOpen &&
      node.pending === 0,
  );
}

/** Its application opens the device then. */
export function promote(node: CheckedNode): boolean | void {
  const [device] = node.exports;
  if (device === undefined) return false;
  node.changingRole = true;
  node.run([roleRequest('primary')], () => {
    node.changingRole = false;
    if (node.isPrimary) node.application.open(device);
  });
}
export function demote(node: CheckedNode): void {
  node.changingRole = true;
  node.application.close(() => {
    if (node.cluster.settings.reopens) node.changingRole = false;
    else node.run([roleRequest('secondary')], () => (node.changingRole = false));
  });
}
