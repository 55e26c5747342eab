import { SingleTask } from '../single-task';

/** Looks at the state again after a committed change; true = satisfied, not asked again. */
export interface StateWaiter {
  readonly check: () => boolean;
}
/** Work that follows a commit, in strict order (engine.md 2.7). */
export type DeferredWork = () => void;

/** Per resource: what the transaction pipeline (transaction.ts) keeps between transactions. */
export class TransactionState {
  /** A transaction is open: `next` may differ from `now`. */
  open = false;
  /** Volumes whose disks the open transaction has made UpToDate on evidence (raise-disk.ts). */
  readonly raised = new Set<number>();
  readonly waiters = new Set<StateWaiter>();
  readonly wakeTask = new SingleTask();
  readonly deferred: DeferredWork[] = [];
  readonly deferredTask = new SingleTask();
  /** How many things a deferred step waits for, such as helper programs. The queue is stopped meanwhile. */
  deferredHolds = 0;
}
