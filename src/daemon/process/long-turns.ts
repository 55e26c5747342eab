/**
 * Warns when one event-loop iteration takes long by itself: no request is served meanwhile, and peers that ping give up in
 * the end. Only the processor time of this thread counts, for a busy machine is not our doing.
 */
import fs from 'node:fs';
import { performance } from 'node:perf_hooks';
import { type Log } from '../../engine/ports';

/** Milliseconds that an iteration may take. */
const LONG = 100;
/** Milliseconds of a timer that starts when something happens. Its delay is how long an iteration took. */
const LOOK = 20;
const NANOSECONDS = 1e6;

/** Milliseconds that this thread has had a processor; undefined where the kernel does not tell. */
export function threadClock(): (() => number) | undefined {
  try {
    const fd = fs.openSync('/proc/thread-self/schedstat', 'r');
    const text = Buffer.alloc(64);
    return () =>
      Number(text.toString('latin1', 0, fs.readSync(fd, text, 0, 64, 0)).split(' ')[0]) / NANOSECONDS;
  } catch {
    return undefined;
  }
}

export class LongTurns {
  private readonly used = threadClock();
  private isLooking = false;
  private due = 0;
  private usedBefore = 0;
  private longest = 0;
  private what = '';

  constructor(private readonly log: Log) {}

  /** Something happens now. */
  look(now: number): void {
    if (this.isLooking || this.used === undefined) return;
    this.isLooking = true;
    this.due = now + LOOK;
    this.usedBefore = this.used();
    this.longest = 0;
    this.what = 'many small things';
    setTimeout(this.end, LOOK).unref();
  }
  /** `what` has just been done, and took `milliseconds`. */
  did(what: string, milliseconds: number): void {
    if (milliseconds < this.longest) return;
    this.longest = milliseconds;
    this.what = what;
  }
  /** Does `action`, which is not an input of the engine. */
  during<T>(what: string, action: () => T): T {
    const began = performance.now();
    this.look(began);
    try {
      return action();
    } finally {
      this.did(what, performance.now() - began);
    }
  }
  private readonly end = (): void => {
    this.isLooking = false;
    const late = performance.now() - this.due;
    if (late < LONG || this.used === undefined) return;
    const took = Math.min(this.used() - this.usedBefore - LOOK, late);
    if (took < LONG) return;
    this.log.write(
      'warning',
      `drbdd was busy for ${Math.round(took)} ms and served no requests meanwhile: ${this.what}`,
    );
  };
}
