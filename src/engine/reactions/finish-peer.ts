/** Finish actions of one peer device (engine.md 2.6 steps 2 and 6). */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../control/contract/states';
import { PeerFlag } from '../../metadata/superblock-flags';
import { resumeActivityLog } from '../data/disk/attach-disk';
import { resyncContinues, resyncPaused, verifyEnded } from '../data/resync/resync-actions';
import { initialiseResync } from '../data/resync/resync-start';
import { initialiseVerify } from '../data/verify/verify-run';
import { announceDagtag } from '../data/writes/receive-writes';
import {
  isAheadOrBehind,
  isPausedSync,
  isRunningSync,
  isStartingSync,
  isSync,
  isSyncSource,
  isSyncTarget,
  isVerify,
  shouldReplicate,
} from '../facts/derived';
import { isOutdatedBesideAttached } from '../facts/marks-within-generation';
import { chosenAtConnect, resyncDifferingBlocks } from '../facts/verify-choice';
import { sameUuid } from '../model/lineage';
import { outOfSyncBits } from '../model/meta-data';
import { type PeerDevice } from '../model/objects';
import { type DeviceChange, type PeerDeviceChange } from '../model/state-change';
import { NO_NODES, nodeBit, type NodeMask } from '../node-mask';
import { noteResyncStart } from '../uuid/resync-uuids';

export interface FinishNotes {
  /** Who replicates to whom changed: a new epoch starts. */
  newEpoch: boolean;
  /** A reconciliation ended (engine.md 5.13). */
  reconcileSettled: boolean;
}

/** Step 2. */
export function finishReplication(peer: PeerDeviceChange, notes: FinishNotes): void {
  const { peerDevice } = peer;
  const before = shouldReplicate(peer.old);
  const after = shouldReplicate(peer.new);
  if (!before && after) announceDagtag(peerDevice.connection);
  if (before !== after) notes.newEpoch = true;
  const from = peer.old.repl;
  const to = peer.new.repl;
  if (from !== to && (isStartingSync(to) || to === ReplicationState.Off))
    peerDevice.startUnanswered = isStartingSync(to);
  const entersBitmap =
    from !== to && (to === ReplicationState.WFBitMapS || to === ReplicationState.WFBitMapT);
  const winner = to === ReplicationState.WFBitMapS ? 'ours' : 'theirs';
  if (entersBitmap && from === ReplicationState.Off && chosenAtConnect(peerDevice) === winner)
    resyncDifferingBlocks(peerDevice);
  if (entersBitmap || (isSync(to) && !isSync(from))) peerDevice.beforeResyncHandlerDone = false;
  if (entersBitmap || (from !== to && (isStartingSync(to) || isAheadOrBehind(to)))) {
    peerDevice.resyncsDecided++;
    peerDevice.wasMixture = peer.new.pdsk === DiskState.Inconsistent;
    peerDevice.wasEqualTo = sharedOurGenerationWith(peerDevice);
  }
  if (entersBitmap || (from !== to && to === ReplicationState.StartingSyncS))
    peerDevice.resyncFinishedPdsk = DiskState.DUnknown;
}

/** Nodes that it says to be in sync with at our generation. What it says of an older one is of no use now. */
function sharedOurGenerationWith({ uuids, device }: PeerDevice): NodeMask {
  const own = device.backing?.superblock.currentUuid ?? 0n;
  if (uuids === undefined || !sameUuid(uuids.currentUuid, own)) return NO_NODES;
  return uuids.bitmapUuids.reduce(
    (nodes, uuid, node) => (uuid === 0n ? nodes | nodeBit(node) : nodes),
    NO_NODES,
  );
}

