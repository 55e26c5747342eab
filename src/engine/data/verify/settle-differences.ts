/** A resync clears a verify's findings in the blocks that it covers. */
import { ReplicationState } from '../../../contract/states';
import { isSyncTarget } from '../../facts/derived';
import { type PeerDevice } from '../../model/objects';
import { backingWithSlot } from '../../out-of-sync/bitmap-slot';
import { announceBits } from '../../out-of-sync/set-bits';

/**
 * Called when the resync with this peer begins. A target's blocks are replaced, so other peers' findings there are out of date too: those
 * peers set out-of-sync bits instead, which the source clears by P_PEERS_IN_SYNC.
 */
export function settleDifferences(peerDevice: PeerDevice): void {
  const { device, bitmapSlot, now } = peerDevice;
  const backing = backingWithSlot(peerDevice);
  if (backing === undefined) return;
  const { bitmap, differing } = backing;
  const others = device.peerDevices.filter(
    (other) => other !== peerDevice && isSyncTarget(now.repl) && other.now.repl > ReplicationState.Off,
  );
  for (const peer of [peerDevice, ...others])
    for (const run of differing.within(peer.peerNodeId, bitmap, bitmapSlot)) {
      differing.remove(peer.peerNodeId, run);
      if (peer !== peerDevice) announceBits(peer, bitmap, run);
    }
  backing.storeDiffering();
}
