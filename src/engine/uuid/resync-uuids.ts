/** UUIDs at the start and the end of a resync (engine.md 4.7). */
import { DiskState, ReplicationState } from '../../contract/states';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { currentUuidOf, hasNewerUuidThan } from '../facts/data-trust';
import { peerMayLackWrites } from '../facts/equal-uuids';
import { precedesExposed } from '../facts/unused-uuid';
import { lineageOf, relationTo, remembers, reportsUuid, sameUuid } from '../model/lineage';
import { markDirty, slotOf, superblockOf } from '../model/meta-data';
import { type PeerDevice } from '../model/objects';
import { type PeerUuids, readBitmapUuid } from '../model/peer-uuids';
import { targetRunOf } from '../model/resync-run';
import { NO_NODES, nodeBit, type NodeMask } from '../node-mask';
import { hasBasis, noteCalledInSync } from '../out-of-sync/bitmap-basis';
import { forgetCrash, noteMayLackWrites } from './last-writes';
import { rotateIntoBitmapSlots } from './rotate';
import {
  otherNodeSlots,
  pushHistoryOf,
  rememberCurrent,
  setBitmapUuid,
  setBitmapUuidWithHistory,
  setCurrentUuid,
} from './stored-uuids';
import { uuidAt } from './uuid-entries';
import { logOwnUuids } from './uuid-log';
import { exchangesPositions } from '../facts/positions';
import { noteResynced } from './disk-record';

/**
 * Before the transaction that makes us SyncTarget: a new disk takes the source's bitmap UUID for us, so that an
 * interrupted initial sync continues where it stopped.
 */
export function adoptInitialUuid(peerDevice: PeerDevice): void {
  const { device, uuids } = peerDevice;
  if (uuids === undefined || superblockOf(device).currentUuid !== UUID_JUST_CREATED) return;
  const fromSource = uuidAt(uuids.bitmapUuids, device.resource.nodeId);
  if (readBitmapUuid(fromSource) !== 'behind') return;
  setCurrentUuid(device, fromSource);
  // Our data have not changed, so a second source's handshake must not look out of date.
  for (const { known } of device.peerDevices)
    if (known.handshakeUuid === UUID_JUST_CREATED) known.handshakeUuid = fromSource;
  logOwnUuids(peerDevice, 'setting UUIDs to');
}

/** Records the current UUID on which the direction of a resync is decided. */
export function noteHandshakeUuid({ known, device }: PeerDevice): void {
  known.handshakeUuid = currentUuidOf(device);
}

/** Entering SyncTarget or PausedSyncT (part of the commit). */
export function noteResyncStart({ device, known }: PeerDevice): void {
  known.rsStartUuid = superblockOf(device).currentUuid;
  rotateIntoBitmapSlots(device, NO_NODES);
}

/**
 * Takes the source's UUIDs at the end of a resync from a stable source. Returns the nodes that the source knows to have older data: they
 * are Outdated for us too.
 */
