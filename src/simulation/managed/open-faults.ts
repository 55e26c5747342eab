/** The faults that can happen to a managed cluster next, and the steps that end those in force. */
import { type Step } from '../history/parse-history';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { isCut } from './managed-steps';

export const stepOf = (verb: string, ...nodes: readonly ManagedNode[]): Step => ({
  verb,
  words: nodes.map(({ letter }) => letter),
  pause: 'settle',
});

const linksOf = ({ nodes }: ManagedCluster): (readonly [ManagedNode, ManagedNode])[] =>
  nodes.flatMap((one) => one.peers.filter((two) => one.index < two.index).map((two) => [one, two] as const));

/** With `linkByLink` each link comes back in a step of its own. */
export function possibleReturns(cluster: ManagedCluster, linkByLink = true): Step[] {
  const { nodes, fenceAgent } = cluster;
  const cut = linksOf(cluster).filter((link) => isCut(cluster, ...link));
  return [
    ...(fenceAgent.brokenAnswer === undefined ? [] : [stepOf('mend-fencing')]),
    ...(linkByLink || cut.length < 2 ? cut.map((link) => stepOf('heal', ...link)) : [stepOf('heal')]),
    ...nodes.filter((node) => node.diskFails).map((node) => stepOf('mend', node)),
    ...nodes.filter((node) => !node.alive).map((node) => stepOf('up', node)),
  ];
}

export function possibleFaults(cluster: ManagedCluster): Step[] {
  const alive = cluster.nodes.filter((node) => node.alive);
  const openLinks = (node: ManagedNode): number =>
    node.peers.filter((peer) => !isCut(cluster, node, peer)).length;
  return [
    ...alive.map((node) => stepOf('power-off', node)),
    ...alive.map((node) => stepOf('kill', node)),
    ...linksOf(cluster)
      .filter((link) => !isCut(cluster, ...link))
      .map((link) => stepOf('unplug', ...link)),
    ...alive.filter((node) => openLinks(node) > 1).map((node) => stepOf('isolate', node)),
    ...alive.filter((node) => !node.layout.diskless && !node.diskFails).map((node) => stepOf('fail', node)),
  ];
}
