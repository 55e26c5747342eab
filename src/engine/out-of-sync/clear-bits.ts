/**
 * The only place where out-of-sync bits are cleared. A block is out of sync for every node that may lack our data, and the bit is cleared
 * when that node's disk is known to hold our present data. There is one function for each kind of evidence, with the checks that it needs.
 * Whole slots are cleared or copied here too.
 */
import { ReplicationState } from '../../contract/states';
import { trackedSlot } from '../../metadata/bookmark';
import { type DeviceBitmap } from '../bitmap/device-bitmap';
import { type AwaitedAck } from '../bitmap/provisional-bits';
import { type Connection, type Device, type PeerDevice } from '../model/objects';
import { type ResyncRequest, sourceRunOf } from '../model/resync-run';
import { type SectorRange, without } from '../sector-range';
import { noteCaughtUp } from './bitmap-basis';
import { isToBeReplaced } from './set-bits';
import { uuidsAreTrue } from './third-node-reports';

// --- one of the two nodes got the blocks from the other

/** Our sync target has written the blocks, or its checksum matches. Bits stay where we are about to be resynced ourselves. */
export function clearHeldByTarget(peerDevice: PeerDevice, { sector, sectors }: SectorRange): void {
  const { device, bitmapSlot } = peerDevice;
  const bitmap = device.backing?.bitmap;
  if (bitmap === undefined) return;
  if (isToBeReplaced(peerDevice, bitmap, sector, sectors))
    sourceRunOf(peerDevice)?.noteOutdatedReply({ sector, sectors });
  else bitmap.clearRange(bitmapSlot, sector, sectors);
}

/** We have written the source's blocks, or had them already. False: the bits stay, because another resync has replaced this one. */
export function clearBroughtBySource(
  peerDevice: PeerDevice,
  bitmap: DeviceBitmap,
  request: ResyncRequest,
): boolean {
  // Late replies of a resync that was abandoned for another one: a bit that is set again might reach the disk later than its block.
  if (
    peerDevice.now.repl !== ReplicationState.SyncTarget &&
    isToBeReplaced(peerDevice, bitmap, request.sector, request.sectors)
  )
    return false;
  // Bits stay where a write came meanwhile, which the source may never get: the peer ack clears them, or the next pass asks again.
  for (const part of without(request, [...request.overwritten, ...request.setAgain]))
    bitmap.clearRange(peerDevice.bitmapSlot, part.sector, part.sectors);
  return true;
}

/** Both nodes have an application write: one sent it, and the other reports that it is on its disk. */
export function clearWritten(bitmap: DeviceBitmap, slot: number, { sector, sectors }: SectorRange): void {
  bitmap.clearRange(slot, sector, sectors);
}

// --- a third node reports it (third-node-reports.ts)

/**
 * `reporter` says that the node of `slot` has the same data as itself. That holds for us too where no bit is set for the reporter. Returns
 * the number of bits cleared.
 */
export function clearByReport(
  bitmap: DeviceBitmap,
  slot: number,
  reporter: PeerDevice,
  range: SectorRange,
): number {
  const clear = ({ sector, sectors }: SectorRange): number =>
    bitmap.clearRangeWhereClear(slot, reporter.bitmapSlot, sector, sectors);
  const { device, resource } = reporter;
  if (!resource.connections.some(hasEarlyBits)) return clear(range);
  const unacked = resource.connections.flatMap(({ io }) =>
    io.awaitingPeerAck().filter((write) => write.peerDevice.device === device && write.reliesOnBits),
  );
  return without(range, unacked).reduce((cleared, part) => cleared + clear(part), 0);
}
/** Some writes were set out of sync before their peer ack, which alone tells whether a reporter has them. */
const hasEarlyBits = ({ io }: Connection): boolean =>
  (io.unacked.first()?.dagtag ?? Infinity) <= io.bitsSetUpTo;

/** The node of `slot` has a write that left the activity log early: the bits that only this has set are cleared again. */
export function clearProvisional(
  bitmap: DeviceBitmap,
  slot: number,
  range: SectorRange,
  ack: AwaitedAck,
): void {
  bitmap.clearProvisional(slot, bitmap.touchedBits(range.sector, range.sectors), ack);
}

/** `reporter` has our current UUID, and no bitmap UUID for that node. */
export function clearByUuids(reporter: PeerDevice, node: number): void {
  const { backing } = reporter.device;
  if (backing === undefined || !uuidsAreTrue(reporter, node)) return;
  const all = { sector: 0, sectors: backing.bitmap.sectors };
  if (clearByReport(backing.bitmap, backing.slotOf(node), reporter, all) > 0)
    noteCaughtUp(reporter.device, node);
}

// --- the UUIDs show what a node lacks

export function clearSlot({ backing }: Device, slot: number): void {
  backing?.bitmap.clearAll(slot);
}
/** The bookmark's slot stays: it says what a backup lacks. */
export function clearAllSlots({ backing }: Device): void {
  if (backing === undefined) return;
  for (let slot = 0; slot < backing.bitmap.slots; slot++)
    if (slot !== trackedSlot(backing.superblock)) backing.bitmap.clearAll(slot);
}
/** The node of slot `to` lacks exactly the blocks that the node of slot `from` lacks. */
export function copySlot({ backing }: Device, from: number, to: number): void {
  backing?.superblockWriter.followBitmap();
  backing?.bitmap.copySlot(from, to);
}
