/** A set of blocks of a device: 16 MiB for each TiB at most, and nothing for pages without a block. */
import { TRACKED_BLOCK } from '../../channel/backup-line';

export const PAGE_BYTES = 1 << 16;
const PAGE_BLOCKS = 8 * PAGE_BYTES;
/** Bytes of the device. */
export const PAGE_SPAN = PAGE_BLOCKS * TRACKED_BLOCK;

export class BlockSet {
  /** By number. */
  readonly pages = new Map<number, Uint8Array>();

  page(number: number): Uint8Array {
    let page = this.pages.get(number);
    if (page === undefined) this.pages.set(number, (page = new Uint8Array(PAGE_BYTES)));
    return page;
  }
  /** Every block that the range touches. */
  add(offset: number, length: number): void {
    if (length <= 0) return;
    const end = Math.ceil((offset + length) / TRACKED_BLOCK);
    for (let block = Math.floor(offset / TRACKED_BLOCK); block < end;) {
      const page = this.page(Math.floor(block / PAGE_BLOCKS));
      const bit = block % PAGE_BLOCKS;
      const bytes = bit % 8 === 0 ? Math.floor(Math.min(end - block, PAGE_BLOCKS - bit) / 8) : 0;
      if (bytes > 0) page.fill(0xff, bit >> 3, (bit >> 3) + bytes);
      else page[bit >> 3] = (page[bit >> 3] ?? 0) | (1 << (bit % 8));
      block += 8 * bytes || 1;
    }
  }
  /** The first offset of the range whose block is in the set, or is not; else `end`. */
  find(isIn: boolean, offset: number, end: number): number {
    const nothing = isIn ? 0 : 0xff;
    for (let block = Math.floor(offset / TRACKED_BLOCK); block * TRACKED_BLOCK < end;) {
      const page = this.pages.get(Math.floor(block / PAGE_BLOCKS));
      const first = block - (block % PAGE_BLOCKS);
      if (page === undefined && !isIn) return Math.max(offset, block * TRACKED_BLOCK);
      const last = Math.min(PAGE_BLOCKS, end / TRACKED_BLOCK - first);
      for (let bit = block - first; page !== undefined && bit < last;) {
        const rest = ((page[bit >> 3] ?? 0) ^ nothing) >> (bit % 8);
        if ((rest & 1) !== 0) return Math.max(offset, (first + bit) * TRACKED_BLOCK);
        bit += rest === 0 ? 8 - (bit % 8) : 1;
      }
      block = first + PAGE_BLOCKS;
    }
    return end;
  }
}

/** `into` gets the bits of `page`, too. */
export function addPage(into: Uint8Array, page: Uint8Array): void {
  const wordsOf = ({ buffer, byteOffset }: Uint8Array): Int32Array =>
    new Int32Array(buffer, byteOffset, PAGE_BYTES / 4);
  const [target, source] = [wordsOf(into), wordsOf(page)];
  for (let at = 0; at < target.length; at++) target[at] = (target[at] ?? 0) | (source[at] ?? 0);
}
