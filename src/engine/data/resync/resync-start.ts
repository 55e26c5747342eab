/** From the bitmap exchange into SyncSource or SyncTarget, and what entering does (engine.md 12.1, 12.2). */
import { ConnectionState, ReplicationState, replicationStateName } from '../../../contract/states';
import { UUID_FLAG } from '../../../wire/uuids110';
import { isSyncTarget, peerSays } from '../../facts/derived';
import { relationTo, sameUuid } from '../../model/lineage';
import { outOfSyncBits } from '../../model/meta-data';
import { logLine } from '../../model/object-log';
import { type PeerDevice } from '../../model/objects';
import { reconnectBecause } from '../../model/packet-handler';
import { noteRefusal } from '../../model/refusals';
import { SourceRun, TargetRun, targetRunOf } from '../../model/resync-run';
import { runHelper } from '../../send/run-helper';
import { afterDeferred, setState } from '../../state/transaction';
import { adoptInitialUuid } from '../../uuid/resync-uuids';
import { exceedsResyncLimit } from './parallel-resyncs';
import { abandonRequests } from './resync-answers';
import { finishResyncAsSource } from './resync-end';
import { scheduleTick } from './resync-target';
import { noteNewSource } from './source-stability';
import { noteCopying } from '../../uuid/copy-record';
import { diskRecordOf } from '../../facts/positions';
import { takePositionsOf } from '../../uuid/disk-record';

const BUSY_MILLISECONDS = 100;

/** Returns a test whether this resync decision still stands: it may be replaced by another, with its own bitmap exchange, during a wait. */
export function watchDecision(peerDevice: PeerDevice): () => boolean {
  const { connection, decision } = peerDevice;
  const { scope } = connection.io;
  return () => !scope.isOver && decision === peerDevice.decision;
}

/** Runs the before-resync handler, then starts the resync unless the connection's state has changed meanwhile. */
export function startResync(peerDevice: PeerDevice, side: 'source' | 'target'): void {
  const { connection, resource } = peerDevice;
  if (side === 'target' && connection.capabilities.usesSyncUuid)
    return resource.host.actions.drbd84.awaitSyncUuid(peerDevice);
  runBeforeResyncHelper(peerDevice, side, () => enter(peerDevice, side));
}

/** A handler that fails ends the connection. `overtaken`: another resync was decided while it ran. */
export function runBeforeResyncHelper(
  peerDevice: PeerDevice,
  side: 'source' | 'target',
  goOn: () => void,
  overtaken?: () => void,
): void {
  const { connection } = peerDevice;
  const stands = watchDecision(peerDevice);
  const helper = side === 'target' ? 'before-resync-target' : 'before-resync-source';
  runHelper(helper, peerDevice, (exitCode) => {
    if (!stands()) return overtaken?.();
    if (side === 'source' && exitCode === 3)
      logLine(peerDevice, 'info', `${helper} handler returned ${exitCode}, ignoring. Old userland tools?`);
    else if (exitCode > 0) {
      logLine(peerDevice, 'info', `${helper} handler returned ${exitCode}, dropping connection.`);
      noteRefusal(connection, { kind: 'resync-handler', handler: helper, exitCode });
      setState(connection, { cstate: ConnectionState.Disconnecting }, { hard: true, tag: 'start-sync' });
      return;
    }
    if (side === 'target' || !connection.capabilities.usesSyncUuid) return goOn();
    connection.resource.host.actions.drbd84.storeSyncUuid(peerDevice, () =>
      stands() ? goOn() : overtaken?.(),
    );
  });
}

