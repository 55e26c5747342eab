/** P_STATE: the peer's view of one volume; the first one of a connection decides the handshake (engine.md 5.6). */
import { isSuccess, StateCode } from '../../contract/codes';
import { ConnectionState, DiskState, diskStateName, ReplicationState, Role } from '../../contract/states';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { type PacketOf } from '../../wire/packets';
import { stateFromWire, unpackState } from '../../wire/state-word';
import { UUID_FLAG } from '../../wire/uuids110';
import { catchUpFromBehind } from '../data/congestion/behind';
import { finishResyncAsSource } from '../data/resync/resync-end';
import { verifyTargetOf } from '../data/verify/verify-run';
import { withholdsVote } from '../facts/vote';
import { asDiskState, asReplicationState, asRole } from '../model/change-words';
import { takeStaged } from '../twopc/remote-edit';
import { followTakenBackUuid } from '../uuid/note-node-data';
import { noteDiskSeen, storeVote } from '../uuid/store-vote';
import { hasNewerUuidThan, isDetached, isOtherThanExposed, isStale } from '../facts/data-trust';
import {
  isBitmapExchange,
  isInResync,
  isStartingSync,
  isSync,
  isSyncSource,
  isSyncTarget,
  peerSays,
} from '../facts/derived';
import {
  attachesEquivalentData,
  disklessHandshake,
  exposeUuidOf,
  isOutvoted,
  isOvertakenBy,
  refuseLostWrites,
  staysOlder,
} from '../handshake/diskless';
import { expectBitmap } from '../handshake/expect-bitmap';
import { afterAbortedHandshake, syncHandshake } from '../handshake/sync-handshake';
import { hex16, logLine } from '../model/object-log';
import { type Connection, type PeerDevice, type PeerDeviceState } from '../model/objects';
import {
  giveUp,
  type HandlerResult,
  pauseReading,
  reconnect,
  reconnectBecause,
  refuseForNow,
} from '../model/packet-handler';
import { noteVolumeRefusal } from '../model/refusals';
import { type StagedPeerState } from '../model/session';
import { wakeStateWaiters } from '../model/waiters';
import { announceVolume, sendState, sendUuids } from '../send/announce';
import { yieldToNewerData } from '../state/force-secondary';
import { noteReportedDisk, noteReportedReplication } from '../state/peer-reports';
import { noteAttachAnswer, stopAwaitingAttachAnswer } from '../state/sanitize-attach';
import { changeState, refreshDerivedState, setState } from '../state/transaction';
import { noteHandshakeResult, noteStateCompared } from '../twopc/exchange';
import { answerIfReady } from '../twopc/participant';
import { passesGate } from '../handshake/restored-disk';
import { dropForcedMembership } from '../uuid/change-membership';

/** The peer's state word, decoded. */
export interface PeerState {
  readonly role: Role;
  /** The peer's connection or replication state, which share one field. */
  readonly conn: number;
  readonly disk: DiskState;
  readonly quorum: boolean;
  readonly pausesResync: boolean;
}

export function parseState(connection: Connection, word: number): PeerState {
  const fields = unpackState(stateFromWire(word, connection.agreedProtocol));
  return {
    role: asRole(fields.role),
    conn: fields.conn,
    disk: asDiskState(fields.disk),
    quorum: fields.quorum === 1,
    pausesResync: fields.afterIsp === 1 || fields.userIsp === 1,
  };
}

/** Without a volume: a demotion. */
export function receiveRole(connection: Connection, packet: PacketOf<'P_STATE'>): void {
  const { role } = parseState(connection, packet.state);
  if (role === Role.Secondary && connection.now.cstate === ConnectionState.Connected)
    setState(connection, { peerRole: role }, { tag: 'peer-state', hard: true, verbose: true });
}

