/** The last disk with all flushed writes is never overwritten from one that lacks some. */
import { ReplicationState } from '../../contract/states';
import { type ManagedNode } from '../managed/managed-node';

/** Called when the node has begun a resync as its target. */
export function overwritesLastCopy(target: ManagedNode): string | undefined {
  const { ledger, nodesWithDisks } = target.cluster;
  const lacksWrites = (node: ManagedNode): boolean => ledger.lacksOn(node).length > 0;
  const source = target.peers.find((peer) => target.viewOf(peer)?.repl === ReplicationState.SyncTarget);
  if (source === undefined || lacksWrites(target)) return undefined;
  return nodesWithDisks.every((node) => node === target || lacksWrites(node))
    ? `${target.letter} alone has all flushed writes, and is resynced from ${source.letter}`
    : undefined;
}
