/**
 * What is known of each node's data, and the one decision that follows from it: is a new current UUID needed before the next write
 * (engine.md 4.4)? The evidence is our bitmap UUIDs, the UUIDs that peers have sent, and what note-node-data.ts has recorded.
 */
import { DiskState, ReplicationState } from '../../contract/states';
import { type Superblock09 } from '../../metadata/superblock-09';
import { PeerFlag } from '../../metadata/superblock-flags';
import { isOlder, reportsUuid, sameUuid } from '../model/lineage';
import { outOfSyncBits, slotOf, superblockOf, unusedBitmapIndex } from '../model/meta-data';
import { type Device, ownNode, type PeerDevice, type PeerDeviceState, wantsBitmap } from '../model/objects';
import { type PeerUuids, readBitmapUuid } from '../model/peer-uuids';
import { bitOf, complement, hasNode, nodesIn } from '../node-mask';
import { currentUuidOf, isDetached, isRealUuid, isSetTo, standsForExposed } from './data-trust';
import { hasYetToConfirmUuid } from './unflushed-writes';
import { skippedUuids } from './unused-uuid';
import { actsAsEstablished, getsBitsOnly } from './derived';

export type NodeData =
  /** The node has our current UUID, and will take the next one. */
  | 'current'
  /** The node takes no new UUID, and may have our current one: it would be wrongly treated as having the next write. */
  | 'maybe-current'
  /** A bitmap UUID proves that the node has older data. */
  | 'older'
  /** The node has no disk and no bitmap slot. */
  | 'none';

export const hasOwnData = ({ now, backing }: Device): boolean =>
  now.disk === DiskState.UpToDate && backing !== undefined;

export const isOwnDiskAbsent = ({ now, options }: Device): boolean =>
  now.disk < DiskState.Inconsistent && !options.intentionalDiskless;

/** A connection says nothing about a disk that is detached. */
export const isDiskAbsent = ({ repl, pdsk }: PeerDeviceState): boolean =>
  repl === ReplicationState.Off || isDetached(pdsk);

export const needsNewCurrentUuid = (device: Device): boolean =>
  hasOwnData(device) ? isNeededOnDisk(device) : isNeededWithoutDisk(device);

// --- with an UpToDate disk of our own

export function isNeededOnDisk(device: Device): boolean {
  const peer = peerKeepingItsUuid(device);
  if (peer !== undefined) return isNeededBeside(peer);
  return (
    isDay0(superblockOf(device)) ||
    otherNodes(device).some((node) => dataByOwnDisk(device, node) === 'maybe-current')
  );
}

/** A connected DRBD 8.4 peer, which takes no new current UUIDs. It is always the only peer. */
export const peerKeepingItsUuid = ({ peerDevices }: Device): PeerDevice | undefined =>
  peerDevices.find(
    ({ now, connection }) => now.repl > ReplicationState.Off && !connection.capabilities.followsNewUuids,
  );

/** While the 8.4 peer gets our writes or is being resynced to our UUID, a new UUID would make the disks differ needlessly. */
function isNeededBeside(peer: PeerDevice): boolean {
  const { repl } = peer.now;
  // Until its resync begins the peer gets no writes, and may not have stored yet that it is behind.
  if (!getsBitsOnly(peer.now) && (repl > ReplicationState.Established || follows(peer))) return false;
  // The bitmap UUID may be a sync UUID that the peer has yet to take, and then does not show that it is older.
  if (getsBitsOnly(peer.now) && sameUuid(peer.peerUuid, superblockOf(peer.device).currentUuid)) return true;
  return dataByOwnDisk(peer.device, peer.peerNodeId) === 'maybe-current';
}

/** A node may have the current UUID without a bitmap UUID recording that, so the UUID must enter the history. */
export const isCurrentUnnamed = (device: Device): boolean =>
  isDay0(superblockOf(device)) || otherNodes(device).some((node) => mayHaveCaughtUp(device, node));

const otherNodes = ({ resource }: Device): number[] => nodesIn(complement(ownNode(resource)));

