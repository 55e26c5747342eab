/** A participant in a two-phase commit: a node that is asked to agree (engine.md 7.3). */
import { StateCode } from '../../contract/codes';
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { NO_VOLUME } from '../../wire/features';
import { commitReachableNodes, TWOPC_FLAG } from '../../wire/twopc';
import { mayBeRaisedByConnect } from '../facts/absent-disk';
import { hasOwnData, servesData } from '../facts/node-data';
import { isChangingUuid } from '../facts/own-uuids';
import { joinsNeighbour } from '../facts/vote';
import { changedField, describeChange } from '../model/change-words';
import { hex, logLine } from '../model/object-log';
import {
  type Connection,
  directlyConnected,
  ownNode,
  type PeerDevice,
  type Resource,
} from '../model/objects';
import { reconnect } from '../model/packet-handler';
import {
  type ClusterOutcome,
  emptyOutcome,
  MAX_SEEN_ABORTS,
  mergePrimaries,
  type Prepare,
  type PrepareResize,
  RemoteTransaction,
  type Reply,
  type ReplyType,
  type Verdict,
  type Vote,
  voteIn,
} from '../model/twopc-state';
import { complement, hasNode, NO_NODES, nodeBit, type NodeMask, nodesOf } from '../node-mask';
import { requestPing } from '../send/keep-alive';
import { countAsVoter } from '../state/members';
import { afterDeferred, changeState } from '../state/transaction';
import { whenAll } from '../when-all';
import { addOwnPrimary } from './check-primaries';
import { beginHandshake, endSession } from './exchange';
import { hangsTooLongFor, leaveIfDiskHangs } from './hanging-disk';
import { noteLeftOut, noteVoteGiven } from './keep-votes';
import { reachableInReply } from './quorum-in-reply';
import { editRemoteChange, joiningPeer, remoteOptions } from './remote-edit';
import { commitAgreedSize, prepareResize } from './remote-resize';
import { isFarPromotion, validate } from './remote-vote';
import { askAboutPromotion, confirmOutdated } from './ask-cluster';
import { assumeOutdated, hasNoDiskToOutdate, restoreUpToDate, storesOutdated } from './store-outdated';
import { sendSizes } from '../send/announce';
import { untilLeasesEnd, whenLeasesEnd } from '../state/leases';

const REPLY_OF: Record<Vote, ReplyType | undefined> = {
  pending: undefined,
  yes: 'P_TWOPC_YES',
  no: 'P_TWOPC_NO',
  retry: 'P_TWOPC_RETRY',
};

const keyOf = (packet: { initiatorNodeId: number; tid: number }): string =>
  `${packet.initiatorNodeId}/${packet.tid}`;

function reply(to: Connection, packet: Prepare, type: ReplyType, outcome: ClusterOutcome): void {
  const { volume, tid, initiatorNodeId } = packet;
  const { primaryNodes, weakNodes } = outcome;
  const reachableNodes = reachableInReply(to, outcome.reachable);
  to.link.sendControl({ type, volume, tid, initiatorNodeId, reachableNodes, primaryNodes, weakNodes });
}

// --- packets

/** A resize is forwarded and answered like every other transaction; only its contents differ (engine.md 7.5). */
export function onPrepareResize(from: Connection, packet: PrepareResize): void {
  onPrepare(from, { ...packet, type: 'P_TWOPC_PREPARE', mask: 0, value: 0 }, packet);
}

