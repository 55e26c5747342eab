/** Looking back: what happened last, and whether it is still true. */
import { type JournalEntry, type JournalLine, type JournalRequest } from '../contract/journal';
import { isSuccess } from '../contract/codes';

interface About {
  readonly peer?: string;
  readonly volume?: number;
}

/** The last line that matches, of this peer or volume. */
export function lastLine(
  events: readonly JournalEntry[],
  text: RegExp,
  about: About = {},
): JournalLine | undefined {
  return events.findLast(
    (entry): entry is JournalLine =>
      entry.kind === 'line' &&
      (about.peer === undefined || entry.peer === about.peer) &&
      (about.volume === undefined || entry.volume === about.volume) &&
      text.test(entry.text),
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
