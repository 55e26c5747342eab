/**
 * One budget for all data in flight on a host (docs/memory.md). Each client, block device, connection, resync and backup has a share,
 * which may grow to a third of what the others leave. So some of the budget is always left for the next one.
 *
 * A share that is full waits only for its own data to leave, never for another share. That rules out deadlocks and starvation.
 */

/** Bytes that a share may hold whatever the others do. */
export const LEAST_SHARE = 128 * 1024;
/** Bytes in a stream's queue below which it does not report that it has drained (`StreamReceiver.onDrained`). */
const LOW_MARK = 64 * 1024;

export class MemoryBudget {
  /** Bytes, of all shares. */
  used = 0;

  /** Bytes. It may change at any time. */
  constructor(public limit = Infinity) {}
}

export class MemoryShare {
  held = 0;

  constructor(private readonly budget: MemoryBudget) {}

  /** Bytes that it may hold now. */
  get most(): number {
    const { limit, used } = this.budget;
    return Math.max(LEAST_SHARE, Math.floor((limit - used + this.held) / 3));
  }
  /** Bytes; negative if it holds too many. */
  get room(): number {
    return this.most - this.held;
  }
  /** The room in sectors, as whole blocks of 4 KiB. */
  get sectorsOfRoom(): number {
    return Math.max(0, Math.floor(this.room / 4096) * 8);
  }
  /** Sets what it holds. Its owner has to end with 0. */
  hold(bytes: number): void {
    this.budget.used += bytes - this.held;
    this.held = bytes;
  }
  add(bytes: number): void {
    this.hold(this.held + bytes);
  }
}

/** The part of a stream's queue that a share counts: only bytes whose leaving will be reported. */
export const countedOfQueue = (queuedBytes: number): number => (queuedBytes > LOW_MARK ? queuedBytes : 0);
