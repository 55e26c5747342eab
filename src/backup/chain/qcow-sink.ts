/** Write what is read of an image into its qcow2 file, and keep the sums of its blocks. */
import { TRACKED_BLOCK } from '../../channel/backup-line';
import { type Range } from '../nbd-pipeline';
import { runsIn, writeSparsely, ZEROS } from '../pieces';
import { type ImageSink } from '../read-image';
import { type FlushedFile } from '../stable-files';
import { type BlockSums } from './block-sums';
import { type ServedImage } from './qcow2';
import { BLOCK } from '../checksum';
import { type Layers } from './layers';

export class QcowSink implements ImageSink {
  /** Bytes that differ from the image before. */
  changed = 0;

  /** `sums`: of `basis`, the image before. A full backup has none. */
  constructor(
    private readonly target: ServedImage['image'],
    private readonly file: FlushedFile,
    private readonly sums: BlockSums,
    private readonly basis: Layers | undefined,
  ) {}

  async take(range: Range, bytes: Uint8Array | undefined): Promise<void> {
    const { basis } = this;
    if (bytes !== undefined)
      return basis === undefined ? this.fill(range.offset, bytes) : this.replace(basis, range.offset, bytes);
    if (basis === undefined) return;
    for (const { offset, length } of basis.pieces(range.offset, range.offset + range.length)) {
      // The image before may have ended within a tracked block.
      const whole = Math.min(
        Math.ceil(length / TRACKED_BLOCK) * TRACKED_BLOCK,
        range.offset + range.length - offset,
      );
      await this.replace(basis, offset, ZEROS.subarray(0, whole));
    }
  }
  private async fill(start: number, bytes: Uint8Array): Promise<void> {
    this.sums.put(start, bytes);
    for (const { offset, length } of runsIn(bytes, start).filter(({ isHole }) => !isHole)) {
      await this.target.write(offset, bytes.subarray(offset - start, offset - start + length));
      await this.file.onWritten(length);
    }
  }
  /** After a crash whole regions count as changed. Only what differs is stored, and an equal CRC does not prove that nothing does. */
  private async replace(basis: Layers, start: number, bytes: Uint8Array): Promise<void> {
    if (start % TRACKED_BLOCK !== 0) throw new RangeError(`byte ${start} begins no tracked block`);
    const blockAt = (all: Uint8Array, at: number): Uint8Array => all.subarray(at, at + TRACKED_BLOCK);
    const mayBeSame = Array.from({ length: Math.ceil(bytes.length / TRACKED_BLOCK) }, (_, index) => {
      const block = blockAt(bytes, index * TRACKED_BLOCK);
      return this.sums.put(start + index * TRACKED_BLOCK, block) === Math.ceil(block.length / BLOCK);
    });
    if (!mayBeSame.includes(true)) return this.store(start, bytes);
    const old = basis.read(start, Buffer.allocUnsafe(bytes.length));
    const differsAt = (at: number): boolean =>
      at < bytes.length &&
      (!mayBeSame[at / TRACKED_BLOCK] || Buffer.compare(blockAt(old, at), blockAt(bytes, at)) !== 0);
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
}
