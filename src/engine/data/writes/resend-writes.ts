/** Resends the writes that were retained while I/O was suspended, when their peer returns without a resync (engine.md 10.6). */
import { DiskState } from '../../../contract/states';
import { isDetached, isStale } from '../../facts/data-trust';
import { actsAsEstablished, getsEstablished } from '../../facts/derived';
import { hasThirdNode } from '../../facts/equal-uuids';
import { ceases } from '../../facts/transitions';
import { hasUnsent } from '../../facts/unflushed-writes';
import { sameUuid } from '../../model/lineage';
import { type Connection, type PeerDevice } from '../../model/objects';
import { type PeerDeviceChange } from '../../model/state-change';
import { type WriteRequest } from '../../model/write-request';
import { bitOf } from '../../node-mask';
import { announceDagtag } from '../../send/packet-sender';
import { closeEpochBefore } from '../../send/transfer-log';
import { settle } from './complete-write';
import { writesOf } from './logged-writes';
import { losePart } from './lost-peer-writes';
import { stableOnPeer } from './peer-verdicts';
import { isOnOurDisk, noteRepeated, resendFrom } from './retained-data';
import { sendToPeer } from './submit-write';

/** Resends what the peer has not made durable, except completed writes that are on our disk: those were set out of sync instead. */
export function resendRequests(connection: Connection): void {
  const { io, peerNodeId, resource } = connection;
  const afresh = connection.peerDevices.filter(startsAfresh);
  for (const request of io.sentWrites.takeAll()) {
    const peerDevice = request.device.peerDeviceOf(peerNodeId);
    if (peerDevice === undefined || (request.completed && !request.keeps)) {
      stableOnPeer(connection, request);
    } else if (afresh.includes(peerDevice)) {
      if (request.completed) resendFrom(request);
      else request.enter('restarts');
      losePart(connection, request);
      settle(request);
    } else if (holdsOtherData(peerDevice)) {
      losePart(connection, request);
      settle(request);
    } else {
      if (request.stopAwaitingAck(bitOf(peerNodeId))) peerDevice.io.countPending(-1);
      if (request.completed) noteRepeated(request);
      // A sync target may have got the older block since, from the node that returns without the write.
      request.doubt(request.partialMask);
      sendToPeer(peerDevice, request, clearsBits(peerDevice, request));
    }
  }
  closeEpochBefore(connection, resource.io.epoch);
  if (io.sentWrites.length > 0) announceDagtag(connection);
}

/**
 * A diskless Primary resends the writes to all peers when I/O resumes: this peer may have lost them and resynced another disk since, or may
 * attach its disk only later. Not if a write has completed without this peer, since a resent write could undo a later one.
 */
const startsAfresh = (peer: PeerDevice): boolean =>
  peer.device.backing === undefined && !holdsOtherData(peer) && !hasUnsent(peer);

/**
 * While a peer was away, a resync may have undone writes: on that peer those that it had made durable, and on its sync target those that it
 * lacks. They are written again to all, if we still can.
 */
export function noteReturnedPeer(peer: PeerDeviceChange): void {
  const { device, peerNodeId } = peer.peerDevice;
  if (!getsEstablished(peer) || !hasThirdNode(peer.peerDevice)) return;
  const bit = bitOf(peerNodeId);
  const mayBeUndone = ({ okMask, leftMask, barrierMask, partialMask }: WriteRequest): boolean =>
    ((barrierMask & bit) === 0 ? (okMask | leftMask) & bit : partialMask & ~bit) !== 0;
  const retained = device.io.retained.find(mayBeUndone);
  if (retained !== undefined) resendFrom(retained);
  for (const request of writesOf(device))
    if (!request.completed && mayBeUndone(request)) request.enter('restarts');
}

/** The disk that a peer attaches need not be the one that has acknowledged these writes. */
export function noteAttachedDisk(peer: PeerDeviceChange): void {
  const { device, peerNodeId, session } = peer.peerDevice;
  if (!ceases((side) => isDetached(peer[side].pdsk))) return;
  session.attachedAt = device.resource.dagtag;
  for (const request of writesOf(device))
    if ((request.barrierMask & bitOf(peerNodeId)) === 0) request.doubt(bitOf(peerNodeId));
}

/** An UpToDate peer becomes Outdated or Inconsistent. Its sync source may lack the writes in flight, and overwrite them there. */
export function noteNewTarget({ peerDevice, old, new: now }: PeerDeviceChange): void {
  const { device, peerNodeId } = peerDevice;
  if (old.pdsk !== DiskState.UpToDate || !isStale(now.pdsk) || device.peerDevices.length < 2) return;
  for (const request of writesOf(device)) request.noteSyncTarget(bitOf(peerNodeId));
}

/** Nothing is resent to a disk with another UUID: a diskless node starts no resync, and no node would set the write's bit. */
const holdsOtherData = ({ device, now, uuids }: PeerDevice): boolean =>
  device.backing === undefined &&
  (now.pdsk === DiskState.Outdated || now.pdsk === DiskState.Consistent) &&
  uuids !== undefined &&
  !sameUuid(uuids.currentUuid, device.exposedUuid);

/**
 * On connection loss the peer set bits for writes that it had received but not written. The resent write makes both disks equal there, so
 * it clears these bits: a resync would make the peer Inconsistent needlessly.
 */
const clearsBits = ({ device, now, peerBits }: PeerDevice, request: WriteRequest): boolean =>
  peerBits > 0 && actsAsEstablished(now.repl) && isOnOurDisk(request) && request.backing === device.backing;
