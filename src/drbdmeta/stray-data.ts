/**
 * The day0 bitmap knows only the writes that went through DRBD. A backing disk can also hold data from before create-md, or
 * from a write while it was detached, and a backup that took those for zeros would lose them.
 */
import fs from 'node:fs';
import { nextDataNow } from '../system/file-calls-now';
import { blockDeviceSize } from './block-store';
import { refuse } from './tool';

const BLOCKS_IN_ROW = 32;

export class StrayData implements Disposable {
  private readonly row: Buffer;
  private readonly zeros: Buffer;
  /** The file has only a hole from the last row that was asked for up to here. */
  private holeEnd = 0;

  private constructor(
    private readonly fd: number,
    private readonly blockBytes: number,
    private readonly volumeBytes: number,
  ) {
    this.row = Buffer.alloc(BLOCKS_IN_ROW * blockBytes);
    this.zeros = Buffer.alloc(blockBytes);
  }

  /** Undefined if the data disk is not known. A block device has no holes, so all that was never written is read. */
  static of(file: string | undefined, blockBytes: number, volumeBytes: number): StrayData | undefined {
    const status = file === undefined ? undefined : fs.statSync(file, { throwIfNoEntry: false });
    if (file === undefined || status === undefined || !(status.isFile() || status.isBlockDevice()))
      return undefined;
    if ((status.isFile() ? status.size : blockDeviceSize(status.rdev)) < volumeBytes)
      refuse(
        20,
        `${file} is smaller than the volume (${volumeBytes} bytes). Name a complete snapshot of the data disk.\n`,
      );
    return new StrayData(fs.openSync(file, 'r'), blockBytes, volumeBytes);
  }

  /** The bits of those of a row's 32 blocks that are not all zeros. Rows are asked for in ascending order. */
  wordOf(index: number): number {
    const { row, blockBytes } = this;
    const start = index * row.length;
    const end = Math.min(start + row.length, this.volumeBytes);
    if (this.holeEnd < start) this.holeEnd = nextDataNow(this.fd, start);
    if (this.holeEnd >= end) return 0;
    row.fill(0, fs.readSync(this.fd, row, 0, end - start, start));
    let word = 0;
    for (let bit = 0; bit < BLOCKS_IN_ROW; bit++)
      if (this.zeros.compare(row, bit * blockBytes, (bit + 1) * blockBytes) !== 0) word |= 1 << bit;
    return word;
  }

  [Symbol.dispose](): void {
    fs.closeSync(this.fd);
  }
}
