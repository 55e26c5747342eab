/** One flush of a disk runs at a time. Callers share a flush that covers their writes, and none runs if nothing is unflushed. */
import { type ErrnoCode } from '../../engine/ports';
import { type InputQueue } from '../network/input-queue';
import { type CallWaiter, type DiskCalls } from './disk-calls';

type Done = (error: ErrnoCode) => void;

export class SharedFlushes implements CallWaiter {
  /** Changes that have completed since the last flush began. Whoever had the disk before us may have left some. */
  private changes = 1;
  private running: Done[] | undefined;
  private next: Done[] = [];

  constructor(
    private readonly calls: DiskCalls,
    private readonly queue: InputQueue,
  ) {}

  get isNeeded(): boolean {
    return this.changes > 0;
  }
  /** A write without FUA, a discard or a zeroing has completed. */
  changed(): void {
    this.changes++;
  }
  /** `done` is called within a later input. */
  flush(done: Done): void {
    if (this.running !== undefined) (this.isNeeded ? this.next : this.running).push(done);
    else if (this.isNeeded) this.start([done]);
    else this.queue.later(() => done(0));
  }
  private start(waiting: Done[]): void {
    this.changes = 0;
    this.running = waiting;
    this.calls.flush(this);
  }
  onResult(result: number): void {
    const { running = [], next } = this;
    this.running = undefined;
    if (result < 0) this.changed();
    if (next.length > 0) {
      this.next = [];
      this.start(next);
    }
    for (const done of running) done(result < 0 ? -result : 0);
  }
}
