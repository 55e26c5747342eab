/** Counts completed requests by their duration. It is on the data path, and allocates nothing. */
import { type Latency, LATENCY_BUCKETS } from '../../contract/latency';

export class LatencyCounter {
  private count = 0;
  private bytes = 0;
  private milliseconds = 0;
  /** The last one has no limit. */
  private readonly buckets = new Float64Array(LATENCY_BUCKETS.length + 1);

  add(milliseconds: number, bytes: number): void {
    let bucket = 0;
    while (milliseconds > (LATENCY_BUCKETS[bucket] ?? Infinity)) bucket++;
    this.buckets[bucket] = (this.buckets[bucket] ?? 0) + 1;
    this.count++;
    this.bytes += bytes;
    this.milliseconds += milliseconds;
  }

  get totals(): Latency {
    const { count, bytes } = this;
    return {
      count,
      bytes,
      microseconds: Math.round(this.milliseconds * 1000),
      buckets: [...this.buckets].slice(0, -1),
    };
  }
}
