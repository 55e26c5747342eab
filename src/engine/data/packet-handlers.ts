/** Handlers of the packets of the data path, for the receiver's table (model/packet-handler.ts). */
import {
  BlockHead,
  DATA_HEAD_BYTES,
  DataHead,
  readAckedDagtag,
  readAckMask,
  readBarrier,
  readBlockHead,
  readDataHead,
  readSetSize,
} from '../../wire/decode-hot';
import { LIMIT } from '../../wire/features';
import { type PacketName } from '../../wire/packet-table';
import { COPY, DP, ID_SYNCER_HALF, OV_RESULT, OV_RESULT_ID } from '../../wire/packets';
import { type PeerDevice } from '../model/objects';
import {
  type ConnectionHandler,
  type HandlerResult,
  onConnection,
  onVolume,
  type PeerFault,
  peerFault,
  type VolumeHandler,
} from '../model/packet-handler';
import { type ResyncRequest } from '../model/resync-run';
import { NO_DATA } from '../model/write-request';
import { peersInSync } from '../out-of-sync/peers-in-sync';
import { setBitsByPeer } from '../out-of-sync/set-bits';
import { ackFlagsOf, integrityDigest } from '../send/packet-sender';
import { type BlockFields, sendAck, SYNCER_ID } from './block-packets';
import { setOutOfSync } from './peers';
import { readAnswered } from './reads/ask-peer';
import { type ReadPurpose, serveNextData, serveRead } from './reads/peer-read';
import { readRefused } from './reads/read-request';
import { receiveBitmapPiece } from './resync/bitmap-exchange';
import {
  findRequest,
  resyncBlockBad,
  resyncBlockCancelled,
  resyncBlockEqual,
  resyncBlockFailed,
  resyncDataArrived,
  resyncZerosArrived,
} from './resync/resync-answers';
import { resyncAcked } from './resync/resync-source';
import { scheduleTick } from './resync/resync-target';
import { knowsHoles, MOST_HOLE_BLOCKS } from './resync/source-holes';
import { verifyRequestsOf } from './verify/verify-requests';
import { verifyResult, verifySourceOf } from './verify/verify-run';
import { type VerifyResult } from './verify/verify-tally';
import { flushAcked, flushForwarded, flushRequested } from './writes/flush-requests';
import { barrierAcked, peerAnswered, type PeerVerdict, stableConfirmed } from './writes/peer-verdicts';
import {
  peerAckArrived,
  receiveBarrier,
  receiveDagtag,
  receiveWrite,
  reconcileLateBits,
} from './writes/receive-writes';
import { noteWriteWithoutUs } from '../send/transfer-log';
import { awaitsNewSize, handleWithNewSize } from '../size/undecided-resize';
import { noteFoundEqual } from '../uuid/copy-record';
import { noteDamaged } from './reads/read-errors';
import { noteOperatorChooses } from '../model/connect-options';
import { noteDisputed } from './verify/note-disputed';

const unknownRequest = (on: PeerDevice, text: string): PeerFault => peerFault(on, 'unknown-request', text);

type VolumeRow = readonly [PacketName, VolumeHandler];
const badNumber = (on: PeerDevice, name: PacketName): PeerFault =>
  peerFault(on, 'malformed', `error receiving ${name}: bad sector`);
const badRange = (on: PeerDevice, { sector, size }: BlockFields): PeerFault =>
  peerFault(on, 'bad-range', `peer request: sector: ${sector}s, size: ${size}`);

// --- data with a digest before it

/** The data without their digest, or a fault if the digest is wrong or missing. `sector` is for the log; a read has none. */
function checkedData(peerDevice: PeerDevice, tail: Uint8Array, sector?: number): Uint8Array | PeerFault {
  const hash = integrityDigest(peerDevice.connection, peerDevice.connection.link.peerIntegrityAlg);
  if (hash === undefined) return tail;
  const data = tail.subarray(hash.size);
  if (tail.length < hash.size) return peerFault(peerDevice, 'malformed', 'Invalid data reply size');
  const own = hash.digest(data);
  if (own.every((byte, i) => byte === tail[i])) return data;
  const detail = sector === undefined ? '. Broken NICs?' : `: ${sector}s +${data.length}`;
  return peerFault(peerDevice, 'wrong-digest', `Digest integrity check FAILED${detail}`);
}
const isFault = (data: Uint8Array | PeerFault): data is PeerFault => !(data instanceof Uint8Array);

