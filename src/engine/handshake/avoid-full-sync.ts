/** Chooses a resync by bitmap where the bitmap UUIDs do not match, but the two bitmaps are known to cover all differences. */
import { UUID_FLAG } from '../../wire/uuids110';
import { isSetTo } from '../facts/data-trust';
import { type Lineage, sameUuid } from '../model/lineage';
import { readBitmapUuid } from '../model/peer-uuids';
import { hasBeenThroughBasis } from '../out-of-sync/bitmap-basis';
import { isAsItWasLost } from '../uuid/unstored-uuid';
import { setsAllBits } from './bitmap-effects';
import { hasStableLoser, waitsForQuorum } from './by-quorum';
import { bitmapUuidFor, type ComparedNode } from './compare-uuids';
import { type View } from './handshake-view';
import { type Rule, source, type Strategy, target } from './strategy';

/** `isCompared`: both disks have been connected since their handshake. */
export function avoidFullSync(view: View, rule: Rule, strategy: Strategy, isCompared = false): Strategy {
  if (rule === 'just-created-self' || rule === 'just-created-peer') return strategy;
  // Not with a kernel module, which as a target sets all bits or clears its own.
  if ((view.peer.flags & UUID_FLAG.FROM_UDRBD) === 0n) return strategy;
  // Only the source knows whether a full sync is needed. If so, it sets all bits and sends them.
  if (strategy.kind === 'target' && strategy.how === 'set-bitmap') return target('use-bitmap');
  if (!setsAllBits(view.peerDevice, strategy)) return strategy;
  return isCompared || bitmapsCover(view) ? source('use-bitmap') : strategy;
}

const lineageIn = ({ current, history, bitmap }: ComparedNode): Lineage => ({
  currentUuid: current,
  historyUuids: history,
  bitmapUuids: bitmap,
});

/**
 * A split brain without a common bitmap UUID, as when only one disk has stored a Primary's last UUID. Each node answers for its own
 * changes, and otherwise sets all bits. A loser beside a Primary of its own has no bits yet for that one's last writes.
 */
export const coversDivergence = (view: View): boolean =>
  waitsForQuorum(view) && hasStableLoser(view) && hasBeenThroughBasis(view.peerDevice, lineageIn(view.peer));

function bitmapsCover({ peerDevice, self, peer }: View): boolean {
  const isTarget = (peer.flags & UUID_FLAG.SYNC_TARGET) !== 0n;
  // The target of another resync reports its source's UUID, and has set the bits of that resync for us too.
  if (isTarget && sameUuid(peer.current, self.current)) return true;
  if (hasBeenThroughBasis(peerDevice, lineageIn(peer))) return true;
  // A sync target's bitmap UUID for us is the UUID that it had when that resync began.
  return isAsItWasLost(peerDevice, isTarget ? bitmapUuidFor(peer, self) : peer.current, peer.flags);
}

/**
 * A sync target has taken the source's current UUID, and the connection was lost before the source heard of that. The source still has the
 * earlier UUID as its bitmap UUID, and its bits cover all that the target lacks.
 */
export function afterUnheardEnd({ peerDevice, self, peer }: View, rule: Rule): Strategy | undefined {
  const { mayHaveReached, rsStartUuid } = peerDevice.known;
  if (rule === 'history-self' && isSetTo(mayHaveReached, peer.current)) return source('use-bitmap');
  const forUs = bitmapUuidFor(peer, self);
  const isFromStart = readBitmapUuid(forUs) === 'behind' && sameUuid(forUs, rsStartUuid);
  return rule === 'history-peer' && isFromStart ? target('use-bitmap') : undefined;
}
