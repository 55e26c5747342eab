/**
 * The flush before the end of a resync (engine.md 12.5, wire-protocol.md 10.7, protocol 123 and later). The sync target must learn of every
 * write that a Primary began before the resync, including those that only a third node can report. So it asks the Primaries; each replies,
 * and has its peers reply, once all its earlier writes have left the transfer log.
 */
import { DiskState, ReplicationState, Role } from '../../../contract/states';
import { NO_VOLUME } from '../../../wire/features';
import { UUID_FLAG } from '../../../wire/uuids110';
import { awaitsFlush, gainsPrimary, isConnected, isSyncTarget, peerSays } from '../../facts/derived';
import { becomes } from '../../facts/transitions';
import { type FlushRequest, type PeerRead } from '../../model/io-state';
import { type Connection, type Resource } from '../../model/objects';
import { type TargetRun, targetRunOf } from '../../model/resync-run';
import { type DeviceChange, type PeerDeviceChange, type StateChange } from '../../model/state-change';
import { bitOf } from '../../node-mask';
import { flushPeerAck, startNewEpoch } from '../../send/transfer-log';
import { becomesUpToDate, bitsOf, namesAsPrimary } from '../peers';

const takesPart = (connection: Connection): boolean =>
  isConnected(connection) && connection.capabilities.flushesRequests;
const isPrimaryToAsk = (connection: Connection): boolean =>
  takesPart(connection) && (connection.now.peerRole === Role.Primary || isPrimaryOfSource(connection));

/** The node is demoted, but a source still names it as its Primary: the peer acks of its last writes may be on their way. */
const isPrimaryOfSource = ({ resource, peerNodeId }: Connection): boolean =>
  resource.devices.some(({ peerDevices }) =>
    peerDevices.some(
      (source) =>
        isSyncTarget(source.now.repl) &&
        !peerSays(source, UUID_FLAG.STABLE) &&
        namesAsPrimary(source, peerNodeId),
    ),
  );

// --- the target of a resync

/** Sends P_FLUSH_REQUESTS when a resync begins or meets a new Primary, and stops waiting for lost peers (engine.md 2.7 step 6). */
export function followFlushes({ resource, devices }: StateChange): void {
  cancelLost(resource);
  if (devices.some((node) => beginsResync(node) || meetsNewPrimary(node) || node.peers.some(isRaisedSource)))
    askPrimaries(resource);
}

/** A resync counts once every connected peer sends us its writes. */
const beginsResync = ({ peers }: DeviceChange): boolean =>
  peers.some((source) =>
    becomes(
      (side) =>
        isSyncTarget(source[side].repl) &&
        peers.every((one) => one[side].peerReplication || one[side].repl === ReplicationState.Off),
    ),
  );

/** A sync source becomes UpToDate. We awaited no flush ack from it, although the Primary may already have written to it. */
const isRaisedSource = (peer: PeerDeviceChange): boolean =>
  isSyncTarget(peer.new.repl) && becomesUpToDate(peer);

/**
 * A Primary that has just connected has writes in flight that only our source gets. One that was just promoted, and waits to resync us, may
 * not know yet that we are Inconsistent, and so sends us none.
 */
const meetsNewPrimary = ({ peers }: DeviceChange): boolean =>
  peers.some((peer) => isSyncTarget(peer.old.repl) || peer.new.repl === ReplicationState.PausedSyncT) &&
  peers.some(
    ({ link, new: { repl } }) =>
      gainsPrimary(link) && (link.old.peerRole === Role.Unknown || repl === ReplicationState.PausedSyncT),
  );

/** A Primary forwards the request only to the nodes connected at that moment, so the request is repeated at growing intervals. */
const FIRST_REPEAT_MILLISECONDS = 2000;

function askPrimaries(resource: Resource, patience = FIRST_REPEAT_MILLISECONDS): void {
  const { io } = resource;
  const primaries = resource.connections.filter(isPrimaryToAsk);
  io.flushExpected.clear();
  if (primaries.length === 0) return;
  const flushSequence = ++io.flushSequence;
  repeatLater(resource, flushSequence, patience);
  for (const primary of primaries) {
    io.flushExpected.set(primary.peerNodeId, bitOf(primary.peerNodeId) | upToDatePeers(resource));
    primary.link.sendData({ type: 'P_FLUSH_REQUESTS', volume: NO_VOLUME, flushSequence });
  }
}
function repeatLater(resource: Resource, sequence: number, patience: number): void {
  const { io } = resource;
  resource.after(patience, () => {
    if (io.flushSequence !== sequence || !awaitsFlush(resource)) return;
    const haveAnswered = [...io.flushExpected].every(([primary, mask]) => (mask & bitOf(primary)) === 0);
    if (haveAnswered) askPrimaries(resource, isSourceCutOff(resource) ? patience : 2 * patience);
    else repeatLater(resource, sequence, patience);
  });
}
/** A sync source reaches no Primary, so its flush ack cannot come. Backing off would delay the resync's end once that link is back. */
const isSourceCutOff = ({ connections }: Resource): boolean =>
  connections.some(
    ({ now, peerDevices }) =>
      now.peerRole !== Role.Primary &&
      peerDevices.some((source) => isSyncTarget(source.now.repl) && peerSays(source, UUID_FLAG.STABLE)),
  );