const head = new DataHead();
/** The hot packet: decoded by hand. */
const handleData: VolumeRow = [
  'P_DATA',
  (peerDevice, reader) => {
    readDataHead(reader.view, reader.payloadAt, head);
    const { sector, idHigh, idLow } = head;
    const { capabilities, options } = peerDevice.connection;
    const flags = capabilities.asksForAcks ? head.flags : head.flags | ackFlagsOf(options.protocol);
    if (!(sector >= 0)) return badNumber(peerDevice, 'P_DATA');
    const data = checkedData(peerDevice, reader.payload(DATA_HEAD_BYTES), sector);
    if (isFault(data)) return data;
    const sectors = data.length / 512;
    return receiveWrite(peerDevice, { operation: 'write', sector, sectors, data, idHigh, idLow, flags });
  },
];
const handleTrim = onVolume('P_TRIM', (peerDevice, packet) =>
  receiveWrite(peerDevice, { ...packet, operation: 'discard', sectors: packet.size / 512, data: NO_DATA }),
);
const handleZeroes = onVolume('P_ZEROES', (peerDevice, packet) =>
  receiveWrite(peerDevice, { ...packet, operation: 'zero-out', sectors: packet.size / 512, data: NO_DATA }),
);

/** One block repeated over a range. We announce that we cannot do that, but DRBD 8.4 forgets it when its disk options change. */
const handleWriteSame = onVolume('P_WSAME', (peerDevice, packet) => {
  const { sector, size } = packet;
  const block = checkedData(peerDevice, packet.data, sector);
  if (isFault(block)) return block;
  if (size > LIMIT.MAX_DISCARD || size % block.length !== 0) return badRange(peerDevice, packet);
  const range = { ...packet, sectors: size / 512, flags: packet.flags | DP.WSAME };
  if (block.every((byte) => byte === 0))
    return receiveWrite(peerDevice, { ...range, operation: 'zero-out', data: NO_DATA });
  const data = new Uint8Array(size);
  for (let at = 0; at < size; at += block.length) data.set(block, at);
  return receiveWrite(peerDevice, { ...range, operation: 'write', data });
});

const unknownRead = (on: PeerDevice, sector: number): PeerFault =>
  unknownRequest(on, `failed to find request, sector ${sector}s`);

const handleDataReply = onVolume('P_DATA_REPLY', (peerDevice, packet) => {
  const data = checkedData(peerDevice, packet.data);
  if (isFault(data)) return data;
  return readAnswered(peerDevice, packet, data) ? 'ok' : unknownRead(peerDevice, packet.sector);
});

// --- requests of the peer

interface RequestFields extends BlockFields {
  readonly dagtag?: number;
  readonly dagtagNodeId?: number;
  readonly digest?: Uint8Array;
}
function serve(peerDevice: PeerDevice, packet: RequestFields, purpose: ReadPurpose, thin = false) {
  const { sector, size, idHigh, idLow, dagtag = 0, dagtagNodeId = 0 } = packet;
  const { device } = peerDevice;
  const most = thin && knowsHoles(peerDevice) ? MOST_HOLE_BLOCKS * 4096 : 1 << 20;
  const digest = packet.digest?.slice();
  const block = { purpose, sector, sectors: size / 512, idHigh, idLow, dagtag, dagtagNodeId, digest, thin };
  const isValid = size > 0 && size % 512 === 0 && size <= most;
  if (!isValid) return badRange(peerDevice, packet);
  const isBeyond = sector + block.sectors > device.size;
  if (!isBeyond) return serveRead(peerDevice, block);
  if (!awaitsNewSize(device)) return badRange(peerDevice, packet);
  // A sync target asks again.
  return purpose === 'resync' ? sendAck(peerDevice, 'P_RS_CANCEL', block) : handleWithNewSize(peerDevice);
}
const handleCopyRequest = onVolume('P_COPY_REQUEST', (peerDevice, packet) => {
  if (packet.wanted === COPY.AS_IT_IS) return serve(peerDevice, packet, 'scrub');
  if (packet.wanted !== COPY.NEXT_DATA)
    return serve(peerDevice, packet, packet.wanted === COPY.TARGET_DATA ? 'target-copy' : 'copy');
  return serveNextData(peerDevice, { ...packet, sectors: 1 });
});

