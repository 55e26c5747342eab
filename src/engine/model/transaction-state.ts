import { SingleTask } from '../single-task';

/** Per resource: what the transaction pipeline (transaction.ts) keeps between transactions. */
export class TransactionState {
  /** A transaction is open: `next` may differ from `now`. */
  open = false;
  /** Volumes whose disks the open transaction has made UpToDate on evidence (raise-disk.ts). */
  readonly raised = new Set<number>();
  /** Callbacks that run after each state change, until their `check` returns true. */
  readonly waiters = new Set<{ readonly check: () => boolean }>();
  readonly wakeTask = new SingleTask();
  /** Work that follows a commit, in strict order (engine.md 2.7). */
  readonly deferred: (() => void)[] = [];
  readonly deferredTask = new SingleTask();
  /** How many things a deferred step waits for, such as helper programs. The queue is stopped meanwhile. */
  deferredHolds = 0;
}
