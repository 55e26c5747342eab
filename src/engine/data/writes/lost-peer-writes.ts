/** What happens to writes in flight when a peer disconnects, returns, or stays away (engine.md 6.1, 10.6). */
import { DiskState } from '../../../contract/states';
import { isConnected } from '../../facts/derived';
import { ceases } from '../../facts/transitions';
import { hasUnflushed } from '../../facts/unflushed-writes';
import { type Connection, type PeerDevice, type Resource } from '../../model/objects';
import { type WriteRequest } from '../../model/write-request';
import { bitOf } from '../../node-mask';
import { forgetSentTo } from '../../send/transfer-log';
import { bitsOf, connectedNodes, setOutOfSync } from '../peers';
import { lookAtFlushes } from './app-flush';
import { retire, settle } from './complete-write';
import { someWrite, writesOf } from './logged-writes';
import { noteLostCopies } from './own-cache';
import { isOnlyKeptCopy, resendFrom } from './retained-data';
import { type PeerDeviceChange } from '../../model/state-change';

/** Treats every write that is not yet durable on the peer as failed there. When I/O resumes, this can come before `connectionLost`. */
export function loseRequests(connection: Connection, areResent = false): void {
  const { resource, io } = connection;
  if (!isConnected(connection)) noteUnflushed(connection, areResent);
  io.sentWrites.closeEpoch();
  const lost = io.sentWrites.takeAll();
  if (lost.some((request) => isOnlyKeptCopy(request, connection))) writeAgain(resource, [connection]);
  for (const request of lost) losePart(connection, request);
  for (const request of lost) settle(request);
  retire(resource);
  lookAtFlushes(resource);
}

/** The completed writes that these peers have not made durable are resent. All that have not completed restart after them. */
export function writeAgain(resource: Resource, lost: readonly Connection[]): void {
  const owed = bitsOf(lost);
  for (let request = resource.io.logHead; request; request = request.next) {
    if (!request.completed) request.enter('restarts');
    else if ((request.barrierMask & owed) !== 0) resendFrom(request);
  }
}

export function losePart(connection: Connection, request: WriteRequest): void {
  const bit = bitOf(connection.peerNodeId);
  if (request.completed && (request.barrierMask & bit) !== 0 && isOnlyKeptCopy(request, connection))
    resendFrom(request);
  // The peer may have resynced its older block to a sync target that had the write. The restart follows the UUID that excludes the peer.
  const mayBeUndone = (request.pendingMask & bit) !== 0 && (request.targetMask & ~bit) !== 0;
  if (request.stopAwaitingAck(bit)) request.device.peerDeviceOf(connection.peerNodeId)?.io.countPending(-1);
  request.giveUp(bit);
  // No disk has the write, but none refused it either: it restarts, since a disk may have returned meanwhile.
  if (!request.completed && (mayBeUndone || isOnNoDisk(request))) request.enter('restarts');
}
const isDurableOn = ({ okMask, barrierMask }: WriteRequest, peer: number): boolean =>
  (okMask & ~barrierMask & peer) !== 0;
const isOnNoDisk = ({ localOk, localPending, okMask, pendingMask, partialMask }: WriteRequest): boolean =>
  !localOk && !localPending && ((okMask | pendingMask) & ~partialMask) === 0;

/** Step 7 of engine.md 6.1: while I/O is suspended, writes that were to be acknowledged are retained for resending. */
export function connectionLost(connection: Connection): void {
  const { resource, io } = connection;
  const areRetained = resource.isSuspended && connection.options.protocol !== 'A';
  forgetSentTo(connection, areRetained);
  doubtIncomplete(connection);
  if (!areRetained) return loseRequests(connection);
  noteUnflushed(connection, true);
  setUnflushedBits(connection);
  io.sentWrites.closeEpoch();
}

/**
 * Without a disk of our own, no write may complete because a lost peer has made it durable: before that peer returns, a resync from a disk
 * that lacks the write may replace it.
 */
function doubtIncomplete({ resource, peerNodeId }: Connection): void {
  const bit = bitOf(peerNodeId);
  for (let request = resource.io.logHead; request; request = request.next) {
    if (request.completed || !isDurableOn(request, bit) || request.device.now.disk === DiskState.UpToDate)
      continue;
    request.doubt(bit);
    if (isOnNoDisk(request)) request.enter('restarts');
  }
}

/** Sets the bits of every write that the peer has not made durable, before the bitmap is sent to it (engine.md 2.7 4e). */
export function setUnflushedOutOfSync(peerDevice: PeerDevice): void {
  const bit = bitOf(peerDevice.peerNodeId);
  for (const request of writesOf(peerDevice.device))
    if (!isDurableOn(request, bit)) setOutOfSync(peerDevice, request);
}

/** Some write waits for our disk, or for a connected peer. */
export function hasIncompleteWrites(resource: Resource): boolean {
  const connected = connectedNodes(resource);
  return someWrite(
    resource,
    ({ completed, localPending, pendingMask }) =>
      !completed && (localPending || (pendingMask & connected) !== 0),
  );
}

/**
 * The connection is lost while I/O is suspended, and the peer may still lose acknowledged writes in a power failure. Our disk has them and
 * serves the application, so they are set out of sync instead of being resent.
 */
function setUnflushedBits({ io, peerNodeId }: Connection): void {
  const bit = bitOf(peerNodeId);
  for (const request of io.sentWrites.all()) {
    const { device, pendingMask } = request;
    const peer = device.peerDeviceOf(peerNodeId);
    if (peer && (pendingMask & bit) === 0 && device.now.disk === DiskState.UpToDate)
      setOutOfSync(peer, request);
  }
}

/** On connection loss, records the exposed UUID if the peer may lack writes that will not be resent. */
function noteUnflushed(connection: Connection, areRetained: boolean): void {
  noteLostCopies(connection);
  for (const peerDevice of connection.peerDevices)
    if (hasUnflushed(peerDevice, areRetained)) peerDevice.known.unflushedUuid = peerDevice.device.exposedUuid;
}

/** `unflushedUuid` is cleared only after the peer has been UpToDate again: a connection may end before its resync. */
export function forgetUnflushed(peer: PeerDeviceChange): void {
  if (ceases((side) => peer[side].pdsk === DiskState.UpToDate)) peer.peerDevice.known.unflushedUuid = 0n;
}
