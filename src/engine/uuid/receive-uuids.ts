/** A peer's set of UUIDs arrives (engine.md 4.6, 4.8, 5.11, 9.6). */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { PeerFlag, UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { UUID_FLAG } from '../../wire/uuids110';
import { actsAsEstablished, hasPrimaryPeer, isStable, isSyncTarget, weakNodes } from '../facts/derived';
import { hasOwnData, servesData } from '../facts/node-data';
import { establishedPeers, otherDiskfulPeers } from '../facts/peer-devices';
import { crossedOurNewUuid, precedesExposed, skippedUuids } from '../facts/unused-uuid';
import { isAnnounced, remembers, reportsUuid, sameUuid } from '../model/lineage';
import { markDirty, slotOf, superblockOf, syncMetadata, writeBitmap } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type Device, type PeerDevice } from '../model/objects';
import { assumeNewCurrent, type PeerUuids } from '../model/peer-uuids';
import { committedDevice, committedState } from '../model/state-change';
import { wakeStateWaiters } from '../model/waiters';
import { hasNode, NO_NODES, type NodeMask, nodesIn } from '../node-mask';
import { noteReportedBasis } from '../out-of-sync/bitmap-basis';
import { clearAllSlots } from '../out-of-sync/clear-bits';
import { notePeersBits } from '../out-of-sync/peer-data';
import { announceNeighbour } from '../out-of-sync/peers-in-sync';
import { announcedBacking, sendCurrentUuid, sendUuids } from '../send/announce';
import { setExposedUuid } from '../state/exposed-uuid';
import { noteExposedByPeer, notePeerUuids } from '../state/peer-reports';
import { raiseDisk } from '../state/raise-disk';
import { changeState } from '../state/transaction';
import { detectFinishedResyncs } from './detect-finished-resyncs';
import { receiveNewCurrent } from './receive-new-current';
import { setBitmapUuid, setCurrentUuid } from './stored-uuids';
import { noteReportedUuid } from './unstored-uuid';
import { noteUsed } from './unused-uuids';
import { logOwnUuids } from './uuid-log';
import { storeVote } from './store-vote';

/** What the caller does next: compare UUIDs again (engine.md 5.11), or nothing. */
export type AfterUuids = 'nothing' | 'resync-after-unstable' | 'resync-diskless-primary';

export function receiveUuids(peerDevice: PeerDevice, received: PeerUuids): AfterUuids {
  const { device } = peerDevice;
  const { host } = device.resource;
  // The transaction below consumes GOT_STABLE.
  const { flags } = received;
  const has = (flag: bigint): boolean => (flags & flag) !== 0n;
  if (sameUuid(received.currentUuid, device.exposedUuid)) {
    // A sync target reports the UUID that it expects its source to have, which no disk may have stored.
    if (!has(UUID_FLAG.SYNC_TARGET) && skippedUuids(device).length === 0) noteUsed(device);
    host.actions.newUuidStored(peerDevice);
  } else if (peerDevice.connection.now.peerRole === Role.Primary && remembers(received, device.exposedUuid))
    // Another Primary may replace our new UUID before it has reported it.
    host.actions.newUuidStored(peerDevice);
  noteReportedUuid(peerDevice, received);
  noteReportedBasis(peerDevice, received);
  if (crossedOurNewUuid(peerDevice, received.currentUuid))
    assumeNewCurrent(received, device.exposedUuid, weakNodes(committedDevice(device), 'new'));

  const hasMovedOn = !sameUuid(peerDevice.peerUuid, received.currentUuid);
  notePeerUuids(peerDevice, received);
  // The peer uses its own disk, so the exposed UUID from its last P_CURRENT_UUID is out of date.
  if (peerDevice.now.pdsk === DiskState.UpToDate) noteExposedByPeer(peerDevice, 0n);

  let updated = false;
  const leftBehind = has(UUID_FLAG.NEW_DATAGEN) && isLeftBehind(peerDevice, received.nodeMask);
  if (announcedBacking(device) !== undefined) {
    learnNodes(device, received);
    if (skipsInitialSync(peerDevice, received)) {
      acceptInitialUuid(peerDevice, received);
      updated = true;
    }
    if (has(UUID_FLAG.NEW_DATAGEN)) receiveNewCurrent(peerDevice, received.currentUuid, received.nodeMask);
    if (detectFinishedResyncs(peerDevice)) {
      writeBitmap(device);
      for (const other of establishedPeers(device)) if (other !== peerDevice) sendUuids(other, 0n);
    }
    syncMetadata(device);
  }
  if (followsPeer(peerDevice, received)) {
    updated = setExposedUuid(device, received.currentUuid);
    if (updated && has(UUID_FLAG.NEW_DATAGEN)) tellLeftBehind(peerDevice, received);
  }
  if (hasExposedDataAgain(peerDevice)) trustPeerAgain(peerDevice);
  if (hasMovedOn) trustCaughtUpPeers(device);

  notePeerHasNoBits(peerDevice);

  changeState(device.resource, { tag: 'receive-uuids' });
  storeVote(device);
  wakeStateWaiters(device.resource);
  if (updated) logOwnUuids(peerDevice, 'receiver updated UUIDs to');
  host.notices.peerDeviceChanged(peerDevice);
  if (has(UUID_FLAG.NEW_DATAGEN)) abortResyncFromWeakNodes(device, received.nodeMask);
  if (!leftBehind || !actsAsEstablished(peerDevice.now.repl)) return followUp(peerDevice, flags);
  sendUuids(peerDevice, UUID_FLAG.RESYNC);
  return 'resync-after-unstable';
}