function dataByOwnDisk(device: Device, node: number): NodeData {
  const superblock = superblockOf(device);
  const { bitmapUuid, bitmapIndex, flags } = slotOf(superblock, node);
  const peer = device.peerDeviceOf(node);
  if (mayHaveCaughtUp(device, node)) return 'maybe-current';
  if (peer !== undefined && follows(peer)) return 'current';
  const hasNoSlot =
    peer === undefined
      ? bitmapIndex < 0 && unusedBitmapIndex(superblock) < 0
      : peer.now.pdsk === DiskState.Diskless && (flags & PeerFlag.HAVE_BITMAP) === 0;
  if (hasNoSlot) return 'none';
  return isOlder(bitmapUuid, superblock.currentUuid) ? 'older' : 'maybe-current';
}

export const isKnownToBeOlder = ({ device, peerNodeId }: PeerDevice): boolean =>
  hasOwnData(device) && dataByOwnDisk(device, peerNodeId) === 'older';

/** Within a transaction: every other disk is known to be behind ours. */
export function isOnlyCurrentDisk(device: Device): boolean {
  if (!hasOwnData(device) && device.now.disk !== DiskState.Negotiating) return false;
  const superblock = superblockOf(device);
  return otherNodes(device).every((node) => {
    const peer = device.peerDeviceOf(node);
    const { flags, bitmapUuid } = slotOf(superblock, node);
    const hasNoSlot = (flags & PeerFlag.HAVE_BITMAP) === 0;
    if (peer === undefined) return hasNoSlot;
    if (hasNoSlot && !wantsBitmap(peer)) return true;
    if (!isOlder(bitmapUuid, superblock.currentUuid)) return false;
    if (peer.next.repl === ReplicationState.WFBitMapS) return true;
    return !hasNode(device.known.mayBeOnCurrent, node) && outOfSyncBits(peer) > 0;
  });
}

/** The peer adopts a new current UUID that we send it. */
export const follows = ({ now }: PeerDevice): boolean =>
  !getsBitsOnly(now) && (now.pdsk > DiskState.DUnknown || now.pdsk === DiskState.Negotiating);

/** A peer reports the current UUID itself as the bitmap UUID of a node that was sent it, and has not been compared since. */
const provesOlder = (reported: bigint, current: bigint): boolean =>
  readBitmapUuid(reported) === 'behind' && !sameUuid(reported, current);

/** The node may have our current UUID despite its older bitmap UUID: unnoticed, by its own or a peer's report, or as no bit is set for it. */
function mayHaveCaughtUp(device: Device, node: number): boolean {
  if (hasNode(device.known.mayBeOnCurrent, node)) return true;
  const { currentUuid } = superblockOf(device);
  const peer = device.peerDeviceOf(node);
  const { bitmapUuid } = slotOf(superblockOf(device), node);
  if (peer === undefined || bitmapUuid === 0n || peer.bitmapSlot < 0) return false;
  if (!follows(peer) && sameUuid(peer.known.reportedUuid.uuid, currentUuid)) return true;
  if (!isDiskAbsent(peer.now)) return false;
  if (outOfSyncBits(peer) === 0 && isOlder(bitmapUuid, currentUuid)) return true;
  return device.peerDevices.some(
    (other) =>
      other !== peer &&
      actsAsEstablished(other.now.repl) &&
      reportsUuid(other, currentUuid) &&
      !provesOlder(reportedBitmapUuid(other.uuids, node), currentUuid),
  );
}

/** An absent disk that is in sync according to our meta-data: no write may complete without it. */
export const isAbsentAndInSync = ({ device, now, slot, bitmapSlot }: PeerDevice): boolean =>
  isDiskAbsent(now) && bitmapSlot >= 0 && hasOwnData(device) && slot?.bitmapUuid === 0n;

// --- without an UpToDate disk of our own: from the peers' UUIDs

/** Only a connected peer is UpToDate. It stores the data and the UUIDs of a Primary that has no data of its own. */
export const servesData = ({ now }: PeerDevice): boolean => now.pdsk === DiskState.UpToDate;

/** The bitmap UUID that a peer has reported for `node`; 0 if it has sent no UUIDs. */
export const reportedBitmapUuid = (uuids: PeerUuids | undefined, node: number): bigint =>
  uuids?.bitmapUuids[node] ?? 0n;

