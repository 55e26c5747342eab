/** Spreads what is sent over time. Times are milliseconds, rates bytes a second; a rate of 0 is no limit. */

/** How much unused time may be made up for, which is also the length of a piece. Timers are late. */
const SLACK = 20;

export class RateLimit {
  /** When everything sent so far would have left at the rate. */
  private freeAt = 0;

  onSent(length: number, rate: number, now: number): void {
    this.freeAt = rate === 0 ? 0 : Math.max(this.freeAt, now - SLACK) + (1000 * length) / rate;
  }
  /** Until the next piece may be sent. */
  wait(now: number): number {
    return Math.max(0, this.freeAt - now);
  }
  longestPiece(rate: number): number {
    return rate === 0 ? Infinity : Math.max(512, Math.floor((rate * SLACK) / 1000));
  }
}
