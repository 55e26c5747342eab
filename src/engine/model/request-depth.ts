/** max-io-depth: a device works on at most this many application requests at a time, and the others wait in order. */
import { type Scheduler, type Task } from '../ports';

export class RequestDepth {
  private running = 0;
  private waiting: Task[] = [];
  private taken = 0;

  /** True: the request may start now. Otherwise the caller gives it to `wait`. */
  tryEnter(most: number): boolean {
    if (this.running >= most || this.taken < this.waiting.length) return false;
    this.running++;
    return true;
  }
  wait(start: Task): void {
    this.waiting.push(start);
  }
  /** A request has completed. */
  leave(most: number, scheduler: Scheduler): void {
    this.running--;
    if (this.waiting.length === 0) return;

    while (this.running < most) {
      const start = this.waiting[this.taken];
      if (start === undefined) break;
      this.taken++;
      this.running++;
      scheduler.soon(start);
    }
    if (this.taken * 2 < this.waiting.length) return;
    this.waiting = this.waiting.slice(this.taken);
    this.taken = 0;
  }
}
