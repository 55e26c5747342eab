/**
 * A scrub on the socket for long jobs (channel/job-line.ts). The command connects again after a reload.
 *
 *   command  `scrub`, with the order
 *   daemon   `stretch` as it goes, and `waiting` when it cannot; `save` before it overwrites anything, to which the
 *            command answers `saved`; at last `done` or `failed`
 *
 * `share` is a job of its own: the daemon reads the stored findings, sends them to the peers, and answers `done`.
 */
import { type KnownDamage, type Range, type Stretch, type Suspect } from '../host-files/scrub/findings';

export interface ScrubOrder {
  readonly resource: string;
  readonly volume: number;
  /** Ascending, and beginning with a block. What lies beyond the volume is left out. */
  readonly ranges: readonly Range[];
  readonly repair: boolean;
  /** The host whose data count where there is no majority. Its disk is never overwritten. */
  readonly keep?: string | undefined;
  /** Blocks that no disk can read get zeros. */
  readonly zeroLost?: boolean | undefined;
  readonly known?: readonly KnownDamage[] | undefined;
  /** Ascending. */
  readonly suspects?: readonly Suspect[] | undefined;
  /** Bytes a second, at most. */
  readonly rate?: number | undefined;
  /** Hosts that were compared before the daemon was restarted: they get time to connect. */
  readonly awaited: readonly string[];
}

export interface OldData {
  readonly host: string;
  readonly offset: number;
  readonly base64: string;
}

export type ScrubNews =
  | ({ readonly type: 'stretch' } & Stretch)
  | { readonly type: 'waiting'; readonly reason: string }
  | { readonly type: 'save'; readonly old: readonly OldData[] }
  | { readonly type: 'done' }
  | { readonly type: 'failed'; readonly reason: string };

/** Their schema is in contract/job-schemas.ts. */
export type ScrubRequest =
  | ({ readonly type: 'scrub' } & ScrubOrder)
  | { readonly type: 'saved' }
  | { readonly type: 'share'; readonly resource: string; readonly volume: number };