/**
 * The Primary created its new UUID before it learned that we are UpToDate. So its writes since then were not sent to us, only set out of
 * sync for us, on its own disk or on the one that it writes to.
 */
const isLeftBehind = ({ device }: PeerDevice, weak: NodeMask): boolean =>
  hasNode(weak, device.resource.nodeId) && device.now.disk >= DiskState.Outdated;

/** Records the node ids that the peer knows, ours included: those nodes may need a bitmap some day. */
function learnNodes(device: Device, received: PeerUuids): void {
  for (const node of nodesIn(received.knownNodes)) {
    const slot = slotOf(superblockOf(device), node);
    if (isAnnounced(slot)) continue;
    slot.flags = (slot.flags | PeerFlag.NODE_EXISTS) >>> 0;
    markDirty(device);
  }
}

/** Being diskless, we counted the peer as only Consistent because its UUID differed from the exposed one; now they match. */
const hasExposedDataAgain = (peer: PeerDevice): boolean =>
  peer.device.now.disk === DiskState.Diskless &&
  peer.now.pdsk === DiskState.Consistent &&
  peer.now.repl > ReplicationState.Off &&
  peer.reportedDisk === DiskState.UpToDate &&
  reportsUuid(peer, peer.device.exposedUuid);

/** We counted the peer as Outdated because another had a newer UUID (sanitize-disk.ts). It is unaware, so it sends no new state. */
function hasCaughtUp(peer: PeerDevice): boolean {
  const { device, now, reportedDisk } = peer;
  if (!actsAsEstablished(now.repl) || now.pdsk !== DiskState.Outdated) return false;
  if (reportedDisk !== DiskState.UpToDate) return false;
  return device.peerDevices.some(
    (other) => other.now.pdsk === DiskState.UpToDate && reportsUuid(peer, other.peerUuid),
  );
}

/** A peer has become UpToDate or has a new current UUID, which another one may have had all along. */
export function trustCaughtUpPeers({ peerDevices }: Device): void {
  for (const peer of peerDevices) if (hasCaughtUp(peer)) trustPeerAgain(peer);
}

function trustPeerAgain(peerDevice: PeerDevice): void {
  logLine(peerDevice, 'info', 'Peer is on same UUID now');
  changeState(peerDevice.resource, { tag: 'receive-uuids', verbose: true }, () => {
    peerDevice.next.pdsk = DiskState.UpToDate;
  });
}

/**
 * The peer had set bits for us for blocks that it took from other nodes. It has none left, so our bitmap describes it again, and the other
 * peers are told. Otherwise four nodes could resync each other in a ring forever.
 */
function notePeerHasNoBits(peerDevice: PeerDevice): void {
  const { now, uuids } = peerDevice;
  if (!peerDevice.data.tookOtherData || uuids?.dirtyBits !== 0) return;
  if (!actsAsEstablished(now.repl) || now.pdsk !== DiskState.UpToDate) return;
  notePeersBits(peerDevice);
  announceNeighbour(peerDevice);
}