export function receiveState(peerDevice: PeerDevice, packet: PacketOf<'P_STATE'>): HandlerResult {
  const { connection, session } = peerDevice;
  // Nothing comes between the pieces of a bitmap. One that is incomplete now was sent before our device grew, for an aborted exchange.
  session.peerBitmap.endTransfer();
  const connecting = connection.now.cstate < ConnectionState.Connected;
  const announced = parseState(connection, packet.state);
  if (connecting && !peerDevice.inHandshake) {
    afterAbortedHandshake(peerDevice, announced.disk, announced.role);
    return 'ok';
  }
  if (isClientWithDisk(peerDevice, announced)) return refuseClientWithDisk(peerDevice, announced.disk);
  // The UUIDs that each side compared crossed in transit; in a new handshake both compare the same ones.
  if (contradictsUs(peerDevice, announced))
    return reconnectBecause(peerDevice, 'Both sides are at the same end of a resync');
  if (!connecting && comparedFormerDisk(peerDevice, announced))
    return reconnectBecause(peerDevice, "The peer's disk has changed during the handshake");
  // The peer has missed what we sent before it had the volume.
  if (announced.conn === ReplicationState.Off) announceVolume(peerDevice);
  answerAttach(peerDevice, announced);
  const state = crossedSkippedSync(peerDevice, announced)
    ? { ...announced, disk: DiskState.UpToDate }
    : settleNegotiating(peerDevice, announced);
  if (!connecting) {
    if (announced.disk === DiskState.Negotiating && isOtherThanExposed(peerDevice, state.disk)) {
      noteVolumeRefusal(peerDevice, 'not-exposed-data');
      return reconnectBecause(peerDevice, 'Peer attaches other data than we work on');
    }
    if (attachesEquivalentData(peerDevice, state.disk))
      return reconnectBecause(peerDevice, 'Peer attaches our data under an earlier UUID', 'info');
    if (returnsWithoutWrites(peerDevice, announced.disk)) return reconnect(connection);
    if (isOvertakenBy(peerDevice, announced.disk)) yieldToNewerData(peerDevice);
  }
  session.peerQuorate = announced.quorum;
  noteDiskSeen(peerDevice, state.disk);
  if (connecting) {
    if (announced.role === Role.Primary && announced.disk === DiskState.Diskless)
      followTakenBackUuid(peerDevice);
  } else if (bringsStaleData(peerDevice, announced, state.disk))
    return reconnectBecause(peerDevice, 'Peer has data that may lack the last writes');
  noteReportedDisk(peerDevice, announced.disk);
  if (finishedByPeer(peerDevice, state)) return 'ok';
  const staged = decide(peerDevice, announced, state, connecting);
  noteReportedReplication(peerDevice, announced.conn);
  noteStateCompared(peerDevice);
  stopAwaitingAttachAnswer(peerDevice);
  if (connecting) return stage(peerDevice, staged);
  if (staged === 'retry') return reconnect(connection);
  return typeof staged === 'string' ? giveUp(connection) : apply(peerDevice, staged, announced);
}

export const isClientWithDisk = ({ options }: PeerDevice, { disk }: PeerState): boolean =>
  disk > DiskState.Diskless && !options.bitmap;

export function refuseClientWithDisk(peerDevice: PeerDevice, disk: DiskState): HandlerResult {
  logLine(peerDevice, 'warning', `The peer is configured to be diskless but presents ${diskStateName(disk)}`);
  return refuseForNow(peerDevice.connection, { kind: 'client-has-disk', volume: peerDevice.device.vnr });
}

/** A connected peer attaches a disk, or reports a better disk state, and our stored vote says that its data may be old. */
function bringsStaleData(peerDevice: PeerDevice, announced: PeerState, disk: DiskState): boolean {
  const { device, reportedDisk } = peerDevice;
  // In a new resource no vote is stored yet, and the first UpToDate disk is the one that the operator has chosen.
  const improves = device.vote.uuid !== 0n && disk >= DiskState.Consistent && disk > reportedDisk;
  const attaches = announced.disk === DiskState.Negotiating;
  return (attaches || improves) && withholdsVote(peerDevice, disk, announced.role);
}

