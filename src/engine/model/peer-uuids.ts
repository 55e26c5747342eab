import { type PacketOf } from '../../wire/packets';
import { unallocatedNode, UUID_NOT_IN_SYNC, uuidLists } from '../../wire/uuids110';
import { MAX_NODES, NO_NODES, nodeBit, type NodeMask, nodesIn } from '../node-mask';
import { relationTo } from './lineage';

/** A peer's UUIDs as last received (engine.md 1.4, wire-protocol.md p_uuids110). */
export interface PeerUuids {
  currentUuid: bigint;
  /** By node id, 32 entries; -1 (64 bits) = the peer said nothing of this node, or is not in sync with it. */
  readonly bitmapUuids: bigint[];
  /** Newest first, 32 entries. */
  readonly historyUuids: bigint[];
  /** Number of bits of 4 KiB. */
  dirtyBits: number;
  flags: bigint;
  nodeMask: NodeMask;
  /** The nodes that the peer knows: those for which it sent a bitmap UUID. */
  readonly knownNodes: NodeMask;
}

export function uuidsOfPacket(packet: Omit<PacketOf<'P_UUIDS110'>, 'type' | 'volume'>): PeerUuids {
  const { bitmap, history } = uuidLists(packet);
  const node = unallocatedNode(packet.flags);
  const unallocated = node === null ? NO_NODES : nodeBit(node);
  const nodes = Array.from({ length: MAX_NODES }, (_, node) => node);
  return {
    currentUuid: packet.current,
    bitmapUuids: nodes.map((node) => bitmap.get(node) ?? UUID_NOT_IN_SYNC),
    historyUuids: nodes.map((index) => history[index] ?? 0n),
    dirtyBits: packet.dirtyBits,
    flags: packet.flags,
    nodeMask: packet.nodeMask,
    knownNodes: packet.bitmapUuidsMask & ~unallocated,
  };
}

/** What is known of a peer that has only told its current (or exposed) UUID. */
export function uuidsOfCurrent(current: bigint, nodeMask: NodeMask): PeerUuids {
  return {
    currentUuid: current,
    bitmapUuids: new Array<bigint>(MAX_NODES).fill(UUID_NOT_IN_SYNC),
    historyUuids: new Array<bigint>(MAX_NODES).fill(0n),
    dirtyBits: 0,
    flags: 0n,
    nodeMask,
    knownNodes: NO_NODES,
  };
}

/**
 * What a bitmap UUID says about its node. 0: it has the sender's current UUID and data. All ones: nothing shows that it has another current
 * UUID, but blocks may differ. Otherwise it has older data, and the bitmap records the changes since that UUID.
 */
export function readBitmapUuid(uuid: bigint | undefined): 'in-sync' | 'differs' | 'behind' {
  if (uuid === undefined || uuid === 0n) return 'in-sync';
  return uuid === UUID_NOT_IN_SYNC ? 'differs' : 'behind';
}

/** Updates a peer's UUIDs ahead of its report: it is about to take a Primary's new current UUID, which the `weak` nodes do not get. */
export function assumeNewCurrent(uuids: PeerUuids, uuid: bigint, weak: NodeMask): void {
  const { currentUuid, bitmapUuids, historyUuids } = uuids;
  if (relationTo(uuids, uuid) === 'unknown' && uuids.knownNodes !== NO_NODES) {
    for (const node of nodesIn(weak & uuids.knownNodes)) bitmapUuids[node] ||= currentUuid;
    historyUuids.unshift(currentUuid);
    historyUuids.pop();
  }
  uuids.currentUuid = uuid;
}
