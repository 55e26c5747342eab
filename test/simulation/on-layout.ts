/** Plays steps on one of the explorer's layouts. */
import { layouts } from '../../src/simulation/explorer/layouts';
import { type History, parseHistory } from '../../src/simulation/history/parse-history';
import { playHistory } from '../../src/simulation/history/play-history';

export function historyOn(layout: string, ...steps: readonly string[]): History {
  const settings = layouts.get(layout);
  if (settings === undefined) throw new Error(`there is no layout '${layout}'`);
  return parseHistory([...settings, ...steps].join('; '));
}

/** What went wrong; undefined: nothing. */
export const findingOn = (layout: string, ...steps: readonly string[]): string | undefined =>
  playHistory(historyOn(layout, ...steps));

export function tracedOn(
  layout: string,
  ...steps: readonly string[]
): { finding: string | undefined; trace: string[] } {
  const trace: string[] = [];
  return { finding: playHistory(historyOn(layout, ...steps), (line) => trace.push(line)), trace };
}
