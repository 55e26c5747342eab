/** Infers from a peer's UUIDs which resyncs have finished without our noticing (engine.md 4.8). */
import { isByConfiguration } from '../../contract/membership';
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { PeerFlag } from '../../metadata/superblock-flags';
import { UUID_FLAG } from '../../wire/uuids110';
import { isSetTo } from '../facts/data-trust';
import { isInResync, peerSays } from '../facts/derived';
import { resolvedCurrent } from '../facts/own-uuids';
import { isOlder, sameUuid } from '../model/lineage';
import {
  isPartialSlot,
  markDirty,
  mergeSlot,
  outOfSyncBits,
  setSlot,
  slotBits,
  slotOf,
  superblockOf,
  unusedBitmapIndex,
} from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { type PeerUuids, readBitmapUuid } from '../model/peer-uuids';
import { hasNode } from '../node-mask';
import { hasBasis, noteCalledInSync, noteCaughtUp } from '../out-of-sync/bitmap-basis';
import { clearByUuids, copySlot } from '../out-of-sync/clear-bits';
import { slotsWithSameUuid } from './slots-with-uuid';
import { otherNodeSlots, pushHistory, setBitmapUuid, setBitmapUuidWithHistory } from './stored-uuids';
import { uuidAt } from './uuid-entries';
import { logOwnUuids } from './uuid-log';

/** Looks at the UUIDs just received from `peerDevice`. Returns whether ours were changed. */
export function detectFinishedResyncs(peerDevice: PeerDevice): boolean {
  const { device, uuids } = peerDevice;
  if (uuids === undefined) return false;
  const own = resolvedCurrent(device, peerDevice);
  const isEitherTarget = own.syncTarget || peerSays(peerDevice, UUID_FLAG.SYNC_TARGET);
  const equal = !isEitherTarget && sameUuid(own.uuid, uuids.currentUuid);
  // An earlier result belongs to another handshake, or to an aborted attempt at this one.
  peerDevice.session.missedEnd = undefined;
  if (peerDevice.now.repl === ReplicationState.Off && equal) return detectMissedEnds(peerDevice, uuids);
  return detectEnds(peerDevice, uuids, equal);
}

/** In the handshake: detects a resync whose end only one side has seen. */
function detectMissedEnds(peerDevice: PeerDevice, uuids: PeerUuids): boolean {
  const { device, connection } = peerDevice;
  const current = superblockOf(device).currentUuid;
  const theirs = uuidAt(uuids.bitmapUuids, device.resource.nodeId);
  const mine = slotOf(superblockOf(device), peerDevice.peerNodeId).bitmapUuid;
  const open = (uuid: bigint): boolean => readBitmapUuid(uuid) === 'behind' && !sameUuid(uuid, current);
  // The peer decides by the bit count that we sent, which may have changed since.
  const told = peerDevice.session.initialStateSent ? peerDevice.announced.dirtyBits : undefined;
  const nothingToSync = (told ?? outOfSyncBits(peerDevice)) === 0 && uuids.dirtyBits === 0;
  const needsResync = !nothingToSync || !connection.capabilities.repairsMissedEnd;
  if (wasSyncedByOthers(peerDevice, uuids, open(theirs) ? (told ?? 0) : uuids.dirtyBits, open(theirs)))
    return false;
  if (open(theirs) && mine === 0n) {
    const text = nothingToSync ? 'Peer missed end of resync, 0 to sync' : 'Peer missed end of resync';
    logLine(peerDevice, 'info', text);
    if (needsResync) peerDevice.session.missedEnd = 'peer';
    return false;
  }
  if (!open(mine) || theirs !== 0n) return false;
  if (needsResync) peerDevice.session.missedEnd = 'we';
  if (!nothingToSync) {
    logLine(peerDevice, 'info', 'Missed end of resync as sync-source');
    return false;
  }
  logLine(peerDevice, 'info', 'Missed end of resync as sync-source, no bits to sync');
  setBitmapUuidWithHistory(device, peerDevice.peerNodeId, 0n);
  return true;
}

/**
 * A finished resync leaves no bits set. If the former target has bits, third nodes have resynced it since, and they may have had more than
 * the source that missed the end, unless that source has been running all the time.
 */