export function finishResyncAsTarget(peerDevice: PeerDevice): NodeMask {
  const { device, uuids } = peerDevice;
  const superblock = superblockOf(device);
  if (uuids === undefined) return NO_NODES;
  const goesBack = isOlderThanOurs(peerDevice, uuids);
  // If our UUID does not change, no node gets a bitmap UUID: only out-of-sync bits record the differences.
  const keepsItsUuid = sameUuid(peerDevice.known.rsStartUuid, uuids.currentUuid);
  pushHistoryOf(device, uuids);
  let behind = NO_NODES;
  for (const [node, { bitmapUuid }] of otherNodeSlots(device)) {
    const atSource = node === peerDevice.peerNodeId ? 'in-sync' : readBitmapUuid(uuids.bitmapUuids[node]);
    // The node has the source's UUID or a later one, apart from out-of-sync blocks.
    const differs = atSource === 'differs' && bitmapUuid !== 0n;
    const isAhead = goesBack && sameUuid(bitmapUuid, peerDevice.known.rsStartUuid);
    if (isAhead) {
      // The UUID stays out of the history, where it would be treated as older than our new one.
      setBitmapUuid(device, node, 0n);
    } else if (atSource === 'in-sync' || differs || isOnCurrent(device.peerDeviceOf(node), uuids)) {
      if (bitmapUuid !== 0n) setBitmapUuidWithHistory(device, node, 0n);
      noteCalledInSync(device, node);
    } else if (sameUuid(uuidAt(uuids.bitmapUuids, node), uuids.currentUuid)) {
      // The node was sent the source's UUID, so an older bitmap UUID would wrongly prove that it is behind.
      if (bitmapUuid !== 0n) setBitmapUuidWithHistory(device, node, uuids.currentUuid);
    } else if (bitmapUuid === 0n && !goesBack && !keepsItsUuid) {
      // A slot that already has an older bitmap UUID keeps it, as in the recorded kernel module.
      setBitmapUuid(device, node, peerDevice.known.rsStartUuid);
      behind |= nodeBit(node);
    }
  }
  noteMayLackWrites(device, peerMayLackWrites(peerDevice));
  // Our last writes as a crashed Primary belong to a UUID that we have left.
  const leavesUuid = !sameUuid(superblock.currentUuid, uuids.currentUuid);
  if (leavesUuid && targetRunOf(peerDevice)?.isSourceCrashedPrimary !== true) forgetCrash(device);
  if (isForgottenAncestor(peerDevice, superblock.currentUuid)) rememberCurrent(device);
  setCurrentUuid(device, uuids.currentUuid);
  noteResynced(peerDevice);
  // For a resync from another source this is the starting UUID: nodes that miss that resync stay at it.
  for (const other of device.peerDevices)
    if (other !== peerDevice) other.known.rsStartUuid = superblock.currentUuid;
  logOwnUuids(peerDevice, 'updated UUIDs');
  markDirty(device);
  // The source is about to do the same. What it has reported of third nodes still holds.
  uuids.dirtyBits = 0;
  uuids.bitmapUuids[device.resource.nodeId] = 0n;
  return behind;
}

/**
 * An invalidated disk may be resynced to older data if no other peer is connected. A node with our previous UUID then has newer data than
 * we do, and storing that UUID as its bitmap UUID would reverse the next resync.
 */
function isOlderThanOurs({ device, known: { rsStartUuid } }: PeerDevice, uuids: PeerUuids): boolean {
  if (rsStartUuid === 0n || relationTo(uuids, rsStartUuid) !== 'unknown') return false;
  return remembers(lineageOf(superblockOf(device)), uuids.currentUuid);
}

/** A connected node whose disk is known to have the source's UUID. A diskless node reports its exposed UUID. */
const isOnCurrent = (other: PeerDevice | undefined, source: PeerUuids): boolean =>
  other !== undefined &&
  other.now.pdsk >= DiskState.Outdated &&
  other.now.pdsk !== DiskState.DUnknown &&
  reportsUuid(other, source.currentUuid);

/**
 * `uuid` is an ancestor of the source's, but none of our bitmap UUIDs. A third node that still has it, or votes for it, would be refused.
 * A udrbd node that misses the end of this resync, even its source, keeps it as the basis of its bitmap, and would give us a full sync.
 */
function isForgottenAncestor(source: PeerDevice, uuid: bigint): boolean {
  const { device } = source;
  const mayHaveIt = ({ peerNodeId, now, options, known }: PeerDevice): boolean =>
    slotOf(superblockOf(device), peerNodeId).bitmapUuid !== 0n ||
    (now.repl === ReplicationState.Off && (options.bitmap || device.resource.usesQuorum)) ||
    (options.bitmap && (now.pdsk < DiskState.Inconsistent || sameUuid(known.reportedUuid.uuid, uuid)));
  const namesIt = ({ peerNodeId }: PeerDevice): boolean =>
    sameUuid(slotOf(superblockOf(device), peerNodeId).bitmapUuid, uuid);
  // By the meta-data, since `down` may have deleted that peer already.
  const mayBeBasis = otherNodeSlots(device).some(([node]) => hasBasis(device, node));
  // Any disk may be restored from a snapshot that has it.
  const mayReturn = mayBeBasis || exchangesPositions(source) || device.peerDevices.some(mayHaveIt);
  if (!mayReturn || device.peerDevices.some(namesIt)) return false;
  if (uuid === UUID_JUST_CREATED || reportsUuid(source, uuid)) return false;
  return hasNewerUuidThan(source, uuid) || precedesExposed(device, uuid);
}
