/**
 * Keeps the event loop polling for a moment after data came in. Waking a sleeping processor costs more than a small request, and a
 * commit would pay that for the client, the disk and the peer in turn. Each poll yields first: whoever we wait for may need this
 * very processor. Polling goes on only while data keep coming in time, and while no other program keeps the processor busy.
 */
import os from 'node:os';
import { ControlError } from '../../program/control-error';

/** Microseconds to poll. The default covers a flush of a fast disk, or a round trip in a data centre. */
const [USUAL_WINDOW, LONGEST_WINDOW] = [300, 10_000];
/** A yield of so many milliseconds went to a busy program. Data would have woken a sleeping daemon sooner. */
const PREEMPTED = 0.5;
/** Milliseconds without polling after that: doubled each time, and multiplied by RECOVERY whenever polling pays. */
const [SHORTEST_REST, LONGEST_REST, RECOVERY] = [2, 1000, 0.98];
/** Data within the window count one, and a window without data takes MISS away. */
const [BEST_SCORE, FIRST_SCORE, MISS] = [32, 8, 2];
/** Arrivals without polling once the score is used up. */
const SKIPPED = 200;

/** In milliseconds. */
export function readPollWindow({ UDRBD_POLL_MICROSECONDS: text }: NodeJS.ProcessEnv): number {
  if (!text) return os.availableParallelism() > 1 ? USUAL_WINDOW / 1000 : 0;
  if (/^\d+$/.test(text) && Number(text) <= LONGEST_WINDOW) return Number(text) / 1000;
  throw new ControlError(
    'not-permitted',
    `UDRBD_POLL_MICROSECONDS is '${text}': use a whole number from 0 to ${LONGEST_WINDOW}`,
  );
}

export class EventLoopSpin {
  private spinning = false;
  private until = 0;
  private score = FIRST_SCORE;
  private toSkip = 0;
  private rest = SHORTEST_REST;
  private restUntil = 0;

  constructor(
    private readonly window: number,
    private readonly clock: { now(): number },
    private readonly yieldProcessor: () => void,
  ) {}

  /** Data came in and were handled. */
  dataCame(): void {
    if (this.spinning) {
      if (this.score < BEST_SCORE) this.score++;
      this.rest = Math.max(this.rest * RECOVERY, SHORTEST_REST);
      this.until = this.clock.now() + this.window;
    } else if (this.toSkip > 0) this.toSkip--;
    else if (this.window > 0) {
      const now = this.clock.now();
      if (now < this.restUntil) return;
      this.spinning = true;
      this.until = now + this.window;
      setImmediate(this.round);
    }
  }
  private readonly round = (): void => {
    const before = this.clock.now();
    if (before >= this.until) return this.missed();
    this.yieldProcessor();
    const now = this.clock.now();
    if (now - before < PREEMPTED) return void setImmediate(this.round);
    this.spinning = false;
    this.restUntil = now + this.rest;
    this.rest = Math.min(this.rest * 2, LONGEST_REST);
  };
  private missed(): void {
    this.spinning = false;
    this.score -= MISS;
    if (this.score > 0) return;
    this.score = FIRST_SCORE;
    this.toSkip = SKIPPED;
  }
}
