/** Bitmap slots that become unused, and so have to hold all changes since day 0 (metadata.md 3). */
import { viewOf } from '../metadata/field-table';
import { bitmapBytes, type Layout } from '../metadata/layout';
import { type MetaRecord } from '../metadata/meta-record';
import { alignedBuffer } from './aligned-buffer';
import { type MetaDevice } from './meta-device';
import { BOOKMARK } from '../metadata/kernel-features';

interface Opened {
  readonly device: MetaDevice;
  readonly layout: Layout;
  readonly record: MetaRecord;
}

const hasNoPeer = ({ peers }: MetaRecord, slot: number): boolean =>
  peers.every((one) => one.bitmapIndex !== slot);

/** Our superblocks have no such bookmark. Its slot would then look unused, with only the changes since the last backup. */
export function freeTrackingSlot(md: Opened, superblock: Uint8Array): void {
  const { id, bitmapIndex } = BOOKMARK;
  if (superblock.subarray(id.offset, bitmapIndex.offset).some((byte) => byte !== 0))
    freeSlotOfBookmark(md, viewOf(superblock).getInt32(bitmapIndex.offset));
}
export function freeSlotOfBookmark(md: Opened, slot: number): void {
  if (slot >= 0 && slot < md.record.bmMaxPeers && hasNoPeer(md.record, slot)) freeSlot(md, slot);
}

/** The slot gets the bits of another unused one, or all bits. None is cleared, since it is in use until the superblock is written. */
export function freeSlot({ device, layout, record }: Opened, slot: number): void {
  const { effectiveSize, bmBytesPerBit, bmMaxPeers: slots } = record;
  const unused = [...Array(slots).keys()].find((index) => index !== slot && hasNoPeer(record, index));
  const total = Math.min(bitmapBytes(effectiveSize, bmBytesPerBit, slots), layout.bitmapAreaBytes);
  const buffer = alignedBuffer(slots << 20);
  for (let at = 0; at < total; at += buffer.length) {
    const part = buffer.subarray(0, total - at);
    const words = new Uint32Array(part.buffer, part.byteOffset, part.length / 4);
    device.read('forget_peer', part, layout.bitmapByte + at);
    for (let word = slot; word < words.length; word += slots)
      words[word] = (words[word] ?? 0) | (unused === undefined ? ~0 : (words[word - slot + unused] ?? 0));
    device.write('forget_peer', part, layout.bitmapByte + at);
  }
}