export function onPrepare(from: Connection, packet: Prepare, resize?: PrepareResize): void {
  const { resource } = from;
  const { remote: running, local, seenAborts } = resource.twopc;
  if (running !== undefined) {
    if (keyOf(running.packet) === keyOf(packet)) return onDuplicate(running, from);
    return reject(from, packet, running.packet.tid);
  }
  if (local?.preparing) {
    if (packet.initiatorNodeId > resource.nodeId) return reject(from, packet, local.tid);
    const text = `Aborting local state change ${local.tid} to yield to remote state change ${packet.tid}.`;
    logLine(resource, 'info', text);
    local.yieldTo();
  }
  if (seenAborts.delete(keyOf(packet))) return;
  const staysAway = from.now.cstate !== ConnectionState.Connected && hangsTooLongFor(from);
  if (comparesUuids(packet) && (isChangingUuid(resource) || staysAway)) {
    askToRetry(from, packet);
    return leaveIfDiskHangs(from);
  }
  const bypassed = resize === undefined ? bypassedConnection(from, packet) : undefined;
  if (bypassed !== undefined) {
    if (isNew(bypassed)) return askToRetry(from, packet);
    // Drops the dead connection first: our vote must not count on that peer's disk, nor on its getting our writes.
    logLine(bypassed, 'warning', 'The peer reaches us only by way of another node.');
    reconnect(bypassed);
  }
  resource.devices.forEach(resource.host.actions.storeVote);
  accept(from, packet, resize);
}

/** A connect or an attach. */
const comparesUuids = (packet: Prepare): boolean =>
  changedField(packet, 'conn') === ConnectionState.Connected ||
  changedField(packet, 'disk') === DiskState.Negotiating;

function reject(from: Connection, packet: Prepare, because: number): void {
  const text = `Rejecting concurrent remote state change ${packet.tid} because of state change ${because}`;
  logLine(from, 'info', text);
  askToRetry(from, packet);
}
export function askToRetry(from: Connection, packet: Prepare): void {
  reply(from, packet, 'P_TWOPC_RETRY', emptyOutcome(directlyConnected(from.resource)));
}
/**
 * Only the first neighbour that asked gets the combined vote of the nodes downstream; the others get our own vote at once, since replies
 * that wait for each other in a cycle would deadlock. The target of a connect replies only after its handshake.
 */
function onDuplicate(running: RemoteTransaction, from: Connection): void {
  logLine(from, 'info', `Duplicate prepare for remote state change ${running.packet.tid}`);
  if (!running.parents.includes(from)) running.parents.push(from);
  // This neighbour may have sent a new current UUID first, and takes the reply as proof that we have stored our vote for it.
  const answer = (type: ReplyType): void =>
    whenAll(
      from.resource.devices,
      ({ vote }, done) => vote.whenStored(done),
      () => from.link.up && reply(from, running.packet, type, running.outcome),
    );
  if (running.answered !== undefined) return answer(running.answered);
  const own = REPLY_OF[running.own];
  if (own !== undefined && !joiningPeer(running)) answer(own);
  running.votes.set(from, 'yes');
  answerIfReady(running);
}

export function onVerdict(from: Connection, packet: Verdict): void {
  const { resource } = from;
  const { remote, local, seenAborts } = resource.twopc;
  if (remote !== undefined && keyOf(remote.packet) === keyOf(packet))
    return packet.type === 'P_TWOPC_ABORT' ? abort(remote, packet, from) : commit(remote, packet, from);
  if (packet.type === 'P_TWOPC_ABORT') {
    if (seenAborts.size >= MAX_SEEN_ABORTS) seenAborts.clear();
    seenAborts.add(keyOf(packet));
    forward(packet, from);
  } else if (remote !== undefined || local?.preparing) {
    const current = `current processing state change ${remote?.packet.tid ?? local?.tid}`;
    logLine(from, 'info', `Ignoring ${packet.type} packet ${packet.tid} ${current}`);
  }
}

export function onTwopcReply(from: Connection, packet: Reply): void {
  const { twopc } = from.resource;
  twopc.local?.onReply(from, packet);
  const running = twopc.remote;
  if (running === undefined || keyOf(running.packet) !== keyOf(packet)) return;
  if (running.votes.get(from) !== 'pending') return;
  const vote = voteIn(packet);
  running.votes.set(from, vote);
  if (vote === 'yes') {
    running.outcome.reachable |= packet.reachableNodes;
    mergePrimaries(running.outcome, packet, running.resize !== undefined);
  }
  answerIfReady(running);
}

// --- taking part

