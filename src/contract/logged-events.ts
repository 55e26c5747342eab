/** What a line of the log means, for the diagnosis: it does not read the text. */

/** By their names in the log. */
export const CHANGED = [
  ...['role', 'susp-io', 'force-io-failures', 'conn', 'peer', 'disk', 'quorum'],
  ...['pdsk', 'repl', 'resync-susp', 'replication', 'peer_replication'],
] as const;
export type Changed = (typeof CHANGED)[number];

/** The values are as `drbdadm status` prints them. A list of reasons has commas. */
export interface Change {
  readonly what: Changed;
  readonly from: string;
  readonly to: string;
}

/** Events without details. */
export const PLAIN_EVENTS = [
  ...['split-brain', 'unrelated-data', 'bogus-sizes', 'differences-found'],
  ...['ping-timeout', 'send-timeout', 'uuid-timeout', 'request-timeout', 'handshake-timeout'],
] as const;

export type LoggedEvent =
  /** `cause`: the command or packet behind it; may be empty. */
  | { readonly kind: 'change'; readonly changes: readonly Change[]; readonly cause: string }
  | { readonly kind: 'change-refused'; readonly code: number }
  | {
      readonly kind: 'open-refused';
      readonly program: string;
      readonly isWrite: boolean;
      readonly reason: string;
    }
  | { readonly kind: 'helper-failed'; readonly helper: string; readonly exitCode: number }
  | { readonly kind: (typeof PLAIN_EVENTS)[number] };