/** Step 6, without meta-data flags and arming. */
export function finishPeerDevice(node: DeviceChange, peer: PeerDeviceChange, notes: FinishNotes): void {
  const { peerDevice } = peer;
  if (node.new.disk === DiskState.UpToDate && peer.new.pdsk === DiskState.UpToDate) {
    const newly = node.old.disk !== DiskState.UpToDate || peer.old.pdsk !== DiskState.UpToDate;
    // What another Primary writes counts from now on.
    const follows = peer.link.new.peerRole === Role.Primary;
    if (follows || (newly && crashIsSettled(node, peer))) node.device.crashedPrimary = false;
  }
  finishRunning(node, peer);
  settleReconciliation(peer, notes);
  if (isForcedBesideUs(node, peer)) peerDevice.considerResync = true;
  if (peer.old.repl === ReplicationState.Off && peer.new.repl > ReplicationState.Off) {
    peerDevice.hasWritesInDoubt = false;
    peerDevice.wantsPeersMarks = false;
    peerDevice.mayHaveReached = 0n;
    resumeActivityLog(node.device);
  }
  if (isSyncSource(peer.old.repl) && peer.new.repl === ReplicationState.Off)
    peerDevice.mayHaveReached = peerDevice.announced.currentUuid;
  if (peer.new.pdsk < DiskState.UpToDate) peerDevice.gotNegAck = false;
  else if (peer.old.pdsk < DiskState.UpToDate)
    peerDevice.gotNegAck = peerDevice.lacksRefused = peerDevice.lacksCompleted = false;
  // A resync that was postponed is off with either disk.
  if (node.new.disk < DiskState.Inconsistent || peer.new.pdsk < DiskState.Inconsistent)
    peerDevice.resyncAgain = 0;
  noteOtherData(node, peer);
  if (isOutdatedBesideAttached(node, peer) && hasMarks(peerDevice)) peerDevice.marksCount = 'theirs';
  if (isSync(peer.old.repl) && !isSync(peer.new.repl)) peerDevice.syncSourceCrashedPrimary = false;
  if (
    peer.link.old.cstate === ConnectionState.Connected &&
    peer.link.new.cstate < ConnectionState.Connected
  ) {
    peerDevice.peerAttaching = false;
    peerDevice.initialStateSent = false;
    peerDevice.initialStateReceived = false;
  }
}

/** `primary --force` there, where no disk was good: the peer begins a generation and compares, and so must we. */
const isForcedBesideUs = (node: DeviceChange, { old, new: next, link }: PeerDeviceChange): boolean =>
  needsForce(node.old.disk) &&
  needsForce(old.pdsk) &&
  next.pdsk === DiskState.UpToDate &&
  link.old.peerRole === Role.Secondary &&
  link.new.peerRole === Role.Primary;
const needsForce = (disk: DiskState): boolean =>
  disk === DiskState.Inconsistent || disk === DiskState.Outdated;

/**
 * Everybody else has been compared with us. Who is not here may have more of the last writes, or less, or be brought to our generation by
 * others meanwhile.
 */
function crashIsSettled(node: DeviceChange, peer: PeerDeviceChange): boolean {
  if (isSyncTarget(peer.old.repl)) return true;
  const slots = node.device.backing?.superblock.peers ?? [];
  return slots.every(({ flags }, nodeId) => {
    if ((flags & PeerFlag.HAVE_BITMAP) === 0) return true;
    const other = node.peers.find(({ peerDevice }) => peerDevice.peerNodeId === nodeId);
    return other?.new.pdsk === DiskState.UpToDate;
  });
}

/**
 * In sync with a peer that is connected, one of both becomes the target of somebody else; or it remains that, when the
 * resync between both is over.
 */
