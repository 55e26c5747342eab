import { isAncestor, type Position } from '../model/write-history';
import { type RandomStream } from '../world/random-stream';
import { type Cluster } from './cluster';
import { type ClusterNode } from './cluster-node';

/** How often an application flushes when a write is done, and so commits it. */
const COMMITS = 0.3;

/** Databases and file systems flush all the time. Its random choices change no others. */
export class Commits {
  private readonly random: RandomStream;
  constructor(cluster: Cluster, node: ClusterNode) {
    this.random = cluster.world.luck.split(`commits of ${node.name}, life ${node.host.lives}`);
  }
  flushesNow(): boolean {
    return this.random.chance(COMMITS);
  }
}

/**
 * What a flush that is asked for now covers when it is answered: all that `last` includes, and what the disks hold that it reaches. Of that
 * a former Primary which has crashed may take back its unflushed writes meanwhile.
 */
export function coveredByFlush(
  cluster: Cluster,
  node: ClusterNode,
  last: Position | undefined,
): () => Position | undefined {
  const source = cluster.dataSource(node);
  if (source === undefined) return () => last;
  const remains = cluster.positions.whatRemainsOf(source);
  return () => {
    const held = remains();
    return last !== undefined && isAncestor(held, last) ? last : held;
  };
}

/** The flush was answered: these disks have it on stable storage. Not one that has yet to be brought what is marked for it. */
export function holdersOfFlushed(cluster: Cluster, node: ClusterNode): readonly ClusterNode[] {
  const peers = cluster
    .peersOf(node)
    .filter((peer) => node.seesUpToDate(peer) && peer.diskIsUpToDate && node.hasLinkTo(peer))
    .filter((peer) => (node.viewOf(peer)?.outOfSyncBits ?? 0) === 0);
  const own = node.diskIsUpToDate ? [node] : [];
  if (cluster.settings.net.protocol === 'C') return [...own, ...peers];
  // One of several is enough, and nobody tells which.
  return own.length > 0 || peers.length > 1 ? own : peers;
}
