/** Deferred actions of the peer devices (engine.md 2.7 steps 2 to 4). */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { sendBitmap, startFullSync } from '../data/resync/bitmap-exchange';
import { resyncStopped } from '../data/resync/follow-state';
import { syncPostponedStorage } from '../data/resync/new-storage';
import { reconsiderResyncAfter } from '../data/resync/resync-after';
import { beginResync, watchDecision } from '../data/resync/resync-start';
import { announcePeerReplication } from '../data/resync/without-replication';
import { settleDifferences } from '../data/verify/settle-differences';
import { startVerify } from '../data/verify/verify-run';
import { setUnflushedOutOfSync } from '../data/writes/lost-peer-writes';
import { currentUuidOf, isDetached } from '../facts/data-trust';
import {
  actsAsEstablished,
  authoritativeNodes,
  combinedDependency,
  hasAccessibleData,
  hasAttached,
  isAheadOrBehind,
  isDemotion,
  isOrBecomesSyncTarget,
  isPromotion,
  isRunningSync,
  isStable,
  isStartingSync,
  isSync,
  isSyncTarget,
  isVerify,
  primaryLacksData,
} from '../facts/derived';
import { announcedUuidsChanged } from '../facts/own-uuids';
import { hasWritesInLog } from '../facts/unflushed-writes';
import { reportsUuid, sameUuid } from '../model/lineage';
import { outOfSyncBits, writeBitmapLazily } from '../model/meta-data';
import { type DeviceChange, type PeerDeviceChange, type StateChange } from '../model/state-change';
import { notePeersBits } from '../out-of-sync/peer-data';
import { announceNeighbour } from '../out-of-sync/peers-in-sync';
import { noteAnnouncedOutOfSync, sendBehindUuids, sendSizes, sendState, sendUuids } from '../send/announce';
import { raiseAlarm } from './alarms';
import { createNeededUuid, hasRefusedWrites } from '../uuid/create-needed-uuid';
import { setBitmapUuidWithHistory } from '../uuid/stored-uuids';
import { logOwnUuids } from '../uuid/uuid-log';
import { mayHaveMajorityWithClient } from '../facts/absent-disk';
import { becomes, ceases, diskFails, enters, goes, goesTo } from '../facts/transitions';

const { Off, Established, WFBitMapS } = ReplicationState;

const isSyncOrVerify = (repl: ReplicationState): boolean => isSync(repl) || isVerify(repl);

export function deferPeerDevices(change: StateChange): void {
  // The peer with which the initial sync was skipped. All other peers are sent our state, for this volume and the following ones.
  let skipped: PeerDeviceChange | undefined;
  const others: PeerDeviceChange[] = [];
  for (const node of change.devices) {
    for (const peer of node.peers) {
      if (skipsInitialSync(node, peer)) skipped = peer;
      clearAfterConnectWithoutResync(node, peer);
    }
    if (skipped !== undefined) others.push(...node.peers.filter((peer) => peer !== skipped));
  }
  for (const node of change.devices) {
    // UUIDs go to all peers first: the steps for one peer may send our state to the others, who interpret it by our UUIDs.
    for (const peer of node.peers) if (sendsUuidsFirst(change, node, peer)) tellUuids(peer, 0n);
    for (const peer of node.peers) deferPeerDevice(change, node, peer, others.includes(peer));
  }
}

const isConnected = ({ peerDevice }: PeerDeviceChange): boolean =>
  peerDevice.connection.now.cstate === ConnectionState.Connected;

function tellUuids(peer: PeerDeviceChange, flags: bigint): void {
  if (isConnected(peer)) sendUuids(peer.peerDevice, flags);
}

const skipsInitialSync = (node: DeviceChange, peer: PeerDeviceChange): boolean =>
  goes(node, 'disk', DiskState.Inconsistent, DiskState.UpToDate) &&
  goes(peer, 'pdsk', DiskState.Inconsistent, DiskState.UpToDate);

