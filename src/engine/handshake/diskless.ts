/** The handshake of a diskless node: does the peer have the UUID that we have exposed? (engine.md 5.12) */
import { DiskState } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { isDetached, isSetTo } from '../facts/data-trust';
import { hasOwnData } from '../facts/node-data';
import { otherDiskfulPeers } from '../facts/peer-devices';
import { mayLackAcknowledged } from '../facts/unflushed-writes';
import { equivalentUuids, hasWithdrawnUuid } from '../facts/unused-uuid';
import { remembers, reportsUuid, sameUuid } from '../model/lineage';
import { hex16, logLine } from '../model/object-log';
import { type PeerDevice, wantsBitmap } from '../model/objects';
import { noteVolumeRefusal } from '../model/refusals';
import { nodeBit } from '../node-mask';
import { sendCurrentUuid } from '../send/announce';
import { setExposedUuid } from '../state/exposed-uuid';
import { yieldToNewerData } from '../state/force-secondary';
import { exposeEquivalent } from '../uuid/unused-uuids';

/** Returns the disk state that the peer counts as, or how the connect attempt ends. */
export function disklessHandshake(
  peerDevice: PeerDevice,
  peerDisk: DiskState,
): DiskState | 'retry' | 'disconnect' {
  const { device, resource, uuids } = peerDevice;
  const { role } = resource.now;
  const exposed = device.exposedUuid;
  const peer = peerDevice.peerUuid;
  logLine(peerDevice, 'info', `my exposed UUID: ${hex16(exposed)}`);
  logLine(peerDevice, 'info', `peer's current UUID: ${hex16(peer)}`);
  if (uuids === undefined) return peerDisk;
  if (refuseLostWrites(peerDevice, peerDisk)) return 'retry';
  if (peerDisk >= DiskState.Outdated && hasEquivalentUuid(peerDevice))
    return exposeUuidOf(peerDevice) || !device.hasData ? 'retry' : DiskState.Outdated;
  if (peerDisk !== DiskState.UpToDate) {
    if (isOvertakenBy(peerDevice, peerDisk)) yieldToNewerData(peerDevice);
    return resource.now.role === role ? peerDisk : 'retry';
  }
  if (exposed === 0n) {
    setExposedUuid(device, peer, true);
    return peerDisk;
  }
  if (sameUuid(exposed, peer)) return peerDisk;
  if (equivalentUuids(device).some((uuid) => remembers(uuids, uuid))) {
    if (resource.isPrimary) {
      logLine(peerDevice, 'warning', 'Remote node has more recent data');
      noteVolumeRefusal(peerDevice, 'primary-is-older');
      yieldToNewerData(peerDevice);
      return 'retry';
    }
    setExposedUuid(device, peer, true);
    tellLeftBehind(peerDevice, exposed, peer);
    return peerDisk;
  }
  if (isAncestor(peerDevice, peer)) {
    logLine(peerDevice, 'warning', "Downgrading joining peer's disk as its data is older");
    return DiskState.Outdated;
  }
  // The peer withdraws its unused UUID when it meets a node with a disk.
  if ((uuids.flags & UUID_FLAG.UNUSED_CURRENT) !== 0n) return 'retry';
  logLine(peerDevice, 'error', 'Current UUID of peer does not match my exposed UUID.');
  noteVolumeRefusal(peerDevice, 'not-exposed-data');
  if (isOutvoted(peerDevice)) yieldToNewerData(peerDevice);
  // Retry if our detached disk, or a disk not met yet, may know the peer's UUID; or without quorum, as our disks may yet be resynced.
  const hasMetAll = device.peerDevices.every((other) => !wantsBitmap(other) || other.uuids !== undefined);
  return device.options.intentionalDiskless && hasMetAll && device.now.haveQuorum ? 'disconnect' : 'retry';
}

/** We are a Primary that the majority has replaced, so no write can have completed under a UUID that it does not know. */
export const isOutvoted = ({ resource, device, session }: PeerDevice): boolean =>
  resource.isPrimary && !device.now.haveQuorum && session.peerQuorate;

const hasEquivalentUuid = ({ device, peerUuid: peer }: PeerDevice): boolean =>
  !sameUuid(peer, device.exposedUuid) && equivalentUuids(device).some((uuid) => sameUuid(uuid, peer));

/**
 * The peer has every completed write, unless it refused one, or was lost with unflushed writes whose only other copy was our disk (a
 * Primary that never had a disk still retains those). While we have accessible data, we only move forward to a withdrawn UUID.
 */
