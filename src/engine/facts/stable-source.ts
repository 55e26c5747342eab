/** Whether a stable sync source is available while we resync from an unstable one (engine.md 5.11). */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { reportsUuid } from '../model/lineage';
import { type DeviceChange, type PeerDeviceChange, type Side } from '../model/state-change';
import { hasNode, nodesIn } from '../node-mask';
import { actsAsEstablished, isSyncTarget, peerSays } from './derived';

const isEstablishedOrSyncs = (repl: ReplicationState): boolean =>
  actsAsEstablished(repl) ||
  repl === ReplicationState.WFBitMapS ||
  (repl >= ReplicationState.SyncSource && repl <= ReplicationState.PausedSyncT);

/** `peer` is the unstable source; the stable one is sought among the other peers. */
export function hasStableSource(node: DeviceChange, peer: PeerDeviceChange, side: Side): boolean {
  const unstable = peer.peerDevice.uuids;
  const authoritative =
    unstable !== undefined && !peerSays(peer.peerDevice, UUID_FLAG.STABLE) ? unstable.nodeMask : 0n;
  const { nodeId } = node.device.resource;
  // Reaching one of two Primaries says nothing of the other one's writes.
  const isReached = (primary: number): boolean =>
    primary === nodeId ||
    node.peers.some((one) => one.peerDevice.peerNodeId === primary && one[side].repl > ReplicationState.Off);
  const primaries = nodesIn(authoritative);
  if (
    primaries.length > 1 &&
    peer.peerDevice.connection.options.allowTwoPrimaries &&
    !primaries.every(isReached)
  )
    return false;
  if (hasNode(authoritative, nodeId)) return true;
  return node.peers.some((other) => {
    if (other === peer || !isEstablishedOrSyncs(other[side].repl)) return false;
    const { peerDevice } = other;
    if (hasNode(authoritative, peerDevice.peerNodeId)) return true;
    if (other.link[side].peerRole === Role.Primary && !peerDevice.connection.options.allowTwoPrimaries)
      return true;
    const stable = peerSays(peerDevice, UUID_FLAG.STABLE);
    // A node with another current UUID than the unstable source is of no use.
    if (unstable && !reportsUuid(peerDevice, unstable.currentUuid)) return false;
    // A node that is a sync target itself may report stable, but its data come from a node that may see a Primary.
    return isSyncTarget(other[side].repl) && stable && other[side].pdsk === DiskState.UpToDate;
  });
}
