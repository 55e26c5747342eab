/** Sending the packets of the data path. Hot ones are written into a scratch buffer without an object for each. */
import { ReplicationState } from '../../contract/states';
import {
  encodeBarrier,
  encodeBarrierAck,
  encodeBlockAck,
  encodeDataHead,
  encodePeerAck,
  encodeTrim,
  HOT_PACKET_ROOM,
} from '../../wire/encode-hot';
import { FEATURE, NO_VOLUME } from '../../wire/features';
import { type BlockAckName, DP } from '../../wire/packets';
import { type Connection, type PeerDevice } from '../model/objects';
import { type WriteRequest } from '../model/write-request';
import { type Digest } from '../ports';

const scratch = new Uint8Array(HOT_PACKET_ROOM);
const view = new DataView(scratch.buffer);
/** Prefixes of the scratch buffer by length, so that each view is made only once. */
const beginnings = Array.from({ length: HOT_PACKET_ROOM + 1 }, (_, length) => scratch.subarray(0, length));
const encoded = (end: number): Uint8Array => beginnings[end] ?? scratch.subarray(0, end);

export function nextSequence(peerDevice: PeerDevice): number {
  return (peerDevice.session.sequence = (peerDevice.session.sequence + 1) >>> 0);
}

/** Any acknowledgement with the p_block_ack structure. `bytes` is the size of the request. */
export function sendBlockAck(
  peerDevice: PeerDevice,
  name: BlockAckName,
  sector: number,
  idHigh: number,
  idLow: number,
  bytes: number,
): void {
  const { link, agreedProtocol } = peerDevice.connection;
  const { vnr } = peerDevice.device;
  const sequence = nextSequence(peerDevice);
  const end = encodeBlockAck(view, 0, agreedProtocol, name, vnr, sector, idHigh, idLow, bytes, sequence);
  link.sendControlBytes(encoded(end));
}

export function sendBarrier({ link, agreedProtocol }: Connection, barrier: number): void {
  link.sendDataBytes(encoded(encodeBarrier(view, 0, agreedProtocol, NO_VOLUME, barrier)));
}
export function sendBarrierAck({ link, agreedProtocol }: Connection, barrier: number, setSize: number): void {
  link.sendControlBytes(encoded(encodeBarrierAck(view, 0, agreedProtocol, NO_VOLUME, barrier, setSize)));
}
/** `mask`: bit n for node n. */
export function sendPeerAck({ link, agreedProtocol }: Connection, mask: number, dagtag: number): void {
  link.sendControlBytes(encoded(encodePeerAck(view, 0, agreedProtocol, NO_VOLUME, mask >>> 0, dagtag)));
}

/** The digest of data-integrity-alg, if the connection uses one. */
export function integrityDigest(connection: Connection, algorithm: string): Digest | undefined {
  return algorithm === '' ? undefined : connection.resource.host.ports.digests.hash(algorithm);
}

/** P_DATA, P_DATA_REPLY or P_RS_DATA_REPLY with the digest before the data where one is due. */
export function sendDataPacket(
  peerDevice: PeerDevice,
  name: 'P_DATA' | 'P_DATA_REPLY' | 'P_RS_DATA_REPLY',
  sector: number,
  idHigh: number,
  idLow: number,
  sequence: number,
  flags: number,
  data: Uint8Array,
): void {
  const { connection } = peerDevice;
  const digest = integrityDigest(connection, connection.options.dataIntegrityAlg)?.digest(data);
  const tail = data.length + (digest?.length ?? 0);
  const { agreedProtocol: version } = connection;
  const { vnr } = peerDevice.device;
  const end = encodeDataHead(view, 0, version, name, vnr, sector, idHigh, idLow, sequence, flags, tail);
  connection.link.sendDataBytes(encoded(end));
  if (digest) connection.link.sendDataBytes(digest);
  // Under protocol A a write can complete at once, and the application then reuses its buffer.
  if (name === 'P_DATA' && connection.options.protocol === 'A') connection.link.sendDataBytes(data);
  else connection.link.sendSharedData(data);
  peerDevice.io.countSent(data.length / 512);
}

