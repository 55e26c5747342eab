/** Out-of-sync bits between disks whose UUIDs alone would start no resync. */
import { DiskState, ReplicationState } from '../../contract/states';
import { PeerFlag, UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { UUID_FLAG } from '../../wire/uuids110';
import { outOfSyncBits, slotBits } from '../model/meta-data';
import { type PeerDevice } from '../model/objects';
import { type DeviceChange, type OpenPeerDeviceChange } from '../model/state-change';
import { currentUuidOf, peerSlotsOf } from './data-trust';
import { actsAsEstablished, peerSays } from './derived';

export const hasThirdNode = ({ device }: PeerDevice): boolean =>
  device.peerDevices.length > 1 ||
  peerSlotsOf(device).filter(({ flags }) => (flags & PeerFlag.HAVE_BITMAP) !== 0).length > 1;

/** The peer says that its disk may lack the last writes under its current UUID (`Device.mayLackWrites`). */
export const peerMayLackWrites = (peerDevice: PeerDevice): boolean =>
  peerSays(peerDevice, UUID_FLAG.MAY_LACK_WRITES);

/** Which of two disks with equal UUIDs may lack the last writes, if only one may. */
export function whoLacksWrites(peerDevice: PeerDevice): 'we' | 'peer' | undefined {
  const we = (peerDevice.announced.uuidFlags & UUID_FLAG.MAY_LACK_WRITES) !== 0n;
  const peer = peerMayLackWrites(peerDevice);
  if (we === peer) return undefined;
  return we ? 'we' : 'peer';
}

/**
 * In a two-node cluster, our disk has writes that the peer lacks despite equal UUIDs: the end of a resync got lost, and writes with it.
 * After a crash, the crash decides instead.
 */
export const hasMoreThanUuidsSay = (peer: PeerDevice): boolean =>
  !hasThirdNode(peer) &&
  !peer.device.crashedPrimary &&
  !peer.device.mayLackWrites &&
  lacksOurWrites(peer) &&
  currentUuidOf(peer.device) !== UUID_JUST_CREATED;

/**
 * An Outdated disk may lack the out-of-sync blocks although the UUIDs are equal: it finished a resync unnoticed while its source
 * disconnected and kept writing. It becomes UpToDate only after these blocks are resynced.
 */
export function waitsForBitmapResync({ peerDevice, old, new: now }: OpenPeerDeviceChange): boolean {
  if (now.pdsk !== DiskState.UpToDate || !peerDevice.connection.capabilities.resyncsEqualUuids) return false;
  if (outOfSyncBits(peerDevice) === 0) return false;
  return old.repl >= ReplicationState.Established || hasThirdNode(peerDevice);
}

/** The peer has our current UUID according to its bitmap UUID, but blocks are out of sync. */
export const lacksOurWrites = (peer: PeerDevice): boolean =>
  peer.slot?.bitmapUuid === 0n && outOfSyncBits(peer) > 0;

/**
 * Does some peer lack writes of ours, because it is away, diskless, or still being resynced? They may have failed for lack of quorum. In
 * engine.md 2.6 step 9 the flag for this is cleared as soon as quorum returns. We keep it: such a peer has the same current UUID, or a
 * third node may resync it to ours without them, and it would count as in sync.
 */
export function hasUnsharedWrites({ device, peers }: DeviceChange): boolean {
  const inSync = peers.filter(
    ({ new: { repl, pdsk } }) => actsAsEstablished(repl) && pdsk === DiskState.UpToDate,
  );
  const hasAll = (nodeId: number): boolean => inSync.some((peer) => peer.peerDevice.peerNodeId === nodeId);
  return peerSlotsOf(device).some(
    ({ flags, bitmapIndex }, nodeId) =>
      (flags & PeerFlag.HAVE_BITMAP) !== 0 && !hasAll(nodeId) && slotBits(device, bitmapIndex) > 0,
  );
}
