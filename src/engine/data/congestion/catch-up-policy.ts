/**
 * When a node that is Ahead starts the resync. The kernel module starts it one second after the queue has drained; a writer that is still
 * too fast then sends it Ahead again, forever, with an Inconsistent peer. Here the peer keeps its consistent, older data until the writer
 * is slow enough for the resync to have a chance.
 */

/** Milliseconds between two checks, and so the shortest stay in Ahead. */
export const LOOK_INTERVAL = 1000;
/** The link's rate may have been measured during a stall, so after this many milliseconds the resync is tried at any write rate. */
const FIRST_PATIENCE = 60_000;
const MOST_PATIENCE = 30 * 60_000;

export interface AheadFacts {
  /** Milliseconds since the node went Ahead. */
  readonly elapsed: number;
  /** Sectors per millisecond: written by the application since the last check, and carried by the link while the queue drained. */
  readonly writeRate: number;
  readonly linkRate: number;
  /** Resyncs in a row that congestion has ended, or has followed closely. */
  readonly relapses: number;
}

/** Each relapse halves the write rate that is accepted, and doubles the patience. */
export function isTimeToCatchUp({ elapsed, writeRate, linkRate, relapses }: AheadFacts): boolean {
  const caution = 2 ** Math.min(relapses, 5);
  return writeRate * caution <= linkRate / 2 || elapsed >= Math.min(FIRST_PATIENCE * caution, MOST_PATIENCE);
}
