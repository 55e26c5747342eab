/**
 * A history that tests who counts as a voter: nodes leave, return and regroup while little is written, so that their UUIDs stay equal.
 * The votes are checked after each step, and nothing is repaired in the end.
 */
import { parseHistory, parseStep, printStep } from '../history/parse-history';
import { possibleRepairs } from '../managed/choices';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { playStep, withCluster } from '../managed/play-managed';
import { RandomStream } from '../world/random-stream';
import { type drawHistory } from './draw-history';
import { allOperations } from './draw-operation';

const MOVES = ['down', 'disconnect', 'cut', 'regroup', 'regroup'];
const RARE_MOVES = [
  'reload',
  'crash',
  'kill',
  'detach',
  'outdate',
  'invalidate',
  'stop-service',
  'stop-service',
  'busy',
  'busy',
];
const LENGTH = 16;

/** The node is linked to another one and that one's neighbours, to that one alone, or to none. */
function regroup(node: ManagedNode, random: RandomStream): string[] {
  const { cluster, letter, peers } = node;
  const [other, joinsAll] = [random.pick(cluster.nodes), random.chance(0.7)];
  const isWanted = (peer: ManagedNode): boolean =>
    other !== node && (peer === other || (joinsAll && !cluster.isCut(peer, other)));
  return peers
    .filter((peer) => isWanted(peer) === cluster.isCut(node, peer))
    .map((peer) => `${isWanted(peer) ? 'heal' : 'cut'} ${letter} ${peer.letter}`);
}

function actionsOf(move: string, cluster: ManagedCluster, random: RandomStream): string[] {
  const node = random.pick(cluster.nodes);
  if (move === 'regroup') return regroup(node, random);
  if (move === 'cut') return [`cut ${node.letter} ${random.pick(node.peers).letter}`];
  if (move === 'busy' || move === 'stop-service') return [move];
  if (move === 'kill') return [`kill ${node.letter}`];
  if (move === 'outdate') return node.isIdle && !node.isPrimary ? [`outdate ${node.letter}`] : [];
  const possible =
    move === 'repair'
      ? possibleRepairs(cluster)
          .map(printStep)
          .filter((action) => action !== 'busy')
      : allOperations(cluster).filter((action) => action.startsWith(`${move} `));
  return possible.length === 0 ? [] : [random.pick(possible)];
}

export const drawDepartures: typeof drawHistory = (layout, seed) => {
  const random = RandomStream.fromSeed(seed);
  const { layout: managed } = parseHistory(layout.join(';'));
  const moves = [...MOVES, random.pick(MOVES), random.pick(RARE_MOVES), random.pick(RARE_MOVES)];
  const lines: string[] = [];
  const { findings } = withCluster(managed, (cluster) => {
    for (let left = LENGTH; left > 0; left--) {
      const actions = actionsOf(random.chance(0.4) ? 'repair' : random.pick(moves), cluster, random);
      if (actions.length === 0) continue;
      for (const action of [...(cluster.isIdle ? [] : ['idle']), ...actions, 'check-votes']) {
        lines.push(`${action},`);
        playStep(cluster, parseStep(`${action},`));
      }
    }
  });
  return { lines, findings, drawn: { faults: Infinity, operations: Infinity } };
};