// --- answers to our requests

const unexpected = (peerDevice: PeerDevice, { sector, size }: BlockFields): PeerFault =>
  unknownRequest(peerDevice, `Unexpected resync reply at ${sector}+${size / 512}`);

function resyncReply(from: PeerDevice, reply: BlockFields, act: (request: ResyncRequest) => void) {
  const request = findRequest(from, reply);
  return request === undefined ? unexpected(from, reply) : void act(request);
}
const handleResyncData = onVolume('P_RS_DATA_REPLY', (peerDevice, packet) => {
  const { sector, idHigh, idLow } = packet;
  const data = checkedData(peerDevice, packet.data, sector);
  if (isFault(data)) return data;
  const reply = { sector, size: data.length, idHigh, idLow };
  return resyncReply(peerDevice, reply, (request) => resyncDataArrived(request, data));
});

/** Without `digest`, the peer has refused the request. */
function verifyReply(peerDevice: PeerDevice, reply: BlockFields, digest?: Uint8Array): HandlerResult {
  const block = verifyRequestsOf(peerDevice).find(reply);
  if (block === undefined) return unexpected(peerDevice, reply);
  const run = verifySourceOf(peerDevice);
  if (block === 'abandoned' || run === undefined) return 'ok';
  if (digest === undefined) run.refused(block);
  else run.digestArrived(block, digest.slice());
  return 'ok';
}
const resyncAnswer = (
  name: 'P_RS_IS_IN_SYNC' | 'P_NEG_RS_DREPLY' | 'P_RS_CANCEL' | 'P_RS_CANCEL_AHEAD' | 'P_RS_BAD_BLOCK',
  act: (request: ResyncRequest) => void,
): VolumeRow =>
  onVolume(name, (peerDevice, packet) => {
    const request = findRequest(peerDevice, packet);
    if (request !== undefined) return void act(request);
    return readRefused(peerDevice, packet) ? 'ok' : verifyReply(peerDevice, packet);
  });
const verifyDigest = (name: 'P_OV_REPLY' | 'P_OV_DAGTAG_REPLY'): VolumeRow =>
  onVolume(name, (peerDevice, packet) =>
    readAnswered(peerDevice, packet, packet.digest) ? 'ok' : verifyReply(peerDevice, packet, packet.digest),
  );
const verdictOf = (result: number, different: number, same: number): VerifyResult =>
  result === different ? 'different' : result === same ? 'same' : 'skip';

// --- acknowledgements

function writeAck(peerDevice: PeerDevice, packet: BlockFields, verdict: PeerVerdict): HandlerResult {
  const { sector, size, idHigh, idLow } = packet;
  const request = peerDevice.resource.io.writes.find(idHigh, idLow);
  if (request?.device === peerDevice.device && request.sector === sector)
    peerAnswered(peerDevice, request, verdict);
  else if (verdict === 'failed') setOutOfSync(peerDevice, { sector, sectors: size / 512 });
  else return unknownRequest(peerDevice, `failed to find request 0x${idLow.toString(16)}, sector ${sector}s`);
  return 'ok';
}
const ack = new BlockHead();
/** Hot packets: decoded by hand. */
const writeAckRow = (name: PacketName, verdict: PeerVerdict): VolumeRow => [
  name,
  (peerDevice, reader) => {
    readBlockHead(reader.view, reader.payloadAt, ack);
    return ack.sector >= 0 ? writeAck(peerDevice, ack, verdict) : badNumber(peerDevice, name);
  },
];
const isSyncer = ({ idHigh, idLow }: BlockFields): boolean =>
  idHigh === ID_SYNCER_HALF && idLow === ID_SYNCER_HALF;
const resyncAck = (peerDevice: PeerDevice, packet: BlockFields, ok: boolean): HandlerResult =>
  resyncAcked(peerDevice, packet.sector, packet.size, ok) ? 'ok' : unexpected(peerDevice, packet);
