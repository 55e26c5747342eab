/**
 * A sync target has taken the source's current UUID, and the connection was lost before the source heard of that. The
 * source still has the earlier UUID as its bitmap UUID, and its bits cover all that the target lacks. So no full sync
 * is needed, although the target's UUID is none of the source's bitmap UUIDs.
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
  const { rsStartUuid, mayHaveReached } = peerDevice.known;
  if (rule === 'history-self' && mayHaveReached !== 0n && sameUuid(peer.current, mayHaveReached))
    return { kind: 'source', how: 'use-bitmap' };
  const peersBitmapUuid = peer.bitmap[self.nodeId] ?? 0n;
  if (
    rule === 'history-peer' &&
    readBitmapUuid(peersBitmapUuid) === 'behind' &&
    sameUuid(peersBitmapUuid, rsStartUuid)
  )
    return { kind: 'target', how: 'use-bitmap' };
  return undefined;
}
