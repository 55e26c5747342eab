/** P_STATE of a DRBD 8.4 peer (engine.md 18.1). */
import { isSuccess } from '../../contract/codes';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { type PacketOf } from '../../wire/packets';
import {
  expectedReplication,
  isClientWithDisk,
  parseState,
  type PeerState,
  refuseClientWithDisk,
  settleNegotiating,
  type Staged,
} from '../connection/receive-state';
import { verifyTargetOf } from '../data/verify/verify-run';
import { isOtherThanExposed } from '../facts/data-trust';
import { isBitmapExchange, isSyncSource } from '../facts/derived';
import { disklessHandshake } from '../handshake/diskless';
import { syncMetadata } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { giveUp, type HandlerResult, refuseForNow } from '../model/packet-handler';
import { uuidsOfCurrent } from '../model/peer-uuids';
import { noteVolumeRefusal } from '../model/refusals';
import { handshakeOutcome, type StagedPeerState, stagedState } from '../model/session';
import { setExposedUuid } from '../state/exposed-uuid';
import { notePeerUuids, noteReportedDisk, noteReportedReplication } from '../state/peer-reports';
import { noteAttachAnswer } from '../state/sanitize-attach';
import { changeState, refreshDerivedState } from '../state/transaction';
import { noteHandshakeResult, noteStateCompared } from '../twopc/exchange';
import { sendFirstState, sendInitialParameters, sendState, sendUuids } from './announce';
import { applyVolume, commitConnect, connectFirst } from './connect';
import { createUuidForDisklessPrimary } from './diskless-primary';
import { connectAgain, notePeerRole, pauseUntilTask, peerRoleOf, volumeOf } from './session';
import { syncHandshake } from './sync-handshake';
import { targetReportedEnd } from './sync-uuid';

const { Off, Established } = ReplicationState;

export function receiveState(peerDevice: PeerDevice, packet: PacketOf<'P_STATE'>): HandlerResult {
  const { connection, device } = peerDevice;
  const state = parseState(connection, packet.state);
  if (isClientWithDisk(peerDevice, state)) return refuseClientWithDisk(peerDevice, state.disk);
  if (connection.now.cstate < ConnectionState.Connected) {
    if (stagedState(peerDevice.session) === undefined) return firstState(peerDevice, state);
    // A second state for one volume means that the peer has sent the first state of all its volumes.
    return connectFirst(connection);
  }
  if (device.newUuid.isBeingStored && device.now.disk >= DiskState.Negotiating) {
    syncMetadata(device, pauseUntilTask(connection));
    return 'again';
  }
  return laterState(peerDevice, state);
}

function firstState(peerDevice: PeerDevice, state: PeerState): HandlerResult {
  const { connection } = peerDevice;
  notePeerRole(peerDevice, state.role);
  sendFirstState(peerDevice);
  if (handshakeOutcome(connection.peerDevices) === 'disconnect') return giveUp(connection);
  if (state.disk < DiskState.Negotiating) {
    notePeerUuids(peerDevice, undefined);
    if (state.role === Role.Primary) {
      if (state.conn <= Off) return 'ok';
      // A diskless Primary sends no UUID. It stays connected only if it exposes ours.
      notePeerUuids(peerDevice, uuidsOfCurrent(peerDevice.announced.currentUuid, 0n));
    }
  }
  const outcome = decide(peerDevice, state, true);
  if (outcome === 'retry') return connectAgain(connection, 'The handshake has to be repeated');
  if (typeof outcome === 'string') return giveUp(connection);
  noteHandshakeResult(peerDevice, outcome);
  noteReportedDisk(peerDevice, state.disk);
  noteReportedReplication(peerDevice, state.conn);
  return handshakeOutcome(connection.peerDevices) === 'agreed' ? commitConnect(connection) : 'ok';
}

function laterState(peerDevice: PeerDevice, state: PeerState): HandlerResult {
  const { connection, device, now } = peerDevice;
  const volume = volumeOf(peerDevice);
  notePeerRole(peerDevice, state.role);
  noteReportedReplication(peerDevice, state.conn);
  if (state.conn === now.repl && isBitmapExchange(now.repl))
    return connectAgain(connection, 'Both sides are at the same end of a resync');
  if (state.conn === Established && state.disk >= DiskState.Inconsistent) {
    if (isSyncSource(now.repl)) targetReportedEnd(peerDevice, state.disk);
    if (now.repl === ReplicationState.VerifyT) verifyTargetOf(peerDevice)?.peerFinished();
  }
  if (now.repl === Off && state.conn === Off) sendInitialParameters(peerDevice);
  const isAttaching = device.now.disk === DiskState.Negotiating;
  const peerAttaches = state.disk === DiskState.Negotiating;
  const compares = isAttaching ? volume.attachAnswered : wantsComparison(peerDevice, state);
  const answers = peerAttaches || (compares && !isAttaching && state.conn <= Established);
  if (answers) sendUuids(peerDevice);
  // From now on the UUID of the peer's disk counts, not the one that it has exposed.
  const getsDisk = now.pdsk <= DiskState.Failed && state.disk >= DiskState.Negotiating;
  if (compares && getsDisk && peerDevice.uuids && volume.heard)
    peerDevice.uuids.currentUuid = volume.heard.current;
  const outcome = decide(peerDevice, state, compares);
  noteStateCompared(peerDevice);
  if (typeof outcome === 'string') return refused(peerDevice, outcome, peerAttaches);
  const result = apply(peerDevice, isAttaching && compares ? negotiated(peerDevice, outcome) : outcome);
  // Sent before the bitmap, which is a deferred action.
  if (result === 'ok' && answers) sendState(peerDevice);
  return result;
}

