import { isAncestor, type Position } from './position';
import { type CheckedNode } from './checked-node';

/**
 * What a flush that is asked for now covers when it completes: all that `last` includes, and what the disks hold that it reaches. Of that
 * a former Primary which has crashed may take back its unflushed writes meanwhile.
 */
export function coveredByFlush(node: CheckedNode, last: Position | undefined): () => Position | undefined {
  const source = node.dataSource;
  if (source === undefined) return () => last;
  const remains = node.cluster.positions.whatRemainsOf(source.name);
  return () => {
    const held = remains();
    return last !== undefined && isAncestor(held, last) ? last : held;
  };
}

/** The flush has completed: these disks have it on stable storage. Not one that has yet to be resynced. */
export function holdersOfFlushed(node: CheckedNode): readonly CheckedNode[] {
  const peers = node.peers
    .filter((peer) => node.seesUpToDate(peer) && peer.diskIsUpToDate && node.isEstablished(peer))
    .filter((peer) => node.outOfSyncBits(peer) === 0);
  const own = node.diskIsUpToDate ? [node] : [];
  if (node.cluster.settings.net.protocol === 'C') return [...own, ...peers];
  // One of several is enough, and nobody tells which.
  return own.length > 0 || peers.length > 1 ? own : peers;
}
