/**
 * After a loss of quorum, this disk may hold writes that failed for the application because no peer acknowledged them. In engine.md 2.6
 * step 9 the flag for this is cleared as soon as quorum returns. We keep it: a peer that was absent meanwhile has the same current UUID and
 * would count as in sync.
 */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { PeerFlag } from '../../metadata/superblock-flags';
import { outOfSyncBits, slotBits } from '../model/meta-data';
import { type PeerDevice } from '../model/objects';
import { type DeviceChange } from '../model/state-change';

/** The peer has our current UUID according to its bitmap UUID, but blocks are out of sync. */
export function lacksOurWrites(peerDevice: PeerDevice): boolean {
  const { device, peerNodeId } = peerDevice;
  const slot = device.backing?.superblock.peers[peerNodeId];
  return slot?.bitmapUuid === 0n && outOfSyncBits(peerDevice) > 0;
}

/**
 * Does some peer lack writes of ours, because it is away, diskless, or still being resynced? A third node may resync it
 * to our UUID without them, or it may return in the middle of the resync.
 */
export function hasUnsharedWrites({ device, peers }: DeviceChange): boolean {
  const hasAll = (nodeId: number): boolean =>
    peers.some(
      ({ peerDevice, new: now }) =>
        peerDevice.peerNodeId === nodeId &&
        now.repl === ReplicationState.Established &&
        now.pdsk === DiskState.UpToDate,
    );
  return (device.backing?.superblock.peers ?? []).some(
    ({ flags, bitmapIndex }, nodeId) =>
      (flags & PeerFlag.HAVE_BITMAP) !== 0 && !hasAll(nodeId) && slotBits(device, bitmapIndex) > 0,
  );
}