/** A disk that attaches out of reach of other disks is compared with none. It is refused as in a handshake, unless it is our only source. */
const returnsWithoutWrites = (peer: PeerDevice, disk: DiskState): boolean =>
  disk > peer.reportedDisk &&
  peer.reportedDisk !== DiskState.Inconsistent &&
  peer.device.hasData &&
  refuseLostWrites(peer, disk);

/** Both sides wait in the same bitmap exchange state, or each took the other's bitmap as the reply to its own and became source. */
const contradictsUs = ({ now }: PeerDevice, { conn }: PeerState): boolean =>
  conn === now.repl && (isBitmapExchange(conn) || conn === ReplicationState.SyncSource);

/** The peer's vote has overtaken its packets for this handshake, and we took those of an aborted one, in which it had a disk. */
const comparedFormerDisk = ({ reportedDisk }: PeerDevice, { conn, disk }: PeerState): boolean =>
  conn === ConnectionState.Connecting && isDetached(disk) && !isDetached(reportedDisk);

const isInSync = ({ repl, pdsk }: PeerDeviceState): boolean =>
  repl === ReplicationState.Established && pdsk === DiskState.UpToDate;

/** Sent before the peer got our `new-current-uuid --clear-bitmap`, which makes a fresh disk UpToDate. */
const crossedSkippedSync = (
  { now, session: { lastReplState }, reportedDisk, known }: PeerDevice,
  { disk }: PeerState,
): boolean =>
  isInSync(now) &&
  disk === DiskState.Inconsistent &&
  reportedDisk === DiskState.Inconsistent &&
  lastReplState <= ReplicationState.Established &&
  known.reportedUuid.uuid === UUID_JUST_CREATED;

/**
 * Answers a peer that attaches its disk and compares it with ours (2.7 step 4d). The answer is sent when it reports Negotiating, not at the
 * commit: a kernel module commits after its peers, ignores what arrives before that, and would wait forever.
 */
function answerAttach(peerDevice: PeerDevice, announced: PeerState): void {
  const { Negotiating } = DiskState;
  const { now } = peerDevice;
  if (announced.disk !== Negotiating || now.pdsk !== Negotiating || peerDevice.session.peerAttaching) return;
  sendUuids(peerDevice, 0n);
  sendState(peerDevice);
}

/** A peer's Negotiating disk counts as Consistent or Inconsistent, as its UUID flags say (5.6 step 2). */
export function settleNegotiating(peerDevice: PeerDevice, announced: PeerState): PeerState {
  if (announced.disk !== DiskState.Negotiating) return announced;
  const inconsistent = peerSays(peerDevice, UUID_FLAG.INCONSISTENT);
  const disk = inconsistent ? DiskState.Inconsistent : DiskState.Consistent;
  logLine(peerDevice, 'info', `real peer disk state = ${diskStateName(disk)}`);
  return { ...announced, disk };
}

/** The peer tells that its resync or verify is over (5.6 steps 3 and 4). */
function finishedByPeer(peerDevice: PeerDevice, state: PeerState): boolean {
  const { now, device } = peerDevice;
  if (state.conn !== ReplicationState.Established) return false;
  const wasTarget = isSyncTarget(peerDevice.session.lastReplState) && now.repl > ReplicationState.Established;
  const incomplete = now.pdsk === DiskState.Inconsistent || now.pdsk === DiskState.Consistent;
  if (wasTarget && incomplete && device.now.disk >= DiskState.Inconsistent) {
    noteReportedReplication(peerDevice, state.conn);
    // Our before-resync helper still runs.
    if (now.repl === ReplicationState.WFBitMapS || now.repl === ReplicationState.StartingSyncS) {
      if (peerDevice.decision) peerDevice.decision.endedAs = state.disk;
    } else finishResyncAsSource(peerDevice, state.disk);
    return true;
  }
  if (now.repl !== ReplicationState.VerifyT) return false;
  noteReportedReplication(peerDevice, state.conn);
  verifyTargetOf(peerDevice)?.peerFinished();
  // Unless both disks are UpToDate, the rest of this P_STATE still applies. An Outdated kernel module verifies forever.
  return [device.now.disk, now.pdsk, state.disk].every((disk) => disk === DiskState.UpToDate);
}