function wasSyncedByOthers(
  peerDevice: PeerDevice,
  { flags, currentUuid }: PeerUuids,
  bitsOfTarget: number,
  areWeTarget: boolean,
): boolean {
  const { device, peerNodeId } = peerDevice;
  // Counts the nodes that either side has announced: `forget-peer` may have been run on one side only.
  if (bitsOfTarget === 0 || otherNodeSlots(device).every(([node]) => node === peerNodeId)) return false;
  const { uuidFlags } = peerDevice.announced;
  const [source, target] = areWeTarget ? [flags, uuidFlags] : [uuidFlags, flags];
  const hasSurvived = (source & ~target & UUID_FLAG.RECONNECT) !== 0n;
  const hasPrimary = ((currentUuid | superblockOf(device).currentUuid) & 1n) !== 0n;
  return !hasSurvived && !hasPrimary;
}

function detectEnds(peerDevice: PeerDevice, uuids: PeerUuids, equal: boolean): boolean {
  const { device } = peerDevice;
  const peerIsTarget = peerSays(peerDevice, UUID_FLAG.SYNC_TARGET);
  let changed = false;
  for (const [node, slot] of otherNodeSlots(device)) {
    const other = device.peerDeviceOf(node);
    if (other !== undefined && other !== peerDevice && isInResync(other.now.repl)) continue;
    // The peer is in sync with itself, although not every version reports that.
    const reported = node === peerDevice.peerNodeId ? 0n : uuids.bitmapUuids[node];
    if (reported !== 0n || slot.bitmapUuid === 0n) continue;
    if (equal) {
      // A kernel module's Inconsistent disk takes a new UUID without setting bitmap UUIDs for the nodes that miss it.
      if (node !== peerDevice.peerNodeId && (uuids.flags & UUID_FLAG.INCONSISTENT) !== 0n) continue;
      // A peer that keeps no bitmap for a diskless node reports that for ever, and each time we would need another new UUID.
      if (other !== undefined && device.resource.isPrimary && isDisklessFor(peerDevice, other)) continue;
      clearBitmapUuid(peerDevice, node);
      changed = true;
    } else if (node === peerDevice.peerNodeId && peerIsTarget) {
      // A sync target reports the UUID that it is being resynced to, and may still lack blocks.
      continue;
    } else if (copyFromNewerSlot(peerDevice, uuids, node)) {
      changed = true;
    }
  }
  return mirrorSlotCopies(peerDevice, uuids) || changed;
}

/** By what we see of `other`, or by the voters that `peer` wishes for: during a toggle-disk, our drbd.conf may be ahead of both. */
function isDisklessFor(peer: PeerDevice, other: PeerDevice): boolean {
  if (other === peer) return false;
  if (other.now.pdsk === DiskState.Diskless) return true;
  const wish = peer.votersReport?.wish;
  if (wish === undefined || isByConfiguration(wish) || !wantsBitmap(other)) return false;
  return other.now.repl === ReplicationState.Off && !hasNode(wish.disks, other.peerNodeId);
}

/** Node `node` is in sync with the peer, and the peer with us. */
function clearBitmapUuid(peerDevice: PeerDevice, node: number): void {
  const { device } = peerDevice;
  const slot = slotOf(superblockOf(device), node);
  // The dagtag is kept: it records where in the write stream the bitmap started.
  const previous = slot.bitmapUuid;
  slot.bitmapUuid = 0n;
  pushHistory(device, previous);
  markDirty(device);
  if (node === peerDevice.peerNodeId) {
    logOwnUuids(peerDevice, 'updated UUIDs');
    // A third node has resynced the peer, which still gets only our out-of-sync bits.
    if (device.resource.now.role === Role.Primary && peerDevice.now.repl === ReplicationState.WFBitMapS)
      device.newUuid.need();
    return;
  }
  noteCalledInSync(device, node);
  if (slot.bitmapIndex < 0) return logLine(device, 'info', `Clearing bitmap UUID for node ${node}`);
  // The kernel module, as recorded, logs nothing if the node is configured here.
  if (device.peerDeviceOf(node) === undefined) {
    const bits = slotBits(device, slot.bitmapIndex);
    const what = `clearing bitmap UUID and content (${bits} bits)`;
    logLine(device, 'info', `${what} for node ${node} ()(slot ${slot.bitmapIndex})`);
  }
  clearByUuids(peerDevice, node);
  device.backing?.bitmap.noteBitsOnly(slot.bitmapIndex);
}