/** Step 2: connected (or the peer attached) and there was nothing to resync. */
function clearAfterConnectWithoutResync(node: DeviceChange, peer: PeerDeviceChange): void {
  const { peerDevice } = peer;
  const { device } = node;
  const isNew = peer.old.repl === Off || peer.old.pdsk === DiskState.Diskless;
  if (!isNew || peer.new.repl !== Established || peerDevice.session.newStorageAtConnect) return;
  if (node.new.disk < DiskState.Outdated || peer.new.pdsk < DiskState.Outdated) return;
  if (device.backing === undefined || !reportsUuid(peerDevice, currentUuidOf(device))) return;
  setBitmapUuidWithHistory(device, peerDevice.peerNodeId, 0n);
  logOwnUuids(peerDevice, 'cleared bm UUID and bitmap');
  if (peerDevice.bitmapSlot < 0) return;
  // The kernel module clears the bits here. We resync them (reconcile/due-resyncs.ts).
  if (outOfSyncBits(peerDevice) > 0) noteAnnouncedOutOfSync(device, peerDevice.peerNodeId);
  if (peerDevice.peerBits > 0) notePeersBits(peerDevice);
}

/** Step 4. */
function deferPeerDevice(
  change: StateChange,
  node: DeviceChange,
  peer: PeerDeviceChange,
  needsState: boolean,
): void {
  const { peerDevice } = peer;
  if (becomes((side) => primaryLacksData(change, side)))
    raiseAlarm(change, 'pri-on-incon-degr', peerDevice, () => !node.device.hasData);
  if (goesTo(peer, 'repl', WFBitMapS) && peerDevice.now.repl === WFBitMapS) {
    setUnflushedOutOfSync(peerDevice);
    const stands = watchDecision(peerDevice);
    sendBehindUuids(
      peerDevice,
      () => stands() && peerDevice.now.repl === WFBitMapS && sendBitmap(peerDevice),
    );
  }
  if (hasAttached(node) && isConnected(peer)) {
    sendSizes(peerDevice, 0);
    sendUuids(peerDevice, 0n);
    sendState(peerDevice);
  }
  const tellsState = sendsState(change, node, peer) || needsState;
  if (peer.new.repl !== peer.old.repl && isStartingSync(peer.new.repl))
    startFullSync(peerDevice, peer.new.repl);
  syncPostponedStorage(node, peer);
  followPauses(node, peer);
  tellEndOfSync(node, peer);
  const hasUuidsToTell = node.device.backing !== undefined && peer.new.repl >= Established;
  if (ceases((side) => isStable(change, node, side)) && hasUuidsToTell) tellUuids(peer, 0n);
  if (tellsState && isConnected(peer)) sendState(peerDevice);
  if (offersResync(change, node, peer)) tellUuids(peer, UUID_FLAG.GOT_STABLE);
  rotateAfterDiskLoss(change, node, peer);
  startRunning(peer);
  if (becomes((side) => isInSync(node, peer, side))) announceNeighbour(peerDevice);
  if (isDemotedOutdated(node, peer)) tellUuids(peer, UUID_FLAG.GOT_STABLE);
}

/** A demoted peer with an Outdated disk is offered a resync, which it could not accept while it was Primary. */
const isDemotedOutdated = (node: DeviceChange, { peerDevice, link, new: now }: PeerDeviceChange): boolean =>
  goes(link, 'peerRole', Role.Primary, Role.Secondary) &&
  now.pdsk === DiskState.Outdated &&
  node.new.disk === DiskState.UpToDate &&
  // Bits between equal UUIDs are resynced anyway (reconcile/due-resyncs.ts).
  !(outOfSyncBits(peerDevice) > 0 && sameUuid(currentUuidOf(node.device), peerDevice.peerUuid));

const isInSync = (node: DeviceChange, peer: PeerDeviceChange, side: 'old' | 'new'): boolean =>
  node[side].disk === DiskState.UpToDate &&
  peer[side].pdsk === DiskState.UpToDate &&
  actsAsEstablished(peer[side].repl);

