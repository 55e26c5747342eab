/** The faults that can happen to a managed cluster next, and the steps that end those in force. */
import { type Step } from '../history/parse-history';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';

export const stepOf = (verb: string, ...nodes: readonly ManagedNode[]): Step => ({
  verb,
  words: nodes.map(({ letter }) => letter),
  pause: 'settle',
});

/** With `linkByLink` each link comes back in a step of its own. */
export function possibleReturns(cluster: ManagedCluster, linkByLink = true): Step[] {
  const { nodes, fenceAgent } = cluster;
  const cut = cluster.links.filter((link) => cluster.isCut(...link));
  return [
    ...(fenceAgent.brokenAnswer === undefined ? [] : [stepOf('mend-fencing')]),
    ...(linkByLink || cut.length < 2 ? cut.map((link) => stepOf('heal', ...link)) : [stepOf('heal')]),
    ...nodes.filter((node) => node.disk.fails).map((node) => stepOf('mend', node)),
    ...nodes.filter((node) => !node.alive).map((node) => stepOf('up', node)),
  ];
}

export function possibleFaults(cluster: ManagedCluster): Step[] {
  const alive = cluster.nodes.filter((node) => node.alive);
  const openLinks = (node: ManagedNode): number =>
    node.peers.filter((peer) => !cluster.isCut(node, peer)).length;
  return [
    ...alive.map((node) => stepOf('power-off', node)),
    ...alive.map((node) => stepOf('kill', node)),
    ...cluster.links.filter((link) => !cluster.isCut(...link)).map((link) => stepOf('unplug', ...link)),
    ...alive.filter((node) => openLinks(node) > 1).map((node) => stepOf('isolate', node)),
    ...alive.filter((node) => !node.layout.diskless && !node.disk.fails).map((node) => stepOf('fail', node)),
  ];
}
