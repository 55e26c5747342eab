/** Write what is read of an image into its qcow2 file, and keep the sums of its blocks. */
import { TRACKED_BLOCK } from '../../channel/backup-line';
import { type Range } from '../nbd-pipeline';
import { piecesOf, runsIn, writeSparsely, ZEROS } from '../pieces';
import { type ImageSink } from '../read-image';
import { type FlushedFile } from '../stable-files';
import { type BlockSums } from './block-sums';
import { type ServedImage } from './qcow2';

export class QcowSink implements ImageSink {
  /** Bytes that differ from the image before. */
  changed = 0;

  /** `sums`: of what `target` reads as now. `isFull`: it is empty. */
  constructor(
    private readonly target: ServedImage['image'],
    private readonly file: FlushedFile,
    private readonly sums: BlockSums,
    private readonly isFull: boolean,
  ) {}

  async take(range: Range, bytes: Uint8Array | undefined): Promise<void> {
    if (!this.isFull) await (bytes === undefined ? this.clear(range) : this.replace(range.offset, bytes));
    else if (bytes !== undefined) await this.fill(range.offset, bytes);
  }
  private async fill(start: number, bytes: Uint8Array): Promise<void> {
    this.sums.put(start, bytes);
    for (const { offset, length } of runsIn(bytes, start).filter(({ isHole }) => !isHole)) {
      await this.target.write(offset, bytes.subarray(offset - start, offset - start + length));
      await this.file.onWritten(length);
    }
  }
  /** After a crash whole regions count as changed. Only what differs is stored, and an equal CRC does not prove that nothing does. */
  private async replace(start: number, bytes: Uint8Array): Promise<void> {
    if (this.sums.put(start, bytes) === 0) return this.store(start, bytes);
    const old = Buffer.allocUnsafe(bytes.length);
    await this.target.read(start, old);
    const differsAt = (at: number): boolean =>
      at < bytes.length &&
      !old.subarray(at, at + TRACKED_BLOCK).equals(bytes.subarray(at, at + TRACKED_BLOCK));
    for (let at = 0; at < bytes.length; at += TRACKED_BLOCK) {
      const from = at;
      while (differsAt(at)) at += TRACKED_BLOCK;
      if (at > from) await this.store(start + from, bytes.subarray(from, at));
    }
  }
  private async store(start: number, bytes: Uint8Array): Promise<void> {
    this.changed += bytes.length;
    await writeSparsely(this.target, start, bytes);
    await this.file.onWritten(bytes.length);
  }
  private async clear({ offset, length }: Range): Promise<void> {
    for await (const range of this.target.ranges(offset, offset + length))
      if (!range.isHole)
        for (const piece of piecesOf(range))
          await this.replace(piece.offset, ZEROS.subarray(0, piece.length));
  }
}
