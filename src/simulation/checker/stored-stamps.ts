/** The stamps that nodes have on their storage (docs/internals/stamps.md). */
import { resourceName } from '../cluster/requests';
import { type ManagedNode } from '../managed/managed-node';

/** How far `witness` knows the disk of `node` to have got. */
export function stampSeenBy(witness: ManagedNode, node: ManagedNode, volume: number): number {
  const seen = witness.layout.diskless
    ? witness.machine.votes.recall(resourceName, volume).stamps?.[node.nodeId]
    : witness.disks[volume]?.stored.superblock?.stamps?.[node.nodeId]?.seen;
  return seen ?? 0;
}

/** By the peer's node id. */
export const stampsGivenBy = (node: ManagedNode, volume: number): readonly number[] =>
  node.disks[volume]?.stored.superblock?.stamps?.map(({ given }) => given) ?? [];

/** Every peer has stored a later stamp than these, so none of them takes such a disk for current, whatever its UUID. */
export const areOutdated = (stamps: readonly number[], node: ManagedNode, volume: number): boolean =>
  node.peers.every((peer) => stampSeenBy(peer, node, volume) > (stamps[peer.nodeId] || Infinity));

export const isKnownAsSetBack = (node: ManagedNode, volume: number): boolean =>
  node.cluster.layout.usesStamps === true && areOutdated(stampsGivenBy(node, volume), node, volume);
