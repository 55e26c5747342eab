/** Writes, barriers and peer acks as they arrive from a peer, and the end of its connection (engine.md 10.7, 6.1). */
import { DiskState, Role } from '../../../contract/states';
import { maxDiscardSize } from '../../../wire/features';
import { DP } from '../../../wire/packets';
import {
  actsAsEstablished,
  hasBitmapOfSource,
  isOrBecomesSyncSource,
  isSyncTarget,
} from '../../facts/derived';
import { writableBacking } from '../../facts/may-write';
import { APP_WRITES } from '../../model/interval-set';
import { type PeerWrite, type ReceiveEpoch } from '../../model/io-state';
import { outOfSyncBits } from '../../model/meta-data';
import { type Connection, type Device, type PeerDevice } from '../../model/objects';
import {
  type HandlerResult,
  handleWhen,
  pauseReading,
  peerFault,
  type PeerFault,
  reconnectBecause,
} from '../../model/packet-handler';
import { type SectorRange } from '../../sector-range';
import { positionWentBack } from '../restarted-primary';
import { reconcile } from '../../reconcile/reconcile';
import { forgetSentDagtag, sendOutOfSync } from '../../send/packet-sender';
import { noteRecentWrite } from '../../send/transfer-log';
import { awaitsNewSize, handleWithNewSize } from '../../size/undecided-resize';
import { notePosition } from '../../state/peer-reports';
import { sendAck } from '../block-packets';
import { wakeConflicts } from '../conflicts';
import { flushFailed } from '../../ports';
import { flushData } from '../disk/disk-errors';
import { setOutOfSync } from '../peers';
import { dagtagReached, releaseReads } from '../reads/peer-read';
import { loseReads } from '../reads/read-request';
import { dropRequests } from '../resync/resync-answers';
import { forgetVerify } from '../verify/verify-run';
import { unackedWritesOf } from './logged-writes';
import { connectionLost } from './lost-peer-writes';
import { abandonPeerWrite, IncomingWrite, type ReceivedWrite, setUnackedBits } from './peer-write';
import { finishEpochs } from './receive-epochs';
import { reviewRetainedWrites } from './retained-writes';

function addEpoch({ io }: Connection): ReceiveEpoch {
  const epoch = { barrier: undefined, size: 0, active: 0, flushing: false, held: [], cached: [] };
  io.epochs.push(epoch);
  return epoch;
}
const openEpoch = (connection: Connection): ReceiveEpoch =>
  connection.io.epochs.at(-1) ?? addEpoch(connection);

/** The disk lacks earlier writes. With this one it would hold a state that never existed, and so would the handler's snapshot. */
const mustStayConsistent = (source: PeerDevice): boolean =>
  hasBitmapOfSource(source) && source.device.now.disk > DiskState.Inconsistent;

const handleAsSyncTarget = (source: PeerDevice): HandlerResult =>
  handleWhen(source.connection, () => !mustStayConsistent(source), pauseReading(source.connection));

