import { type DiskWaiter, type ErrnoCode } from '../ports';

export type Done = (error: ErrnoCode) => void;

/** Goes on with `step` after a success. An error goes to `done`. */
export function unlessFailed(done: Done, step: () => void): Done {
  return (error) => (error === 0 ? step() : done(error));
}

/** Calls back once, when a number of disk operations are done, with the first error. */
export class DiskBatch implements DiskWaiter {
  private waitingFor = 1;
  private firstError: ErrnoCode = 0;
  constructor(private readonly done: Done) {}
  add(): this {
    this.waitingFor++;
    return this;
  }
  /** Balances the count of 1 that the batch starts with: call it when all operations have been started. */
  started(): void {
    this.onDiskDone(0);
  }
  onDiskDone(error: ErrnoCode): void {
    if (this.firstError === 0) this.firstError = error;
    if (--this.waitingFor === 0) this.done(this.firstError);
  }
}

/** Starts a disk operation for each item. `done` gets the first error when all have ended. */
export function forAll<T>(
  items: Iterable<T>,
  start: (item: T, waiter: DiskWaiter) => void,
  done: Done,
): void {
  const batch = new DiskBatch(done);
  for (const item of items) start(item, batch.add());
  batch.started();
}
