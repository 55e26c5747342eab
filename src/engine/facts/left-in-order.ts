/**
 * A disk that was taken down while no node was Primary calls itself UpToDate. With the next disk that leaves, it would be a majority.
 * But if that one has a newer current UUID, the two have only Outdated data when they meet, so the Primary can go on without both.
 */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { slotOf, superblockOf } from '../model/meta-data';
import { type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { hasNode } from '../node-mask';
import { votesNeeded } from '../../options/quorum-setting';
import { predecessorOfUnused } from './unused-uuid';

const hasBitmapUuid = ({ device, peerNodeId }: PeerDevice): boolean =>
  slotOf(superblockOf(device), peerNodeId).bitmapUuid !== 0n;

const hasOurUuid = (peer: PeerDevice): boolean =>
  peer.now.pdsk === DiskState.UpToDate && !hasBitmapUuid(peer);

const leadsWithOwnDisk = ({ resource, now }: Device): boolean =>
  resource.usesQuorum &&
  resource.now.role === Role.Primary &&
  now.disk === DiskState.UpToDate &&
  now.haveQuorum;

const hasLeftInOrder = (peer: PeerDevice): boolean =>
  peer.now.pdsk === DiskState.DUnknown && peer.connection.leftInOrder && wantsBitmap(peer);

/** A new current UUID is due, which such a disk will not get. */
export const isAboutToLeaveBehind = (device: Device): boolean =>
  leadsWithOwnDisk(device) &&
  device.newUuid.isNeeded &&
  device.peerDevices.some(
    (peer) => hasLeftInOrder(peer) && (!hasBitmapUuid(peer) || device.newUuid.isBeingCreated),
  );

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
  // Every majority has a disk with our current UUID.
  const disks = device.peerDevices.filter(wantsBitmap);
  const current = disks.filter((peer) => peer.now.repl > ReplicationState.Off && hasOurUuid(peer));
  if (current.length + 1 < votesNeeded('majority', disks.length + 1)) return [];
  return disks.filter(isLeftBehind);
}