const upToDatePeers = ({ connections }: Resource): number =>
  bitsOf(connections.filter(takesPart).filter(isUpToDate));
const isUpToDate = (connection: Connection): boolean =>
  connection.peerDevices.some(({ now }) => now.pdsk === DiskState.UpToDate);

/** No reply is awaited from a node that is gone, or no longer UpToDate. A demoted Primary still replies, behind its last peer acks. */
function cancelLost(resource: Resource): void {
  const able = upToDatePeers(resource);
  for (const [node, mask] of resource.io.flushExpected) {
    const primary = resource.connectionTo(node);
    const isThere = primary !== undefined && takesPart(primary);
    settle(resource, node, isThere ? mask & (able | bitOf(node)) : 0);
  }
}
function settle(resource: Resource, primaryNode: number, mask: number): void {
  const { flushExpected } = resource.io;
  if (mask !== 0) flushExpected.set(primaryNode, mask);
  else flushExpected.delete(primaryNode);
}

/** P_FLUSH_REQUESTS_ACK. After the last outstanding one, returns the resyncs that may now end. */
export function flushAcked(from: Connection, sequence: number, primaryNode: number): TargetRun[] {
  const { resource } = from;
  const { io } = resource;
  if (from.peerNodeId === primaryNode) beginReads(from, sequence);
  const mask = io.flushExpected.get(primaryNode);
  if (sequence !== io.flushSequence || mask === undefined) return [];
  settle(resource, primaryNode, mask & ~bitOf(from.peerNodeId));
  if (awaitsFlush(resource)) return [];
  return resource.devices
    .flatMap(({ peerDevices }) => peerDevices.filter(({ now }) => now.repl === ReplicationState.SyncTarget))
    .flatMap((source) => targetRunOf(source) ?? []);
}

// --- the source of a resync

/**
 * A target that has lost the Primary names no position in its stream. But it may have acknowledged writes that are still on their way to
 * us: our blocks would undo them, while the Primary counts them as written there.
 */
export function beginAfterWritesInFlight(read: PeerRead): void {
  const { resource, connection } = read.peerDevice;
  const primary = resource.connections.find(
    (other) => other !== connection && takesPart(other) && other.now.peerRole === Role.Primary,
  );
  if (primary === undefined) return read.begin();
  if (!hasReadsAwaitingFlush(primary)) askPrimaries(resource);
  primary.io.dagtagWaiters.push(read);
}

const hasReadsAwaitingFlush = ({ io }: Connection): boolean =>
  io.dagtagWaiters.some(({ awaitedFlush }) => awaitedFlush < Infinity);

/** Reads that came after the answered request need another. A demoted Primary has sent all its writes before its new role. */
function beginReads(primary: Connection, sequence: number): void {
  const { io, now, resource } = primary;
  const answered = now.peerRole === Role.Primary ? sequence : Number.MAX_VALUE;
  for (const read of io.dagtagWaiters.splice(0)) {
    if (read.awaitedFlush <= answered) read.begin(primary);
    else io.dagtagWaiters.push(read);
  }
  if (hasReadsAwaitingFlush(primary) && sequence === resource.io.flushSequence) askPrimaries(resource);
}

// --- the Primary

export function flushRequested(connection: Connection, sequence: number): void {
  const { resource } = connection;
  startNewEpoch(resource);
  resource.io.flushRequests.push({ connection, sequence, dagtag: resource.dagtag });
  completeFlushes(resource);
}
/** Writes have left the transfer log: flushes that waited for them complete. */
export function completeFlushes(resource: Resource): void {
  const { io } = resource;
  for (let next = io.flushRequests[0]; next !== undefined; next = io.flushRequests[0]) {
    if (io.logHead !== undefined && io.logHead.dagtag <= next.dagtag) return;
    io.flushRequests.shift();
    flushPeerAck(resource);
    acknowledge(next);
  }
}
function acknowledge({ connection, sequence: flushSequence }: FlushRequest): void {
  const { resource, peerNodeId: initiatorNodeId } = connection;
  if (!takesPart(connection)) return;
  sendAck(connection, flushSequence, resource.nodeId);
  for (const other of resource.connections) {
    if (other === connection || !takesPart(other)) continue;
    other.link.sendControl({ type: 'P_FLUSH_FORWARD', volume: NO_VOLUME, flushSequence, initiatorNodeId });
  }
}
function sendAck({ link }: Connection, flushSequence: number, primaryNodeId: number): void {
  link.sendData({ type: 'P_FLUSH_REQUESTS_ACK', volume: NO_VOLUME, flushSequence, primaryNodeId });
}

// --- the Primary's other peers

/** P_FLUSH_FORWARD: the earlier peer acks have been processed, and the packets that they caused are already queued. */
export function flushForwarded(primary: Connection, flushSequence: number, initiator: number): void {
  const connection = primary.resource.connectionTo(initiator);
  if (connection !== undefined && takesPart(connection))
    sendAck(connection, flushSequence, primary.peerNodeId);
}
