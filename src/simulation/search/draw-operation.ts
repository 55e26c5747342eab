/** The operations of the search, as steps of a history. */
import { printStep } from '../history/parse-history';
import { canReplace } from '../history/steps';
import { canReplaceDisk, possibleOperations } from '../managed/choices';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { type RandomStream } from '../world/random-stream';

/** Those that take a node or a disk away come twice. */
const LEAVING = ['reload', 'crash', 'down', 'detach', 'replace', 'invalidate-remote'];
const ON_PEERS = ['disconnect', 'force-disconnect', 'pause-sync'];
export const OPERATIONS = [...LEAVING, ...LEAVING, ...ON_PEERS].concat([
  'adjust',
  'invalidate',
  'verify',
  'resize',
  'resize-clean',
  'remove',
  'suspend-io',
]);

export function allOperations(cluster: ManagedCluster): string[] {
  const idle = cluster.nodes.filter((node) => node.isIdle && node.absence === undefined);
  return [
    ...possibleOperations(cluster).map(printStep),
    ...idle.filter(({ diskIsUpToDate }) => diskIsUpToDate).map(({ letter }) => `resize ${letter}`),
    ...idle.filter(({ isPrimary }) => isPrimary).map(({ letter }) => `suspend-io ${letter}`),
    ...idle.filter(canReplaceDisk).map(({ letter }) => `replace ${letter}`),
    ...ON_PEERS.flatMap((verb) =>
      idle.flatMap((node) => node.peers.map((peer) => `${verb} ${node.letter} ${peer.letter}`)),
    ),
    ...idle.flatMap((node) =>
      node.peers
        .filter((peer) => canReplace(node, peer))
        .map((peer) => `invalidate-remote ${node.letter} ${peer.letter}`),
    ),
  ];
}

/** One of `verbs`, or any other if none of them is possible now. It is run on that node, if it can be. */
export function drawOperation(
  { cluster, letter }: ManagedNode,
  random: RandomStream,
  verbs: readonly string[],
  excluded: readonly string[] = [],
): string | undefined {
  const all = allOperations(cluster).filter(
    (action) => !excluded.some((verb) => action.startsWith(`${verb} `)),
  );
  const withVerb = (verb: string): string[] => all.filter((action) => action.startsWith(`${verb} `));
  const wanted = verbs.map(withVerb).filter(({ length }) => length > 0);
  const actions = wanted.length > 0 ? random.pick(wanted) : all;
  const aimed = actions.filter((action) => action.split(' ')[1] === letter);
  return actions.length === 0 ? undefined : random.pick(aimed.length > 0 ? aimed : actions);
}
