/** A resync by bitmap, in place of a full one, for a peer that was lost before it stored a UUID (uuid/unstored-uuid.ts). */
import { OWN_UUID_FLAGS, UUID_FLAG } from '../../wire/uuids110';
import { isAsItWasLost } from '../uuid/unstored-uuid';
import { type View } from './handshake-view';
import { type Rule, type Strategy } from './strategy';

export function afterUnstoredUuid(
  { peerDevice, self, peer }: View,
  rule: Rule,
  strategy: Strategy,
): Strategy {
  if (rule === 'just-created-self' || rule === 'just-created-peer') return strategy;
  if (strategy.kind === 'source' && (strategy.how === 'set-bitmap' || strategy.how === 'copy-other-bitmap')) {
    // The target of another resync names its source's UUID; its bitmap UUID for us is where it began.
    const uuid = (peer.flags & UUID_FLAG.SYNC_TARGET) === 0n ? peer.current : peer.bitmap[self.nodeId];
    if (isAsItWasLost(peerDevice, uuid ?? 0n, peer.flags)) return { kind: 'source', how: 'use-bitmap' };
  }
  // Only the source knows. If it runs udrbd it sets all bits when it has to, and sends them.
  const sourceDecides = (peer.flags & OWN_UUID_FLAGS) !== 0n;
  if (strategy.kind === 'target' && strategy.how === 'set-bitmap' && sourceDecides)
    return { kind: 'target', how: 'use-bitmap' };
  return strategy;
}
