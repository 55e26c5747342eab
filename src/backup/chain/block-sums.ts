/**
 * A file with the CRC of each block of a chain's latest image. The next checksum comes from these, not from old blocks that may
 * have rotted, and these need not be read. It is trusted only if it adds up to that image's checksum, so it needs no flush.
 */
import fs from 'node:fs';
import { BLOCK, Checksum, sumOf } from '../checksum';
import { type Range } from '../nbd-pipeline';
import { ZEROS } from '../pieces';

const PAGE_BLOCKS = 1 << 14;
const PAGE_BYTES = 4 * PAGE_BLOCKS;

export class BlockSums {
  /** Of the image that the sums are of. */
  checksum = new Checksum();
  private readonly fd: number;
  private readonly page = new Uint32Array(PAGE_BLOCKS);
  private readonly pageBytes = new Uint8Array(this.page.buffer);
  private pageNumber: number | undefined;
  private isChanged = false;

  constructor(file: string, access: 'read' | 'write' = 'write') {
    this.fd = fs.openSync(file, access === 'read' ? 'r' : fs.constants.O_RDWR | fs.constants.O_CREAT, 0o600);
  }

  /** Takes the sums that the file has. */
  load(): void {
    const pages = fs.fstatSync(this.fd).size / PAGE_BYTES;
    for (let number = 0; number < pages; number++) {
      const page = this.pageOf(number * PAGE_BLOCKS);
      if (ZEROS.compare(this.pageBytes, 0, PAGE_BYTES, 0, PAGE_BYTES) === 0) continue;
      for (let at = 0; at < PAGE_BLOCKS; at++) this.checksum.count(number * PAGE_BLOCKS + at, page[at] ?? 0);
    }
  }
  /** Those of an image of zeros. */
  clear(): void {
    fs.ftruncateSync(this.fd, 0);
    [this.checksum, this.pageNumber, this.isChanged] = [new Checksum(), undefined, false];
  }
  /** The image has `bytes` there now. Returns how many of their blocks had the same sum before. */
  put(offset: number, bytes: Uint8Array): number {
    let same = 0;
    for (let at = 0; at < bytes.length; at += BLOCK) {
      const [block, sum] = [(offset + at) / BLOCK, sumOf(bytes.subarray(at, at + BLOCK))];
      const page = this.pageOf(block);
      const old = page[block % PAGE_BLOCKS] ?? 0;
      if (old === sum) same++;
      else this.isChanged = true;
      this.checksum.count(block, old, -1);
      this.checksum.count(block, sum);
      page[block % PAGE_BLOCKS] = sum;
    }
    return same;
  }
  /** The checksum of an image that has only this range. */
  checksumOf(start: number, end: number): string {
    const checksum = new Checksum();
    this.countIn(checksum, start, end);
    return checksum.text;
  }
  /** What the blocks in `ranges` add up to in another image with the checksum `whole`, if that equals ours elsewhere. */
  checksumLeftBy(ranges: readonly Range[], whole: string | undefined): string {
    const checksum = new Checksum(whole);
    checksum.subtract(this.checksum);
    for (const { offset, length } of ranges) this.countIn(checksum, offset, offset + length);
    return checksum.text;
  }
  private countIn(checksum: Checksum, start: number, end: number): void {
    for (let block = start / BLOCK; block < end / BLOCK; block++)
      checksum.count(block, this.pageOf(block)[block % PAGE_BLOCKS] ?? 0);
  }
  save(): void {
    const position = (this.pageNumber ?? 0) * PAGE_BYTES;
    for (let done = 0; this.isChanged && done < PAGE_BYTES;)
      done += fs.writeSync(this.fd, this.pageBytes, done, PAGE_BYTES - done, position + done);
    this.isChanged = false;
  }

  private pageOf(block: number): Uint32Array {
    const number = Math.floor(block / PAGE_BLOCKS);
    if (number === this.pageNumber) return this.page;
    this.save();
    this.pageBytes.fill(0, fs.readSync(this.fd, this.pageBytes, 0, PAGE_BYTES, number * PAGE_BYTES));
    this.pageNumber = number;
    return this.page;
  }
}