const sendsIds = ({ connection }: PeerDevice): boolean => connection.capabilities.hasBlockIds;

const readRefusal = (name: 'P_NEG_DREPLY' | 'P_BAD_BLOCK'): VolumeRow =>
  onVolume(name, (peerDevice, packet) =>
    readRefused(peerDevice, packet, name === 'P_BAD_BLOCK') ? 'ok' : unknownRead(peerDevice, packet.sector),
  );

/** Packets that name a volume. */
export const dataVolumeHandlers: ReadonlyMap<PacketName, VolumeHandler> = new Map([
  handleData,
  handleTrim,
  handleZeroes,
  handleWriteSame,
  handleDataReply,
  handleCopyRequest,
  onVolume('P_DATA_REQUEST', (peerDevice, packet) => serve(peerDevice, packet, 'application')),
  onVolume('P_RS_DATA_REQUEST', (peerDevice, packet) => serve(peerDevice, packet, 'resync')),
  onVolume('P_RS_DAGTAG_REQ', (peerDevice, packet) => serve(peerDevice, packet, 'resync')),
  onVolume('P_RS_THIN_REQ', (peerDevice, packet) => serve(peerDevice, packet, 'resync', true)),
  onVolume('P_RS_THIN_DAGTAG_REQ', (peerDevice, packet) => serve(peerDevice, packet, 'resync', true)),
  onVolume('P_CSUM_RS_REQUEST', (peerDevice, packet) => serve(peerDevice, packet, 'resync')),
  onVolume('P_RS_CSUM_DAGTAG_REQ', (peerDevice, packet) => serve(peerDevice, packet, 'resync')),
  onVolume('P_OV_REQUEST', (peerDevice, packet) => serve(peerDevice, packet, 'verify')),
  onVolume('P_OV_DAGTAG_REQ', (peerDevice, packet) => serve(peerDevice, packet, 'verify')),
  writeAckRow('P_RECV_ACK', 'received'),
  writeAckRow('P_WRITE_ACK', 'written'),
  writeAckRow('P_WRITE_ACK_IN_SYNC', 'in-sync'),
  onVolume('P_RS_WRITE_ACK', (peerDevice, packet) =>
    sendsIds(peerDevice) || isSyncer(packet)
      ? resyncAck(peerDevice, packet, true)
      : writeAck(peerDevice, packet, 'in-sync'),
  ),
  onVolume('P_NEG_ACK', (peerDevice, packet) =>
    !sendsIds(peerDevice) && isSyncer(packet)
      ? resyncAck(peerDevice, packet, false)
      : writeAck(peerDevice, packet, 'failed'),
  ),
  onVolume('P_RS_NEG_ACK', (peerDevice, packet) => resyncAck(peerDevice, packet, false)),
  readRefusal('P_NEG_DREPLY'),
  readRefusal('P_BAD_BLOCK'),
  handleResyncData,
  onVolume('P_RS_DEALLOCATED', (peerDevice, { sector, size }) =>
    resyncReply(peerDevice, { sector, size, ...SYNCER_ID }, (request) => resyncZerosArrived(request, 0)),
  ),
  onVolume('P_RS_DEALLOCATED_ID', (peerDevice, packet) =>
    resyncReply(peerDevice, packet, (request) => resyncZerosArrived(request, packet.sequence)),
  ),
  resyncAnswer('P_RS_IS_IN_SYNC', resyncBlockEqual),
  resyncAnswer('P_NEG_RS_DREPLY', resyncBlockFailed),
  resyncAnswer('P_RS_BAD_BLOCK', resyncBlockBad),
  resyncAnswer('P_RS_CANCEL', resyncBlockCancelled),
  resyncAnswer('P_RS_CANCEL_AHEAD', resyncBlockCancelled),
  verifyDigest('P_OV_REPLY'),
  verifyDigest('P_OV_DAGTAG_REPLY'),
  onVolume('P_OV_RESULT', (peerDevice, { sector, size, idLow }) =>
    verifyResult(peerDevice, sector, size, verdictOf(idLow, OV_RESULT_ID.OUT_OF_SYNC, OV_RESULT_ID.IN_SYNC)),
  ),
  onVolume('P_OV_RESULT_ID', (peerDevice, { sector, size, result }) => {
    const verdict = verdictOf(result, OV_RESULT.OUT_OF_SYNC, OV_RESULT.IN_SYNC);
    return verifyResult(peerDevice, sector, size, result === OV_RESULT.CLOSER ? 'closer' : verdict);
  }),
  onVolume('P_BITMAP', receiveBitmapPiece),
  onVolume('P_COMPRESSED_BITMAP', receiveBitmapPiece),
  onVolume('P_OUT_OF_SYNC', (peerDevice, { sector, size }) => {
    noteWriteWithoutUs(peerDevice, sector, size / 512);
    setBitsByPeer(peerDevice, sector, size / 512);
    reconcileLateBits(peerDevice.device);
  }),
  onVolume('P_SCRUB_NOTE', ({ resource, device, session }, { note }) => {
    session.scrubNotes++;
    resource.host.settings.onScrubNote?.(resource.name, device.vnr, note.slice());
  }),
  onVolume('P_FOUND_EQUAL', ({ device }, range) => noteFoundEqual(device, range)),
  onVolume('P_FOUND_DAMAGED', ({ device }, { sector, sectors }) => noteDamaged(device, { sector, sectors })),
  onVolume('P_FOUND_DISPUTED', ({ device }, { sector, sectors }) =>
    noteDisputed(device, { sector, sectors }),
  ),
  onVolume('P_PEERS_IN_SYNC', (peerDevice, { mask, sector, size, asOf }) => {
    peersInSync(peerDevice, mask, { sector, sectors: size / 512 }, asOf);
  }),
]);

