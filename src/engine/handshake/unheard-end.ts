/**
 * The target of a resync has reached the source's generation, and the connection was lost before the source heard of that. The source's
 * marks for it still count from the generation before, and tell all that it lacks: no full sync is needed, although neither side finds the
 * target's generation among the source's bitmap identifiers.
 */
import { UUID_FLAG } from '../../wire/uuids110';
import { type PeerDevice } from '../objects';
import { sameUuid } from '../uuid/lineage';
import { readBitmapUuid } from '../uuid/peer-uuids';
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
  // After a restart we do not know where the resync began. A source of ours does, and sets all bits if it has to.
  const sourceDecides =
    (peer.flags & UUID_FLAG.KEEPS_MARKS) !== 0n && (self.flags & UUID_FLAG.RECONNECT) === 0n;
  if (
    rule === 'history-peer' &&
    readBitmapUuid(countsFrom) === 'behind' &&
    (sourceDecides || sameUuid(countsFrom, rsStartUuid))
  )
    return { kind: 'target', how: 'use-bitmap' };
  return undefined;
}
