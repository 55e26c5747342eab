/** Finish actions of one peer device (engine.md 2.6 steps 2 and 6). */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { resumeActivityLog } from '../data/disk/attach-disk';
import { setFullSyncBits } from '../data/resync/bitmap-exchange';
import { resyncContinues, resyncPaused } from '../data/resync/follow-state';
import { initialiseResync } from '../data/resync/resync-start';
import { initialiseVerify, verifyEnded } from '../data/verify/verify-run';
import { isStale } from '../facts/data-trust';
import {
  gainsDisk,
  getsEstablished,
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
import { becomes, enters, goes } from '../facts/transitions';
import { chosenAtConnect, resyncDifferingBlocks } from '../facts/verify-choice';
import { noteFailedDisk, endReconciliation } from '../handshake/lost-primary';
import { reviewPostponedResyncs } from '../handshake/resync-after-unstable';
import { type DeviceChange, type PeerDeviceChange } from '../model/state-change';
import { notePeerData, noteResyncDecided } from '../out-of-sync/peer-data';
import { announceDagtag } from '../send/packet-sender';
import { markJoin } from '../send/transfer-log';
import { expectAnswerTo, reviewExposedByPeer } from '../state/peer-reports';
import { compareAtNextState } from '../twopc/exchange';
import { noteResyncStart } from '../uuid/resync-uuids';

/** Step 2. */
export function finishReplication(peer: PeerDeviceChange): void {
  const { peerDevice } = peer;
  if (gainsDisk(peer)) markJoin(peerDevice.resource);
  if (becomes((side) => shouldReplicate(peer[side]))) announceDagtag(peerDevice.connection);
  const from = peer.old.repl;
  const to = peer.new.repl;
  if (from === to) return;
  expectAnswerTo(peerDevice, to);
  if (isStartingSync(to)) setFullSyncBits(peerDevice);
  const winner = to === ReplicationState.WFBitMapS ? 'ours' : 'theirs';
  if (isBitmapExchange(to) && from === ReplicationState.Off && chosenAtConnect(peerDevice) === winner)
    resyncDifferingBlocks(peerDevice);
  if (isBitmapExchange(to) || isStartingSync(to) || isAheadOrBehind(to))
    noteResyncDecided(peerDevice, peer.new.pdsk);
}

/** Step 6, without meta-data flags and new current UUIDs. True if a reconciliation has ended (engine.md 5.13). */
export function finishPeerDevice(node: DeviceChange, peer: PeerDeviceChange): boolean {
  const { peerDevice } = peer;
  finishRunning(node, peer);
  noteFailedDisk(node, peer);
  const hasReconciled = endReconciliation(peer);
  if (isForcedBesideUs(node, peer)) compareAtNextState(peerDevice);
  if (getsEstablished(peer)) resumeActivityLog(node.device);
  notePeerData(node, peer);
  reviewExposedByPeer(peer);
  reviewPostponedResyncs(node, peer);
  return hasReconciled;
}

/** `primary --force` on the peer, with no UpToDate disk: it creates a new current UUID and compares UUIDs, and so must we. */
const isForcedBesideUs = (node: DeviceChange, { old, new: next, link }: PeerDeviceChange): boolean =>
  isStale(node.old.disk) &&
  isStale(old.pdsk) &&
  next.pdsk === DiskState.UpToDate &&
  goes(link, 'peerRole', Role.Secondary, Role.Primary);

function finishRunning(node: DeviceChange, peer: PeerDeviceChange): void {
  const { peerDevice } = peer;
  const from = peer.old.repl;
  const to = peer.new.repl;
  if (from === to) return;
  if (isVerify(from)) verifyEnded(peerDevice);
  if (isPausedSync(from) && isRunningSync(to)) resyncContinues(peerDevice);
  else if (isRunningSync(from) && isPausedSync(to)) resyncPaused(peerDevice);
  else if (from === ReplicationState.Established && isVerify(to)) initialiseVerify(peerDevice);
  else if (enters(peer, isSync)) initialiseResync(peerDevice);
  if (enters(peer, isSyncTarget) && node.device.backing) noteResyncStart(peerDevice);
}
