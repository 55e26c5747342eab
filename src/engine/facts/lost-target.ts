/** A peer that was lost while it was being resynced. */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { outOfSyncBits } from '../model/meta-data';
import { type PeerDeviceChange } from '../model/state-change';

/**
 * All blocks were on their way to it or there: it may have become UpToDate without our hearing of it. It would share our current UUID with
 * what is written from now on, and have a vote that we do not count.
 */
export function mayHaveBecomeUpToDate({ peerDevice, old, new: next }: PeerDeviceChange): boolean {
  if (old.pdsk !== DiskState.Inconsistent || old.repl < ReplicationState.Established) return false;
  if (next.repl !== ReplicationState.Off) return false;
  // Without a disk we are not its source, and do not see how far it has got.
  if (peerDevice.device.backing === undefined) return true;
  if (peerDevice.bitmapSlot < 0) return false;
  const bits = outOfSyncBits(peerDevice);
  return bits * 8 <= peerDevice.connection.resyncInFlight;
}
