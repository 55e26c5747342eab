/**
 * Unused slots of the bitmap are not idle: they record what has changed since "day 0", the UUID that stands in the
 * entries of all unused node ids (engine.md 4.1, metadata.md 3). A node that gets a slot later begins with these bits.
 */
import { type PeerSlot09 } from '../../metadata/superblock-09';
import { setSlot, superblockOf, unusedBitmapIndex } from '../model/meta-data';
import { type Device } from '../model/objects';
import { forgetBasis } from '../out-of-sync/bitmap-basis';
import { copySlot } from '../out-of-sync/clear-bits';
import { pushHistory } from './stored-uuids';

/** The entry of the highest node id that is nobody's, or undefined if all have been somebody's. */
function dayZero({ resource, backing, peerDevices }: Device): PeerSlot09 | undefined {
  const configured = new Set(peerDevices.map(({ peerNodeId }) => peerNodeId));
  return backing?.superblock.peers.findLast(
    ({ bitmapIndex, flags }, node) =>
      bitmapIndex < 0 && flags === 0 && node !== resource.nodeId && !configured.has(node),
  );
}

/** The entry gets the day 0 UUID: it takes an unused slot of the bitmap, or gives up the one it had. */
export function countFromDayZero(device: Device, slot: PeerSlot09): void {
  const { bitmapUuid = 0n, bitmapDagtag = 0n } = dayZero(device) ?? {};
  slot.bitmapUuid = bitmapUuid;
  slot.bitmapDagtag = bitmapDagtag;
}

/** Nobody has this slot of the bitmap any more. */
export function freeSlot(device: Device, slot: PeerSlot09): void {
  const other = unusedBitmapIndex(superblockOf(device));
  if (other >= 0) copySlot(device, other, slot.bitmapIndex);
  else setSlot(device, slot.bitmapIndex);
  forgetBasis(device, superblockOf(device).peers.indexOf(slot));
  const former = slot.bitmapUuid;
  slot.bitmapIndex = -1;
  countFromDayZero(device, slot);
  // An absent node may have that UUID, and nothing else may name it.
  pushHistory(device, former);
}
