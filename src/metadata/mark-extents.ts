/*
 * Sets the bits of whole extents in all bitmap slots, as apply-al does after a crash (metadata.md 6.4 step 5).
 * An extent that reaches beyond the device is set as far as the device goes.
 */
import { bitsPerExtent, extentByteRange } from './bitmap-geometry';
import { viewOf } from './field-table';
import { type Superblock09 } from './superblock-09';

type Shape = Pick<Superblock09, 'bmBytesPerBit' | 'bmMaxPeers' | 'disputed'>;

export interface MarkedBits {
  readonly newlySet: number;
}

/**
 * Sets the bits of `extents` (ascending) in `chunk`, which holds the bitmap bytes [chunkStart, chunkStart + chunk.length) of the
 * area. chunkStart is a multiple of 4 * maxPeers or the extents lie within. Only the first `deviceBits` of
 * each slot change. Returns how many did.
 */
export function markExtents(
  chunk: Uint8Array,
  chunkStart: number,
  extents: ArrayLike<number>,
  shape: Shape,
  deviceBits = Infinity,
): MarkedBits {
  const { bmBytesPerBit: bytesPerBit, bmMaxPeers: maxPeers } = shape;
  const bits = bitsPerExtent(bytesPerBit);
  const view = viewOf(chunk);
  let newlySet = 0;
  for (let i = 0; i < extents.length; i++) {
    const extent = extents[i] ?? 0;
    const range = extentByteRange(extent, extent, bytesPerBit, maxPeers);
    const from = Math.max(range.start - chunkStart, 0);
    const to = Math.min(range.end - chunkStart, chunk.length);
    // Less than a word per extent: only its bits of the word, in every slot.
    const mask = bits >= 32 ? 0xffffffff : (((1 << bits) - 1) << ((extent * bits) % 32)) >>> 0;
    for (let at = from; at + 4 <= to; at += 4) {
      const before = view.getUint32(at, true);
      const firstBit = 32 * Math.floor((chunkStart + at) / 4 / maxPeers);
      const after =
        (before | (mask & bitsOnDevice(firstBit, deviceBits) & ~disputedBits(shape, firstBit))) >>> 0;
      if (after === before) continue;
      newlySet += popCount(after ^ before);
      view.setUint32(at, after, true);
    }
  }
  return { newlySet };
}

/** Of the word that begins with `firstBit`: the bits that stand for blocks of the device. */
export const bitsOnDevice = (firstBit: number, deviceBits: number): number =>
  2 ** Math.min(Math.max(deviceBits - firstBit, 0), 32) - 1;

/** Of the word that begins with `firstBit`: the bits that cover only disputed blocks. */
function disputedBits({ disputed, bmBytesPerBit }: Shape, firstBit: number): number {
  if (disputed === undefined) return 0;
  let word = 0;
  for (const { from, end } of disputed) {
    const last = Math.min(Math.floor((end * 4096) / bmBytesPerBit) - firstBit, 32);
    for (let bit = Math.max(Math.ceil((from * 4096) / bmBytesPerBit) - firstBit, 0); bit < last; bit++)
      word |= 1 << bit;
  }
  return word;
}

export function popCount(word: number): number {
  let v = word - ((word >>> 1) & 0x55555555);
  v = (v & 0x33333333) + ((v >>> 2) & 0x33333333);
  return (((v + (v >>> 4)) & 0x0f0f0f0f) * 0x01010101) >>> 24;
}
