/** A resource's tasks and timers. An exception in one of them, or in work that is run through `contain`, stops only this resource. */
import { type Scheduler, type Task, type TimerHandle, type TimerWaiter } from '../ports';
import { Fifo } from './request-lists';

export class ResourceScheduler implements Scheduler, Task {
  /** For each of them the host's scheduler runs this object once, so their order among the host's tasks is kept. */
  private readonly tasks = new Fifo<Task>();

  constructor(
    private readonly host: Scheduler,
    /** For the data path, which catches by itself to save a closure. */
    readonly onException: (error: unknown) => void,
  ) {}

  now(): number {
    return this.host.now();
  }
  wallClock(): number {
    return this.host.wallClock();
  }
  after(delay: number, waiter: TimerWaiter): TimerHandle {
    return this.host.after(delay, { onTimer: () => this.contain(() => waiter.onTimer()) });
  }
  soon(task: Task): void {
    this.tasks.push(task);
    this.host.soon(this);
  }
  run(): void {
    try {
      this.tasks.shift()?.run();
    } catch (error) {
      this.onException(error);
    }
  }
  contain(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.onException(error);
    }
  }
}
