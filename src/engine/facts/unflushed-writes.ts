/** The peer has acknowledged writes that it would lose in a power failure, and that will not be resent. */
import { DiskState } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { type Connection, type Device, type PeerDevice, type Resource } from '../model/objects';
import { type WriteRequest } from '../model/write-request';
import { bitOf } from '../node-mask';
import { isSetTo } from './data-trust';
import { isConnected } from './derived';
import { peerMayLackWrites } from './equal-uuids';

export function hasUnflushed({ connection, device }: PeerDevice, isResent = true): boolean {
  const bit = bitOf(connection.peerNodeId);
  const comesAgain = (request: WriteRequest): boolean =>
    request.stage === 'postponed' ||
    (isResent ? !request.completed || request.keeps : request.keeps && !isElsewhere(device, connection));
  return connection.io.sentWrites
    .all()
    .some(
      (request) => request.device === device && (request.pendingMask & bit) === 0 && !comesAgain(request),
    );
}
/**
 * There are writes in flight that were never sent to this connecting peer. A suspended resource may hold them for long, and a third node
 * may have resynced the peer to our UUID meanwhile; no bit is set for them yet.
 */
export function hasUnsent({ connection, device }: PeerDevice): boolean {
  const bit = bitOf(connection.peerNodeId);
  for (let request = device.resource.io.logHead; request; request = request.next)
    if (
      request.device === device &&
      ((request.okMask | request.barrierMask | request.pendingMask) & bit) === 0
    )
      return true;
  return false;
}
/** The peer was lost with completed writes in its cache that will not be resent, and our current UUID is still the same. */
export const wasLostWithUnflushed = ({ known, device }: PeerDevice): boolean =>
  isSetTo(known.unflushedUuid, device.exposedUuid);

/** Another disk may have lost completed writes of this Primary, and has our current UUID, so it may have resynced the peer since. */
export const mayHaveTakenOlderBlocks = (peer: PeerDevice): boolean =>
  peer.resource.isPrimary &&
  peer.device.peerDevices.some((other) => other !== peer && wasLostWithUnflushed(other));

/** The peer has sent P_NEG_ACK, or was lost with unflushed writes in its cache. */
export const hasLostWrites = (peer: PeerDevice): boolean =>
  peer.refusedWrite !== undefined || (!isConnected(peer.connection) && wasLostWithUnflushed(peer));

/** Another UpToDate disk has all completed writes. `among`: node ids (bits) of the peers that may count. */
export const isElsewhere = ({ now, peerDevices }: Device, lost: Connection, among = -1): boolean =>
  now.disk === DiskState.UpToDate ||
  peerDevices.some(
    (peer) =>
      peer.connection !== lost &&
      (among & bitOf(peer.peerNodeId)) !== 0 &&
      peer.now.pdsk === DiskState.UpToDate &&
      peer.refusedWrite === undefined,
  );

/** Is any write of the resource still in the transfer log? */
export const hasWritesInLog = (resource: Resource): boolean => resource.io.logHead !== undefined;

export const wasRestarted = ({ uuids }: PeerDevice): boolean =>
  uuids !== undefined && (uuids.flags & UUID_FLAG.RECONNECT) === 0n;

/** The connecting peer was restarted, or its disk failed, before it had flushed all writes that it acknowledged. We cannot resend them. */
export const mayLackAcknowledged = (peer: PeerDevice): boolean =>
  ((wasRestarted(peer) || peerMayLackWrites(peer)) && (hasUnflushed(peer) || wasLostWithUnflushed(peer))) ||
  (peer.refusedWrite === 'completed' && peerMayLackWrites(peer));

/** The peer has not yet confirmed that it has stored this diskless Primary's new current UUID. */
export const hasYetToConfirmUuid = ({ device, peerNodeId }: PeerDevice): boolean =>
  ((device.io.unconfirmedUuid?.awaited ?? 0) & bitOf(peerNodeId)) !== 0;

/** A peer has sent P_NEG_ACK but not yet reported the loss of its disk: until then it is wrongly treated as having every write. */
export const awaitsLossOfDisk = (device: Device): boolean =>
  device.peerDevices.some(
    ({ refusedWrite, now }) => refusedWrite !== undefined && now.pdsk === DiskState.UpToDate,
  );
