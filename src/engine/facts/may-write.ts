/** May requests of a device go on, and does its disk take writes? */
import { ConnectionState, DiskState, ReplicationState } from '../../control/contract/states';
import { type Connection, type Device, type PeerDevice } from '../model/objects';

/** New requests of this device have to wait (engine.md 1.5, "blocked:upper"). */
export const isBlocked = (device: Device): boolean =>
  device.admission !== 'fails' && (device.io.repeating > 0 || !takesRequests(device));
export const takesRequests = ({ resource, io, admission }: Device): boolean =>
  admission === 'open' && resource.violation === undefined && io.suspendCount === 0;

/** A disk that takes writes: what get_ldev is to the kernel. */
export const writableBacking = (device: Device) =>
  device.now.disk >= DiskState.Inconsistent ? device.backing : undefined;

/** Bytes that may wait for the network, unless sndbuf-size is more. */
const SEND_BUFFER = 4 << 20;

/** Writes that may wait in the transfer log for a slow link, each a few hundred bytes of memory. */
const MOST_IN_LOG = 1 << 19;

const sendBuffer = ({ options }: Connection): number => Math.max(SEND_BUFFER, options.sndbufSize);

export const isQueueFull = (connection: Connection): boolean =>
  connection.link.queuedDataBytes > sendBuffer(connection);

/** Under protocol A no ack holds a writer back: a full send buffer does. A peer whose disk is slow stops reading (receive-buffers.ts). */
export const isSendBufferFull = ({ peerDevices }: Device): boolean => peerDevices.some(holdsWriterBack);

function holdsWriterBack({ connection, now, resource }: PeerDevice): boolean {
  const { options, link } = connection;
  if (options.protocol !== 'A' || connection.now.cstate !== ConnectionState.Connected) return false;
  if (resource.io.logLength > MOST_IN_LOG) return true;
  // Only P_OUT_OF_SYNC is added to what was queued before, and to the data of a resync.
  if (now.repl === ReplicationState.Ahead || !now.replication)
    return link.queuedDataBytes > 4 * (sendBuffer(connection) + options.maxBuffers * 4096);
  return isQueueFull(connection);
}
