/** Without quorum it takes an administrator to keep the data: one who looks at all nodes, also at those that are down. */
import { ConnectionState, DiskState, Role } from '../../contract/states';
import { sameUuid } from '../../engine/model/lineage';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { disconnectRequest, resourceOptionsRequest, roleRequest } from '../cluster/requests';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';

/** The current UUID of `peer`, on its disk or on the way there, is one that `node` has or remembers. */
function knowsGenerationOf(node: ManagedNode, peer: ManagedNode, volume: number): boolean {
  const [own, other] = [node.disks[volume]?.superblock, peer.disks[volume]?.superblock];
  if (own === undefined || other === undefined || 'defect' in own || 'defect' in other) return false;
  const device = peer.device?.resource.volume(volume);
  const disk = device?.now.disk ?? DiskState.Diskless;
  // The end of a resync may not have got to the medium yet.
  if ((other.flags & DeviceFlag.CONSISTENT) === 0 && disk <= DiskState.Inconsistent) return true;
  const known = [own.currentUuid, ...own.historyUuids, ...own.peers.map((slot) => slot.bitmapUuid)];
  const knows = (uuid: bigint): boolean => known.some((one) => one !== 0n && sameUuid(one, uuid));
  return knows(other.currentUuid) && knows(device?.backing?.superblock.currentUuid ?? other.currentUuid);
}

const hasNewestData = (node: ManagedNode): boolean =>
  !node.layout.diskless &&
  node.peers.every(
    (peer) =>
      peer.layout.diskless || node.cluster.volumes.every((volume) => knowsGenerationOf(node, peer, volume)),
  ) &&
  node.cluster.ledger.lacksOn(node).length === 0;

/** A write or a new current UUID may still be on its way from a node that has stopped, or has lost the connection. */
const hearsFormerPrimary = (node: ManagedNode): boolean =>
  node.peers.some((peer) => {
    const view = node.viewOf(peer);
    const isStale = peer.viewOf(node)?.cstate !== ConnectionState.Connected;
    return view?.cstate === ConnectionState.Connected && (isStale || view.peerRole === Role.Primary);
  });

const mayBePrimary = ({ isPrimary, application, pending }: ManagedNode): boolean =>
  isPrimary || application.isOpen || pending > 0;

export const isSafeToPromote = (node: ManagedNode): boolean =>
  node.device?.resource.devices.every(({ now }) => now.disk === DiskState.UpToDate) === true &&
  !node.peers.some(mayBePrimary) &&
  !node.cluster.nodes.some(hearsFormerPrimary) &&
  hasNewestData(node);

/** Two disks that were lost at the same moment count each other as the better one, and are both Outdated. */
function forceNewest({ nodes }: ManagedCluster): void {
  const newest = nodes.some(({ diskIsUpToDate }) => diskIsUpToDate) ? undefined : nodes.find(hasNewestData);
  // A number of votes is not to be had alone, not even by force.
  newest?.runAll(
    [
      ...newest.peers.map((peer) => disconnectRequest(peer)),
      resourceOptionsRequest({ quorum: 'off' }),
      roleRequest('primary', true),
      roleRequest('secondary'),
      resourceOptionsRequest({ quorum: 'off', ...newest.layout.resource }),
    ],
    () => newest.adjust(),
  );
}

/** A Primary may be in the way of a resync (engine.md 5.9 step 9). */
function demoteAll({ nodes, manager }: ManagedCluster): void {
  for (const node of nodes) if (node.isPrimary) manager.demote(node, () => undefined);
}

/** A disk that is smaller than what its peers have agreed on without it is not taken back before it has grown, too. */
function adjustAll({ nodes, nodesWithDisks }: ManagedCluster): void {
  const largest = Math.max(...nodesWithDisks.map(({ disk }) => disk.medium.size));
  for (const { disk } of nodesWithDisks)
    if (disk.medium.size < largest) disk.grow(largest - disk.medium.size);
  for (const node of nodes) if (node.isIdle) node.adjust();
}

/** What is tried when all faults are over and the cluster is not healthy, the mildest first. None gives up data. */
export const REMEDIES = [adjustAll, adjustAll, demoteAll, adjustAll, forceNewest, adjustAll];
