/**
 * The checksum of an image: the sum over its 4 KiB blocks of a value that depends on the block's CRC-32 and on its place.
 * Zeros count nothing, and a block can be taken out again, so an incremental backup gets the checksum of the whole image from
 * the changed blocks alone. It finds accidents, not forgeries.
 */
import zlib from 'node:zlib';

export const BLOCK = 4096;
const PREFIX = 'crc32-sum:';
export const CHECKSUM_FORM = /^crc32-sum:[0-9a-f]{16}$/;

/** The finalizer of MurmurHash3: one-to-one, and each bit changes half of the others. */
function mixed(value: number): number {
  value = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  value = Math.imul(value ^ (value >>> 13), 0xc2b2ae35);
  return value ^ (value >>> 16);
}

let crc: { readonly of: typeof zlib.crc32; readonly ofZeros: number } | undefined;
const crcs = () => (crc ??= { of: zlib.crc32, ofZeros: zlib.crc32(new Uint8Array(BLOCK)) });

/** Its CRC, but 0 for zeros. A short block counts as filled up with zeros. */
export function sumOf(block: Uint8Array): number {
  const { of, ofZeros } = crcs();
  return (of(block.length === BLOCK ? block : Buffer.concat([block], BLOCK)) ^ ofZeros) >>> 0;
}

export class Checksum {
  private readonly ofZeros = crcs().ofZeros;
  private readonly sums = new Uint32Array(2);

  /** Without a text: that of an image of zeros. */
  constructor(text?: string) {
    if (text !== undefined)
      this.sums.set([0, 8].map((at) => Number.parseInt(text.slice(PREFIX.length + at).slice(0, 8), 16)));
  }

  /** `bytes`: whole blocks, but at the end of the image. */
  add(offset: number, bytes: Uint8Array, sign: 1 | -1 = 1): void {
    if (offset % BLOCK !== 0) throw new RangeError(`byte ${offset} begins no block`);
    for (let at = 0; at < bytes.length; at += BLOCK)
      this.count((offset + at) / BLOCK, sumOf(bytes.subarray(at, at + BLOCK)), sign);
  }
  /** The block with that number, by its `sumOf`. */
  count(number: number, sum: number, sign: 1 | -1 = 1): void {
    if (sum === 0) return;
    const { ofZeros, sums } = this;
    for (let lane = 0; lane < 2; lane++) {
      const place = mixed(number ^ mixed(2 * Math.floor(number / 2 ** 32) + lane + 1)) ^ ofZeros;
      sums[lane] = (sums[lane] ?? 0) + sign * (mixed(sum ^ place) - mixed(place));
    }
  }
  remove(offset: number, bytes: Uint8Array): void {
    this.add(offset, bytes, -1);
  }
  subtract({ sums }: Checksum): void {
    this.sums.set(this.sums.map((sum, lane) => sum - (sums[lane] ?? 0)));
  }
  get text(): string {
    return PREFIX + [...this.sums].map((sum) => sum.toString(16).padStart(8, '0')).join('');
  }
}
