/** How long the application's requests to a volume have taken, since its device was created. */

/** Upper limits in milliseconds. */
export const LATENCY_BUCKETS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 1000, 5000] as const;

export const OPERATIONS = ['read', 'write', 'flush'] as const;
export type Operation = (typeof OPERATIONS)[number];

export interface Latency {
  readonly count: number;
  readonly bytes: number;
  readonly microseconds: number;
  /** Requests that took at most that limit, and longer than the one before. */
  readonly buckets: readonly number[];
}
