/** max-io-depth: a device works on at most this many application requests at a time, and the others wait in order. */
import { type Scheduler, type Task } from '../ports';
import { Fifo } from './request-lists';

export class RequestDepth {
  private running = 0;
  private readonly waiting = new Fifo<Task>();

  /** True: the request may start now. Otherwise the caller gives it to `wait`. */
  tryEnter(most: number): boolean {
    if (this.running >= most || this.waiting.length > 0) return false;
    this.running++;
    return true;
  }
  wait(start: Task): void {
    this.waiting.push(start);
  }
  /** A request has completed. */
  leave(most: number, scheduler: Scheduler): void {
    this.running--;
    while (this.running < most) {
      const start = this.waiting.shift();
      if (start === undefined) return;
      this.running++;
      scheduler.soon(start);
    }
  }
}
