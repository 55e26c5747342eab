/** What the rest of the engine asks of the bitmap. */
import { type Device } from '../../objects';
import { type ErrnoCode } from '../../ports';
import { WhenDone } from '../disk/meta-data-target';
import { type MarkActions } from '../../actions';
import { clearAllSlots, clearSlot, clearByIdentifiers, copySlot } from './clear-marks';
import { writeBitmapLazily } from '../disk/lazy-bitmap';
import { type DeviceBitmap } from './device-bitmap';
import { announceNeighbour } from './peers-in-sync';
import { passOnLater } from '../resync/pass-on';

const bitmapOf = (device: Device) => device.backing?.bitmap;
/** A slot is about to cover another UUID. */
function widenedBitmap(device: Device): DeviceBitmap | undefined {
  device.backing?.superblockWriter.followBitmap();
  return bitmapOf(device);
}
export const bitsOf = (device: Device, slot: number): number =>
  slot >= 0 ? (bitmapOf(device)?.count(slot) ?? 0) : 0;
function writeBitmap(device: Device, done?: (error: ErrnoCode) => void): void {
  const { backing } = device;
  const { scheduler } = device.resource.host.ports;
  if (backing) backing.bitmapWriter.writeDirty(done && new WhenDone(done));
  else if (done) scheduler.soon({ run: () => done(0) });
}

export const markActions: MarkActions = {
  loadBitmap: (device, sectors, done) => {
    const { backing } = device;
    if (backing === undefined) throw new Error(`drbd${device.minor} has no disk`);
    backing.loadBitmap(sectors, new WhenDone(done));
  },
  resizeBitmap: (device, sectors, setNewBits) => device.backing?.resizeBitmap(sectors, setNewBits),
  outOfSyncBits: ({ device, bitmapSlot }) => bitsOf(device, bitmapSlot),
  slotBits: bitsOf,
  beginSlotGeneration: (device, slot) => bitmapOf(device)?.beginGeneration(slot),
  isPartialSlot: (device, slot) => bitmapOf(device)?.isPartial(slot) ?? true,
  setSlot: (device, slot) => widenedBitmap(device)?.setAll(slot),
  clearSlot,
  copySlot,
  mergeSlot: (device, from, to) => widenedBitmap(device)?.mergeSlot(from, to),
  noteMarksOnly: (device, slot) => bitmapOf(device)?.noteMarksOnly(slot),
  clearByIdentifiers,
  setAllSlots: (device) => bitmapOf(device)?.setEverything(),
  clearAllSlots,
  writeBitmap,
  writeBitmapLazily,
  announceInSync: (peerDevice) => {
    announceNeighbour(peerDevice);
    passOnLater(peerDevice);
  },
  passOnMarks: (peerDevice) => passOnLater(peerDevice),
};