export type Staged = StagedPeerState | 'retry' | 'disconnect';

/** Our replication state after the peer's report, unless a handshake changes it. */
export function expectedReplication({ now, device }: PeerDevice, { conn }: PeerState): ReplicationState {
  if (conn === ReplicationState.Ahead && device.now.disk >= DiskState.Inconsistent)
    return ReplicationState.Behind;
  return now.repl === ReplicationState.Off ? ReplicationState.Established : now.repl;
}

function decide(peerDevice: PeerDevice, announced: PeerState, state: PeerState, connecting: boolean): Staged {
  const { now, device } = peerDevice;
  let repl = expectedReplication(peerDevice, announced);
  let pdsk = state.disk;
  const bothHaveDisks =
    peerDevice.session.uuidsReceived &&
    announced.disk >= DiskState.Negotiating &&
    device.now.disk >= DiskState.Negotiating;
  if (connecting && !passesGate(peerDevice, state.disk)) return 'retry';
  if (connecting && isOtherThanExposed(peerDevice, state.disk)) {
    if (exposeUuidOf(peerDevice)) return 'retry';
    logLine(peerDevice, 'warning', 'Peer has not the data that we work on, connecting again later.');
    noteVolumeRefusal(peerDevice, 'not-exposed-data');
    if (hasNewerUuidThan(peerDevice, device.exposedUuid) || isOutvoted(peerDevice))
      yieldToNewerData(peerDevice);
    return 'retry';
  }
  if (connecting && withholdsVote(peerDevice, state.disk, announced.role)) {
    logLine(peerDevice, 'warning', 'Peer lacks the writes of the lost Primary, connecting again later.');
    noteVolumeRefusal(peerDevice, 'behind-lost-primary');
    return 'retry';
  }
  if (bothHaveDisks && wantsHandshake(peerDevice, announced, connecting)) {
    const attach = !connecting && isAttachUnderWay(peerDevice, announced);
    const result = syncHandshake(peerDevice, state.disk, announced.role, attach);
    const negotiates = attach && device.now.disk === DiskState.Negotiating;
    if (typeof result === 'string') {
      // An attaching peer may have reached a result and would wait for us, so a retry has to reconnect.
      if (!attach || (result === 'retry' && !negotiates)) return result;
      if (negotiates) noteAttachAnswer(peerDevice, 'no-result');
      pdsk = announced.disk;
      repl = now.repl;
    } else if (negotiates) {
      noteAttachAnswer(peerDevice, result);
      repl = now.repl;
    } else repl = result;
  } else if (isDetached(device.now.disk) && connecting) {
    const verdict = disklessHandshake(peerDevice, state.disk);
    if (typeof verdict === 'string') return verdict;
    pdsk = verdict;
  } else if (announced.disk === DiskState.Diskless && connecting) {
    logLine(peerDevice, 'info', `peer's exposed UUID: ${hex16(peerDevice.peerUuid)}`);
  }
  const takesPeersData =
    repl === ReplicationState.WFBitMapT ||
    (isDetached(device.now.disk) && announced.quorum && pdsk === DiskState.UpToDate);
  if (connecting && takesPeersData && dropForcedMembership(peerDevice)) return 'retry';
  if (!connecting && staysOlder(peerDevice, pdsk)) pdsk = DiskState.Outdated;
  return { repl, pdsk, resyncSuspPeer: announced.pausesResync, peerRole: announced.role };
}

/** Includes an attach of ours that ended before this peer answered, because we connected to our sync source meanwhile. */
const isAttachUnderWay = ({ session, device }: PeerDevice, { disk }: PeerState): boolean =>
  session.attachAnswer === 'awaited' ||
  device.now.disk === DiskState.Negotiating ||
  disk === DiskState.Negotiating;

