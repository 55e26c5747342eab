import { type Superblock09 } from '../../metadata/superblock-09';
import { DeviceFlag, PeerFlag } from '../../metadata/superblock-flags';
import { complement, NO_NODES, nodeBit, type NodeMask } from '../node-mask';

/** The nodes that this superblock does not require for quorum after a restart. */
export function absentNodes({ peers, members, nodeId, flags }: Superblock09): NodeMask {
  if ((flags & DeviceFlag.HAVE_QUORUM) !== 0 && members === nodeBit(nodeId)) return complement(members);
  const isOutdated = (slotFlags: number): boolean =>
    (slotFlags & (PeerFlag.OUTDATED | PeerFlag.CONNECTED)) === PeerFlag.OUTDATED;
  return peers.reduce(
    (nodes, slot, node) => (isOutdated(slot.flags) ? nodes | nodeBit(node) : nodes),
    NO_NODES,
  );
}
