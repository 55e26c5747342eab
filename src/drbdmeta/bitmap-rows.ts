/** Passes over the bitmap on disk. A row is one 32-bit word of each slot (metadata.md 5). */
import { bitmapBits, bitmapWordsPerSlot } from '../metadata/bitmap-geometry';
import { viewOf } from '../metadata/field-table';
import { bitmapBytes, roundDown, roundUp } from '../metadata/layout';
import { bitsOnDevice, popCount } from '../metadata/mark-extents';
import { alignedBuffer } from './aligned-buffer';
import { type MetaData } from './open-meta-data';
import { type Tool } from './tool';

type Bitmap = Pick<MetaData, 'device' | 'layout' | 'record'>;

export interface Rows {
  /** The number of the first row. */
  readonly first: number;
  /** Valid until the next rows are read. */
  readonly words: Uint32Array;
  readonly writeBack: () => void;
}

/** Bytes of the bitmap area that the last agreed size needs. */
export const usedBytes = ({ record, layout }: Bitmap): number =>
  Math.min(
    bitmapBytes(record.effectiveSize, record.bmBytesPerBit, record.bmMaxPeers),
    layout.bitmapAreaBytes,
  );

/** In pieces, from row `from` or a little before it. `label` names the purpose in messages. */
export function* readRows(md: Bitmap, label: string, from = 0): Generator<Rows> {
  const { device, layout, record } = md;
  const [slots, total] = [record.bmMaxPeers, usedBytes(md)];
  const step = slots << 20;
  const buffer = alignedBuffer(Math.min(step, total));
  for (let at = roundDown(from, 1024) * slots * 4; at < total; at += step) {
    const part = buffer.subarray(0, Math.min(step, total - at));
    device.read(label, part, layout.bitmapByte + at);
    yield {
      first: at / 4 / slots,
      words: new Uint32Array(part.buffer, part.byteOffset, part.length / 4),
      writeBack: () => device.write(label, part, layout.bitmapByte + at),
    };
  }
}

/** The slots that have a bit set. */
export function dirtySlots(md: Bitmap): Set<number> {
  const [dirty, slots] = [new Set<number>(), md.record.bmMaxPeers];
  for (const { words } of readRows(md, 'bitmap_dirty_slots')) {
    for (let at = 0; at < words.length; at++) if (words[at] !== 0) dirty.add(at % slots);
    if (dirty.size === slots) break;
  }
  return dirty;
}

/** Slot `to` gets the bits of slot `from`, or all bits if that is undefined. With `keepsOwn` it loses none. */
export function copySlot(md: Bitmap, from: number | undefined, to: number, keepsOwn: boolean): void {
  const slots = md.record.bmMaxPeers;
  for (const { words, writeBack } of readRows(md, 'copy_bitmap_slot')) {
    let differences = 0;
    for (let row = 0; row + slots <= words.length; row += slots) {
      const old = words[row + to] ?? 0;
      const word = (keepsOwn ? old : 0) | (from === undefined ? ~0 : (words[row + from] ?? 0));
      differences |= word ^ old;
      words[row + to] = word;
    }
    if (differences !== 0) writeBack();
  }
}

/** Clears the bits past the end of the device in the last 64 of each slot, which DRBD would count as out of sync. Returns how many. */
export function clearSurplusBits(tool: Tool, { device, layout, record, raw }: MetaData): number {
  const { effectiveSize, bmBytesPerBit, bmMaxPeers: slots } = record;
  if (viewOf(raw).getBigUint64(0) !== record.storedSize) {
    tool.io.stderr('la-size-sect exceeds the data area: leaving the bitmap as it is\n');
    return 0;
  }
  const bits = bitmapBits(effectiveSize, bmBytesPerBit);
  const [start, end] = [
    Math.floor(bits / 32) * slots * 4,
    bitmapWordsPerSlot(effectiveSize, bmBytesPerBit) * slots * 4,
  ];
  if (start >= end) return 0;
  const from = roundDown(start, 4096);
  const bytes = new Uint8Array(roundUp(end, 4096) - from);
  device.read('clear_surplus_bits read', bytes, layout.bitmapByte + from);
  const view = viewOf(bytes);
  let cleared = 0;
  for (let at = start; at < end; at += 4) {
    const word = view.getUint32(at - from, true);
    const kept = word & bitsOnDevice(32 * Math.floor(at / 4 / slots), bits);
    cleared += popCount(word ^ kept);
    view.setUint32(at - from, kept, true);
  }
  if (cleared > 0 && !tool.options.dryRun)
    device.write('clear_surplus_bits write', bytes, layout.bitmapByte + from);
  return cleared;
}
