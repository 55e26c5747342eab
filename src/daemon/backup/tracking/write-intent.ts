/**
 * The regions of a device that may have changes which are not in its file yet. A write waits until the superblock says so of
 * its region, so that a crash or a power cut loses no change, and no write waits for another file system.
 */
import { type ChangeMarker, MARKER_REGIONS } from '../../../metadata/change-marker';
import { BlockSet } from '../block-set';

const SMALLEST_REGION = 1 << 20;

const regionBytesOf = (size: number): number =>
  SMALLEST_REGION * Math.max(1, Math.ceil(size / MARKER_REGIONS / SMALLEST_REGION));
const hasBit = (bits: Uint8Array, bit: number): boolean => (((bits[bit >> 3] ?? 0) >> (bit % 8)) & 1) !== 0;

export function blocksInRegions({ size, regions }: ChangeMarker): BlockSet {
  const [blocks, bytes] = [new BlockSet(), regionBytesOf(size)];
  for (let region = 0; region < MARKER_REGIONS; region++)
    if (hasBit(regions, region)) blocks.add(region * bytes, bytes);
  return blocks;
}

export class WriteIntent {
  private readonly regionBytes: number;
  /** The period between two saves in which each region was last written to. */
  private readonly writtenIn = new Uint32Array(MARKER_REGIONS);
  private period = 1;
  private oldestNeeded = 1;
  /** On stable storage, and not being taken back. */
  private stored: Uint8Array = new Uint8Array(MARKER_REGIONS / 8);

  /** `unsaved`: the changes that are not in the file. */
  constructor(
    private readonly size: number,
    unsaved: BlockSet,
  ) {
    const bytes = (this.regionBytes = regionBytesOf(size));
    for (let at = unsaved.find(true, 0, size); at < size;) {
      const region = Math.floor(at / bytes);
      this.writtenIn[region] = this.period;
      at = unsaved.find(true, (region + 1) * bytes, size);
    }
  }

  /** True if the write may begin. If not, the next `toStore` covers it. */
  announce(offset: number, length: number): boolean {
    const end = Math.min(this.size, offset + length);
    let isStored = true;
    for (let region = Math.floor(offset / this.regionBytes); region * this.regionBytes < end; region++) {
      this.writtenIn[region] = this.period;
      isStored &&= hasBit(this.stored, region);
    }
    return isStored;
  }
  /** One at a time, each followed by `wasStored`. */
  toStore(): Uint8Array {
    const bits = new Uint8Array(MARKER_REGIONS / 8);
    this.writtenIn.forEach((period, region) => {
      if (period >= this.oldestNeeded) bits[region >> 3] = (bits[region >> 3] ?? 0) | (1 << (region % 8));
    });
    this.stored = this.stored.map((byte, at) => byte & (bits[at] ?? 0));
    return bits;
  }
  wasStored(bits: Uint8Array): void {
    this.stored = bits;
  }
  get isEmpty(): boolean {
    return this.writtenIn.every((period) => period < this.oldestNeeded);
  }
  /** All changes so far are on their way to the file. Returns what to call when they are there. */
  endPeriod(): () => void {
    const ended = this.period++;
    // What was written in that period stays for another one: busy regions are never stored twice.
    return () => (this.oldestNeeded = ended);
  }
}
