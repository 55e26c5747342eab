/**
 * How much resync data may be in flight on a slow link. The rate controller either leaves a long link half idle or fills its queue for
 * seconds, so that pings and writes wait. Twice what the link carries in a round trip keeps it busy, and lets the window grow.
 */

/** Sectors. */
const LEAST = 256;
/** Milliseconds of data on top, for the time between two rounds of requests. */
const MARGIN = 100;

export class LinkWindow {
  sectors = LEAST;
  private roundTrip = Infinity;
  private arrived = 0;

  constructor(private since: number) {}

  noteAnswer(now: number, askedAt: number, sectors: number): void {
    this.roundTrip = Math.min(this.roundTrip, now - askedAt);
    this.arrived += sectors;
    const span = 2 * this.roundTrip + MARGIN;
    if (now - this.since < span) return;
    this.sectors = Math.max(LEAST, (this.arrived * span) / (now - this.since));
    this.since = now;
    this.arrived = 0;
  }
}
