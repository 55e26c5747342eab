/**
 * A write that a peer was not sent is set out of sync for it when it retires, behind all older ones (engine.md 10.4): a bit made
 * before could be wiped by an older write of the same blocks. A resync may have brought it to the peer by then; what it
 * brought is not set out of sync once more.
 */
import { type DeviceBitmap } from '../bitmap/device-bitmap';
import { type Device } from '../model/objects';
import { type SectorRange } from '../model/sector-range';
import { type WriteRequest } from '../model/write-request';

/**
 * The peer of the slot says that it has written these blocks. What was read for it was locked against writes until now:
 * each write in the log that touches them is older than the data, and in them.
 */
export function noteResynced(device: Device, slot: number, range: SectorRange): void {
  const { backing, resource } = device;
  if (backing === undefined) return;
  const { from, end } = backing.bitmap.coveredBits(range.sector, range.sectors);
  for (let request = resource.io.logHead; request; request = request.next) {
    if (request.device !== device || request.backing !== backing || !request.completed) continue;
    if (request.sector >= range.sector + range.sectors || range.sector >= request.sector + request.sectors)
      continue;
    (request.resynced ??= []).push({ slot, from, end });
  }
}

/** Sets the bits of a write that the peer of the slot lacks. */
export function setLackingBits(bitmap: DeviceBitmap, slot: number, request: WriteRequest): void {
  const { resynced, sector, sectors } = request;
  if (resynced === undefined) {
    bitmap.setRange(slot, sector, sectors);
    return;
  }
  const { from, end } = bitmap.touchedBits(sector, sectors);
  for (let bit = from; bit < end; bit++)
    if (!resynced.some((blocks) => blocks.slot === slot && blocks.from <= bit && bit < blocks.end))
      bitmap.setBits(slot, bit, bit + 1);
}