function enter(peerDevice: PeerDevice, side: 'source' | 'target'): void {
  const { device, resource, now } = peerDevice;
  const { WFBitMapS, WFBitMapT, StartingSyncS, StartingSyncT, SyncSource, SyncTarget } = ReplicationState;
  const [waiting, starting, repl] =
    side === 'target' ? [WFBitMapT, StartingSyncT, SyncTarget] : [WFBitMapS, StartingSyncS, SyncSource];
  if (now.repl !== waiting && now.repl !== starting) return;
  const tag = now.repl === starting ? 'start-sync' : 'receive-bitmap';
  if (hasOldWork(peerDevice)) {
    logLine(peerDevice, 'info', 'postponing start_resync ...');
    const stands = watchDecision(peerDevice);
    return void resource.after(BUSY_MILLISECONDS, () => (stands() ? enter(peerDevice, side) : undefined));
  }
  // A new handshake finds the right direction.
  if (now.repl === WFBitMapT && wasOvertaken(peerDevice))
    return void reconnectBecause(peerDevice, 'Another resync brought newer data', 'info');
  if (side === 'target' && device.backing) adoptInitialUuid(peerDevice);
  const resyncSuspMaxParallel = exceedsResyncLimit(device);
  setState(peerDevice, { repl, resyncSuspMaxParallel }, { hard: true, verbose: true, tag });
  peerDevice.session.peerBitmap.awaitNext();
  if (side === 'target') device.backing?.markDirty();
  else if (peerDevice.decision?.endedAs !== undefined) {
    // The target finished before our handler returned (engine.md 5.6 step 3). That holds even if this resync is paused now.
    afterDeferred(resource, () => finishResyncAsSource(peerDevice, peerDevice.reportedDisk));
  }
}

/**
 * A resync from a third node has changed our current UUID since the handshake, so this resync might give us older data. The history does
 * not always show that the peer's UUID is older (engine.md 4.8).
 */
function wasOvertaken({ device, uuids, known }: PeerDevice): boolean {
  const superblock = device.backing?.superblock;
  if (superblock === undefined || uuids === undefined) return false;
  const { currentUuid } = superblock;
  return !sameUuid(currentUuid, known.handshakeUuid) && relationTo(uuids, currentUuid) === 'unknown';
}

const hasOldWork = (peerDevice: PeerDevice): boolean =>
  peerDevice.io.repliesOut.size > 0 || (targetRunOf(peerDevice)?.working ?? 0) > 0;

/** *In commit.* Fresh counters; the bits are counted now. */
export function initialiseResync(peerDevice: PeerDevice): void {
  const { device, io } = peerDevice;
  targetRunOf(peerDevice)?.enter('stopped');
  abandonRequests(peerDevice);
  const Run = isSyncTarget(peerDevice.next.repl) ? TargetRun : SourceRun;
  io.resync = new Run(peerDevice, outOfSyncBits(peerDevice), wantsChecksums(peerDevice));
  if (peerDevice.connection.capabilities.usesSyncUuid && io.resync.side === 'source')
    device.resource.host.actions.drbd84.sendSyncUuid(peerDevice);
}
function wantsChecksums(peerDevice: PeerDevice): boolean {
  const { csumsAlg, csumsAfterCrashOnly } = peerDevice.connection.options;
  const { device, connection } = peerDevice;
  const sharesDigest =
    connection.options.verifyAlg !== '' && connection.link.peerVerifyAlg === connection.options.verifyAlg;
  if (diskRecordOf(device)?.isRestored && connection.hasExtensions && (csumsAlg !== '' || sharesDigest))
    return isSyncTarget(peerDevice.next.repl);
  if (csumsAlg === '' || !peerDevice.connection.capabilities.comparesChecksums) return false;
  const crashed = peerSays(peerDevice, UUID_FLAG.CRASHED_PRIMARY);
  return !csumsAfterCrashOnly || crashed || peerDevice.reconciliation === 'resync';
}

/** Logs the start of a resync and, on the target, begins it. */
export function beginResync(peerDevice: PeerDevice): void {
  const { io, now } = peerDevice;
  if (io.resync === undefined) return;
  if (io.resync.side === 'target') noteCopying(peerDevice);
  const amount = `${io.resync.total * 4} KB [${io.resync.total} bits set]`;
  logLine(peerDevice, 'info', `Began resync as ${replicationStateName(now.repl)} (will sync ${amount}).`);
  if (io.resync.side === 'source' || !isSyncTarget(now.repl)) return;
  noteNewSource(peerDevice);
  takePositionsOf(peerDevice);
  storeInconsistentFirst(io.resync);
}

/** Stores Inconsistent before the first request: a power cut must not leave half-resynced data that the superblock calls Consistent. */
export function storeInconsistentFirst(run: TargetRun, release = run.holdForMetaData()): void {
  run.peerDevice.device.backing?.syncSuperblock((error) => {
    release();
    // A disk whose meta-data cannot be written is detached, which ends this resync.
    if (error === 0) scheduleTick(run, 0);
  });
}
