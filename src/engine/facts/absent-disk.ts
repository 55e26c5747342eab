/**
 * An absent disk that we know as Outdated or Inconsistent is not a voter. That stops being safe once it may have become UpToDate unnoticed:
 * it would have our current UUID without the writes that follow, and a vote that we do not count.
 */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { isOlder, sameUuid } from '../model/lineage';
import { outOfSyncBits, slotOf, superblockOf } from '../model/meta-data';
import { type Connection, type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { type PeerDeviceChange } from '../model/state-change';
import { hasNode } from '../node-mask';
import { currentUuidOf } from './data-trust';
import { needsUuidBeforePeerLeaves } from './left-in-order';
import { hasOwnData, isKnownToBeOlder } from './node-data';

export function mayHaveBecomeUpToDate(peer: PeerDeviceChange): boolean {
  const { peerDevice, old } = peer;
  if (mayHaveEndedResync(peer)) return true;
  if (peer.new.repl !== ReplicationState.Off) return false;
  if (mayBeRaisedByOthers(peerDevice)) return true;
  if (old.repl === ReplicationState.Off) return mayMeetLostNode(peer);
  if (old.pdsk === DiskState.Outdated) return mayBeRaisedBesideUs(peerDevice);
  if (old.pdsk !== DiskState.Inconsistent) return false;
  // The peer still reported better than Outdated: only we set its disk Inconsistent, and that may not have reached it.
  if (peerDevice.reportedDisk > DiskState.Outdated) return true;
  // The peer left before it got this Primary's new current UUID, so it may join a lost diskless Primary that has the old one.
  return needsUuidBeforePeerLeaves(peerDevice.device);
}

/**
 * A node that we have lost may make this absent disk UpToDate, and return without it. That is any disk that we lose now, and any node that
 * is missing when this disk is outdated by way of a neighbour. Under fencing or `quorum all` they cannot go on without us.
 */
function mayMeetLostNode({ peerDevice, old, new: { pdsk } }: PeerDeviceChange): boolean {
  const { resource, device, connection, peerNodeId } = peerDevice;
  if (!resource.usesQuorum || resource.options.quorum === 'all' || !device.now.haveQuorum) return false;
  if (connection.options.fencing !== 'dont-care' || !wantsBitmap(peerDevice) || !hasThirdDisk(device))
    return false;
  const isOutdatedFromAfar =
    old.pdsk === DiskState.DUnknown && pdsk === DiskState.Outdated && hasNode(resource.members, peerNodeId);
  return device.peerDevices.some(
    (other) =>
      other !== peerDevice &&
      other.next.pdsk === DiskState.DUnknown &&
      (isOutdatedFromAfar || (wantsBitmap(other) && other.now.pdsk !== DiskState.DUnknown)),
  );
}

/** An Outdated peer becomes UpToDate by itself beside an UpToDate disk with its UUID, and that P_STATE may be lost with the connection. */
const mayBeRaisedBesideUs = (peer: PeerDevice): boolean =>
  peer.resource.usesQuorum && (hasThirdDisk(peer.device) || !isKnownToBeOlder(peer));

/** An Outdated peer may also have become UpToDate by a connect whose commit or abort never reached us. */
export const mayBeRaisedByConnect = (peer: PeerDevice): boolean =>
  peer.resource.usesQuorum &&
  wantsBitmap(peer) &&
  peer.reportedDisk >= DiskState.Outdated &&
  !isKnownToBeOlder(peer);

const hasThirdDisk = ({ peerDevices }: Device): boolean => peerDevices.filter(wantsBitmap).length > 1;

/** A diskless Primary makes every disk UpToDate that has the UUID which it exposes, and those disks could be a majority. */
export const mayHaveMajorityWithClient = (device: Device): boolean =>
  device.resource.usesQuorum && hasThirdDisk(device) && !device.peerDevices.every(wantsBitmap);

/** Unless we are or become the Primary, our neighbours that reach the disk, or a diskless Primary, can make it UpToDate without us. */
function mayBeRaisedByOthers(peerDevice: PeerDevice): boolean {
  const { resource, device, peerNodeId } = peerDevice;
  if (!resource.usesQuorum || resource.next.role === Role.Primary) return false;
  if (hasNode(resource.members, peerNodeId)) return true;
  return mayHaveMajorityWithClient(device) && hasOwnData(device) && !lacksOurUuid(peerDevice);
}

/** Out-of-sync bits are not required: an idle Primary may have created its current UUID only because this disk left. */
function lacksOurUuid({ device, peerNodeId }: PeerDevice): boolean {
  const superblock = superblockOf(device);
  const { bitmapUuid } = slotOf(superblock, peerNodeId);
  return isOlder(bitmapUuid, superblock.currentUuid) && !hasNode(device.known.mayBeOnCurrent, peerNodeId);
}

/** A sync target disconnects, or loses its disk, at a point where it may already have received all blocks. */
export function mayHaveEndedResync({ peerDevice, old, new: next }: PeerDeviceChange): boolean {
  if (old.pdsk !== DiskState.Inconsistent || old.repl < ReplicationState.Established) return false;
  if (next.repl !== ReplicationState.Off && next.pdsk >= DiskState.Inconsistent) return false;
  // A diskless node is not the sync source, and cannot see the resync's progress.
  if (peerDevice.device.backing === undefined) return true;
  if (peerDevice.bitmapSlot < 0) return false;
  // Beside a third node our count proves nothing: that node may be the source, or have made us set bits that the target lacks, as when
  // the device grows. The same goes for another Primary, which may have been demoted since.
  const { usesQuorum, connections } = peerDevice.resource;
  const isOrWasPrimary = ({ now, lostPrimary }: Connection): boolean =>
    now.peerRole === Role.Primary || lostPrimary !== undefined;
  if (connections.length > 1 || (usesQuorum && connections.some(isOrWasPrimary))) return true;
  return outOfSyncBits(peerDevice) * 8 <= peerDevice.connection.resyncInFlight;
}

/** A target with DRBD 8.4 does not report that it has begun. Until it has confirmed a block, it may be UpToDate under our current UUID. */
export const mayNotHaveBegunResync = (target: PeerDevice): boolean =>
  sameUuid(target.peerUuid, currentUuidOf(target.device)) &&
  outOfSyncBits(target) >= (target.io.resync?.total ?? 0);
