/** Callbacks that wait for a state, in place of the kernel module's state_wait, or for a moment in time. */
import { type TimerHandle, type TimerWaiter } from '../ports';
import { type Resource } from './objects';

export interface WaiterHandle {
  remove(): void;
}

/**
 * `check` is called after every committed change and every `wakeStateWaiters`, in a task of its own behind the
 * deferred actions, until it returns true or is removed. It is not called at once: the caller looks first.
 */
export function whenStateChanges(resource: Resource, check: () => boolean): WaiterHandle {
  const { waiters } = resource.transaction;
  const waiter = { check };
  waiters.add(waiter);
  return { remove: () => waiters.delete(waiter) };
}

/** Something that waiters look at changed outside of a transaction (a flag, a helper's answer, a 2PC). */
export function wakeStateWaiters(resource: Resource): void {
  const { waiters, wakeTask } = resource.transaction;
  if (waiters.size === 0) return;
  wakeTask.soon(resource.scheduler, {
    run: () => {
      for (const waiter of [...waiters]) if (waiters.has(waiter) && waiter.check()) waiters.delete(waiter);
    },
  });
}

/** Calls `then` once, as soon as `holds`: at once, or after a later change of state. */
export function whenState(resource: Resource, holds: () => boolean, then: () => void): void {
  const check = (): boolean => {
    if (!holds()) return false;
    then();
    return true;
  };
  if (!check()) whenStateChanges(resource, check);
}

/** As `whenState`, but after `milliseconds` at the latest. */
export function whenStateOrAfter(
  resource: Resource,
  milliseconds: number,
  holds: () => boolean,
  then: () => void,
): void {
  if (holds()) return then();
  const end = (): true => {
    timer.cancel();
    waiter.remove();
    then();
    return true;
  };
  const timer = resource.after(milliseconds, end);
  const waiter = whenStateChanges(resource, () => holds() && end());
}

/** Calls `then` once: when the remote transaction has ended, or after `patience` milliseconds. */
export function whenRemoteEnds(
  resource: Resource,
  patience: number,
  then: (hasEnded: boolean) => void,
): void {
  let waits = true;
  const end = (hasEnded: boolean): void => {
    if (!waits) return;
    waits = false;
    timer.cancel();
    then(hasEnded);
  };
  const timer = resource.after(patience, () => end(false));
  resource.twopc.remoteEndWaiters.push(() => end(true));
}

/** A timer that every write postpones. It is not restarted each time: when it expires, it checks whether it is due. */
export class MovableTimer implements TimerWaiter {
  private due = 0;
  private handle: TimerHandle | undefined;
  constructor(
    private readonly resource: Resource,
    private readonly fire: (resource: Resource) => void,
  ) {}

  set(delay: number): void {
    this.due = this.resource.time + delay;
    this.handle ??= this.resource.scheduler.after(delay, this);
  }
  cancel(): void {
    this.handle?.cancel();
    this.handle = undefined;
  }
  onTimer(): void {
    const left = this.due - this.resource.time;
    this.handle = undefined;
    if (left > 0) this.handle = this.resource.scheduler.after(left, this);
    else this.fire(this.resource);
  }
}
