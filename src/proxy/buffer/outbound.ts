/**
 * What the local DRBD has sent on its data stream and the link has not taken yet. Blocks are compressed just ahead of
 * the link, so that a burst has the processors to itself. The rest is compressed when room is short, or in a pause.
 */
import { type Compression } from '../codecs/plugins';
import { THREADS } from '../codecs/threads';
import { packBlock, type PackedBlock } from './block';
import { ByteQueue } from './byte-queue';
import { type Loan, PAGE } from './pages';

/** Compressed bytes that are kept ready for the link. */
const AHEAD = 2 * PAGE;
/** Milliseconds without input that count as a pause. */
const PAUSE = 100;

export interface OutboundOwner {
  compressionOf(block: Buffer): Compression | undefined;
  isRoomShort(): boolean;
  /** A block of `length` bytes is ready, as `packedLength` bytes. */
  onPacked(length: number, packedLength: number): void;
}

export class Outbound {
  private readonly raw = new ByteQueue();
  private readonly packed = new ByteQueue();
  /** In the order of the stream. */
  private readonly jobs: { readonly length: number; block?: PackedBlock }[] = [];
  private lastInput = 0;

  constructor(private readonly owner: OutboundOwner) {}

  get held(): number {
    return this.jobs.reduce((sum, { length }) => sum + length, this.raw.length + this.packed.length);
  }
  get ready(): number {
    return this.packed.length;
  }

  push(bytes: Buffer): void {
    this.raw.push(bytes);
    this.lastInput = performance.now();
  }
  take(most: number): Loan {
    return this.packed.take(most);
  }
  clear(): void {
    this.raw.clear();
    this.packed.clear();
    this.jobs.length = 0;
  }

  compress(): void {
    while (this.raw.length > 0 && this.jobs.length < THREADS && this.isBlockDue()) {
      const original = this.raw.take(PAGE);
      const job: (typeof this.jobs)[number] = { length: original.bytes.length };
      this.jobs.push(job);
      void packBlock(original, this.owner.compressionOf(original.bytes)).then((block) => {
        job.block = block;
        this.collect();
      });
    }
  }

  /** Small blocks compress badly: one is cut only if the link would else stand idle. */
  private isBlockDue(): boolean {
    if (!this.raw.hasFullPage) return this.packed.length === 0 && this.jobs.length === 0;
    return (
      this.packed.length < AHEAD || this.owner.isRoomShort() || performance.now() - this.lastInput > PAUSE
    );
  }

  private collect(): void {
    for (let job = this.jobs[0]; job?.block !== undefined; job = this.jobs[0]) {
      const { head, body } = job.block;
      this.jobs.shift();
      this.packed.push(head);
      this.packed.push(body.bytes);
      body.release();
      this.owner.onPacked(job.length, head.length + body.bytes.length);
    }
  }
}