/** P_DATA, P_TRIM, P_ZEROES; `data` may be a view of received bytes. */
export function receiveWrite(peerDevice: PeerDevice, packet: ReceivedWrite): HandlerResult {
  const { device, connection, io } = peerDevice;
  const { sector, sectors, operation } = packet;
  if (sectors === 0 && packet.flags & DP.FLUSH && connection.capabilities.speaks84)
    return receiveFlush(peerDevice, packet);
  const limit =
    operation === 'write' && (packet.flags & DP.WSAME) === 0
      ? 1 << 20
      : maxDiscardSize(connection.agreedFeatures);
  if (!Number.isInteger(sectors) || sectors <= 0 || sectors * 512 > limit)
    return peerFault(peerDevice, 'bad-range', `peer request: sector: ${sector}s, size: ${sectors * 512}`);
  if (sector + sectors > device.size) {
    if (awaitsNewSize(device)) return handleWithNewSize(peerDevice);
    const range = `sector: ${sector}s + size: ${sectors * 512}`;
    const text = `request from peer beyond end of local disk: capacity: ${device.size}s < ${range}`;
    return peerFault(device, 'bad-range', text);
  }
  // A Primary is demoted only when its writes are done or their peers are lost, so it has given up this connection. Third nodes may have
  // sent us newer blocks since.
  if (connection.now.peerRole === Role.Secondary)
    return reconnectBecause(connection, 'A write of a former Primary came too late');
  if (mustStayConsistent(peerDevice)) return handleAsSyncTarget(peerDevice);
  notePosition(connection, connection.lastDagtag + sectors);
  const epoch = openEpoch(connection);
  epoch.size++;
  const backing = writableBacking(device);
  if (backing === undefined) {
    connection.io.droppedWrites = true;
    sendAck(peerDevice, 'P_NEG_ACK', packet);
    dagtagReached(connection.io.dagtagWaiters, connection.lastDagtag);
    return 'ok';
  }
  const own = connection.options.allowTwoPrimaries && device.io.intervals.find(sector, sectors, APP_WRITES);
  if (own) return concurrentWrites(peerDevice, own, packet);
  if (connection.now.peerRole === Role.Unknown) backing.setPrimaryFlag();
  epoch.active++;
  io.countReceived(sectors);
  const write = new IncomingWrite(peerDevice, backing, packet, epoch);
  write.dagtag = connection.lastDagtag;
  if (connection.capabilities.knowsThirdNodes) connection.io.unacked.push(write);
  write.start();
  dagtagReached(connection.io.dagtagWaiters, connection.lastDagtag);
  return 'ok';
}
/** Before 8.4.3 a flush comes as a write without data. A barrier has preceded it if any write has completed since the last one. */
function receiveFlush(peerDevice: PeerDevice, packet: ReceivedWrite): HandlerResult {
  const { device, connection } = peerDevice;
  const epoch = openEpoch(connection);
  const backing = writableBacking(device);
  epoch.size++;
  epoch.active++;
  const finish = connection.io.scope.guard((ok: boolean): void => {
    if (!ok) sendAck(peerDevice, 'P_NEG_ACK', packet);
    else if (packet.flags & DP.SEND_WRITE_ACK) sendAck(peerDevice, 'P_WRITE_ACK', packet);
    else if (packet.flags & DP.SEND_RECEIVE_ACK) sendAck(peerDevice, 'P_RECV_ACK', packet);
    epoch.active--;
    finishEpochs(connection);
  });
  if (backing === undefined) finish(false);
  else flushData(device, backing, (error) => finish(!flushFailed(error)));
  return 'ok';
}

function concurrentWrites(peerDevice: PeerDevice, ...writes: SectorRange[]): PeerFault {
  const [local, remote] = writes.map(({ sector, sectors }) => `${sector}s +${sectors * 512}`);
  const text = `Concurrent writes detected: local=${local}, remote=${remote}`;
  return peerFault(peerDevice, 'concurrent-writes', text, 'alert');
}

/** P_DAGTAG: the position of the next write. */
export function receiveDagtag(connection: Connection, dagtag: number): void {
  if (dagtag < connection.lastDagtag) positionWentBack(connection, dagtag);
  if (dagtag === connection.lastDagtag + 1) connection.io.lastJoin = dagtag;
  notePosition(connection, dagtag);
  connection.receivedDagtag = true;
  for (const { device } of connection.peerDevices)
    device.io.recentWrites.notePosition(connection.peerNodeId, dagtag);
  dagtagReached(connection.io.dagtagWaiters, dagtag);
}

/** P_BARRIER closes the epoch that is open. */
export function receiveBarrier(connection: Connection, barrier: number): void {
  const epoch = openEpoch(connection);
  if (epoch.size === 0) return;
  epoch.barrier = barrier;
  addEpoch(connection);
  finishEpochs(connection);
}

const differsFromGoodDisk = (peer: PeerDevice): boolean =>
  actsAsEstablished(peer.now.repl) && peer.now.pdsk >= DiskState.Outdated && outOfSyncBits(peer) > 0;

/** Bits that a peer ack, a full activity log or a late P_OUT_OF_SYNC has set cause no state change that would start their resync. */
export function reconcileLateBits(device: Device): void {
  if (device.peerDevices.some(differsFromGoodDisk)) reconcile(device);
}

/** P_PEER_ACK: `mask` names the nodes that have all writes up to `dagtag`. False: there is no such write. */
export function peerAckArrived(connection: Connection, mask: number, dagtag: number): boolean {
  const { io } = connection;
  if (!io.unacked.hasUpTo((write) => write.dagtag - dagtag)) return io.droppedWrites;
  for (let write = io.unacked.first(); write && write.dagtag <= dagtag; write = io.unacked.first()) {
    io.unacked.shift();
    noteRecentWrite(write.peerDevice.device, connection.peerNodeId, write, mask);
    write.applyPeerAck(mask);
  }
  for (const device of connection.resource.devices) reconcileLateBits(device);
  return true;
}

