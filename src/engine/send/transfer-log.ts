/**
 * The transfer log of a resource: its writes in order, epochs and their barriers, and the peer acks that follow when
 * writes are done everywhere (engine.md 10.3-10.6).
 */
import { ReplicationState, Role } from '../../contract/states';
import { type Superblock09 } from '../../metadata/superblock-09';
import { isConnected } from '../facts/derived';
import { type ResourceIo } from '../model/io-state';
import { type Connection, type Device, type PeerDevice, type Resource } from '../model/objects';
import { type PartialWrite } from '../model/recent-writes';
import { MovableTimer } from '../model/waiters';
import { type WriteRequest } from '../model/write-request';
import { bitOf } from '../node-mask';
import { announceDagtag, sendBarrier, sendPeerAck } from './packet-sender';

/** Milliseconds that a barrier waits for a write that it can be sent with. */
const BARRIER_DELAY = 2;

export function appendToLog(resource: Resource, request: WriteRequest): void {
  const { io } = resource;
  resource.dagtag += request.sectors;
  request.dagtag = resource.dagtag;
  request.epoch = io.epoch;
  io.writes.add(request);
  if (io.logTail) io.logTail.next = request;
  else io.logHead = request;
  io.logTail = request;
  io.logLength++;
  io.epochWrites++;
  io.sinceFlush++;
}
/** Our position in the write stream continues from where it was when this disk was last used. */
export function adoptDagtag(resource: Resource, { peers }: Superblock09): void {
  const newest = Math.max(...peers.map(({ bitmapDagtag }) => Number(bitmapDagtag)));
  if (newest > resource.dagtag) skipTo(resource, newest);
}

/**
 * A peer's disk begins to get our writes, and may lack earlier ones that still await their peer ack. We skip one dagtag to announce that:
 * if we are lost, the other disks then know that an equal dagtag does not prove equal data (handshake/lost-primary.ts).
 */
export function markJoin(resource: Resource): void {
  if (!resource.isPrimary || resource.connections.length < 2) return;
  skipTo(resource, resource.dagtag);
  skipTo(resource, resource.dagtag + 1);
}

function skipTo(resource: Resource, dagtag: number): void {
  resource.dagtag = dagtag;
  if (!resource.isPrimary) return;
  // Our resync requests name this position, and there may be no later write to tell it to the peers.
  for (const connection of resource.connections)
    if (connection.peerDevices.some(({ now }) => now.repl >= ReplicationState.Established))
      announceDagtag(connection);
}

/** Writes from now on belong to another epoch; peers that got writes of the old one get its barrier. */
export function startNewEpoch(resource: Resource): void {
  advanceEpoch(resource.io);
  sendPendingBarriers(resource);
}
/**
 * The same, but the barrier may be sent together with the next write, which saves a packet and a wake-up when an application writes one
 * block after the other. Without a next write a timer sends it.
 */
export function startNewEpochSoon(resource: Resource): void {
  const { io } = resource;
  if (io.epochWrites === 0) return;
  advanceEpoch(io);
  if (resource.connections.every((connection) => connection.io.sentWrites.openEpochWrites === 0)) return;
  (io.barrierTimer ??= new MovableTimer(resource, sendPendingBarriers)).set(BARRIER_DELAY);
}
function advanceEpoch(io: ResourceIo): void {
  if (io.epochWrites === 0) return;
  io.epoch = (io.epoch + 1) >>> 0;
  io.epochWrites = 0;
}
/** Sends the barriers of epochs that have ended. */
export function sendPendingBarriers(resource: Resource): void {
  for (const connection of resource.connections) closeEpochBefore(connection, resource.io.epoch);
}

/** Sends the barrier of the writes sent since the last one, unless they are of this epoch: epochs never mix between barriers. */
export function closeEpochBefore(connection: Connection, epoch: number): void {
  const { io } = connection;
  if (io.sentWrites.openEpochWrites === 0 || io.sentWrites.isOpen(epoch)) return;
  io.sentWrites.closeEpoch();
  if (!isConnected(connection)) return;
  io.barrierSentAt = connection.resource.time;
  sendBarrier(connection, io.sentWrites.openEpoch);
}

