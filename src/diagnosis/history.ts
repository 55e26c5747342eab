/** Looking back: what happened last, and whether it is still true. */
import { type Changed, type LoggedEvent } from '../contract/logged-events';
import { type JournalEntry, type JournalLine, type JournalRequest } from '../contract/journal';
import { isSuccess } from '../contract/codes';

interface About {
  readonly peer?: string;
  readonly volume?: number;
}

export type Wanted = (event: LoggedEvent) => boolean;

export const happened =
  (kind: LoggedEvent['kind']): Wanted =>
  (event) =>
    event.kind === kind;
export const anyOf =
  (...all: readonly Wanted[]): Wanted =>
  (event) =>
    all.some((wanted) => wanted(event));

/** What is left out may be anything. `to`: any of these, also as one reason in a list. */
export const changed =
  (
    what: Changed,
    { from, to, cause }: { from?: string; to?: readonly string[]; cause?: string } = {},
  ): Wanted =>
  (event) =>
    event.kind === 'change' &&
    (cause === undefined || event.cause === cause) &&
    event.changes.some(
      (one) =>
        one.what === what &&
        (from === undefined || one.from === from) &&
        (to === undefined || one.to.split(',').some((value) => to.includes(value))),
    );

export const CONNECTED = changed('conn', { to: ['Connected'] });
export const LOST = changed('conn', { from: 'Connected' });
export const PROMOTED = anyOf(changed('role', { to: ['Primary'] }), changed('peer', { to: ['Primary'] }));
export const PEER_DEMOTED = changed('peer', { from: 'Primary' });

/** `exitCode`: absent for any but 0. */
export const fencingEnded =
  (exitCode?: number): Wanted =>
  (event) =>
    event.kind === 'helper-failed' &&
    event.helper === 'fence-peer' &&
    (exitCode ?? event.exitCode) === event.exitCode;

export const tells = (entry: JournalEntry | undefined, wanted: Wanted): boolean =>
  entry?.kind === 'line' && entry.event !== undefined && wanted(entry.event);

/** The last line that matches, of this peer or volume. */
export function lastLine(
  events: readonly JournalEntry[],
  wanted: Wanted,
  about: About = {},
): JournalLine | undefined {
  return events.findLast(
    (entry): entry is JournalLine =>
      entry.kind === 'line' &&
      (about.peer === undefined || entry.peer === about.peer) &&
      (about.volume === undefined || entry.volume === about.volume) &&
      tells(entry, wanted),
  );
}

/** The last request of one of these commands. */
export function lastRequest(
  events: readonly JournalEntry[],
  commands: readonly string[],
  done: boolean,
  peerNodeId?: number,
): JournalRequest | undefined {
  return events.findLast(
    (entry): entry is JournalRequest =>
      entry.kind === 'request' &&
      commands.includes(entry.command) &&
      isSuccess(entry.code) === done &&
      (peerNodeId === undefined || entry.peerNodeId === peerNodeId),
  );
}

/** Whether the first happened, and after the second if that did. */
export const isLater = (
  events: readonly JournalEntry[],
  first: JournalEntry | undefined,
  second: JournalEntry | undefined,
): boolean =>
  first !== undefined && (second === undefined || events.lastIndexOf(first) > events.lastIndexOf(second));

/** Milliseconds after which nobody waits for the outcome of a refused command any more. */
const RECENT = 600_000;

export const isRecent = (entry: JournalEntry, now: number | undefined): boolean =>
  now === undefined || now - entry.at < RECENT;

/** What was before says nothing of the connections that there are now. */
export function sinceDown(events: readonly JournalEntry[]): readonly JournalEntry[] {
  const down = lastRequest(events, ['down'], true);
  return down === undefined ? events : events.slice(events.lastIndexOf(down) + 1);
}