/**
 * We begin to resync `target`, and only the peer ack will say whether it has the writes that a Primary sent us (engine.md 2.6 step 10; the
 * kernel module sets the bits for all nodes, and only while the sender is Primary).
 */
export function setUnackedBitsForTarget(target: PeerDevice): void {
  for (const write of unackedOfOthers(target)) write.setBitsFor(target);
}
const unackedOfOthers = ({ device, connection }: PeerDevice): PeerWrite[] =>
  unackedWritesOf(device).filter(({ peerDevice }) => peerDevice.connection !== connection);

/**
 * The Primary is demoted, and we are about to report that we are stable. A target that begins its resync after that asks nobody for the
 * last peer acks (flush-requests.ts), so it is told of these writes now. A disk that lost the Primary must see bits in that report,
 * or it would tell others that it equals ours.
 */
export function announceUnackedWrites(primary: Connection): void {
  for (const write of primary.io.awaitingPeerAck())
    for (const target of write.peerDevice.device.peerDevices) {
      const { repl, pdsk } = target.now;
      if (target === write.peerDevice) continue;
      const isToBegin = isOrBecomesSyncSource(repl) && !isSyncTarget(target.session.lastReplState);
      const hasLostPrimary =
        actsAsEstablished(repl) && (pdsk === DiskState.Outdated || pdsk === DiskState.Consistent);
      if (isToBegin || hasLostPrimary) write.setBitsFor(target);
      if (isToBegin) sendOutOfSync(target, write.sector, write.sectors);
    }
}

/** Our resync from `source` begins. A write that fails gets its peer ack late, and would otherwise remain on this disk alone. */
export function setUnackedBitsForSource(source: PeerDevice): void {
  for (const write of unackedOfOthers(source)) setOutOfSync(source, write);
}

/**
 * Another disk at the same position in the lost Primary's stream has the same writes. Not if that disk joined after a write that has no
 * peer ack, nor if a write has overtaken one that still waits here: that one is cancelled, and our position ends before both.
 */
function positionDescribesDisk({ io }: Connection): boolean {
  const writes = io.unacked.all();
  const hasOvertaken = (write: PeerWrite, index: number): boolean =>
    !write.isWaiting && writes[index - 1]?.isWaiting === true;
  return (writes[0]?.dagtag ?? Infinity) >= io.lastJoin && !writes.some(hasOvertaken);
}

/** Steps 5 and 7-9 of engine.md 6.1: the streams are gone. */
export function drainConnection(connection: Connection, done: () => void): void {
  const { io, resource } = connection;
  io.scope = io.scope.renewed();
  if (!positionDescribesDisk(connection)) connection.lostPrimary?.inSync.clear();
  if (io.activeDiskIo > 0) setUnackedBits(connection);
  for (const peerDevice of connection.peerDevices) {
    dropRequests(peerDevice);
    forgetVerify(peerDevice);
    peerDevice.io.resetTrafficCounters();
  }
  // Writes that waited for an earlier epoch were never acknowledged, so they are cancelled.
  for (const epoch of io.epochs.splice(0)) for (const write of epoch.held.splice(0)) write.cancel();
  for (const read of io.dagtagWaiters.splice(0)) read.begin();
  releaseReads(resource, (reader) => reader.connection === connection);
  // Requests that wait for an overlapping one are cancelled: that may be a write which itself waits for this connection to end.
  for (const { device } of connection.peerDevices) wakeConflicts(device);
  io.whenDiskIsIdle(resource.scheduler, () => {
    windUp(connection);
    done();
  });
}

function windUp(connection: Connection): void {
  const { io } = connection;
  connectionLost(connection);
  reviewRetainedWrites(connection.resource);
  loseReads(connection);
  const unacked = io.unacked.all();
  io.unacked.clear();
  for (const write of unacked) abandonPeerWrite(write);
  io.droppedWrites = false;
  io.lastJoin = 0;
  forgetSentDagtag(connection);
  connection.receivedDagtag = false;
  for (const peerDevice of connection.peerDevices) {
    if (unacked.length > 0) peerDevice.device.backing?.bitmap.keepProvisional();
    peerDevice.device.io.recentWrites.forget(connection.peerNodeId);
    peerDevice.io.countPending(-peerDevice.io.repliesOut.size);
    for (const read of peerDevice.io.repliesOut.takeAll()) read.release();
  }
}