/** Step 1 of "Accept": the direct connection to the initiator, if the change concerns it. */
function affectedConnection(resource: Resource, packet: Prepare): Connection | undefined {
  const direct = resource.connectionTo(packet.initiatorNodeId);
  if (direct === undefined) return undefined;
  const { targetNodeId } = packet;
  if (targetNodeId !== -1 && targetNodeId !== resource.nodeId) return undefined;
  const conn = changedField(packet, 'conn');
  if (direct.now.cstate < ConnectionState.Connected && conn === undefined) return undefined;
  return conn === ConnectionState.Connected && packet.volume === NO_VOLUME && !direct.link.up
    ? undefined
    : direct;
}

function accept(from: Connection, packet: Prepare, resize?: PrepareResize): void {
  const { resource } = from;
  const affected = affectedConnection(resource, packet);
  const remote = new RemoteTransaction(resource, packet, from, affected, resize);
  let reachable = directlyConnected(resource);
  resource.twopc.notePrepared(reachable, remote);
  remote.timer = resource.after(resource.options.twopcTimeout * 100, () => {
    logLine(resource, 'info', `Two-phase commit ${packet.tid} timeout`);
    affected?.link.noteDisconnect('called-off');
    dropRemote(remote);
  });
  // A connecting initiator counts as reachable. A disconnecting one does not: it adds itself.
  const conn = changedField(packet, 'conn');
  if (conn === ConnectionState.Connected) reachable |= nodeBit(packet.initiatorNodeId);
  if (conn === ConnectionState.Disconnecting) {
    reachable &= ~nodeBit(packet.initiatorNodeId);
    if (packet.targetNodeId === resource.nodeId) affected?.link.noteDisconnect('agreed');
  }
  remote.outcome.reachable = reachable;
  if (resource.isPrimary) addOwnPrimary(resource, remote.outcome, reachable);
  if (resize !== undefined) return prepareResize(remote, from, () => voteAndForward(remote, from));
  const text = describeChange(packet.initiatorNodeId, packet.targetNodeId, packet);
  logLine(resource, 'info', `Preparing remote state change ${packet.tid}: ${text}`);
  const peer = joiningPeer(remote);
  if (peer) beginHandshake(peer);
  // A disk that connects to another node counts as a voter before we agree: the commit may never reach us.
  const joining = resource.devices.flatMap(({ peerDevices }) => peerDevices.filter(joinsNeighbour));
  countAsVoters(resource, joining);
  if (isFarPromotion(remote)) resource.host.settings.onRecordChanged?.(resource.name);
  voteAndForward(remote, from);
}
function countAsVoters(resource: Resource, disks: readonly PeerDevice[]): void {
  if (disks.length === 0) return;
  disks.forEach(countAsVoter);
  changeState(resource, { tag: 'far-away', hard: true, forceRecalc: true }, () => {
    for (const { next } of disks) next.pdsk = DiskState.DUnknown;
  });
  resource.devices.forEach(resource.host.actions.storeVote);
}
/** The initiator's empty change came through a third node: it had no connection to us then, although we believe we have one to it. */
function bypassedConnection(
  { resource, peerNodeId }: Connection,
  { mask, initiatorNodeId }: Prepare,
): Connection | undefined {
  const direct = resource.connectionTo(initiatorNodeId);
  const isConnected = direct?.now.cstate === ConnectionState.Connected;
  return mask === 0 && initiatorNodeId !== peerNodeId && isConnected ? direct : undefined;
}

/** The prepare may have been sent before a connection that has just been made. */
const isNew = ({ resource, lastReconnectTime, options }: Connection): boolean =>
  resource.time - lastReconnectTime < options.pingTimeout * 100;

function voteAndForward(remote: RemoteTransaction, from: Connection): void {
  remote.own = validate(remote);
  if (remote.own === 'retry') return answerIfReady(remote);
  forwardPrepare(remote, from);
  checkServers(remote, from);
  answerIfReady(remote);
}

/**
 * A node that connects to a third one may have restarted unnoticed, and outdates its disk if we report accessible data. So a Primary that
 * relies on its peers' disks pings them before it votes.
 */
