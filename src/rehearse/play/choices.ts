/** The faults that a rehearsal tries next, without those that differ only in which of several equal nodes they hit. */
import { type Step } from '../../simulation/history/parse-history';
import { symmetryClasses } from '../../simulation/cluster/layout';
import { type ManagedCluster } from '../../simulation/managed/managed-cluster';
import { type ManagedNode } from '../../simulation/managed/managed-node';
import { possibleFaults, stepOf } from '../../simulation/managed/choices';
import { faultCount } from '../lab-words';

/** Exit codes of a fence-peer handler that does not reach the peer: it gives up, or takes the peer for dead. */
const BROKEN_ANSWERS = ['1', '5'];

export function groupsOf<T>(items: readonly T[], size: number): T[][] {
  if (size === 0) return [[]];
  return items.flatMap((item, at) => groupsOf(items.slice(at + 1), size - 1).map((rest) => [item, ...rest]));
}

/** A network that falls into two groups of several nodes each. */
function splits({ nodes }: ManagedCluster, budget: number): Step[] {
  if (nodes.some(({ hasCutLink }) => hasCutLink)) return [];
  const sizes = Array.from({ length: Math.min(budget, nodes.length >> 1) + 1 }, (_, size) => size).slice(2);
  return sizes.flatMap((size) => groupsOf(nodes, size)).map((group) => stepOf('isolate', ...group));
}

function fencingFaults({ nodes, fenceAgent }: ManagedCluster): Step[] {
  const isUsed = ({ layout }: ManagedNode): boolean =>
    layout.hasFenceHandler &&
    layout.connections.some(({ net }) => (net.fencing ?? 'dont-care') !== 'dont-care');
  if (!nodes.some(isUsed) || fenceAgent.brokenAnswer !== undefined) return [];
  return BROKEN_ANSWERS.map((answer) => ({ ...stepOf('break-fencing'), words: [answer] }));
}

export function withoutSymmetric(
  cluster: ManagedCluster,
  past: readonly Step[],
  steps: readonly Step[],
): Step[] {
  const classes = symmetryClasses(cluster.layout);
  const named = new Set(past.flatMap(({ words }) => words));
  const roleOf = (word: string): string => {
    const node = cluster.nodes.find(({ letter }) => letter === word);
    if (node === undefined || named.has(word) || node.isPrimary || !node.alive) return word;
    return `like ${classes[node.index]}`;
  };
  const keys = steps.map(({ verb, words }) => [verb, ...words.map(roleOf).sort()].join());
  return steps.filter((_, index) => keys.indexOf(keys[index] ?? '') === index);
}

export function nextFaults(cluster: ManagedCluster, past: readonly Step[], budget: number): Step[] {
  const all = [...possibleFaults(cluster), ...splits(cluster, budget), ...fencingFaults(cluster)];
  const affordable = all.filter((step) => faultCount([step]) <= budget);
  return withoutSymmetric(cluster, past, affordable);
}