/** Packets of the whole connection. The first three arrive every few writes, so they are decoded by hand. */
export const dataConnectionHandlers: ReadonlyMap<PacketName, ConnectionHandler> = new Map([
  [
    'P_BARRIER',
    (connection, { view, payloadAt }) => {
      receiveBarrier(connection, readBarrier(view, payloadAt));
      return 'ok';
    },
  ],
  [
    'P_BARRIER_ACK',
    (connection, { view, payloadAt }) => {
      const wrong = barrierAcked(connection, readBarrier(view, payloadAt), readSetSize(view, payloadAt));
      return wrong === undefined ? 'ok' : peerFault(connection, 'wrong-confirmation', wrong);
    },
  ],
  [
    'P_PEER_ACK',
    (connection, { view, payloadAt }) => {
      const dagtag = readAckedDagtag(view, payloadAt);
      return dagtag >= 0 && peerAckArrived(connection, readAckMask(view, payloadAt), dagtag)
        ? 'ok'
        : peerFault(connection, 'wrong-confirmation', `peer request with dagtag ${dagtag} not found`);
    },
  ],
  onConnection('P_CONFIRM_STABLE', (connection, packet) => {
    const { writes } = connection.resource.io;
    const oldest = writes.find(packet.oldestHigh, packet.oldestLow);
    const youngest = writes.find(packet.youngestHigh, packet.youngestLow);
    if (stableConfirmed(connection, oldest, youngest, packet.setSize)) return 'ok';
    const text = `BAD! ConfirmedStable received with n_writes=${packet.setSize}, no such writes!`;
    return peerFault(connection, 'wrong-confirmation', text);
  }),
  onConnection('P_DAGTAG', (connection, { dagtag }) => void receiveDagtag(connection, dagtag)),
  onConnection('P_FLUSH_REQUESTS', (from, { flushSequence }) => void flushRequested(from, flushSequence)),
  onConnection('P_FLUSH_FORWARD', (connection, { flushSequence, initiatorNodeId }) => {
    flushForwarded(connection, flushSequence, initiatorNodeId);
  }),
  onConnection('P_FLUSH_REQUESTS_ACK', (connection, { flushSequence, primaryNodeId }) => {
    for (const run of flushAcked(connection, flushSequence, primaryNodeId)) scheduleTick(run, 0);
  }),
  onConnection('P_OPERATOR_CHOOSES', (connection) => {
    noteOperatorChooses(connection, true);
    return 'ok';
  }),
  onConnection('P_UNPLUG_REMOTE', () => 'ok'),
]);