const nameOf = (device: Device, node: number): string => device.peerDeviceOf(node)?.connection.name ?? '';

/** The peer and `node` have both moved to another UUID, which is the bitmap UUID of slot `from`. */
function copyFromNewerSlot(peerDevice: PeerDevice, uuids: PeerUuids, node: number): boolean {
  const { device } = peerDevice;
  const superblock = superblockOf(device);
  const slot = slotOf(superblock, node);
  // The node had our current UUID (4.6), so the peer's report on it is out of date.
  if (sameUuid(slot.bitmapUuid, superblock.currentUuid)) return false;
  const from = superblock.peers.findIndex(
    (other) => isSetTo(other.bitmapUuid, uuids.currentUuid) && other.bitmapDagtag > slot.bitmapDagtag,
  );
  if (from < 0 || sameUuid(slot.bitmapUuid, uuids.currentUuid)) return false;
  followNode(device, from, node);
  return true;
}

function followNode(device: Device, from: number, to: number): void {
  const superblock = superblockOf(device);
  const source = slotOf(superblock, from);
  const target = slotOf(superblock, to);
  const previous = target.bitmapUuid;
  const slots = slotsWithSameUuid(device, from, to);
  setBitmapUuid(device, to, source.bitmapUuid, source.bitmapDagtag);
  pushHistory(device, previous);
  noteCaughtUp(device, to);
  if (source.bitmapIndex < 0 && target.bitmapIndex >= 0) {
    // The node has a new disk of day 0, and our bits for it begin later.
    const unused = unusedBitmapIndex(superblock);
    if (unused >= 0) mergeSlot(device, unused, target.bitmapIndex);
    else setSlot(device, target.bitmapIndex);
  }
  if (source.bitmapIndex < 0 || target.bitmapIndex < 0)
    return logLine(device, 'info', `Node ${to} synced up to node ${from}.`);
  const nodes = `Node ${to} (${nameOf(device, to)}) synced up to node ${from} (${nameOf(device, from)}).`;
  const copying = `copying bitmap slot ${source.bitmapIndex} to ${target.bitmapIndex}.`;
  logLine(device, 'info', `${nodes} ${copying}`);
  const partial = slots.find((slot) => isPartialSlot(device, slot));
  if (partial !== undefined) {
    // Our slot for the node and its bitmap for us still cover all differences, unless a kernel module has cleared the latter.
    if (hasBasis(device, to)) mergeSlot(device, partial, target.bitmapIndex);
    else setSlot(device, target.bitmapIndex);
    return;
  }
  // Equal UUIDs mean equal data only if both nodes have been away all the time. Otherwise the old bits stay.
  const isExact = ![from, to].some((node) => hasNode(device.known.mayHaveMetOthers, node));
  if (isExact) copySlot(device, source.bitmapIndex, target.bitmapIndex);
  for (const slot of slots) mergeSlot(device, slot, target.bitmapIndex);
}

/** The peer has the same bitmap UUID for two absent nodes, so it has copied a slot. We do the same if we have a slot with that UUID. */
function mirrorSlotCopies(peerDevice: PeerDevice, uuids: PeerUuids): boolean {
  const { device } = peerDevice;
  const absent = [...superblockOf(device).peers.entries()].filter(([node, { flags }]) => {
    const other = device.peerDeviceOf(node);
    const isAway = other === undefined || (other !== peerDevice && other.now.repl === ReplicationState.Off);
    return isAway && (flags & PeerFlag.HAVE_BITMAP) !== 0;
  });
  let changed = false;
  for (const [from, source] of absent) {
    const uuid = uuidAt(uuids.bitmapUuids, from);
    if (readBitmapUuid(uuid) !== 'behind' || !isSetTo(source.bitmapUuid, uuid)) continue;
    for (const [to, target] of absent) {
      if (!sameUuid(uuidAt(uuids.bitmapUuids, to), uuid) || !isOlder(target.bitmapUuid, uuid)) continue;
      if (source.bitmapDagtag <= target.bitmapDagtag) continue;
      followNode(device, from, to);
      changed = true;
    }
  }
  return changed;
}
