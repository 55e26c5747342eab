/**
 * A write that a peer was not sent is set out of sync for it only when it retires, after all older writes (engine.md 10.4), since an older
 * write to the same blocks could clear an earlier bit. Blocks that a resync has copied to the peer by then are not set again.
 */
import { type DeviceBitmap } from '../bitmap/device-bitmap';
import { type Device } from '../model/objects';
import { overlap, type SectorRange } from '../sector-range';
import { type WriteRequest } from '../model/write-request';

/**
 * The peer of the slot has written these resync blocks. They were locked against writes since they were read, so the resync data include
 * every write in the transfer log that touches them.
 */
export function noteResynced(device: Device, slot: number, range: SectorRange): void {
  const { backing, resource } = device;
  if (backing === undefined) return;
  const { from, end } = backing.bitmap.coveredBits(range.sector, range.sectors);
  for (let request = resource.io.logHead; request; request = request.next) {
    if (request.backing !== backing || !request.completed) continue;
    if (overlap(request, range)) (request.resynced ??= []).push({ slot, from, end });
  }
}

/** Sets the bits of a write that the peer of the slot lacks. */
export function setLackingBits(bitmap: DeviceBitmap, slot: number, request: WriteRequest): void {
  const { resynced, sector, sectors } = request;
  if (resynced === undefined) return void bitmap.setRange(slot, sector, sectors);
  const { from, end } = bitmap.touchedBits(sector, sectors);
  for (let bit = from; bit < end; bit++)
    if (!resynced.some((blocks) => blocks.slot === slot && blocks.from <= bit && bit < blocks.end))
      bitmap.setBits(slot, bit, bit + 1);
}