export function servesForExposed(peerDevice: PeerDevice): boolean {
  const { device, known, refusedWrite } = peerDevice;
  if (!hasEquivalentUuid(peerDevice)) return false;
  if (refusedWrite === 'completed' || (known.unflushedUuid !== 0n && !device.options.intentionalDiskless))
    return false;
  return !device.hasData || hasWithdrawnUuid(peerDevice);
}

/** Goes on from the peer's UUID, if that stands for our data. True: the handshake must be repeated, as the peer has compared with the other. */
export function exposeUuidOf(peerDevice: PeerDevice): boolean {
  if (!servesForExposed(peerDevice)) return false;
  exposeEquivalent(peerDevice.device, peerDevice.peerUuid);
  return true;
}

/** The peer attaches a disk with a UUID equivalent to the exposed one. Only a handshake can switch the exposed UUID to it. */
export function attachesEquivalentData(peerDevice: PeerDevice, peerDisk: DiskState): boolean {
  const { device, now, uuids } = peerDevice;
  if (!isDetached(device.now.disk) || now.pdsk > DiskState.Negotiating) return false;
  return uuids !== undefined && peerDisk >= DiskState.Outdated && servesForExposed(peerDevice);
}

/** A Primary without any data meets a disk with a newer current UUID. That disk cannot become UpToDate while we are Primary. */
export function isOvertakenBy(peerDevice: PeerDevice, peerDisk: DiskState): boolean {
  const { device, resource, uuids } = peerDevice;
  if (!resource.isPrimary || !isDetached(device.now.disk) || (device.hasData && device.now.haveQuorum))
    return false;
  if (uuids === undefined || peerDisk < DiskState.Outdated) return false;
  const ours = equivalentUuids(device);
  return !ours.some((uuid) => reportsUuid(peerDevice, uuid)) && ours.some((uuid) => remembers(uuids, uuid));
}

/** A node that still has `former` may not reach the peer with newer data: we send it the new UUID, which makes it Outdated. */
function tellLeftBehind(newer: PeerDevice, former: bigint, uuid: bigint): void {
  for (const other of otherDiskfulPeers(newer))
    if (sameUuid(other.peerUuid, former)) sendCurrentUuid(other, uuid, nodeBit(other.peerNodeId));
}

/**
 * A Primary that has lost its own data refuses a peer that has its exposed UUID, but may lack writes that it acknowledged. That is stricter
 * than the kernel module, and ends with a new UUID, an UpToDate disk of our own, or a demotion.
 */
export function refuseLostWrites(peerDevice: PeerDevice, peerDisk: DiskState): boolean {
  const { device, resource, peerUuid } = peerDevice;
  if (!resource.isPrimary || device.options.intentionalDiskless || hasOwnData(device)) return false;
  const seemsCurrent = peerDisk > DiskState.Inconsistent && isSetTo(device.exposedUuid, peerUuid);
  if (!seemsCurrent || !mayLackAcknowledged(peerDevice)) return false;
  logLine(peerDevice, 'error', 'Peer was restarted and may lack writes that it acknowledged.');
  noteVolumeRefusal(peerDevice, 'peer-lacks-writes');
  return true;
}

/** Another node that we have met has this UUID as a bitmap UUID. */
const isAncestor = (peerDevice: PeerDevice, uuid: bigint): boolean =>
  peerDevice.device.peerDevices.some(
    (other) => other !== peerDevice && other.uuids?.bitmapUuids.some((older) => isSetTo(older, uuid)),
  );

/**
 * The peer has older data but reports UpToDate, after the handshake or after a resync from an equally old node, because it does not know of
 * the newer data. If we believed it, its older data would become the base of a new UUID. A UUID that the peer does not know counts too: no
 * other node knows of writes that are only on our own detached disk.
 */
export function staysOlder(peerDevice: PeerDevice, peerDisk: DiskState): boolean {
  const { device, now, uuids, resource } = peerDevice;
  const { exposedUuid } = device;
  const reliesOnPeers = resource.isPrimary ? !hasOwnData(device) : isDetached(device.now.disk);
  if (!reliesOnPeers || now.pdsk === DiskState.UpToDate) return false;
  if (peerDisk <= DiskState.Outdated || uuids === undefined || exposedUuid === 0n) return false;
  if (sameUuid(uuids.currentUuid, exposedUuid)) return false;
  const hadIt = resource.isPrimary || sameUuid(device.known.lastDiskUuid, exposedUuid);
  const isUnknown = hadIt && !remembers(uuids, exposedUuid);
  return isUnknown || isAncestor(peerDevice, uuids.currentUuid);
}
