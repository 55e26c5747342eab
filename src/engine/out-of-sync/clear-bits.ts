/**
 * The only place where out-of-sync bits are cleared. A block is out of sync for everyone who may lack what we hold; the bit goes when that disk is known to hold
 * what we hold now. One function for each kind of evidence, with what has to be looked at before it is believed. Whole slots are
 * cleared or copied here too.
 */
import { ReplicationState } from '../../control/contract/states';
import { type DeviceBitmap } from '../bitmap/device-bitmap';
import { type Device, type PeerDevice } from '../model/objects';
import { type ResyncRequest, sourceRunOf } from '../model/resync-run';
import { type SectorRange, without } from '../model/sector-range';
import { noteCaughtUp } from './bitmap-basis';
import { isToBeReplaced } from './set-bits';
import { uuidsAreTrue } from './third-node-reports';

// --- one of the two has it from the other

/** Our target has what we read for it: it has written that, or its checksum is ours. Not where we are about to get other data ourselves. */
export function clearHeldByTarget(peerDevice: PeerDevice, { sector, sectors }: SectorRange): void {
  const { device, bitmapSlot } = peerDevice;
  const bitmap = device.backing?.bitmap;
  if (bitmap === undefined) return;
  if (isToBeReplaced(peerDevice, bitmap, sector, sectors))
    sourceRunOf(peerDevice)?.noteOutdatedReply({ sector, sectors });
  else bitmap.clearRange(bitmapSlot, sector, sectors);
}

/** We have written what the source sent us, or have the same already. False: not as the target of this resync any more. */
export function clearBroughtBySource(
  peerDevice: PeerDevice,
  bitmap: DeviceBitmap,
  request: ResyncRequest,
): boolean {
  // The last answers of a resync that was given up for another one: a bit that is set anew with its block may reach the disk after that.
  if (
    peerDevice.now.repl !== ReplicationState.SyncTarget &&
    isToBeReplaced(peerDevice, bitmap, request.sector, request.sectors)
  )
    return false;
  // What somebody else has written there meanwhile the source may never get: the peer ack tells, or the next pass asks again.
  for (const part of without(request, [...request.overwritten, ...request.setAgain]))
    bitmap.clearRange(peerDevice.bitmapSlot, part.sector, part.sectors);
  return true;
}

/** Both have a write of the application: one of them sent it, and the other one says that it is on its disk. */
export function clearWritten(bitmap: DeviceBitmap, slot: number, { sector, sectors }: SectorRange): void {
  bitmap.clearRange(slot, sector, sectors);
}

// --- a third host says so (third-node-reports.ts)

/**
 * `reporter` says that the node of `slot` holds the same as itself: true of us as far as nothing is out of sync for the reporter. Returns how many
 * bits went.
 */
export function clearByReport(
  bitmap: DeviceBitmap,
  slot: number,
  reporter: PeerDevice,
  { sector, sectors }: SectorRange,
): number {
  return bitmap.clearRangeWhereClear(slot, reporter.bitmapSlot, sector, sectors);
}

/** `reporter` has our current UUID, and no bitmap UUID for that node. */
export function clearByUuids(reporter: PeerDevice, node: number): void {
  const { backing } = reporter.device;
  if (backing === undefined || !uuidsAreTrue(reporter, node)) return;
  const all = { sector: 0, sectors: backing.bitmap.sectors };
  if (clearByReport(backing.bitmap, backing.slotOf(node), reporter, all) > 0)
    noteCaughtUp(reporter.device, node);
}

// --- the UUIDs say so

export function clearSlot({ backing }: Device, slot: number): void {
  backing?.bitmap.clearAll(slot);
}
export function clearAllSlots({ backing }: Device): void {
  for (let slot = 0; slot < (backing?.bitmap.slots ?? 0); slot++) backing?.bitmap.clearAll(slot);
}
/** The node of slot `to` lacks what that of `from` lacks, and no more. */
export function copySlot({ backing }: Device, from: number, to: number): void {
  backing?.bitmap.copySlot(from, to);
}