/**
 * A node without data of its own follows the UUID of its UpToDate peers. A Primary does so only beside another Primary, which has replaced
 * the UUID that we expose: by keeping it, we would make the disks that miss that Primary's writes UpToDate again.
 */
function followsPeer(peer: PeerDevice, received: PeerUuids): boolean {
  const { device, resource } = peer;
  if (!servesData(peer)) return false;
  if (!resource.isPrimary) return announcedBacking(device) === undefined;
  const hasRival = hasPrimaryPeer(resource) || resource.now.farPrimaries !== NO_NODES;
  const isLater = remembers(received, device.exposedUuid) && !precedesExposed(device, received.currentUuid);
  return hasRival && !hasOwnData(device) && isLater;
}

/**
 * The Primary writes without nodes that we, being diskless, still reach. Our vote must not give them quorum later, so we send them the new
 * UUID, which makes them Outdated.
 */
function tellLeftBehind(newer: PeerDevice, { currentUuid, nodeMask }: PeerUuids): void {
  for (const other of otherDiskfulPeers(newer))
    if (hasNode(nodeMask, other.peerNodeId)) sendCurrentUuid(other, currentUuid, nodeMask);
}

/** `new-current-uuid --clear-bitmap` on the peer: both disks are declared equal. */
export const skipsInitialSync = ({ now, device }: PeerDevice, received: PeerUuids): boolean =>
  now.repl === ReplicationState.Established &&
  (received.flags & UUID_FLAG.SKIP_INITIAL_SYNC) !== 0n &&
  superblockOf(device).currentUuid === UUID_JUST_CREATED;

export function acceptInitialUuid(peerDevice: PeerDevice, received: PeerUuids): void {
  const { device, resource } = peerDevice;
  logLine(device, 'info', 'Accepted new current UUID, preparing to skip initial sync');
  clearAllSlots(device);
  writeBitmap(device);
  setCurrentUuid(device, received.currentUuid);
  setBitmapUuid(device, peerDevice.peerNodeId, 0n);
  changeState(resource, { tag: 'skip-initial-sync', hard: true }, () => {
    raiseDisk(device, 'operator');
    peerDevice.next.pdsk = DiskState.UpToDate;
  });
  for (const other of establishedPeers(device)) {
    if (other.now.pdsk === DiskState.Diskless) sendUuids(other, UUID_FLAG.SKIP_INITIAL_SYNC);
    // That peer still knows our UUID as just created, and would take that value after a resync from here.
    else if (other !== peerDevice) sendUuids(other, 0n);
  }
}

/** A weak node does not get the Primary's writes, so it is useless as a sync source. */
function abortResyncFromWeakNodes(device: Device, weak: NodeMask): void {
  const sources = device.peerDevices.filter(
    (peer) => isSyncTarget(peer.now.repl) && hasNode(weak, peer.peerNodeId),
  );
  for (const source of sources) {
    logLine(source, 'info', 'My sync source became a weak node, aborting resync!');
    changeState(source.resource, { tag: 'abort-resync', verbose: true, hard: true }, () => {
      source.next.repl = ReplicationState.Established;
      source.next.resyncActive = false;
    });
  }
}

/** GOT_STABLE: the peer has become stable and offers a resync. RESYNC: the peer asks us to compare UUIDs again. */
function followUp(peerDevice: PeerDevice, flags: bigint): AfterUuids {
  const { device, resource } = peerDevice;
  if (peerDevice.now.repl < ReplicationState.Established || peerDevice.reconciliation === 'resync')
    return 'nothing';
  if ((flags & UUID_FLAG.RESYNC) !== 0n) {
    return (flags & UUID_FLAG.DISKLESS_PRIMARY) !== 0n ? 'resync-diskless-primary' : 'resync-after-unstable';
  }
  if ((flags & UUID_FLAG.GOT_STABLE) === 0n || !actsAsEstablished(peerDevice.now.repl)) return 'nothing';
  // An attaching disk will be compared anyway, and one side must not decide on a resync alone.
  if (device.now.disk < DiskState.Inconsistent) return 'nothing';
  // An unstable node declines, unless the offer comes from the Primary: that one makes us unstable, and has the data we need.
  const isPrimary = peerDevice.connection.now.peerRole === Role.Primary;
  if (!isPrimary && !isStable(committedState(resource), committedDevice(device), 'new')) return 'nothing';
  sendUuids(peerDevice, UUID_FLAG.RESYNC);
  return 'resync-after-unstable';
}
