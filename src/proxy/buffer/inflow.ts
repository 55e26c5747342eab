/** How fast the local DRBD is sending. Times are milliseconds. */
import { PAGE } from './pages';

/** Time after which input has lost most of its weight. */
const RECENT = 100;
/** Time without input that counts as a pause. A Primary that has gone Ahead sends little, but its burst goes on. */
const PAUSE = 1000;
/** A rush is so many times faster than the link, and more than a few writes. */
const [RUSH, LEAST_RUSH] = [32, 2 * PAGE];

export class Inflow {
  /** Bytes of about the last RECENT. */
  private recent = 0;
  private lastAt = -Infinity;

  constructor(private readonly linkTakes: (time: number) => number) {}

  add(length: number, now: number): void {
    this.recent = this.recent * Math.exp((this.lastAt - now) / RECENT) + length;
    this.lastAt = now;
  }
  isPaused(now: number): boolean {
    return now - this.lastAt > PAUSE;
  }
  /** So little of a rush leaves while it lasts that it hardly matters how well that part is compressed. */
  isRush(now: number): boolean {
    if (this.recent < LEAST_RUSH || now - this.lastAt > RECENT) return false;
    return this.recent / RECENT > (RUSH * this.linkTakes(1000)) / 1000;
  }
}
