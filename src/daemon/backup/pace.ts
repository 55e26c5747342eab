/** The backup gives way to the application: after a read during which that has written, it rests for longer than it has read. */
import { type Scheduler } from '../../engine/ports';

/** Times the duration of the read. */
const REST = 5;
/** Milliseconds. A disk that has stalled once does not stop the backup for long. */
const LONGEST_REST = 500;

type Read = (ended: () => void) => void;

export class Pace {
  private readonly waiting: Read[] = [];
  private lastEnd = 0;
  private restsUntil = 0;
  private seenChanges = 0;

  /** `changes`: how many the disk has had so far. */
  constructor(
    private readonly scheduler: Scheduler,
    private readonly changes: () => number,
  ) {}

  whenDue(read: Read): void {
    if (this.waiting.push(read) === 1) this.onTimer();
  }
  onTimer(): void {
    const began = this.scheduler.now();
    if (began < this.restsUntil) this.scheduler.after(this.restsUntil - began, this);
    else for (const read of this.waiting.splice(0)) read(() => this.ended(began));
  }
  private ended(began: number): void {
    const now = this.scheduler.now();
    // Reads overlap: each counts from the end of the one before.
    const rest = REST * (now - Math.max(began, this.lastEnd));
    if (this.changes() !== this.seenChanges)
      this.restsUntil = Math.min(Math.max(this.restsUntil, now) + rest, now + LONGEST_REST);
    this.lastEnd = now;
    this.seenChanges = this.changes();
  }
}