function wantsHandshake(peerDevice: PeerDevice, announced: PeerState, connecting: boolean): boolean {
  const { now, session } = peerDevice;
  if (connecting || session.considerResync) return true;
  const crashed = peerSays(peerDevice, UUID_FLAG.CRASHED_PRIMARY);
  // A state that was sent before our resync began may arrive late, or repeat what both sides decided in the handshake. The resync that it
  // asks for is then already running.
  const underWay = isSync(now.repl) || now.repl === ReplicationState.WFBitMapS;
  if (announced.conn === ReplicationState.WFBitMapT && crashed && !underWay) return true;
  if (now.repl !== ReplicationState.Established) return now.repl === ReplicationState.Off;
  // A late report of a full sync that we started too is ignored: another source may have finished it for us already.
  if (isStartingSync(announced.conn) && !session.startUnanswered) return true;
  // A peer that we still take for Diskless or Attaching: both attached at the same moment, so neither had a disk to negotiate with.
  return isAttachUnderWay(peerDevice, announced) || now.pdsk <= DiskState.Attaching;
}

/** Inside the connect transaction the result is staged until the commit (5.4). */
function stage(peerDevice: PeerDevice, staged: Staged): HandlerResult {
  const { resource } = peerDevice;
  noteHandshakeResult(peerDevice, staged);
  resource.twopc.local?.evaluate();
  if (resource.twopc.remote !== undefined) answerIfReady(resource.twopc.remote);
  return 'ok';
}

function apply(peerDevice: PeerDevice, staged: StagedPeerState, announced: PeerState): HandlerResult {
  const { connection, resource } = peerDevice;
  const attaching = announced.disk === DiskState.Negotiating;
  const forceRecalc = peerDevice.session.peerAttaching !== attaching;
  peerDevice.session.peerAttaching = attaching;
  const edit = (): void => {
    takeStaged(peerDevice.next, staged);
    if (!isSyncTarget(staged.repl) || announced.role !== Role.Unknown)
      connection.next.peerRole = announced.role;
  };
  if (isStale(staged.pdsk) && peerDevice.now.pdsk === DiskState.UpToDate)
    resource.host.settings.onPeerAway?.(connection);
  // The peer's loss of its disk or its quorum cannot be refused, even if it costs us quorum or our last access to data.
  const verdict = changeState(resource, { prepare: true, forceRecalc }, edit);
  const hard = verdict === StateCode.NoQuorum || verdict === StateCode.NoUpToDateDisk;
  const code = changeState(resource, { tag: 'peer-state', verbose: true, hard, forceRecalc }, edit);
  if (!isSuccess(code)) return refuseForNow(connection, { kind: 'state-refused', code });
  refreshDerivedState(resource, 'peer-state');
  storeVote(peerDevice.device);
  wakeStateWaiters(resource);
  if (peerDevice.now.repl === ReplicationState.Behind) return followFromBehind(peerDevice, announced.conn);
  tellPeerOfResync(peerDevice, announced);
  if (attaching && peerDevice.now.repl === ReplicationState.WFBitMapT) expectBitmap(connection, [peerDevice]);
  return 'ok';
}

/** We want a resync that the peer has not decided on yet: it has to compare as well. */
function tellPeerOfResync(peerDevice: PeerDevice, announced: PeerState): void {
  const undecided = !isInResync(announced.conn) && announced.disk !== DiskState.Negotiating;
  if (!isInResync(peerDevice.now.repl) || !undecided) return;
  sendUuids(peerDevice, 0n);
  sendState(peerDevice);
}

/** Our replication state is Behind (engine.md 10.9). */
function followFromBehind(peerDevice: PeerDevice, peerRepl: number): HandlerResult {
  const { connection, resource } = peerDevice;
  if (peerRepl === ReplicationState.Ahead) return 'ok';
  if (!isSyncSource(asReplicationState(peerRepl)))
    return reconnectBecause(peerDevice, 'The peer has left Ahead without a resync');
  const readOn = pauseReading(connection);
  resource.soon(connection.link.streams.guard(() => catchUpFromBehind(peerDevice, readOn)));
  return 'ok';
}
