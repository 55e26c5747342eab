/** Chooses a resync by bitmap where the bitmap UUIDs do not match, but the two bitmaps are known to cover all differences. */
import { OWN_UUID_FLAGS, UUID_FLAG } from '../../wire/uuids110';
import { isSetTo } from '../facts/data-trust';
import { sameUuid } from '../model/lineage';
import { readBitmapUuid } from '../model/peer-uuids';
import { hasBeenThroughBasis } from '../out-of-sync/bitmap-basis';
import { isAsItWasLost } from '../uuid/unstored-uuid';
import { setsAllBits } from './bitmap-effects';
import { bitmapUuidFor } from './compare-uuids';
import { type View } from './handshake-view';
import { type Rule, source, type Strategy, target } from './strategy';

/** `isCompared`: both disks have been connected since their handshake. */
export function avoidFullSync(view: View, rule: Rule, strategy: Strategy, isCompared = false): Strategy {
  if (rule === 'just-created-self' || rule === 'just-created-peer') return strategy;
  // Not with a kernel module, which as a target sets all bits or clears its own.
  if ((view.peer.flags & OWN_UUID_FLAGS) === 0n) return strategy;
  // Only the source knows whether a full sync is needed. If so, it sets all bits and sends them.
  if (strategy.kind === 'target' && strategy.how === 'set-bitmap') return target('use-bitmap');
  if (!setsAllBits(view.peerDevice, strategy)) return strategy;
  return isCompared || bitmapsCover(view) ? source('use-bitmap') : strategy;
}

function bitmapsCover({ peerDevice, self, peer }: View): boolean {
  const isTarget = (peer.flags & UUID_FLAG.SYNC_TARGET) !== 0n;
  // The target of another resync reports its source's UUID, and has set the bits of that resync for us too.
  if (isTarget && sameUuid(peer.current, self.current)) return true;
  const lineage = { currentUuid: peer.current, historyUuids: peer.history, bitmapUuids: peer.bitmap };
  if (hasBeenThroughBasis(peerDevice, lineage)) return true;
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