function checkServers(remote: RemoteTransaction, from: Connection): void {
  const { resource, votes } = remote;
  if (!remote.isConnect || !resource.isPrimary || resource.devices.every(hasOwnData)) return;
  for (const connection of resource.connections) {
    if (connection === from || votes.has(connection) || !connection.peerDevices.some(servesData)) continue;
    votes.set(connection, 'pending');
    requestPing(connection, () => {
      if (resource.twopc.remote !== remote || votes.get(connection) !== 'pending') return;
      if (connection.now.cstate === ConnectionState.Connected) votes.delete(connection);
      else votes.set(connection, 'retry');
      answerIfReady(remote);
    });
  }
}

function forwardPrepare(remote: RemoteTransaction, from: Connection): void {
  const { packet } = remote;
  const { next, rest } = nextHops(from, packet.nodesToReach);
  for (const connection of next) {
    remote.votes.set(connection, 'pending');
    connection.link.sendData({ ...(remote.resize ?? packet), nodesToReach: rest });
    requestPing(connection, () => undefined);
  }
}
function forward(packet: Verdict, from: Connection): void {
  const { next, rest } = nextHops(from, packet.nodesToReach);
  for (const connection of next) connection.link.sendData({ ...packet, nodesToReach: rest });
}
/** The neighbours that a packet is passed on to, and the nodes that are left for them to reach. */
function nextHops(from: Connection, nodesToReach: NodeMask): { next: Connection[]; rest: NodeMask } {
  const { resource } = from;
  const next = resource.connections.filter(
    (connection) =>
      connection !== from &&
      connection.now.cstate === ConnectionState.Connected &&
      hasNode(nodesToReach, connection.peerNodeId),
  );
  return { next, rest: nodesToReach & complement(ownNode(resource) | nodesOf(next)) };
}

/** Also called when the handshake of a connect made progress. */
export function answerIfReady(remote: RemoteTransaction): void {
  if (remote.answered !== undefined || !remote.ready) return;
  const { resource, packet, affected, votes } = remote;
  const again = (): void => void (resource.twopc.remote === remote && answerIfReady(remote));
  if (remote.verdict === 'P_TWOPC_YES' && isFarPromotion(remote) && untilLeasesEnd(resource) > 0)
    return whenLeasesEnd(resource, undefined, again);
  if (remote.verdict === 'P_TWOPC_YES' && affected !== undefined) {
    if (storesOutdated(resource, packet, 'peerDisk', again)) return;
    if (hasNoDiskToOutdate(resource, packet)) refuseToOutdate(remote);
  }
  remote.answered = remote.verdict;
  if (remote.answered === 'P_TWOPC_YES') noteVoteGiven(resource, affected);
  for (const parent of remote.parents)
    if ((votes.get(parent) ?? 'yes') === 'yes') reply(parent, packet, remote.answered, remote.outcome);
  if (remote.own === 'retry' && votes.size === 0) dropRemote(remote);
}

/** Also drops the connection: the kernel module would retry forever, and the disconnect then needs no vote. */
function refuseToOutdate(remote: RemoteTransaction): void {
  const { resource, affected } = remote;
  remote.own = 'retry';
  afterDeferred(resource, () => {
    if (affected?.now.cstate === ConnectionState.Connected) reconnect(affected);
  });
}

// --- the verdict

