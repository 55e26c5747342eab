import { type Scheduler, type Task } from './ports';

/** Work that is asked for many times in one event-loop iteration, and is done once. */
export class SingleTask implements Task {
  private due: Task | undefined;

  soon(scheduler: Scheduler, task: Task): void {
    if (this.due !== undefined) return;
    this.due = task;
    scheduler.soon(this);
  }
  run(): void {
    const { due } = this;
    this.due = undefined;
    due?.run();
  }
}
