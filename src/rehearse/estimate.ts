/** How long a rehearsal will take, as an order of magnitude: from the number of histories and of links. */
import { type Layout } from '../simulation/cluster/layout';
import { distinctPrimaries } from './rehearse';

/** Of one history, for each pair of nodes. */
const SECONDS_PER_LINK = 0.005;

export function estimateSeconds(layout: Layout, failures: number, threads: number): number {
  const nodes = layout.nodes.length;
  const kinds = distinctPrimaries(layout).length;
  let histories = kinds;
  for (let fault = 1; fault <= failures; fault++) {
    // The Primary, one node of each kind and those that earlier faults have hit can be told apart.
    const distinct = Math.min(nodes, kinds + fault);
    const choices = 4 * distinct + (distinct * (distinct - 1)) / 2;
    histories *= fault === 1 ? choices : choices * (fault + 1);
  }
  // Finding out how many nodes may be lost takes up to one history for each set of nodes.
  histories += kinds * Math.min(2 ** nodes, (nodes / kinds + 1) ** kinds);
  return (histories * SECONDS_PER_LINK * Math.max(1, (nodes * (nodes - 1)) / 2)) / threads;
}

export function durationText(seconds: number): string {
  const units = [
    ['years', 31_536_000],
    ['days', 86_400],
    ['hours', 3600],
    ['minutes', 60],
  ] as const;
  const [unit, size] = units.find(([, length]) => seconds >= 1.5 * length) ?? ['seconds', 1];
  return `${Number(Math.round(seconds / size).toPrecision(2)).toLocaleString('en')} ${unit}`;
}
