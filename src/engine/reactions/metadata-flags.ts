/** Flags of the superblock that follow the state (engine.md 11.1 and 2.6 step 6). */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { DeviceFlag, PeerFlag } from '../../metadata/superblock-flags';
import { mayHaveBecomeUpToDate } from '../facts/absent-disk';
import { isKnownDisk, isStale } from '../facts/data-trust';
import { markDirty, persistForQuorum, slotOf } from '../model/meta-data';
import { wantsBitmap } from '../model/objects';
import { type DeviceChange, type PeerDeviceChange, type StateChange } from '../model/state-change';
import { hasNode } from '../node-mask';
import { agreesToBeOutdated } from '../twopc/store-outdated';

const withFlag = (flags: number, flag: number, on: boolean): number =>
  (on ? flags | flag : flags & ~flag) >>> 0;

/**
 * The disk is detached while its node stays and votes: the others may keep writing, and after a restart this disk would not know that. So
 * its meta-data must not allow it quorum alone (stricter than engine.md 2.6 step 6 and 11.1).
 */
const leavesCluster = ({ device: { resource }, new: { disk } }: DeviceChange): boolean =>
  (disk === DiskState.Detaching || disk === DiskState.Failed) &&
  !resource.downInProgress &&
  resource.usesQuorum;

export function updateMetadataFlags(change: StateChange): void {
  for (const node of change.devices) {
    const superblock = node.device.backing?.superblock;
    if (superblock === undefined || node.new.disk === DiskState.Negotiating) continue;
    let dirty = false;
    let voterBack = false;
    if (node.new.disk >= DiskState.Detaching) {
      const flags = deviceFlags(change, node, superblock.flags);
      dirty = flags !== superblock.flags;
      superblock.flags = flags;
    }
    for (const peer of node.peers) {
      if (peer.peerDevice.bitmapSlot < 0) continue;
      const slot = slotOf(superblock, peer.peerDevice.peerNodeId);
      let flags = slotFlags(peer, slot.flags);
      if (leavesCluster(node) || isForgotten(node, peer)) flags = withFlag(flags, PeerFlag.OUTDATED, false);
      if (flags === slot.flags) continue;
      if ((slot.flags & ~flags & PeerFlag.OUTDATED) !== 0) voterBack = true;
      slot.flags = flags;
      dirty = true;
    }
    if (dirty) markDirty(node.device);
    if (voterBack) persistForQuorum(node.device);
  }
}

/** Without quorum we cannot know that an absent peer stays Outdated (sanitize.ts). */
const isForgotten = (
  { device, new: { disk, haveQuorum, quorum } }: DeviceChange,
  peer: PeerDeviceChange,
): boolean =>
  !haveQuorum &&
  !quorum &&
  disk > DiskState.Negotiating &&
  peer.new.repl === ReplicationState.Off &&
  device.resource.options.quorum !== 'all';

function deviceFlags(change: StateChange, node: DeviceChange, old: number): number {
  const { device } = node;
  const { disk } = node.new;
  const graceful = disk === DiskState.Detaching && !device.forceDetach;
  let flags = old;
  if (disk >= DiskState.Inconsistent) {
    flags = withFlag(flags, DeviceFlag.CONSISTENT, disk > DiskState.Inconsistent);
    flags = withFlag(
      flags,
      DeviceFlag.WAS_UP_TO_DATE,
      disk > DiskState.Outdated && !agreesToBeOutdated(device.resource),
    );
  } else if (hasPrimary(change) && node.peers.some((peer) => peer.new.pdsk === DiskState.UpToDate)) {
    flags = withFlag(flags, DeviceFlag.WAS_UP_TO_DATE, false);
  }
  if (hasPrimary(change)) flags = withFlag(flags, DeviceFlag.PRIMARY_IND, true);
  else if (graceful || disk >= DiskState.Inconsistent) flags = withFlag(flags, DeviceFlag.PRIMARY_IND, false);
  // A disk that failed or was detached by force keeps CRASHED_PRIMARY through the demotion that follows.
  const wasGivenUp = disk < DiskState.Negotiating && !graceful && (old & DeviceFlag.CRASHED_PRIMARY) !== 0;
  const crashedPrimary =
    device.crashedPrimary || wasGivenUp || (change.new.role === Role.Primary && !graceful);
  flags = withFlag(flags, DeviceFlag.CRASHED_PRIMARY, crashedPrimary);
  flags = withFlag(flags, DeviceFlag.AL_CLEAN, false);
  flags = withFlag(flags, DeviceFlag.PRIMARY_LOST_QUORUM, device.primaryLostQuorum);
  flags = withFlag(flags, DeviceFlag.MAY_LACK_WRITES, device.mayLackWrites);
  return withFlag(flags, DeviceFlag.HAVE_QUORUM, node.new.haveQuorum && !leavesCluster(node));
}

const hasPrimary = (change: StateChange): boolean =>
  change.new.role === Role.Primary || change.links.some((link) => link.new.peerRole === Role.Primary);

function slotFlags(peer: PeerDeviceChange, old: number): number {
  const { pdsk, repl } = peer.new;
  const { device, peerNodeId } = peer.peerDevice;
  // A node that may have taken our UUID as the last connection broke keeps CONNECTED, so that the doubt survives another restart.
  const stillMay = hasNode(device.known.mayBeOnCurrent, peerNodeId);
  let flags = withFlag(old, PeerFlag.CONNECTED, repl > ReplicationState.Off || stillMay);
  if (isStale(pdsk)) flags = withFlag(flags, PeerFlag.OUTDATED, true);
  else if (pdsk === DiskState.Consistent || pdsk === DiskState.UpToDate || mayHaveBecomeUpToDate(peer))
    flags = withFlag(flags, PeerFlag.OUTDATED, false);
  if (isKnownDisk(pdsk)) flags = withFlag(flags, PeerFlag.DEVICE_SEEN, true);
  else if (pdsk === DiskState.Diskless && !wantsBitmap(peer.peerDevice))
    flags = withFlag(flags, PeerFlag.DEVICE_SEEN, false);
  const fencing = peer.peerDevice.connection.options.fencing !== 'dont-care';
  return withFlag(flags, PeerFlag.FENCING, fencing);
}