function wantsComparison({ now, session }: PeerDevice, { conn, disk }: PeerState): boolean {
  if (now.repl > Established) return false;
  const getsDisk = now.pdsk < DiskState.Inconsistent && disk >= DiskState.Negotiating;
  return now.repl === Off || session.considerResync || getsDisk || isBitmapExchange(conn);
}

function decide(peerDevice: PeerDevice, state: PeerState, compares: boolean): Staged {
  const { device } = peerDevice;
  const { disk } = settleNegotiating(peerDevice, state);
  let repl = expectedReplication(peerDevice, state);
  let pdsk = peerDiskState(peerDevice, disk);
  if (compares && pdsk >= DiskState.Inconsistent && device.now.disk >= DiskState.Negotiating) {
    if (device.now.disk !== DiskState.Negotiating && isOtherThanExposed(peerDevice, pdsk)) {
      noteVolumeRefusal(peerDevice, 'not-exposed-data');
      return 'retry';
    }
    const result = syncHandshake(peerDevice, disk);
    if (typeof result === 'string') return result;
    repl = result;
  } else if (compares && pdsk === DiskState.UpToDate) {
    const verdict = trustWithoutDisk(peerDevice);
    if (typeof verdict === 'string') return verdict;
    pdsk = verdict;
  }
  return { repl, pdsk, resyncSuspPeer: state.pausesResync, peerRole: state.role };
}

function peerDiskState({ now }: PeerDevice, disk: DiskState): DiskState {
  if (disk <= DiskState.Inconsistent) return disk;
  // A state that the target sent before it got P_SYNC_UUID may arrive late.
  if (isSyncSource(now.repl)) return DiskState.Inconsistent;
  // Once connected, DRBD 8.4 makes an Outdated or Consistent disk UpToDate without reporting it, unless it is a sync target.
  return DiskState.UpToDate;
}

/** A diskless Secondary accepts whatever data the only other disk holds. */
function trustWithoutDisk(peerDevice: PeerDevice): DiskState | 'retry' | 'disconnect' {
  const { resource, device, uuids } = peerDevice;
  if (resource.isPrimary) return disklessHandshake(peerDevice, DiskState.UpToDate);
  if (uuids !== undefined) setExposedUuid(device, uuids.currentUuid, true);
  return DiskState.UpToDate;
}

/** The result of an attach takes effect together with the disk's state (state/sanitize-attach.ts). */
function negotiated(peerDevice: PeerDevice, outcome: StagedPeerState): StagedPeerState {
  noteAttachAnswer(peerDevice, outcome.repl);
  return { ...outcome, repl: Established };
}

function refused(peerDevice: PeerDevice, why: string, peerAttaches: boolean): HandlerResult {
  const { connection, device, resource } = peerDevice;
  if (device.now.disk === DiskState.Negotiating) {
    noteAttachAnswer(peerDevice, 'no-result');
    changeState(resource, { tag: 'peer-state', hard: true });
    return 'ok';
  }
  if (why === 'retry') return connectAgain(connection, 'The UUIDs have to be compared again');
  if (!peerAttaches) return giveUp(connection);
  // The peer comes to the same result, and detaches.
  logLine(peerDevice, 'error', 'Disk attach process on the peer node was aborted.');
  sendState(peerDevice);
  return 'ok';
}

function apply(peerDevice: PeerDevice, staged: StagedPeerState): HandlerResult {
  const { connection, resource, device } = peerDevice;
  const wasAttaching = device.now.disk === DiskState.Negotiating;
  // The peer has made this change already. Only a second Primary is refused.
  const peerRole = peerRoleOf(connection);
  const hard = peerRole !== Role.Primary || connection.now.peerRole === Role.Primary;
  const code = changeState(resource, { tag: 'peer-state', verbose: true, hard }, () => {
    connection.next.peerRole = peerRole;
    applyVolume(peerDevice, staged);
  });
  if (!isSuccess(code)) return refuseForNow(connection, { kind: 'state-refused', code });
  if (wasAttaching)
    changeState(resource, { tag: 'peer-state', hard: true }, () =>
      applyVolume(peerDevice, { ...staged, repl: peerDevice.now.repl }),
    );
  refreshDerivedState(resource, 'peer-state');
  createUuidForDisklessPrimary(peerDevice);
  return 'ok';
}