const resyncFinished = (peer: PeerDeviceChange): boolean =>
  isSyncTarget(peer.old.repl) && peer.new.repl === Established;

/** Step 4a: whether the peer needs our UUIDs before our new state. */
function sendsUuidsFirst(change: StateChange, node: DeviceChange, peer: PeerDeviceChange): boolean {
  if (peer.new.repl <= Off) return false;
  // All peers learn that we have the source's UUID now.
  if (node.peers.some(resyncFinished)) return true;
  const wasStable = isStable(change, node, 'old');
  if (peer.old.repl === Off && announcedUuidsChanged(peer.peerDevice, wasStable)) return true;
  // We have withdrawn an unused UUID (uuid/unused-uuids.ts), which would keep the peer's disk from becoming UpToDate.
  const { announced, device } = peer.peerDevice;
  const hasNoData = device.backing === undefined && !hasAccessibleData(node, 'new');
  if (isDemotion(change) && hasNoData && !sameUuid(announced.currentUuid, device.exposedUuid)) return true;
  // The UUIDs name our Primaries, and a sync target waits for the last writes of each.
  return authoritativeNodes(change, node, 'old') !== authoritativeNodes(change, node, 'new');
}

/** Step 4g: whether the change is sent to the peer as P_STATE. */
function sendsState(change: StateChange, node: DeviceChange, peer: PeerDeviceChange): boolean {
  const from = peer.old.repl;
  const to = peer.new.repl;
  const hasDisk = node.new.disk >= DiskState.Inconsistent;
  // Peers store their vote only for a Primary that has quorum, so a diskless one reports it too.
  const reportsQuorum =
    hasDisk || (change.new.role === Role.Primary && isDetached(node.old.disk) && isDetached(node.new.disk));
  if (reportsQuorum && node.old.haveQuorum !== node.new.haveQuorum) return true;
  if (to === Off) return false;
  if (from === Off || enters(peer, isSyncOrVerify) || resyncFinished(peer)) return true;
  if (isAheadOrBehind(to) && from !== to) return true;
  if (hasDisk && node.old.disk !== node.new.disk && !isPromotion(change)) return true;
  return (
    combinedDependency(peer.old, node.old) !== combinedDependency(peer.new, node.new) ||
    peer.old.resyncSuspUser !== peer.new.resyncSuspUser ||
    peer.old.resyncSuspMaxParallel !== peer.new.resyncSuspMaxParallel
  );
}

const anyPause = (node: DeviceChange, peer: PeerDeviceChange, side: 'old' | 'new'): boolean =>
  peer[side].resyncSuspUser || peer[side].resyncSuspPeer || combinedDependency(peer[side], node[side]);

/** Steps 4h (first half) and 4j: a resync has begun, paused or ended, which may affect others by `resync-after`. */
function followPauses(node: DeviceChange, peer: PeerDeviceChange): void {
  const stopped = ceases((side) => isRunningSync(peer[side].repl) || isVerify(peer[side].repl));
  if (stopped) resyncStopped(peer.peerDevice);
  const pausesChanged = anyPause(node, peer, 'old') !== anyPause(node, peer, 'new');
  const syncsChanged = isSync(peer.old.repl) !== isSync(peer.new.repl);
  if (stopped || pausesChanged || syncsChanged) reconsiderResyncAfter(node.device.resource.host);
}

/** Step 4k: after a resync or verify, writes the bitmap and sends our state. */
function tellEndOfSync(node: DeviceChange, peer: PeerDeviceChange): void {
  const from = peer.old.repl;
  const to = peer.new.repl;
  const ended = from >= ReplicationState.SyncSource && to === Established;
  if (isSyncOrVerify(from) && (to === Established || isAheadOrBehind(to))) writeBitmapLazily(node.device);
  if (ended && (node.old.disk < DiskState.UpToDate || from === ReplicationState.VerifyS))
    sendStateToAll(node);
}