function noteOtherData(node: DeviceChange, { peerDevice, old, new: next }: PeerDeviceChange): void {
  const { Established, Off } = ReplicationState;
  // A peer that goes keeps what it has.
  if (next.repl > Established || (old.repl === Off && next.repl === Established))
    peerDevice.tookOtherData = false;
  if (next.repl !== Established) {
    peerDevice.marksCount = 'not';
    peerDevice.isResyncRefused = false;
  } else if (isSync(old.repl)) {
    if (isSyncedElsewhere(next.pdsk, node.new.disk)) peerDevice.tookOtherData = true;
    if (isSyncedElsewhere(node.new.disk, next.pdsk)) peerDevice.marksCount = 'ours';
    // Somebody else has brought it up to date while it waited for us, maybe without what we have marked.
    if (old.repl === ReplicationState.PausedSyncS && next.pdsk === DiskState.UpToDate)
      peerDevice.marksCount = 'ours';
    // What we took from another one meanwhile, and not what it is to get from another one.
    if (old.repl === ReplicationState.SyncSource && hasMarks(peerDevice) && !peerDevice.tookOtherData)
      peerDevice.marksCount = 'ours';
  } else if (old.repl === Established && old.pdsk === DiskState.Negotiating) {
    // Written while it had no disk, and the Primary was lost before it began a generation.
    if (isSettled(next.pdsk) && hasMarks(peerDevice)) peerDevice.marksCount = 'ours';
  } else if (old.repl === Established && old.pdsk === DiskState.Inconsistent) {
    // Somebody else has synced it. What is still marked nobody has told us to be there, as when both were being synced as they met.
    if (isSettled(next.pdsk) && node.new.disk === DiskState.UpToDate && hasMarks(peerDevice))
      peerDevice.marksCount = 'ours';
  } else if (old.repl === Established && isSettled(old.pdsk)) {
    // Also while we are being synced ourselves.
    if (isReplaced(old.pdsk, next.pdsk)) peerDevice.tookOtherData = true;
    if (isSettled(node.old.disk) && isReplaced(node.old.disk, node.new.disk))
      peerDevice.marksCount = isLeftBehind(node) && next.pdsk === DiskState.UpToDate ? 'theirs' : 'ours';
    // Writes of a diskless Primary that failed, so that no new current UUID followed: only our bitmap knows of them.
    if (risesBesideUs(node, old.pdsk, next.pdsk) && peerDevice.marksCount === 'not' && hasMarks(peerDevice))
      peerDevice.marksCount = 'ours';
  }
}
const risesBesideUs = (node: DeviceChange, old: DiskState, now: DiskState): boolean =>
  node.new.disk === DiskState.UpToDate && old < DiskState.UpToDate && now === DiskState.UpToDate;
/** A Primary has gone on without us: nobody is about to give us anything. */
const isLeftBehind = ({ new: { disk }, peers }: DeviceChange): boolean =>
  disk === DiskState.Outdated && !peers.some((peer) => peer.new.repl > ReplicationState.Established);
const hasMarks = (peerDevice: PeerDevice): boolean => outOfSyncBits(peerDevice) > 0;
/** It is Outdated until that begins, though it has the data of an UpToDate disk now. */
const isSyncedElsewhere = (target: DiskState, source: DiskState): boolean =>
  target === DiskState.Inconsistent || (target === DiskState.Outdated && source === DiskState.UpToDate);
/** Outdated ones of one generation are in sync as well. */
const isSettled = (disk: DiskState): boolean => disk >= DiskState.Outdated && disk !== DiskState.DUnknown;
const isReplaced = (old: DiskState, now: DiskState): boolean =>
  (now === DiskState.Outdated || now === DiskState.Inconsistent) && now < old;

function finishRunning(node: DeviceChange, peer: PeerDeviceChange): void {
  const { peerDevice } = peer;
  const from = peer.old.repl;
  const to = peer.new.repl;
  if (from === to) return;
  if (isVerify(from)) verifyEnded(peerDevice);
  if (isPausedSync(from) && isRunningSync(to)) resyncContinues(peerDevice);
  else if (isRunningSync(from) && isPausedSync(to)) resyncPaused(peerDevice);
  else if (from === ReplicationState.Established && isVerify(to)) initialiseVerify(peerDevice);
  else if (isSync(to) && !isSync(from)) initialiseResync(peerDevice);
  if (isSyncTarget(to) && !isSyncTarget(from) && node.device.backing) noteResyncStart(peerDevice);
}

function settleReconciliation(peer: PeerDeviceChange, notes: FinishNotes): void {
  const { peerDevice } = peer;
  const from = peer.old.repl;
  const to = peer.new.repl;
  if (from > ReplicationState.Established && to <= ReplicationState.Established) {
    if (peerDevice.reconciliationResync || peerDevice.reconcilePending) notes.reconcileSettled = true;
    peerDevice.reconciliationResync = false;
    peerDevice.reconcilePending = false;
  }
  if (isSyncSource(to) && !isSyncSource(from) && peerDevice.reconcilePending) {
    peerDevice.reconcilePending = false;
    notes.reconcileSettled = true;
  }
}
