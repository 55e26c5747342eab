/** What the first worker of a host and the further ones tell each other, besides what any client may ask (docs/internals/workers.md). */

/** A volume that resyncs, wants to, or is part of a `resync-after` chain. */
export interface ResyncClaim {
  readonly minor: number;
  /** Its `resync-after`; -1 for none. */
  readonly after: number;
  /** Volumes that come after it have to wait. */
  readonly isBusy: boolean;
  /** Under a limit on parallel resyncs, the lowest ranks get the turns. Absent if it wants none. */
  readonly rank?: number;
}

/** What a worker has to know of the resyncs in all others. */
export interface ResyncsElsewhere {
  readonly claims: readonly ResyncClaim[];
  /** How many of the host's turns this worker may use. */
  readonly turns: number;
}

export type WorkerQuestion =
  /** The worker answers with its `ResyncClaim`s, and sends them again as news whenever they change. */
  { readonly kind: 'resyncs'; readonly elsewhere: ResyncsElsewhere } | { readonly kind: 'file-space' };

/** The id of a `worker` message that answers no question. */
export const NEWS = 0;
