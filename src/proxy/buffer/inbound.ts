/** What the far proxy has sent for DRBD's data stream. It stays compressed until DRBD takes it. */
import { BLOCK_HEAD, type BlockHead, readBlockHead, unpackBlock } from './block';
import { ByteQueue } from './byte-queue';
import { type Loan, PAGE, split } from './pages';

/** Blocks that are being decompressed or written at a time. */
const AT_ONCE = 3;

export interface InboundOwner {
  /** Calls `done` when `bytes` are no longer needed. */
  write(bytes: Buffer, done: () => void): void;
  onDelivered(length: number, packedLength: number): void;
  onDamaged(error: unknown): void;
}

interface Job {
  readonly head: BlockHead;
  original?: Loan;
}

export class Inbound {
  private readonly packed = new ByteQueue();
  private next: BlockHead | undefined;
  /** In the order of the stream. */
  private readonly jobs: Job[] = [];
  /** The last block that was delivered, if the next one may refer to it. */
  private previous: Loan | undefined;
  private writing = 0;
  private isStarted = false;
  /** Compressed bytes that have come and are not delivered. */
  held = 0;

  constructor(private readonly owner: InboundOwner) {}

  /** Whether every whole block is delivered. */
  get isIdle(): boolean {
    return this.jobs.length + this.writing === 0;
  }
  /** From now on the owner can write. */
  start(): void {
    this.isStarted = true;
    this.unpack();
  }
  push(bytes: Buffer): void {
    this.packed.push(bytes);
    this.held += bytes.length;
    this.unpack();
  }
  clear(): void {
    this.isStarted = false;
    this.packed.clear();
    this.jobs.length = 0;
    this.remember(undefined);
  }

  private unpack(): void {
    try {
      while (this.isStarted && this.jobs.length + this.writing < AT_ONCE) {
        const head = (this.next ??= this.readHead());
        if (head === undefined || this.packed.length < head.packedLength) return;
        if (head.follows && this.jobs.length > 0) return;
        this.next = undefined;
        this.begin(head);
      }
    } catch (error) {
      this.owner.onDamaged(error);
    }
  }
  private readHead(): BlockHead | undefined {
    if (this.packed.length < BLOCK_HEAD) return undefined;
    const loan = this.packed.takeWhole(BLOCK_HEAD);
    const head = readBlockHead(loan.bytes);
    loan.release();
    return head;
  }
  private begin(head: BlockHead): void {
    const job: Job = { head };
    const { previous } = this;
    this.previous = undefined;
    this.jobs.push(job);
    unpackBlock(head, this.packed.takeWhole(head.packedLength), previous?.bytes).then(
      (original) => {
        previous?.release();
        job.original = original;
        this.deliver();
        this.unpack();
      },
      (error: unknown) => this.owner.onDamaged(error),
    );
  }

  private remember(block: Loan | undefined): void {
    this.previous?.release();
    this.previous = block;
  }

  private deliver(): void {
    for (let job = this.jobs[0]; job?.original !== undefined; job = this.jobs[0]) {
      const { head } = job;
      const [original, kept] = head.length === PAGE ? split(job.original) : [job.original];
      this.remember(kept);
      this.jobs.shift();
      this.writing++;
      this.owner.write(original.bytes, () => {
        original.release();
        this.writing--;
        this.held -= BLOCK_HEAD + head.packedLength;
        this.unpack();
        this.owner.onDelivered(head.length, BLOCK_HEAD + head.packedLength);
      });
    }
  }
}
