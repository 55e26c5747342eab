/** While faults last, the disks that are left have to resync each other and take over. */
import { DiskState, ReplicationState } from '../../contract/states';
import { subsetsOf } from './availability';
import { hasThrottledResync } from './health';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { waitsForPrimary } from './promoter';

const isWell = ({ alive, machine, hasBadDisk, absence }: ManagedNode): boolean =>
  alive && !machine.isFrozen && !hasBadDisk && absence === undefined;

const isUpToDate = ({ device }: ManagedNode, volume: number): boolean =>
  device?.resource.volume(volume)?.now.disk === DiskState.UpToDate;

const reaches = (one: ManagedNode, two: ManagedNode): boolean =>
  one === two ||
  (!one.cluster.isCut(one, two) && (one.viewOf(two)?.repl ?? 0) >= ReplicationState.Established);

/** Its disk hangs, or the operator has disconnected it, paused its resync or suspended its I/O. */
const holdsUpOthers = ({ toUndo, disks, device }: ManagedNode): boolean =>
  device?.resource.now.suspUser === true ||
  toUndo.connect.size + toUndo['resume-sync'].size > 0 ||
  disks.some(({ medium }) => medium.hanging !== undefined);

/** A majority of the disks is well and connected, and each volume is UpToDate on one, yet not on all, or nobody serves. */
export function stalledFailOver(cluster: ManagedCluster): string | undefined {
  const { nodes, nodesWithDisks, layout, manager } = cluster;
  if (layout.promisesAvailability !== true || manager.isStopped) return undefined;
  if (cluster.nodes.some(waitsForPrimary)) return undefined;
  if (nodes.some(holdsUpOthers) || hasThrottledResync(cluster)) return undefined;
  const isServed = nodes.some(({ application }) => application.isServing);
  // Disks that hear of a Primary and have no link to it are Outdated by design.
  const primaries = nodes.filter((node) => node.isPrimary && node.peers.some((peer) => reaches(peer, node)));
  const stalled = subsetsOf(nodesWithDisks.filter(isWell)).find(
    (group) =>
      2 * group.length > nodesWithDisks.length &&
      cluster.volumes.every((volume) => group.some((node) => isUpToDate(node, volume))) &&
      !(isServed && cluster.volumes.every((volume) => group.every((node) => isUpToDate(node, volume)))) &&
      group.every((one) => [...group, ...primaries].every((two) => reaches(one, two))),
  );
  return stalled && `a majority does not take over: ${stalled.map((node) => node.describe()).join('; ')}`;
}