function commit(remote: RemoteTransaction, packet: Verdict, from: Connection): void {
  const { resource } = remote;
  if (remote.resize !== undefined) {
    forward(packet, from);
    commitAgreedSize(remote.resize, packet, from);
    return endRemote(remote);
  }
  const text = `Committing remote state change ${packet.tid} (primary_nodes=${hex(packet.primaryNodes)})`;
  logLine(from, 'info', text);
  const reachable = commitReachableNodes(packet) ?? undefined;
  noteLeftOut(resource, reachable ?? NO_NODES);
  const agreed = { ...packet, areIncapable: (packet.flags & TWOPC_FLAG.PRI_INCAPABLE) !== 0 };
  const options = { ...remoteOptions(remote), prepared: true, twopc: true, reachable };
  const code = changeState(resource, options, () => editRemoteChange(remote, agreed));
  const failed = code < StateCode.Success;
  if (failed) logLine(resource, 'error', `FATAL: Local commit of prepared ${packet.tid} failed! `);
  forward(packet, from);
  endRemote(remote);
  if (remote.affected === undefined && isFarPromotion(remote)) confirmOutdated(resource);
  const peer = joiningPeer(remote);
  if (peer === undefined) return;
  // The peer has committed and is Connected. The kernel module leaves it at that, but only a new handshake makes both agree.
  if (failed) reconnect(peer);
  else resource.host.actions.handshakeCommitted(peer);
}

function abort(remote: RemoteTransaction, packet: Verdict, from: Connection): void {
  logLine(from, 'info', `Aborting remote state change ${packet.tid}`);
  forward(packet, from);
  // A node between us also aborts when it has lost the initiator, which may have committed. Such an abort names no Primary.
  const { initiatorNodeId, primaryNodes } = packet;
  if (from.peerNodeId !== initiatorNodeId && !hasNode(primaryNodes, initiatorNodeId))
    noteMissedVerdict(remote);
  endRemote(remote);
  remote.affected?.link.noteDisconnect('called-off');
  endSession(joiningPeer(remote));
}
function noteMissedVerdict(remote: RemoteTransaction): void {
  if (remote.answered !== 'P_TWOPC_YES' || !isFarPromotion(remote)) return;
  remote.resource.twopc.missedPromotions++;
  askAboutPromotion(remote.resource);
}
function endRemote(remote: RemoteTransaction): void {
  remote.timer?.cancel();
  restoreUpToDate(remote.resource);
  remote.resource.twopc.remoteEnded();
}
/** The verdict can no longer arrive: drops the transaction, and aborts it on the nodes we forwarded it to (engine.md 6.1 step 4). */
function dropRemote(remote: RemoteTransaction): void {
  const { packet } = remote;
  for (const { now, link } of remote.votes.keys())
    if (now.cstate === ConnectionState.Connected)
      link.sendData({ ...packet, type: 'P_TWOPC_ABORT', primaryNodes: NO_NODES, reachableNodes: NO_NODES });
  if (remote.answered === 'P_TWOPC_YES') assumeCommitted(remote);
  noteMissedVerdict(remote);
  endRemote(remote);
  endSession(joiningPeer(remote));
}

/** We voted yes, so the other nodes may have committed the change without us. */
function assumeCommitted(remote: RemoteTransaction): void {
  const { packet, resource, affected } = remote;
  const grown = remote.resize && resource.volume(packet.volume);
  for (const peer of grown?.peerDevices ?? [])
    if (peer.now.repl >= ReplicationState.Established) sendSizes(peer, 0);
  if (affected) assumeOutdated(resource, packet);
  // A connect makes the initiator's Outdated disk UpToDate beside an equal one.
  const initiator = joiningPeer(remote);
  if (initiator) countAsVoters(resource, initiator.peerDevices.filter(mayBeRaisedByConnect));
}

/** A connection is being cleaned up: which transactions can no longer be carried out? (engine.md 6.1 step 4, 7.4) */
export function twopcConnectionLost(connection: Connection): void {
  const { resource } = connection;
  resource.twopc.local?.onConnectionLost(connection);
  const { remote } = resource.twopc;
  if (remote === undefined) return;
  const parentIndex = remote.parents.indexOf(connection);
  if (parentIndex >= 0) remote.parents.splice(parentIndex, 1);
  if (remote.parents.length === 0 || joiningPeer(remote) === connection) {
    logLine(resource, 'info', `Aborting remote state change ${remote.packet.tid} commit not possible`);
    dropRemote(remote);
  } else if (remote.votes.get(connection) === 'pending') {
    remote.votes.set(connection, 'retry');
    answerIfReady(remote);
  }
}
