/** Sequential code on the engine's callbacks. It has no promises, so that the simulator can drive it. */
import { type Scheduler } from '../../engine/ports';

/** Each step starts something, and calls `done` from a later input or task. */
export type Steps<Result = void> = Generator<(done: () => void) => void, Result, void>;

/** A result that is on its way. */
export class Pending<Value> {
  private result: [Value] | undefined;
  private waiter: (() => void) | undefined;

  constructor(start: (done: (value: Value) => void) => void) {
    start((value) => {
      this.result = [value];
      this.waiter?.();
    });
  }
  *value(): Steps<Value> {
    while (this.result === undefined) yield (done) => (this.waiter = done);
    return this.result[0];
  }
}

export const wait = <Value = void>(start: (done: (value: Value) => void) => void): Steps<Value> =>
  new Pending(start).value();

export const sleep = (scheduler: Scheduler, milliseconds: number): Steps =>
  wait((onTimer) => scheduler.after(milliseconds, { onTimer }));

/** Within an input. The function that it returns ends the steps where they are, and runs their `finally` blocks. */
export function runSteps(steps: Steps): () => void {
  const goOn = (): void => void steps.next().value?.(goOn);
  goOn();
  return () => void steps.return();
}
