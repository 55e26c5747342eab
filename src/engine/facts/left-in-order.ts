/**
 * A disk that was taken down while no node was Primary still regards itself as UpToDate, and would form a majority with the next disk that
 * leaves. But if that disk has a newer current UUID, both are Outdated when they meet, so the Primary can continue without both.
 */
import { votesNeeded } from '../../contract/quorum';
import { DiskState } from '../../contract/states';
import { slotOf, superblockOf } from '../model/meta-data';
import { type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { hasNode } from '../node-mask';
import { isKnownToBeOlder } from './node-data';
import { predecessorOfUnused } from './unused-uuid';

const hasBitmapUuid = ({ device, peerNodeId }: PeerDevice): boolean =>
  slotOf(superblockOf(device), peerNodeId).bitmapUuid !== 0n;

const hasOurUuid = (peer: PeerDevice): boolean =>
  peer.now.pdsk === DiskState.UpToDate && !hasBitmapUuid(peer);

const isQuoratePrimary = ({ resource, now }: Device): boolean =>
  resource.usesQuorum && resource.isPrimary && now.haveQuorum;

const leadsWithOwnDisk = (device: Device): boolean =>
  isQuoratePrimary(device) && device.now.disk === DiskState.UpToDate;

const hasLeftInOrder = (peer: PeerDevice): boolean =>
  peer.now.pdsk === DiskState.DUnknown && peer.connection.leftInOrder && wantsBitmap(peer);

/** A new current UUID is needed, and a disk that was taken down in this way will not get it. */
export const isAboutToLeaveBehind = (device: Device): boolean =>
  leadsWithOwnDisk(device) &&
  device.newUuid.isNeeded &&
  device.peerDevices.some(
    (peer) => hasLeftInOrder(peer) && (!hasBitmapUuid(peer) || device.newUuid.isBeingCreated),
  );

/**
 * A new current UUID has to be created before a peer may leave as Outdated. An absent node may still be a diskless Primary that exposes
 * our current UUID, and would make that peer UpToDate again.
 */
export function needsUuidBeforePeerLeaves(device: Device): boolean {
  const { newUuid, peerDevices } = device;
  if (!isQuoratePrimary(device) || !device.hasData || !newUuid.isNeeded) return false;
  const mayHaveIt = (peer: PeerDevice): boolean => newUuid.isBeingCreated || !isKnownToBeOlder(peer);
  return peerDevices.some((peer) => peer.now.pdsk === DiskState.DUnknown && mayHaveIt(peer));
}

function isLeftBehind(peer: PeerDevice): boolean {
  const { device, resource, peerNodeId } = peer;
  const mayHaveCaughtUp = resource.members | device.known.mayBeOnCurrent | device.known.mayHaveMetOthers;
  return hasLeftInOrder(peer) && hasBitmapUuid(peer) && !hasNode(mayHaveCaughtUp, peerNodeId);
}

/** The absent disks that count as Outdated once `leaving` has left this Primary. */
export function disksOutdatedBy(leaving: PeerDevice): readonly PeerDevice[] {
  const { device } = leaving;
  if (!leadsWithOwnDisk(device) || !hasOurUuid(leaving)) return [];
  if (device.newUuid.isBeingCreated || predecessorOfUnused(device) !== undefined) return [];
  // Required: every majority includes a disk with our current UUID.
  const disks = device.peerDevices.filter(wantsBitmap);
  if (disks.filter(hasOurUuid).length + 1 < votesNeeded('majority', disks.length + 1)) return [];
  return disks.filter(isLeftBehind);
}
