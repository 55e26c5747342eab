/** Write what is read of an image into its qcow2 file, and keep the checksum of the whole image. */
import { TRACKED_BLOCK } from '../../../control/channel/backup-line';
import { Checksum } from '../checksum';
import { type NbdPipeline, type Range } from '../nbd-pipeline';
import { piecesOf, runsIn, writeSparsely } from '../pieces';
import { type ImageSink } from '../read-image';

/** Bytes between two flushes. Gigabytes of dirty pages would delay the flushes of an application on the same disk. */
const FLUSH_EVERY = 16 << 20;

export class QcowSink implements ImageSink {
  readonly checksum: Checksum;
  /** Bytes that differ from the image before. */
  changed = 0;
  private unflushed = 0;

  /** `before`: the checksum of what `target` reads as now; undefined if it is empty. `lookAtSpace` throws if there is too little. */
  constructor(
    private readonly target: NbdPipeline,
    private readonly before: string | undefined,
    private readonly lookAtSpace: () => void,
  ) {
    this.checksum = new Checksum(before);
  }

  async take(range: Range, bytes: Uint8Array | undefined): Promise<void> {
    if (this.before !== undefined)
      await (bytes === undefined ? this.clear(range) : this.replace(range.offset, bytes));
    else if (bytes !== undefined) await this.fill(range.offset, bytes);
    if (this.unflushed < FLUSH_EVERY) return;
    this.unflushed = 0;
    await this.target.flush();
  }
  private count(length: number): void {
    this.lookAtSpace();
    this.changed += length;
    this.unflushed += length;
  }
  private async fill(start: number, bytes: Uint8Array): Promise<void> {
    this.checksum.add(start, bytes);
    for (const { offset, length } of runsIn(bytes, start).filter(({ isHole }) => !isHole)) {
      this.count(length);
      await this.target.write(offset, bytes.subarray(offset - start, offset - start + length));
    }
  }
  /** After a crash whole regions count as changed. Only what differs is stored. */
  private async replace(start: number, bytes: Uint8Array): Promise<void> {
    const old = Buffer.allocUnsafe(bytes.length);
    await this.target.read(start, old);
    const differsAt = (at: number): boolean =>
      at < bytes.length &&
      !old.subarray(at, at + TRACKED_BLOCK).equals(bytes.subarray(at, at + TRACKED_BLOCK));
    for (let at = 0; at < bytes.length; at += TRACKED_BLOCK) {
      const from = at;
      while (differsAt(at)) at += TRACKED_BLOCK;
      if (at === from) continue;
      const run = bytes.subarray(from, at);
      this.checksum.remove(start + from, old.subarray(from, at));
      this.checksum.add(start + from, run);
      this.count(run.length);
      await writeSparsely(this.target, start + from, run);
    }
  }
  private async clear({ offset, length }: Range): Promise<void> {
    for await (const range of this.target.ranges(offset, offset + length))
      if (!range.isHole)
        for (const piece of piecesOf(range)) await this.replace(piece.offset, new Uint8Array(piece.length));
  }
}
