/** What happened to a resource of late, as the daemon remembers it. */
import { type LoggedEvent } from './logged-events';

interface Remembered {
  /** Milliseconds since 1970; of the last time, if it happened more than once. */
  readonly at: number;
  readonly times: number;
}

/** A line of the log, without the name of the resource. */
export interface JournalLine extends Remembered {
  readonly kind: 'line';
  /** Worse than `info`. */
  readonly isComplaint: boolean;
  readonly volume?: number;
  readonly peer?: string;
  readonly text: string;
  readonly event?: LoggedEvent;
}

/** Somebody on this host asked for something. */
export interface JournalRequest extends Remembered {
  readonly kind: 'request';
  readonly command: string;
  readonly peerNodeId?: number;
  readonly volume?: number;
  readonly minor?: number;
  /** As in the reply. */
  readonly code: number;
  readonly infoTexts: readonly string[];
}

export type JournalEntry = JournalLine | JournalRequest;
