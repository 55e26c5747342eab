/** Resumes waiting requests after a state change, or when what they waited for has finished (engine.md 10.1, 10.2). */
import { ConnectionState, DiskState, ReplicationState } from '../../../contract/states';
import { isBitmapExchange, isInResync, isSuspended, isSyncTarget } from '../../facts/derived';
import { becomes } from '../../facts/transitions';
import { isBlocked } from '../../facts/may-write';
import { type Device, type PeerDevice } from '../../model/objects';
import { ReadRequest } from '../../model/read-request';
import { Fifo } from '../../model/request-lists';
import { type LinkChange, type StateChange } from '../../model/state-change';
import { forgetRefusedWrite } from '../../uuid/note-node-data';
import { noteHandshakeUuid } from '../../uuid/resync-uuids';
import { stopWaitingForWrites } from '../reads/peer-read';
import { forgetReadLease } from '../reads/read-lease';
import { startRead } from '../reads/read-request';
import { resendRetained, startWrite } from './admit-write';
import { lookAtFlushes } from './app-flush';
import { completeConfirmed, completionWithheld } from './complete-write';
import { noteUuidConfirmed } from './confirm-uuid';
import { forgetUnflushed, loseRequests } from './lost-peer-writes';
import { followOwnCache } from './own-cache';
import { noteAttachedDisk, noteNewTarget, noteReturnedPeer, resendRequests } from './resend-writes';
import { restartAllWrites, reviewRetainedWrites } from './retained-writes';
import { reviewHeldForUuid } from './retained-data';

/** Waiting requests are looked at again; retained writes are resent or given up. */
export function stateCommitted(change: StateChange): void {
  const { Off, Established, WFBitMapT } = ReplicationState;
  for (const { device } of change.devices) forgetReadLease(device);
  change.devices.forEach(followOwnCache);
  for (const { peers } of change.devices) peers.forEach(forgetRefusedWrite);
  change.devices.forEach(stopWaitingForWrites);
  for (const { peers } of change.devices) peers.forEach(forgetUnflushed);
  for (const { peers } of change.devices) peers.forEach(noteReturnedPeer);
  if (isSuspended(change, 'old')) for (const link of change.links) settleRetainedWrites(change, link);
  if (change.resource.devices.filter(reviewHeldForUuid).length > 0) restartAllWrites(change.resource);
  reviewRetainedWrites(change.resource);
  for (const { device, peers } of change.devices) {
    peers.forEach(noteAttachedDisk);
    peers.forEach(noteNewTarget);
    for (const peer of peers) {
      const { peerDevice, old } = peer;
      // Not for a connect, which commits some time after the comparison: there the compared UUID counts.
      if (old.repl !== Off && becomes((side) => peer[side].repl === WFBitMapT)) noteHandshakeUuid(peerDevice);
      // The source may have read its last answers from a cache that is lost now: they must clear no bits of the next resync.
      if (isSyncTarget(old.repl) && peer.new.pdsk <= DiskState.Failed) device.io.countLostWrite();
      if (isBitmapExchange(old.repl) && peer.new.repl <= Established) {
        // The bitmap exchange was aborted (a disk was lost): the next one starts from the beginning.
        peerDevice.session.peerBitmap.endTransfer();
        peerDevice.session.peerBitmap.awaitNext();
      }
    }
    goOn(device);
  }
  completeConfirmed(change.resource);
}

/** Resends or gives up the writes that were retained for this peer while I/O was suspended. */
function settleRetainedWrites(change: StateChange, { connection, old, new: now }: LinkChange): void {
  if (now.cstate < ConnectionState.Connected) {
    if (!isSuspended(change, 'new') || change.new.failIo) loseRequests(connection);
  } else if (old.cstate < ConnectionState.Connected) {
    if (connection.peerDevices.some((peer) => getsByResync(peer.now.repl))) loseRequests(connection);
    else resendRequests(connection);
  }
}
/** A resync gives the peer the writes. Not if it is the source: it never had them, and our disk may have lost them, so they are resent. */
const getsByResync = (repl: ReplicationState): boolean =>
  isInResync(repl) && repl !== ReplicationState.WFBitMapT && !isSyncTarget(repl);

/** Retries the waiting requests, after the retained writes that the application has seen complete. */
function goOn(device: Device): void {
  const { io } = device;
  resendRetained(device);
  if (io.waiting.length === 0 || isBlocked(device)) return;
  const { waiting } = io;
  io.waiting = new Fifo();
  for (const request of waiting.all())
    if (request instanceof ReadRequest) startRead(request);
    else startWrite(request);
}
export function goOnSoon(device: Device): void {
  device.resource.soon(() => {
    goOn(device);
    lookAtFlushes(device.resource);
  });
}

export function newCurrentUuidSettled(device: Device): void {
  completionWithheld(device);
  goOnSoon(device);
}

export function newUuidStored(peerDevice: PeerDevice): void {
  noteUuidConfirmed(peerDevice);
  completeConfirmed(peerDevice.resource);
}