export function sendStateToAll({ peers }: DeviceChange): void {
  for (const peer of peers.filter(isConnected)) sendState(peer.peerDevice);
}

/** Step 4m: whether to offer the peer a resync, because we have become stable or have finished our own. */
function offersResync(change: StateChange, node: DeviceChange, peer: PeerDeviceChange): boolean {
  if (!isStable(change, node, 'new')) return false;
  const wasTarget = node.peers.some((other) => isSyncTarget(other.old.repl));
  // While the next resync keeps our disk Outdated, an offer would make us the target of a third node, and so on in a ring.
  const isTarget = node.peers.some((other) => isOrBecomesSyncTarget(other.new.repl));
  if (isStable(change, node, 'old') && !(wasTarget && !isTarget)) return false;
  // Nor between disks with one UUID and state: two former Primaries without quorum would resync us in turns, without end.
  const areAlike = node.new.disk === peer.new.pdsk;
  if (wasTarget && areAlike && reportsUuid(peer.peerDevice, currentUuidOf(node.device))) return false;
  return (
    (!isSyncTarget(peer.old.repl) || wasPassedBy(peer)) &&
    peer.link.old.peerRole !== Role.Primary &&
    node.new.disk >= DiskState.Outdated &&
    peer.new.repl >= Established
  );
}

/** The peer was our paused sync source, and another source has meanwhile given us a different UUID than it has. */
function wasPassedBy(peer: PeerDeviceChange): boolean {
  const { device, uuids } = peer.peerDevice;
  if (!goes(peer, 'repl', ReplicationState.PausedSyncT, Established) || uuids === undefined) return false;
  return !sameUuid(uuids.currentUuid, currentUuidOf(device));
}

/** Step 4n: creates the needed current UUID when a disk is lost, without the relabelling of engine.md 4.5. */
function rotateAfterDiskLoss(change: StateChange, node: DeviceChange, peer: PeerDeviceChange): void {
  const { device } = node;
  if (!device.newUuid.isNeeded) return;
  // A disk that fails may not have stored that it was Outdated.
  const peerFailed =
    (peer.old.pdsk >= DiskState.Outdated && peer.new.pdsk === DiskState.Failed) ||
    goes(peer, 'pdsk', DiskState.UpToDate, DiskState.Inconsistent);
  const ownFailed = diskFails(node) && change.new.role === Role.Primary;
  // Writes in flight would complete without the peer, and there may be no later write to trigger the new UUID.
  const { Detaching, Diskless, UpToDate } = DiskState;
  const peerLeft =
    (peer.old.pdsk === UpToDate || peer.old.pdsk === Detaching) &&
    (peer.new.pdsk === Detaching || peer.new.pdsk === Diskless) &&
    (hasWritesInLog(device.resource) || hasRefusedWrites(peer.peerDevice));
  // With our current UUID, a peer that left Outdated would vote again once we are Secondary. A reload must cause no resync.
  const leftOutdated =
    change.tag !== 'reload' &&
    goesTo(peer, 'repl', Off) &&
    peer.new.pdsk === DiskState.Outdated &&
    mayHaveMajorityWithClient(device);
  if (peerFailed || ownFailed || peerLeft || leftOutdated) createNeededUuid(device);
}

/** Step 4o: starts the verify or resync. */
function startRunning(peer: PeerDeviceChange): void {
  const { peerDevice } = peer;
  if (goesTo(peer, 'repl', ReplicationState.VerifyS)) startVerify(peerDevice);
  if (enters(peer, isSync)) {
    // The waiting sources of a full sync do not know of it. They are told when the first one begins.
    if (!goes(peer, 'repl', Established, ReplicationState.PausedSyncT)) settleDifferences(peerDevice);
    beginResync(peerDevice);
  }
  if (goesTo(peer, 'peerReplication', true)) announcePeerReplication(peerDevice);
}