/** Sends P_DAGTAG, the position before the next write, unless the peer can compute it. */
export function sendDagtagIfNeeded(connection: Connection, dagtag: number): void {
  if (connection.io.sentDagtag === dagtag || !connection.capabilities.knowsThirdNodes) return;
  connection.io.sentDagtag = dagtag;
  connection.link.sendData({ type: 'P_DAGTAG', volume: NO_VOLUME, dagtag });
}

/** Replication towards this peer begins: it learns where the stream of writes stands. */
export function announceDagtag(connection: Connection): void {
  if (connection.link.up) sendDagtagIfNeeded(connection, connection.resource.dagtag);
}
export function forgetSentDagtag({ io }: Connection): void {
  io.sentDagtag = -1;
}

/** Before protocol 100 the configured protocol alone says how a write is acknowledged. */
export const ackFlagsOf = (protocol: 'A' | 'B' | 'C'): number =>
  protocol === 'C' ? DP.SEND_WRITE_ACK : protocol === 'B' ? DP.SEND_RECEIVE_ACK : 0;

/** Flags of a write (wire-protocol.md 8.1, 8.4). */
export function writeFlags(peerDevice: PeerDevice, request: WriteRequest, clearsBits = false): number {
  const { repl } = peerDevice.now;
  const { options, capabilities } = peerDevice.connection;
  const flags = DP.RW_SYNC | (request.fua ? DP.FUA : 0);
  const syncing = clearsBits || (repl >= ReplicationState.SyncSource && repl <= ReplicationState.PausedSyncT);
  const setsInSync = syncing && (capabilities.asksForAcks || options.protocol === 'C');
  return flags | (setsInSync ? DP.MAY_SET_IN_SYNC | DP.SEND_WRITE_ACK : ackFlagsOf(options.protocol));
}

const ZERO_CHUNK = new Uint8Array(1 << 20);

/** The write as the peer understands it. */
export function sendWrite(peerDevice: PeerDevice, request: WriteRequest, flags: number): void {
  const { connection, device } = peerDevice;
  const { sector, idHigh, idLow, bytes } = request;
  sendDagtagIfNeeded(connection, request.dagtag - request.sectors);
  connection.io.sentDagtag = request.dagtag;
  const sequence = nextSequence(peerDevice);
  if (request.operation === 'write')
    return sendDataPacket(peerDevice, 'P_DATA', sector, idHigh, idLow, sequence, flags, request.data);
  const { agreedFeatures, agreedProtocol: version } = connection;
  // Kernels wait for a digest behind P_ZEROES that they do not send themselves (wire-protocol.md 8.2).
  const zeroes =
    request.operation === 'zero-out' &&
    (agreedFeatures & FEATURE.WZEROES) !== 0 &&
    connection.options.dataIntegrityAlg === '';
  if (!zeroes && (agreedFeatures & FEATURE.TRIM) === 0) {
    if (bytes > ZERO_CHUNK.length)
      throw new RangeError('a discard longer than a packet for a peer without trim');
    const data = ZERO_CHUNK.subarray(0, bytes);
    return sendDataPacket(peerDevice, 'P_DATA', sector, idHigh, idLow, sequence, flags, data);
  }
  const kind = zeroes ? DP.ZEROES | (request.mayUnmap ? DP.DISCARD : 0) : DP.DISCARD;
  const name = zeroes ? 'P_ZEROES' : 'P_TRIM';
  const { vnr } = device;
  const end = encodeTrim(view, 0, version, name, vnr, sector, idHigh, idLow, sequence, flags | kind, bytes);
  connection.link.sendDataBytes(encoded(end));
  peerDevice.io.countSent(request.sectors);
}

/** P_OUT_OF_SYNC for a range of at most 4 GiB. */
export function sendOutOfSync(peerDevice: PeerDevice, sector: number, sectors: number): void {
  const { connection, device } = peerDevice;
  if (!connection.capabilities.pullsAhead) return;
  connection.link.sendData({ type: 'P_OUT_OF_SYNC', volume: device.vnr, sector, size: sectors * 512 });
}
