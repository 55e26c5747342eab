/** Writes that a peer has acknowledged, would lose with its power, and is not going to be sent again. */
import { DiskState } from '../../control/contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { sameUuid } from '../model/lineage';
import { type Connection, type Device, type PeerDevice, type Resource } from '../model/objects';
import { type WriteRequest } from '../model/write-request';
import { bitOf } from '../node-mask';
import { isConnected } from './derived';

export function hasUndurable({ connection, device }: PeerDevice, isResent = true): boolean {
  const bit = bitOf(connection.peerNodeId);
  const comesAgain = (request: WriteRequest): boolean =>
    isResent ? !request.completed || request.keeps : request.keeps && !isElsewhere(device, connection);
  return connection.io.sentWrites
    .all()
    .some(
      (request) => request.device === device && (request.pendingMask & bit) === 0 && !comesAgain(request),
    );
}
/**
 * Writes are under way that this peer, which is connecting, was never sent. A suspended resource may keep them for long, and a third node may
 * have brought the peer to our generation meanwhile: nothing is marked yet.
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
/** A peer that is not there had acknowledged some of the writes up to this position, and would lose them with its power. */
export const hasLeftUndurable = (device: Device, upTo: number): boolean =>
  device.peerDevices.some(({ connection, io }) => {
    if (isConnected(connection)) return false;
    const oldest = connection.io.sentWrites.first();
    if (oldest !== undefined && oldest.dagtag <= upTo) return true;
    return io.undurableOf !== 0n && sameUuid(io.undurableOf, device.exposedUuid);
  });

/** Another UpToDate disk has all that was answered. */
export const isElsewhere = ({ now, peerDevices }: Device, lost: Connection): boolean =>
  now.disk === DiskState.UpToDate ||
  peerDevices.some(
    (peer) => peer.connection !== lost && peer.now.pdsk === DiskState.UpToDate && !peer.gotNegAck,
  );

/** Is any write of the resource on its way? */
export const hasWritesInLog = (resource: Resource): boolean => resource.io.logHead !== undefined;

const wasRestarted = ({ uuids }: PeerDevice): boolean =>
  uuids !== undefined && (uuids.flags & UUID_FLAG.RECONNECT) === 0n;

/**
 * The peer that is connecting was restarted, and had not made durable all that it acknowledged of the kept writes. This
 * side cannot send them again.
 */
export function mayLackAcknowledged(peerDevice: PeerDevice): boolean {
  const { device, io } = peerDevice;
  if (!wasRestarted(peerDevice)) return false;
  return hasUndurable(peerDevice) || (io.undurableOf !== 0n && sameUuid(io.undurableOf, device.exposedUuid));
}
