/**
 * The target of a resync has reached the source's generation, and the connection was lost before the source heard of that. The source's
 * marks for it still count from the generation before, and tell all that it lacks: no full sync is needed, although neither side finds the
 * target's generation among the source's bitmap identifiers.
 */
import { sameUuid } from '../model/lineage';
import { type PeerDevice } from '../model/objects';
import { readBitmapUuid } from '../model/peer-uuids';
import { type ComparedNode } from './compare-uuids';
import { type Decision, type Strategy } from './strategy';

export function afterUnheardEnd(
  peerDevice: PeerDevice,
  { rule }: Decision,
  self: ComparedNode,
  peer: ComparedNode,
): Strategy | undefined {
  const { mayHaveReached, rsStartUuid } = peerDevice;
  if (rule === 'history-self' && mayHaveReached !== 0n && sameUuid(peer.current, mayHaveReached))
    return { kind: 'source', how: 'use-bitmap' };
  const countsFrom = peer.bitmap[self.nodeId] ?? 0n;
  if (rule === 'history-peer' && readBitmapUuid(countsFrom) === 'behind' && sameUuid(countsFrom, rsStartUuid))
    return { kind: 'target', how: 'use-bitmap' };
  return undefined;
}
