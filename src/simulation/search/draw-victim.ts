/** The node that a step of the search hits. */
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { type Write } from '../managed/write-ledger';
import { type RandomStream } from '../world/random-stream';

function soleHolders({ nodesWithDisks }: ManagedCluster, write: Write | undefined): ManagedNode[] {
  const holders = nodesWithDisks.filter((node) => write !== undefined && node.holds(write, 'now'));
  return holders.length < nodesWithDisks.length ? holders : [];
}

const AIMS = {
  /** They have a write in flight, or the last completed one, which another disk lacks. */
  ahead: (cluster) => soleHolders(cluster, cluster.ledger.last),
  'last-copies': (cluster) => soleHolders(cluster, cluster.ledger.lastCompleted),
  /** They lack a write, and do not know it. */
  behind: ({ nodesWithDisks, ledger: { last } }) =>
    nodesWithDisks.filter((node) => last !== undefined && node.diskIsUpToDate && !node.holds(last, 'now')),
  primary: ({ nodes }) => nodes.filter((node) => node.isPrimary),
  /** The Primary has quorum by their votes. */
  voters: ({ nodes }) =>
    nodes.filter((node) => node.peers.some((peer) => peer.isPrimary && peer.isEstablished(node))),
  /** It may not have stored yet what it has just decided. */
  changed: ({ nodes, lastChanged }) => nodes.filter((node) => node === lastChanged),
  any: ({ nodes }) => nodes,
} satisfies Record<string, (cluster: ManagedCluster) => readonly ManagedNode[]>;

export const hasLastCopy = (node: ManagedNode): boolean => AIMS['last-copies'](node.cluster).includes(node);

export type Aim = keyof typeof AIMS;
export const ALL_AIMS: readonly Aim[] = ['ahead', 'last-copies', 'behind', 'primary', 'changed', 'any'];

/** Any node, if none fits these aims. */
export function drawVictim(cluster: ManagedCluster, random: RandomStream, aims = ALL_AIMS): ManagedNode {
  const groups = aims
    .map((aim) => AIMS[aim](cluster).filter(({ alive }) => alive))
    .filter(({ length }) => length > 0);
  return random.pick(groups.length > 0 ? random.pick(groups) : cluster.nodes);
}
