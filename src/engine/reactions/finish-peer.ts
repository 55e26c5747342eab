/** Finish actions of one peer device (engine.md 2.6 steps 2 and 6). */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { resumeActivityLog } from '../data/disk/attach-disk';
import { resyncContinues, resyncPaused } from '../data/resync/follow-state';
import { initialiseResync } from '../data/resync/resync-start';
import { initialiseVerify, verifyEnded } from '../data/verify/verify-run';
import {
  isAheadOrBehind,
  isBitmapExchange,
  isPausedSync,
  isRunningSync,
  isStartingSync,
  isSync,
  isSyncTarget,
  isVerify,
  shouldReplicate,
} from '../facts/derived';
import { chosenAtConnect, resyncDifferingBlocks } from '../facts/verify-choice';
import { noteFailedDisk, endReconciliation } from '../handshake/lost-primary';
import { reviewPostponedResyncs } from '../handshake/resync-after-unstable';
import { type DeviceChange, type PeerDeviceChange } from '../model/state-change';
import { notePeerData, noteResyncDecided } from '../out-of-sync/peer-data';
import { announceDagtag } from '../send/packet-sender';
import { expectAnswerTo, reviewExposedByPeer } from '../state/peer-reports';
import { compareAtNextState } from '../twopc/exchange';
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
  if (from === to) return;
  expectAnswerTo(peerDevice, to);
  const winner = to === ReplicationState.WFBitMapS ? 'ours' : 'theirs';
  if (isBitmapExchange(to) && from === ReplicationState.Off && chosenAtConnect(peerDevice) === winner)
    resyncDifferingBlocks(peerDevice);
  if (isBitmapExchange(to) || isStartingSync(to) || isAheadOrBehind(to))
    noteResyncDecided(peerDevice, peer.new.pdsk);
}

/** Step 6, without meta-data flags and new current UUIDs. */
export function finishPeerDevice(node: DeviceChange, peer: PeerDeviceChange, notes: FinishNotes): void {
  const { peerDevice } = peer;

  finishRunning(node, peer);
  noteFailedDisk(node, peer);
  if (endReconciliation(peer)) notes.reconcileSettled = true;
  if (isForcedBesideUs(node, peer)) compareAtNextState(peerDevice);
  if (peer.old.repl === ReplicationState.Off && peer.new.repl > ReplicationState.Off) {
    resumeActivityLog(node.device);
  }
  notePeerData(node, peer);
  reviewExposedByPeer(peer);
  reviewPostponedResyncs(node, peer);
}

/** `primary --force` on the peer, with no UpToDate disk: it creates a new current UUID and compares UUIDs, and so must we. */
const isForcedBesideUs = (node: DeviceChange, { old, new: next, link }: PeerDeviceChange): boolean =>
  needsForce(node.old.disk) &&
  needsForce(old.pdsk) &&
  next.pdsk === DiskState.UpToDate &&
  link.old.peerRole === Role.Secondary &&
  link.new.peerRole === Role.Primary;
const needsForce = (disk: DiskState): boolean =>
  disk === DiskState.Inconsistent || disk === DiskState.Outdated;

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
