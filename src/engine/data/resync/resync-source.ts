/** The sync source's handling of the target's acknowledgements (wire-protocol.md 10.3). */
import { writeBitmapLazily } from '../../model/meta-data';
import { type PeerDevice } from '../../model/objects';
import { backingWithSlot } from '../../out-of-sync/bitmap-slot';
import { clearHeldByTarget } from '../../out-of-sync/clear-bits';
import { noteResynced } from '../../out-of-sync/resynced-blocks';

/** P_RS_WRITE_ACK or its negative. False: it acknowledges nothing that was sent. */
export function resyncAcked(peerDevice: PeerDevice, sector: number, bytes: number, ok: boolean): boolean {
  const { io, device, resource, bitmapSlot } = peerDevice;
  const range = { sector, sectors: bytes / 512 };
  const read = io.repliesOut.take(sector, range.sectors);
  if (read === undefined) return false;
  read.acknowledged();
  io.countPending(-1);
  const bitmap = backingWithSlot(peerDevice)?.bitmap;
  // A disk that was attached since may no longer have the data that were sent: it may have lost its cache.
  if (bitmap === undefined || device.backing !== read.backing) return true;
  if (!ok) {
    io.resync?.noteFailed(range.sectors);
    return true;
  }
  clearHeldByTarget(peerDevice, range);
  noteResynced(device, bitmapSlot, range);
  writeBitmapLazily(device);
  if (io.resync?.samples.advance(resource.time, bitmap.count(bitmapSlot)))
    resource.host.notices.peerDeviceChanged(peerDevice);
  return true;
}
