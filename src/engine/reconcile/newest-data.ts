/**
 * Makes disks UpToDate that are all Outdated but have every write. That happens when a diskless Primary outdates the disks that it leaves
 * and returns as a Secondary (power lost in a reload), or when two disks fail together, each storing Outdated as the other was UpToDate.
 */
import { DiskState, Role } from '../../contract/states';
import { currentUuidOf, isRealUuid, isUnknownTo } from '../facts/data-trust';
import { actsAsEstablished } from '../facts/derived';
import { mayLackAcknowledged } from '../facts/unflushed-writes';
import { sameUuid } from '../model/lineage';
import { outOfSyncBits, superblockOf } from '../model/meta-data';
import { type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { raiseDisk } from '../state/raise-disk';
import { changeState } from '../state/transaction';

export function raiseNewestData(device: Device): void {
  if (!hasNewestData(device)) return;
  changeState(device.resource, { tag: 'newest-data' }, () => void raiseDisk(device, 'diskless-primary'));
}

/** All nodes are connected, and all disks are equal. */
function hasNewestData(device: Device): boolean {
  const { now, resource, peerDevices, known } = device;
  if (now.disk !== DiskState.Outdated || !resource.usesQuorum || !peerDevices.every(agrees)) return false;
  if (hasUnconfiguredDisk(device)) return false;
  // A blank disk may have replaced the only one with newer data. Then only the UUID that a diskless Primary remembers is evidence.
  if (peerDevices.some(({ decision }) => decision?.wasBlank))
    return !resource.isPrimary && peerDevices.some((peer) => hasLeftAsPrimary(peer) && exposesOurUuid(peer));
  const isOurs = (uuid: bigint): boolean => sameUuid(uuid, currentUuidOf(device));
  if (resource.isPrimary) return isOurs(device.exposedUuid) && !peerDevices.some(mayLackAcknowledged);
  const hasSeenIt = [known.lastDiskUuid, known.followedUuid].some(isOurs);
  return hasSeenIt || peerDevices.some(remembersUuid) || peerDevices.some(hasLeftAsPrimary);
}

/** The meta-data have a bitmap slot for a node that is not configured, as in the middle of `up` and `down`. */
const hasUnconfiguredDisk = (device: Device): boolean =>
  superblockOf(device).peers.some(
    ({ bitmapIndex }, node) =>
      bitmapIndex >= 0 && node !== device.resource.nodeId && device.peerDeviceOf(node) === undefined,
  );

const hasLeftAsPrimary = ({ connection }: PeerDevice): boolean => connection.lastPeerRole === Role.Primary;

const hasOurUuid = ({ peerUuid, device }: PeerDevice): boolean => sameUuid(peerUuid, currentUuidOf(device));
const exposesOurUuid = (peer: PeerDevice): boolean => !wantsBitmap(peer) && hasOurUuid(peer);
/** It is ours or an earlier one (`agrees`): a demoted diskless node goes back to the UUID of its last completed write. */
const remembersUuid = (peer: PeerDevice): boolean => !wantsBitmap(peer) && isRealUuid(peer.peerUuid);

function agrees(peer: PeerDevice): boolean {
  const { now, uuids, connection } = peer;
  if (!actsAsEstablished(now.repl) || connection.now.peerRole !== Role.Secondary) return false;
  if (wantsBitmap(peer))
    return now.pdsk === DiskState.Outdated && hasOurUuid(peer) && outOfSyncBits(peer) === 0;
  return uuids !== undefined && !isUnknownTo(peer.device, uuids.currentUuid);
}
