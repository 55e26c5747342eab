/**
 * What the local DRBD has sent on its data stream and the link has not taken yet. Blocks are compressed just ahead of
 * what the link takes, so that a burst has the processors to itself. The rest is compressed when room is short, or in a pause.
 */
import { type Compression } from '../../options/proxy/plugins';
import { THREADS } from '../codecs/threads';
import { packBlock, type PackedBlock } from './block';
import { ByteQueue } from './byte-queue';
import { Inflow } from './inflow';
import { type Loan, type Page, PAGE, split } from './pages';

/** Compressed bytes that are kept ready for the fastest link. */
const MOST_AHEAD = 2 * PAGE;
/** Uncompressed bytes behind which it makes no difference when new ones are read. */
const LONG_QUEUE = 8 * PAGE;
/** Milliseconds between the blocks of a rush. Zeros would else be compressed, and written by the peer, as fast as they come. */
const RUSH_REST = 50;

export interface OutboundOwner {
  compressionOf(block: Buffer, isRush: boolean): Compression | undefined;
  isRoomShort(): boolean;
  /** Bytes that the link is expected to take in so many milliseconds. */
  linkTakes(time: number): number;
  /** A block of `length` bytes is ready, as `packedLength` bytes. */
  onPacked(length: number, packedLength: number): void;
  /** A block that was held back may be due. */
  onRested(): void;
}

export class Outbound {
  private readonly raw = new ByteQueue();
  private readonly packed = new ByteQueue();
  /** In the order of the stream. */
  private readonly jobs: { readonly length: number; block?: PackedBlock }[] = [];
  private readonly inflow = new Inflow((time) => this.owner.linkTakes(time));
  /** The last block that was cut, if the next one may refer to it. */
  private previous: Loan | undefined;
  /** Of the last whole page: the milliseconds until it was compressed, and the share that was left of it. */
  private recent = { took: 0, share: 1 / 4 };
  /** Whole pages in a row that the link had to wait for. */
  private late = 0;
  /** Runs after each block of a rush. */
  private rest: NodeJS.Timeout | undefined;

  constructor(private readonly owner: OutboundOwner) {}

  get held(): number {
    return this.jobs.reduce((sum, { length }) => sum + length, this.raw.length + this.packed.length);
  }
  /** Whether new bytes would only wait here, until the owner's next event. */
  get canWait(): boolean {
    return this.raw.length >= LONG_QUEUE || this.isResting;
  }
  private get isResting(): boolean {
    return this.rest !== undefined && !this.owner.isRoomShort() && this.inflow.isRush(performance.now());
  }
  get ready(): number {
    return this.packed.length;
  }

  push(bytes: Buffer): void {
    this.raw.push(bytes);
    this.inflow.add(bytes.length, performance.now());
  }
  adopt(page: Page, start: number, end: number): void {
    this.raw.adopt(page, start, end);
    this.inflow.add(end - start, performance.now());
  }
  take(most: number): Loan {
    return this.packed.take(most);
  }
  clear(): void {
    this.raw.clear();
    this.packed.clear();
    this.jobs.length = 0;
    this.previous?.release();
    this.previous = undefined;
  }

  compress(): void {
    while (this.raw.length > 0 && this.jobs.length < THREADS && this.isBlockDue()) this.cutBlock();
  }
  private cutBlock(): void {
    const [block, began, { previous }] = [this.raw.take(PAGE), performance.now(), this];
    const job: (typeof this.jobs)[number] = { length: block.bytes.length };
    const [original, kept] = job.length === PAGE ? split(block) : [block];
    this.previous = kept;
    this.jobs.push(job);
    const isRoomShort = this.owner.isRoomShort();
    const isRush = !isRoomShort && this.inflow.isRush(began);
    if (isRush) this.rest = setTimeout(this.endRest, RUSH_REST);
    // A reference saves 8 % for 70 % more processor time: worth it while data waits for the link, and DRBD for nobody.
    const refers = this.packed.length > 0 && !isRoomShort && !isRush;
    const compression = this.owner.compressionOf(original.bytes, isRush);
    void packBlock(original, compression, refers ? previous?.bytes : undefined).then((packed) => {
      previous?.release();
      this.late = kept && this.packed.length === 0 ? this.late + 1 : 0;
      if (kept) this.recent = { took: performance.now() - began, share: packed.body.bytes.length / PAGE };
      job.block = packed;
      this.collect();
    });
  }

  private readonly endRest = (): void => {
    this.rest = undefined;
    this.owner.onRested();
  };

  /** Small blocks compress badly: one is cut only if the link would else stand idle. */
  private isBlockDue(): boolean {
    if (this.isResting) return false;
    if (!this.raw.hasFullPage) return this.packed.length === 0 && this.jobs.length === 0;
    if (this.owner.isRoomShort() || this.inflow.isPaused(performance.now())) return true;
    const { took, share } = this.recent;
    const expected = this.packed.length + (this.late > 1 ? 0 : this.jobs.length * share * PAGE);
    return this.packed.length < MOST_AHEAD && expected < this.owner.linkTakes(2 * took);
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
