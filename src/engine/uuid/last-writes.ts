/**
 * Keeps the flags for what the current UUID does not show: our disk may have writes that no peer has (`crashedPrimary`,
 * `primaryLostQuorum`), or lack some that peers have (`mayLackWrites`). Only this file sets them; the meta-data store all three.
 */
import { DiskState, Role } from '../../contract/states';
import { mayLackWrites } from '../../metadata/generation-mark';
import { type PeerSlot09, type Superblock09 } from '../../metadata/superblock-09';
import { DeviceFlag, PeerFlag } from '../../metadata/superblock-flags';
import { type BackingDevice } from '../disk/backing-device';
import { peerSlotsOf } from '../facts/data-trust';
import { hasUpToDatePeerDisk, isSyncTarget } from '../facts/derived';
import { hasUnsharedWrites } from '../facts/equal-uuids';
import { sameUuid } from '../model/lineage';
import { type Device } from '../model/objects';
import { type DeviceChange, type PeerDeviceChange, type StateChange } from '../model/state-change';

/** Part of every commit. */
export function noteLastWrites(change: StateChange, node: DeviceChange): void {
  const { device, old, new: now } = node;
  const wasPrimary = change.old.role === Role.Primary;
  if (change.new.role === Role.Primary) {
    if (!wasPrimary) device.hasWritten = false;
    // A Primary that has not written has nothing that others lack (stricter than engine.md 2.6 step 4).
    if (!now.haveQuorum && device.hasWritten) device.primaryLostQuorum = true;
  }
  if (device.primaryLostQuorum && now.haveQuorum && !hasUnsharedWrites(node))
    device.primaryLostQuorum = false;
  if (node.peers.some((peer) => settlesCrash(node, peer))) device.crashedPrimary = false;
  if (old.disk <= DiskState.Failed || now.disk > DiskState.Failed) return;
  // A demotion before the disk is Diskless must not hide the writes that only this disk has.
  if (wasPrimary && now.disk === DiskState.Failed) device.crashedPrimary = true;
  device.leftCrashed = device.crashedPrimary && !wasPrimary;
}

/** The crash is settled if we follow another Primary, or every other disk has been compared with ours. An absent one may still differ. */
function settlesCrash(node: DeviceChange, peer: PeerDeviceChange): boolean {
  const { UpToDate } = DiskState;
  if (node.new.disk !== UpToDate || peer.new.pdsk !== UpToDate) return false;
  if (peer.link.new.peerRole === Role.Primary) return true;
  if (node.old.disk === UpToDate && peer.old.pdsk === UpToDate) return false;
  const isUpToDate = (nodeId: number): boolean =>
    node.peers.some((other) => other.peerDevice.peerNodeId === nodeId && other.new.pdsk === UpToDate);
  const slots = peerSlotsOf(node.device);
  return (
    isSyncTarget(peer.old.repl) ||
    slots.every(({ flags }, nodeId) => (flags & PeerFlag.HAVE_BITMAP) === 0 || isUpToDate(nodeId))
  );
}

export function noteWriteAdmitted(device: Device): void {
  device.hasWritten = true;
}

/** Called once we have stored a new current UUID or taken one by resync: a disk that lacks our last writes now has an older UUID. */
export function forgetCrash(device: Device): void {
  device.crashedPrimary = false;
}

export function noteMayLackWrites(device: Device, mayLack: boolean): void {
  device.mayLackWrites = mayLack;
}

// --- attaching

export function loadLastWrites(device: Device, backing: BackingDevice): void {
  const { superblock } = backing;
  const runs = !device.leftCrashed && continuesItsRun(device, backing);
  device.crashedPrimary = (superblock.flags & DeviceFlag.CRASHED_PRIMARY) !== 0 && !runs;
  device.mayLackWrites =
    mayLackWrites(superblock) || stoppedUnderPrimary(superblock, device.resource.usesQuorum);
  device.primaryLostQuorum = (superblock.flags & DeviceFlag.PRIMARY_LOST_QUORUM) !== 0;
}

/** Checks a former Primary's disk again once the cluster has agreed to the attach: the peers with the data may have left meanwhile. */
export function reviewCrash(device: Device, backing: BackingDevice): void {
  if (!continuesItsRun(device, backing)) device.crashedPrimary = true;
}

/**
 * This Secondary crashed while connected to a Primary, and may have lost unflushed writes. A crashed Primary has its own flag, and wins. As
 * in the kernel module, nothing is concluded with two connected disks and a diskless third node, unless they use quorum.
 */
function stoppedUnderPrimary({ flags, peers, nodeId }: Superblock09, usesQuorum: boolean): boolean {
  const isAnother = ({ flags: known }: PeerSlot09, node: number): boolean => node !== nodeId && known !== 0;
  const hasBitmap = ({ flags: known }: PeerSlot09): boolean => (known & PeerFlag.HAVE_BITMAP) !== 0;
  // CONNECTED is not kept for a diskless Primary.
  const wasOnlyDisk = peers.every((slot) => (slot.flags & PeerFlag.CONNECTED) === 0);
  return (
    (flags & (DeviceFlag.PRIMARY_IND | DeviceFlag.CRASHED_PRIMARY)) === DeviceFlag.PRIMARY_IND &&
    (usesQuorum ||
      wasOnlyDisk ||
      peers.filter(hasBitmap).length > 1 ||
      peers.filter(isAnother).every(hasBitmap))
  );
}

/**
 * Whether the Primary that the meta-data record is still running, and its peers have followed it all along (9.1). If no peer has the
 * exposed UUID, only this disk may have the last writes. A new UUID that is needed but not yet created changes nothing for a disk that has
 * the exposed one.
 */
function continuesItsRun(device: Device, backing: BackingDevice): boolean {
  const { now } = device.resource;
  if (now.role === Role.Primary && now.suspNoData) return true;
  if (device.newUuid.isNeeded && !sameUuid(device.exposedUuid, backing.superblock.currentUuid)) return true;
  // A Secondary that has been diskless since its start got its exposed UUID from its peers.
  const isFirstDisk = now.role === Role.Secondary && device.known.lastDiskUuid === 0n;
  if (device.exposedUuid === 0n || isFirstDisk) return false;
  if (hasUpToDatePeerDisk(device)) return true;
  // After a demotion the exposed UUID proves nothing: one created while diskless may have reached no peer.
  return now.role === Role.Primary && !sameUuid(device.exposedUuid, backing.superblock.currentUuid);
}
