/** Leaves out of a history whatever its finding does not need. */
import { DEFAULT_LOAD } from '../cluster/layout';

type Lines = readonly string[];

/** Without these settings the steps would name nodes that do not exist. */
const OF_NODES = /^(hosts|diskless|spares|changes|promise) /;
const SPEED = /^(lag|jitter|lossy|slow-disk) /;

function withDefaultLoad(line: string): string[] {
  const [verb, ...words] = line.split(' ');
  const defaults = Object.entries(DEFAULT_LOAD).map(([name, value]) => `${name}=${value}`);
  const needed = words.filter((word) => !defaults.includes(word));
  return needed.map((word) => [verb, ...needed.filter((other) => other !== word)].join(' '));
}

/** What may stand in its place. */
function simplerThan(line: string): string[] {
  if (line.startsWith('load ')) return withDefaultLoad(line);
  return line.includes(',') && !SPEED.test(line) ? [line.slice(0, line.indexOf(','))] : [];
}

/** `fails` plays a history. It is called at most `mostRuns` times. */
export function shortenHistory(lines: Lines, fails: (lines: Lines) => boolean, mostRuns: number): Lines {
  let best = lines;
  const take = (shorter: Lines): boolean => {
    if (shorter.join() === best.join() || mostRuns-- <= 0 || !fails(shorter)) return false;
    best = shorter;
    return true;
  };
  for (let before; before !== best;) {
    before = best;
    for (const group of [/^(luck|load|volumes) /, SPEED, /^(lag|jitter|lossy) /])
      take(best.filter((line) => !group.test(line)));
    // Whole stretches first, since a long history has hundreds of steps.
    for (let size = Math.max(1, best.length >> 2); size > 0; size >>= 1)
      for (let at = best.length - size; at >= 0; at -= size)
        take(best.filter((line, index) => index < at || index >= at + size || OF_NODES.test(line)));
    for (let at = best.length - 1; at >= 0; at--)
      while (simplerThan(best[at] ?? '').some((line) => take(best.with(at, line))));
  }
  return best;
}
