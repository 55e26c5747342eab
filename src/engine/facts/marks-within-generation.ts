/** Blocks that are marked although no handshake asks for a resync of them. */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { PeerFlag, UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { UUID_FLAG } from '../../wire/uuids110';
import { outOfSyncBits, slotBits } from '../model/meta-data';
import { type PeerDevice } from '../model/objects';
import { type DeviceChange, type OpenPeerDeviceChange, type PeerDeviceChange } from '../model/state-change';

export const hasThirdNode = ({ device }: PeerDevice): boolean =>
  device.peerDevices.length > 1 ||
  (device.backing?.superblock.peers ?? []).filter(({ flags }) => (flags & PeerFlag.HAVE_BITMAP) !== 0)
    .length > 1;

/** The peer's disk may lack last writes of its generation, as it says (`Device.mayLackWrites`). */
export const peerMayLackWrites = ({ uuids }: PeerDevice): boolean =>
  ((uuids?.flags ?? 0n) & UUID_FLAG.MAY_LACK_WRITES) !== 0n;

/** Which of both may lack last writes of the generation that they share, if only one does. */
export function whoLacksWrites(peerDevice: PeerDevice): 'we' | 'peer' | undefined {
  const we = (peerDevice.announced.uuidFlags & UUID_FLAG.MAY_LACK_WRITES) !== 0n;
  const peer = peerMayLackWrites(peerDevice);
  if (we === peer) return undefined;
  return we ? 'we' : 'peer';
}

/**
 * Our identifiers say that the peer is in sync, and blocks are marked for it: the end of a resync got lost, and writes with it.
 */
export function isMarkedThoughInSync({ device, peerNodeId, bitmapSlot }: PeerDevice): boolean {
  const { superblock } = device.backing ?? {};
  if (superblock === undefined || superblock.currentUuid === UUID_JUST_CREATED || bitmapSlot < 0)
    return false;
  if (superblock.peers[peerNodeId]?.bitmapUuid !== 0n) return false;
  return slotBits(device, bitmapSlot) > 0;
}

/** One of two hosts has what the other one lacks. If it has crashed, it is judged by that. */
export const hasMoreThanIdentifiersSay = (peerDevice: PeerDevice): boolean =>
  !hasThirdNode(peerDevice) &&
  !peerDevice.device.crashedPrimary &&
  !peerDevice.device.mayLackWrites &&
  isMarkedThoughInSync(peerDevice);

/**
 * Outdated, we may lack what is marked, although the generation is the peer's: a target that ended its resync unnoticed while its source
 * left it and wrote on. The marks are brought over first.
 */
export function waitsForMarks({ peerDevice, old, new: now }: OpenPeerDeviceChange): boolean {
  if (now.pdsk !== DiskState.UpToDate || !peerDevice.connection.capabilities.resyncsEqualUuids) return false;
  const marks = outOfSyncBits(peerDevice);
  if (old.repl >= ReplicationState.Established) return peerDevice.marksCount === 'theirs' && marks > 0;
  return hasThirdNode(peerDevice) && marks > 0;
}

/** The peer's disk has turned out UpToDate, and no resync was decided: what we have marked we lack. */
export const isOutdatedBesideAttached = (node: DeviceChange, { old, new: now }: PeerDeviceChange): boolean =>
  node.new.disk === DiskState.Outdated &&
  now.repl === ReplicationState.Established &&
  old.pdsk === DiskState.Consistent &&
  now.pdsk === DiskState.UpToDate;