/** Peers flush at barriers, so a flush first sends the barriers of completed writes. */
export function sendBarriersForFlush(resource: Resource): void {
  const { io } = resource;
  io.flushesEach = io.sinceFlush === 1;
  io.sinceFlush = 0;
  sendPendingBarriers(resource);
}
/** The application has been flushing after each write, so the barrier that the next flush will wait for is sent with the data. */
export const precedesFlush = ({ io }: Resource): boolean => io.sinceFlush === 1 && io.flushesEach;

// --- the end of requests, in order of the log

/** Takes finished requests off the head of the log. `finish` handles their bits and extents (complete-write.ts). */
export function retireRequests(resource: Resource, finish: (request: WriteRequest) => void): void {
  const { io } = resource;
  for (let request = io.logHead; request?.completed && request.barrierMask === 0; request = io.logHead) {
    io.logHead = request.next;
    if (io.logHead === undefined) io.logTail = undefined;
    request.next = undefined;
    io.logLength--;
    io.writes.remove(request);
    finish(request);
  }
}

// --- peer acks

/** Queues the peer ack of a write that is done. Acks of writes that the same nodes have are joined. */
export function notePeerAck(request: WriteRequest): void {
  const { resource } = request.device;
  const { io } = resource;
  if (request.sentMask === 0) return;
  const mask = request.okMask | (request.localOk ? bitOf(resource.nodeId) : 0);
  noteRecentWrite(request.device, resource.nodeId, request, mask);
  if (io.ackSectors > 0 && (io.ackMask !== mask || io.ackSentTo !== request.sentMask)) flushPeerAck(resource);
  io.ackMask = mask;
  io.ackSentTo = request.sentMask;
  io.ackDagtag = request.dagtag;
  io.ackSectors += request.sectors;
  if (io.ackSectors >= resource.options.peerAckWindow) flushPeerAck(resource);
  else (io.ackTimer ??= new MovableTimer(resource, flushPeerAck)).set(resource.options.peerAckDelay);
}

/** The connection is lost, and the peer has forgotten its writes. */
export function forgetSentTo({ resource: { io }, peerNodeId }: Connection, areRetained: boolean): void {
  io.ackSentTo &= ~bitOf(peerNodeId);
  for (let request = io.logHead; request; request = request.next)
    request.noteDisconnected(bitOf(peerNodeId), areRetained);
}

export function flushPeerAck(resource: Resource): void {
  const { io } = resource;
  io.ackTimer?.cancel();
  if (io.ackSectors === 0) return;
  io.ackSectors = 0;
  for (const connection of resource.connections) {
    const hasWrite = (io.ackSentTo & io.ackMask & bitOf(connection.peerNodeId)) !== 0;
    // A peer that lost the connection since then has forgotten the write.
    if (hasWrite && connection.capabilities.knowsThirdNodes && isConnected(connection))
      sendPeerAck(connection, io.ackMask, io.ackDagtag);
  }
}

/** Records that only the nodes of `mask` have this write of `writer`. With two nodes there are no third-node reports to check against it. */
export function noteRecentWrite(
  device: Device,
  writer: number,
  { sector, sectors, dagtag }: Omit<PartialWrite, 'mask'>,
  mask: number,
): void {
  const { peerDevices, resource, io } = device;
  if (peerDevices.length < 2) return;
  const lacks = peerDevices.some(
    ({ peerNodeId }) => peerNodeId !== writer && (mask & bitOf(peerNodeId)) === 0,
  );
  if (lacks && (mask & bitOf(resource.nodeId)) !== 0)
    io.recentWrites.note(writer, { sector, sectors, dagtag, mask });
}

/** A Primary's P_OUT_OF_SYNC: a third node's earlier report that the Primary is in sync there is out of date. */
export function noteWriteWithoutUs(
  { device, connection, peerNodeId }: PeerDevice,
  sector: number,
  sectors: number,
): void {
  if (device.peerDevices.length > 1 && connection.now.peerRole === Role.Primary)
    device.io.recentWrites.announce(peerNodeId, { sector, sectors });
}
