/** Acts on the far Primaries that a two-phase commit reports (far-primaries.ts): a Secondary outdates its disk, a Primary may yield. */
import { DiskState, Role } from '../../contract/states';
import { distantNodes, lostSincePrepare } from '../facts/far-primaries';
import { isOnlyCurrentDisk } from '../facts/node-data';
import { type Device, type Resource, wantsBitmap } from '../model/objects';
import { hasNode, NO_NODES, nodeBit, type NodeMask, nodesIn } from '../node-mask';

/** Part of the edit that commits a two-phase commit. `areIncapable`: no Primary has data to write to. */
export function noteFarPrimaries(resource: Resource, primaries: NodeMask, areIncapable: boolean): void {
  const far = areIncapable ? NO_NODES : primaries & distantNodes(resource);
  resource.next.farPrimaries = far;
  if (resource.next.role === Role.Primary) {
    for (const node of nodesIn(far))
      if (hasPrecedence(resource, node)) resource.next.yieldsTo |= nodeBit(node);
    return;
  }
  if (far === NO_NODES) return;
  const isOpen = asksAgain(resource, far);
  for (const device of resource.devices) {
    if (device.next.disk <= DiskState.Outdated || mayBeItsOnlyDisk(device, far) || keepsOnlyCopy(device))
      continue;
    if (!isOpen) device.next.disk = DiskState.Outdated;
    else if (device.now.disk === DiskState.Consistent) device.next.disk = DiskState.Consistent;
  }
}

/** Our two-phase commit about a lost peer waits for the end of another node's. */
const hasQueuedQuestion = ({ twopc }: Resource): boolean => twopc.remoteActive && twopc.asksAboutLostPeer;

/**
 * The Primary voted, and we have lost it since. If it is dead, outdating would leave every disk Outdated. Our own two-phase commit, which
 * is queued, decides instead, as if the loss had come after this one.
 */
const asksAgain = (resource: Resource, far: NodeMask): boolean =>
  lostSincePrepare(resource, far) === far &&
  hasQueuedQuestion(resource) &&
  !resource.connections.some(({ next }) => next.peerRole === Role.Primary);

/** Two diskless Primaries need no link between them. With resource-and-stonith the fence-peer handler picks the survivor. */
function hasPrecedence(resource: Resource, node: number): boolean {
  const connection = resource.connectionTo(node);
  if (!resource.usesQuorum || node > resource.nodeId || connection === undefined) return false;
  if (connection.options.fencing === 'resource-and-stonith') return false;
  return connection.peerDevices.some((peer) => wantsBitmap(peer) || !peer.device.options.intentionalDiskless);
}

/** The Primary voted before it noticed that it lost us, perhaps its only disk. Our own queued two-phase commit tells it, and decides. */
function mayBeItsOnlyDisk({ resource, now, peerDevices }: Device, far: NodeMask): boolean {
  if (now.disk !== DiskState.UpToDate || !hasQueuedQuestion(resource)) return false;
  // A Primary that asks us by way of a neighbour has noticed, and writes after this commit.
  const { remote, preparedAmong } = resource.twopc;
  if (remote && hasNode(far & ~preparedAmong, remote.packet.initiatorNodeId)) return false;
  return peerDevices.every(({ now: { pdsk }, connection, peerNodeId }) =>
    hasNode(far, peerNodeId) ? connection.lastPeerRole === Role.Primary : pdsk < DiskState.Consistent,
  );
}

/**
 * Under quorum no Primary can have written without the only disk that has the current UUID: that Primary is suspended, with older
 * data. Outdating the disk would leave the cluster without an UpToDate one.
 */
const keepsOnlyCopy = (device: Device): boolean => device.resource.usesQuorum && isOnlyCurrentDisk(device);
