/** Whether a device accepts new requests, and whether its disk accepts writes. */
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { type Connection, type Device, type PeerDevice } from '../model/objects';

/** New requests of this device have to wait (engine.md 1.5, "blocked:upper"). */
export const isBlocked = (device: Device): boolean =>
  device.admission !== 'fails' && (device.io.isResending || !takesRequests(device));
export const takesRequests = ({ resource, io, admission }: Device): boolean =>
  admission === 'open' && resource.violation === undefined && io.suspendCount === 0;

/** The backing disk if it accepts writes; the counterpart of the kernel module's get_ldev. */
export const writableBacking = (device: Device) =>
  device.now.disk >= DiskState.Inconsistent ? device.backing : undefined;

/** A peer has not been told yet that our disk is gone. It would set no out-of-sync bit for a write, and nor can we. */
export const hasUnannouncedDetach = ({ now, peerDevices }: Device): boolean =>
  now.disk < DiskState.Negotiating &&
  peerDevices.some(
    (peer) => peer.now.repl > ReplicationState.Off && peer.announced.disk >= DiskState.Negotiating,
  );

/** Bytes that may wait for the network, unless sndbuf-size is more. */
const SEND_BUFFER = 4 << 20;

/** Writes that may wait in the transfer log for a slow link, each a few hundred bytes of memory. */
const MOST_IN_LOG = 1 << 19;

const sendBuffer = ({ options }: Connection): number => Math.max(SEND_BUFFER, options.sndbufSize);

export const isQueueFull = (connection: Connection): boolean =>
  connection.link.queuedDataBytes > sendBuffer(connection) || connection.link.exceedsShare;

/** Under protocol A only a full send buffer slows the writer. It fills when a peer with a slow disk stops reading (receive-buffers.ts). */
export const isSendBufferFull = ({ peerDevices }: Device): boolean => peerDevices.some(holdsWriterBack);

function holdsWriterBack({ connection, now, resource }: PeerDevice): boolean {
  const { options, link } = connection;
  if (options.protocol !== 'A' || connection.now.cstate !== ConnectionState.Connected) return false;
  if (resource.io.logLength > MOST_IN_LOG) return true;
  // Writes add only P_OUT_OF_SYNC here, on top of what was queued before and of resync data, so the limit is higher.
  if (now.repl === ReplicationState.Ahead || !now.replication)
    return link.queuedDataBytes > 4 * (sendBuffer(connection) + options.maxBuffers * 4096);
  return isQueueFull(connection);
}
