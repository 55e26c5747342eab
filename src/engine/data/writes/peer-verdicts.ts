/** Handles a peer's acknowledgements of writes and barriers (engine.md 10.4). */
import { DiskState } from '../../../contract/states';
import { type Connection, type PeerDevice } from '../../model/objects';
import { type WriteRequest } from '../../model/write-request';
import { bitOf } from '../../node-mask';
import { noteRefusedWrite } from '../../uuid/note-node-data';
import { setOutOfSync } from '../peers';
import { lookAtFlushes } from './app-flush';
import { completeConfirmed, settle } from './complete-write';
import { noteConfirmation } from './confirm-uuid';
import { peerLostWrite } from './retained-data';

/** `received`: protocol B; `written`: protocol C; `in-sync`: written, and the bits may be cleared; `failed`: P_NEG_ACK. */
export type PeerVerdict = 'received' | 'written' | 'in-sync' | 'failed';

export function peerAnswered(peerDevice: PeerDevice, request: WriteRequest, verdict: PeerVerdict): void {
  const { connection } = peerDevice;
  const bit = bitOf(connection.peerNodeId);
  if (request.stopAwaitingAck(bit)) {
    connection.io.sentWrites.noteAcked(request);
    peerDevice.io.countPending(-1);
  }
  if (verdict === 'failed') {
    if ((request.okMask & bit) !== 0) peerLostWrite(connection, request);
    request.doubt(bit);
    if (request.dagtag > peerDevice.session.attachedAt) noteRefusedWrite(peerDevice, request);
    setOutOfSync(peerDevice, request);
  } else request.noteTaken(bit, peerDevice.now.pdsk === DiskState.UpToDate, verdict === 'in-sync');
  settle(request);
}

/** The peer has made the epoch durable. Returns the text of a protocol error, if there is one. */
export function barrierAcked(connection: Connection, barrier: number, setSize: number): string | undefined {
  const { io } = connection;
  const oldest = io.sentWrites.first();
  if (oldest === undefined) return `BAD! BarrierAck #${barrier} received, but no epoch in tl!?`;
  const expected = oldest.epoch;
  if (expected !== barrier || io.sentWrites.isOpen(barrier))
    return `BAD! BarrierAck #${barrier} received, expected #${expected}!`;
  const writes: WriteRequest[] = [];
  for (let next = io.sentWrites.first(); next?.epoch === barrier; next = io.sentWrites.first()) {
    writes.push(next);
    io.sentWrites.confirm(next);
  }
  if (connection.options.onCongestion !== 'block') io.confirmedAt = connection.resource.time;
  if (writes.length !== setSize)
    return `BAD! BarrierAck #${barrier} received with n_writes=${setSize}, expected n_writes=${writes.length}!`;
  for (const request of writes) stableOnPeer(connection, request);
  noteConfirmation(connection, barrier);
  completeConfirmed(connection.resource);
  return undefined;
}
/** A part of the open epoch is durable on the peer (P_CONFIRM_STABLE). */
export function stableConfirmed(
  connection: Connection,
  oldest: WriteRequest | undefined,
  youngest: WriteRequest | undefined,
  setSize: number,
): boolean {
  const { io } = connection;
  if (oldest === undefined || youngest === undefined || io.sentWrites.first() !== oldest) return false;
  const sent = io.sentWrites.all();
  const count = sent.indexOf(youngest) + 1;
  if (count !== setSize) return false;
  for (const request of sent.slice(0, count)) {
    io.sentWrites.confirm(request);
    stableOnPeer(connection, request);
  }
  lookAtFlushes(connection.resource);
  return true;
}
/** The write is on the peer's stable storage. */
export function stableOnPeer(connection: Connection, request: WriteRequest): void {
  const bit = bitOf(connection.peerNodeId);
  request.noteDurable(bit);
  const awaited = request.pendingMask & bit ? request.device.peerDeviceOf(connection.peerNodeId) : undefined;
  if (awaited) peerAnswered(awaited, request, 'written');
  else settle(request);
}
