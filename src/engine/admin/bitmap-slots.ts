/** Slots of the bitmap for the configured peers (engine.md 9.1, 9.7). */
import { StateCode } from '../../contract/codes';
import { type ControlReply } from '../../contract/requests';
import { unusedSlots } from '../../metadata/slot-owners';
import { PeerFlag } from '../../metadata/superblock-flags';
import { lookUpBitmapSlot } from '../model/device-disk';
import { slotOf, unusedBitmapIndex } from '../model/meta-data';
import { type Device, wantsBitmap } from '../model/objects';
import { noteRefusal } from '../model/refusals';
import { countFromDayZero } from '../uuid/day-zero';
import { invalid, refuse } from './answer';
import { unackedWritesOf } from '../data/writes/logged-writes';

/** The bitmap that is being loaded would replace the bits that a slot gets when it is freed or taken. */
export const STILL_ATTACHING = refuse(StateCode.InTransientState, 'A disk is still being attached.');

/** The disk option `bitmap no`. udrbd keeps the bitmap anyway, so the option has no effect on a disk that has peers. */
export const goesWithoutBitmap = ({ diskOptions, resource }: Device): boolean =>
  diskOptions?.bitmap === false && resource.connections.length === 0;

/** Each of the `peers` that wants a bitmap keeps its slot, or gets a new one. */
export function allocateBitmapSlots(device: Device, peers = device.peerDevices): ControlReply | undefined {
  const { backing } = device;
  if (backing === undefined) return undefined;
  const { superblock } = backing;
  const wanting = peers.filter(wantsBitmap).reverse();
  const missing = wanting.filter((peer) => backing.slotOf(peer.peerNodeId) < 0);
  const available = unusedSlots(superblock).length;
  if (missing.length > available) {
    const needed = missing.length;
    for (const { connection } of missing)
      noteRefusal(connection, { kind: 'no-bitmap-slot', volume: device.vnr, available, needed });
    return invalid(`Not enough free bitmap slots (available=${available}, needed=${needed})`);
  }
  for (const peer of wanting) {
    const slot = slotOf(superblock, peer.peerNodeId);
    if (slot.bitmapIndex < 0) {
      slot.bitmapIndex = unusedBitmapIndex(superblock);
      // Unused slots get their bits with the peer ack, which sets none for the writer's own node.
      for (const { sector, sectors } of unackedWritesOf(device).filter(
        ({ peerDevice }) => peerDevice === peer,
      ))
        backing.bitmap.setRange(slot.bitmapIndex, sector, sectors);
      countFromDayZero(device, slot);
      backing.markDirty();
    }
    slot.flags |= PeerFlag.HAVE_BITMAP | PeerFlag.NODE_EXISTS;
    lookUpBitmapSlot(peer);
  }
  return undefined;
}
