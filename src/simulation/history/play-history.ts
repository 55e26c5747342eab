/**
 * Plays a written history. Without the setting `luck` nothing in its world is random: what happens follows from the steps alone, and
 * stays the same when the engine sends one packet more.
 */
import { worstOf } from '../managed/finding';
import { playManaged } from '../managed/play-managed';
import { withLetters } from './arguments';
import { firstMiss } from './misses';
import { type History } from './parse-history';

/** What went wrong, or else the first step that was not reached; undefined: nothing. `watched`: a block that the trace follows. */
export function playHistory(
  { layout, steps }: History,
  traceSink?: (line: string) => void,
  watched?: number,
): string | undefined {
  const cluster = playManaged(layout, steps, traceSink && ((line) => traceSink(withLetters(line))), watched);
  return worstOf(cluster.findings)?.text ?? firstMiss(cluster);
}
