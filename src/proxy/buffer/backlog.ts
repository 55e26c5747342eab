/** How far the other side is behind: bytes that the far DRBD has not been given, and the age of the oldest. */

/** Milliseconds within which arrivals count as one. */
const GRAIN = 100;

export class Backlog {
  private taken = 0;
  private delivered = 0;
  private readonly arrivals: { readonly at: number; end: number }[] = [];

  get bytes(): number {
    return this.taken - this.delivered;
  }
  get seconds(): number {
    const [oldest] = this.arrivals;
    return oldest === undefined ? 0 : (performance.now() - oldest.at) / 1000;
  }
  add(length: number): void {
    const [now, last] = [performance.now(), this.arrivals.at(-1)];
    this.taken += length;
    if (last !== undefined && now - last.at < GRAIN) last.end = this.taken;
    else this.arrivals.push({ at: now, end: this.taken });
  }
  remove(length: number): void {
    this.delivered += length;
    while ((this.arrivals[0]?.end ?? Infinity) <= this.delivered) this.arrivals.shift();
  }
}