function isNeededWithoutDisk(device: Device): boolean {
  const { peerDevices, resource, options } = device;
  if (skippedUuids(device).length > 0 || peerDevices.some(wasLastSeenOnCurrent)) return true;
  if ((device.known.mayBeOnCurrent & ~ownNode(resource)) !== 0n) return true;
  const servers = peerDevices.filter(servesData);
  // Until a peer has confirmed the exposed UUID, its report describes the previous one, and it cannot have passed the new one on.
  const isUnconfirmed = device.io.unconfirmedUuid !== undefined && servers.every(hasYetToConfirmUuid);
  // Our own disk may have taken it all the same, in an attach that failed.
  const isOnOwnDisk = isSetTo(device.known.lastDiskUuid, device.exposedUuid);
  if (isUnconfirmed && !isOnOwnDisk && resource.options.onNoQuorum === 'suspend-io') return false;
  const reports = servers.flatMap(({ uuids }) => uuids ?? []);
  const data = peerDevices.map((peer) => dataByReports(peer, reports));
  if (data.includes('maybe-current')) return true;
  if (!options.intentionalDiskless && reports.some((report) => mayOwnDiskBeCurrent(device, report)))
    return true;
  // As in the kernel module: nothing shows that the exposed UUID has already been in use without some node.
  return servers.length > 1 || (options.intentionalDiskless && !data.includes('older'));
}

function dataByReports(peer: PeerDevice, reports: readonly PeerUuids[]): NodeData {
  if (servesData(peer)) return 'current';
  const reported = reports.map((report) => reportedBitmapUuid(report, peer.peerNodeId));
  if (reported.every((uuid) => provesOlder(uuid, peer.device.exposedUuid))) return 'older';
  return wantsBitmap(peer) ? 'maybe-current' : 'none';
}

/** The peer was lost, or lost its disk, and may have the exposed UUID. A sync target reports its source's UUID, and may have it by now. */
function wasLastSeenOnCurrent(peer: PeerDevice): boolean {
  const { now, peerUuid, device } = peer;
  // What a node reports after its disk has failed need not be what that disk has stored.
  const wasSent = ((device.io.unconfirmedUuid?.sentTo ?? 0) & bitOf(peer.peerNodeId)) !== 0;
  const hadIt = wasSent || reportsUuid(peer, device.exposedUuid);
  if (now.repl >= ReplicationState.Established)
    return now.pdsk < DiskState.Inconsistent && wantsBitmap(peer) && hadIt;
  return hadIt || peerUuid === 0n;
}

/** Our own disk, failed, detached or being resynced, may have the exposed UUID. */
function mayOwnDiskBeCurrent(device: Device, report: PeerUuids): boolean {
  const { exposedUuid, resource } = device;
  const isExposed = (uuid: bigint): boolean => uuid !== 0n && standsForExposed(device, uuid);
  if (!provesOlder(reportedBitmapUuid(report, resource.nodeId), exposedUuid)) return true;
  // The peer may not have stored the end of a resync, so its bitmap UUID proves nothing of a disk that we have not read since our start.
  const seen = [currentUuidOf(device), device.known.lastDiskUuid];
  const isUnread = !device.hasWritten && seen.every((uuid) => uuid === 0n);
  return isUnread || seen.some(isExposed);
}

// --- the disk that a Primary has lost

/** The lost disk has the exposed UUID, so it would be wrongly treated as having the writes from now on. */
export const isLostDiskCurrent = ({ exposedUuid, known }: Device): boolean =>
  isSetTo(known.lostDiskUuid, exposedUuid);

/** The attaching disk is the lost one, and no write has completed without it, as when all disks run out of space at the same block. */
export const holdsAllCompleted = (device: Device): boolean =>
  isSetTo(device.known.lostDiskUuid, currentUuidOf(device));

/** The first real UUID that this disk has had: no history, no bitmap UUID. */
export const isDay0 = ({ currentUuid, historyUuids, peers }: Superblock09): boolean =>
  isRealUuid(currentUuid) &&
  historyUuids.every((uuid) => uuid === 0n || sameUuid(uuid, currentUuid)) &&
  peers.every((slot) => slot.bitmapUuid === 0n);
