/**
 * Unused bitmap slots record what has changed since "day 0", the bitmap UUID in the entries of all unused node ids (engine.md 4.1,
 * metadata.md 3). A node that gets a slot later starts with these bits.
 */
import { type PeerSlot09 } from '../../metadata/superblock-09';
import { setSlot, superblockOf, unusedBitmapIndex } from '../model/meta-data';
import { type Device } from '../model/objects';
import { forgetBasis } from '../out-of-sync/bitmap-basis';
import { copySlot } from '../out-of-sync/clear-bits';
import { pushHistory } from './stored-uuids';
import { noteSlotFreed } from './note-node-data';
import { sameUuid } from '../model/lineage';

/** The entry of the highest node id that was never used, or undefined if all have been used. */
function dayZero({ resource, backing, peerDevices }: Device): PeerSlot09 | undefined {
  const configured = new Set(peerDevices.map(({ peerNodeId }) => peerNodeId));
  return backing?.superblock.peers.findLast(
    ({ bitmapIndex, flags }, node) =>
      bitmapIndex < 0 && flags === 0 && node !== resource.nodeId && !configured.has(node),
  );
}

export const isDayZeroUuid = (device: Device, uuid: bigint): boolean =>
  uuid !== 0n && sameUuid(dayZero(device)?.bitmapUuid ?? 0n, uuid);

/** Gives the entry the day 0 UUID, when it takes an unused bitmap slot or gives up its slot. */
export function countFromDayZero(device: Device, slot: PeerSlot09): void {
  const { bitmapUuid = 0n, bitmapDagtag = 0n } = dayZero(device) ?? {};
  // `set-gi` may have given this entry a bitmap UUID, and none to the unused ones. The slot's bits cover that too.
  if (bitmapUuid === 0n && slot.bitmapIndex >= 0) return;
  const former = slot.bitmapUuid;
  slot.bitmapUuid = bitmapUuid;
  slot.bitmapDagtag = bitmapDagtag;
  // An absent node may have that UUID, and it may be recorded nowhere else.
  pushHistory(device, former);
}

/** Turns a node's bitmap slot into an unused one, which holds all changes since day 0. */
export function freeSlot(device: Device, slot: PeerSlot09): void {
  const other = unusedBitmapIndex(superblockOf(device));
  if (other >= 0) copySlot(device, other, slot.bitmapIndex);
  else setSlot(device, slot.bitmapIndex);
  const node = superblockOf(device).peers.indexOf(slot);
  forgetBasis(device, node);
  if (slot.bitmapUuid === 0n) noteSlotFreed(device, node);
  slot.bitmapIndex = -1;
  countFromDayZero(device, slot);
}
