/** The end of a resync (engine.md 12.6). */
import { DiskState, ReplicationState, Role } from '../../../contract/states';
import { UUID_FLAG } from '../../../wire/uuids110';
import { type BackingDevice } from '../../disk/backing-device';
import { flushBefore } from '../../disk/meta-data-writer';
import { hasNewerUuidThan } from '../../facts/data-trust';
import { awaitsFlush, isConnected, isSyncSource, peerSays } from '../../facts/derived';
import { peerMayLackWrites } from '../../facts/equal-uuids';
import { missesFarWrites } from '../../facts/far-primaries';
import { syncAgain } from '../../handshake/resync-after-unstable';
import { lineageOf, remembers, reportsUuid } from '../../model/lineage';
import { outOfSyncBits } from '../../model/meta-data';
import { logLine } from '../../model/object-log';
import { type Connection, type PeerDevice } from '../../model/objects';
import { readBitmapUuid } from '../../model/peer-uuids';
import { type ResyncRun, type TargetRun } from '../../model/resync-run';
import { hasNode, NO_NODES } from '../../node-mask';
import { settlePendingBases } from '../../out-of-sync/bitmap-basis';
import { announceAllInSync } from '../../out-of-sync/peers-in-sync';
import { announceClearedSlots } from '../../send/announce';
import { requestPing } from '../../send/keep-alive';
import { runHelper } from '../../send/run-helper';
import { adoptDiskState } from '../../state/raise-disk';
import { changeState } from '../../state/transaction';
import { followPrimaryAfterSync } from '../../uuid/receive-new-current';
import { finishResyncAsTarget } from '../../uuid/resync-uuids';
import { whenAll } from '../../when-all';
import { handleFlushError } from '../disk/disk-errors';
import { namesAsPrimary } from '../peers';
import { isInFullSync } from './smaller-resync';
import { hasItFromStableSource, noteResyncEnd, noteUnstableSource } from './source-stability';

/**
 * All blocks are requested: makes the written data durable, checks that the source is still there, then finishes. Calls `again` instead if
 * blocks were set out of sync meanwhile, or a Primary was asked for its earlier writes.
 */
export function passEnded(run: TargetRun, backing: BackingDevice, again: () => void): void {
  const { peerDevice } = run;
  const { device, connection } = peerDevice;
  const { scope } = connection.io;
  if (run.stage.kind !== 'asking') return;
  const stage = run.enter('finishing');
  // A resync that was paused meanwhile goes on with another pass. One that was replaced is stopped.
  const isOver = (): boolean => run.stage !== stage || scope.isOver;
  const finish = (): void => {
    if (!isOver()) finishAsTarget(run, again);
  };
  const flushed = backing.holdUntil((error) => {
    handleFlushError(device, error);
    if (!isOver()) whenAll(mustBeThere(peerDevice), requestPing, finish);
  });
  // The bitmap first: our bits for other nodes must be on disk when the superblock calls us UpToDate.
  backing.bitmapWriter.writeDirty(() => flushBefore(backing, (error) => flushed.onDiskDone(error)));
}

/**
 * The connections to ping. A source that a Primary writes to has complete data for us only if that Primary has not dropped us. One of two
 * Primaries is such a source, although it calls itself stable.
 */
const mustBeThere = (source: PeerDevice): readonly Connection[] =>
  source.resource.connections.filter(
    (one) =>
      one === source.connection ||
      (isConnected(one) &&
        (!peerSays(source, UUID_FLAG.STABLE) || source.connection.now.peerRole === Role.Primary) &&
        (one.now.peerRole === Role.Primary || namesAsPrimary(source, one.peerNodeId))),
  );

function finishAsTarget(run: TargetRun, again: () => void): void {
  const { peerDevice } = run;
  const { device } = peerDevice;
  if (peerDevice.now.repl !== ReplicationState.SyncTarget) return void run.enter('asking');
  if ((outOfSyncBits(peerDevice) > 0 || awaitsFlush(device.resource)) && run.failed === 0) {
    run.enter('asking');
    run.scanFrom(0);
    return again();
  }
  noteUnstableSource(peerDevice);
  const stable =
    (!run.isSourceUnstable || hasItFromStableSource(peerDevice)) && !missesFarWrites(device.resource);
  const newDisk = peerDevice.now.pdsk;
  const clean = run.failed === 0;
  noteResyncEnd(device, { clean, stable });
  logDone(run);
  const elsewhere = waitingWithOtherData(peerDevice);
  const lacking = elsewhere.filter((other) => lacksMoreThan(peerDevice, other));
  const passed = device.peerDevices.filter(({ uuids }) => hasNewerUuidThan(peerDevice, uuids?.currentUuid));
  const older = clean && stable ? finishResyncAsTarget(peerDevice) : NO_NODES;
  if (!stable) logLine(peerDevice, 'info', 'Peer was unstable during resync');
  const waiting = device.peerDevices.filter((other) => other.now.repl === ReplicationState.PausedSyncT);
  changeState(device.resource, { hard: true, verbose: true, tag: 'resync-finished' }, () => {
    peerDevice.next.repl = ReplicationState.Established;
    peerDevice.next.resyncActive = false;
    if (!clean) {
      device.next.disk = DiskState.Inconsistent;
      return;
    }
    if (!stable) return;
    adoptDiskState(device, newDisk, 'resync');
    for (const other of device.peerDevices) {
      if (hasLeftBehind(other)) continue;
      if (
        newDisk === DiskState.UpToDate &&
        other.next.repl === ReplicationState.PausedSyncT &&
        // A resync from a peer with an older UUID than the source's would give us older data.
        (passed.includes(other) ||
          lacking.includes(other) ||
          // Bits for an Outdated peer mean that it lacks these blocks, not we. An Inconsistent one may never get them.
          other.next.pdsk <= DiskState.Outdated ||
          (!differsInNewStorage(other) && !elsewhere.includes(other) && !mayHaveOwnWrites(other)))
      )
        other.next.repl = ReplicationState.Established;
      if (hasNode(older, other.peerNodeId) && isFormer(other) && other.next.pdsk > DiskState.Outdated)
        other.next.pdsk = DiskState.Outdated;
    }
  });
  followPrimaryAfterSync(peerDevice);
  settlePendingBases(device);

  run.enter('stopped');
  if (clean) announceAllInSync(peerDevice);
  device.backing?.writeSuperblock();
  runHelper('after-resync-target', peerDevice);
  syncAgain(peerDevice, ReplicationState.WFBitMapT);
  // The sources of these paused resyncs see their end as well.
  for (const other of waiting)
    if (other.now.repl === ReplicationState.Established) syncAgain(other, ReplicationState.WFBitMapT);
}

/** The source has bits for this peer because the peer has newer data than the UUID that we have reached. */
const hasLeftBehind = (peerDevice: PeerDevice): boolean =>
  hasNewerUuidThan(peerDevice, peerDevice.device.backing?.superblock.currentUuid);

/** The source may have older data than a peer that it has lost. That peer is older than we are only if its UUID is one of our former ones. */
function isFormer({ device, uuids }: PeerDevice): boolean {
  const superblock = device.backing?.superblock;
  if (uuids === undefined || superblock === undefined) return true;
  return remembers(lineageOf(superblock), uuids.currentUuid);
}

/** New storage holds different data on every disk, whatever the UUIDs say, until one node has resynced it to all (engine.md 9.9). */
const differsInNewStorage = ({ device, bitmapSlot }: PeerDevice): boolean =>
  device.backing?.bitmap.anyInNewStorage(bitmapSlot) === true;

/** The peer crashed as Primary, or lost quorum as one: it may have writes that no other node has, although the UUIDs are equal. */
const mayHaveOwnWrites = (peerDevice: PeerDevice): boolean =>
  peerSays(peerDevice, UUID_FLAG.CRASHED_PRIMARY | UUID_FLAG.PRIMARY_LOST_QUORUM);

const hasUuidOf = ({ uuids }: PeerDevice, other: PeerDevice): boolean =>
  uuids !== undefined && reportsUuid(other, uuids.currentUuid);

/** `other` may lack writes that `source`, and so we, have: we resync it instead of being resynced by it. */
const lacksMoreThan = (source: PeerDevice, other: PeerDevice): boolean =>
  peerMayLackWrites(other) && !peerMayLackWrites(source);

/** Paused sources with the source's UUID, where one of the two has bits for the other. Call before we take the source's UUIDs. */
const waitingWithOtherData = (source: PeerDevice): PeerDevice[] =>
  source.device.peerDevices.filter(
    (other) =>
      other.now.repl === ReplicationState.PausedSyncT &&
      hasUuidOf(source, other) &&
      !isInFullSync(other, source) &&
      (source.uuids?.bitmapUuids[other.peerNodeId] !== 0n ||
        readBitmapUuid(other.uuids?.bitmapUuids[source.peerNodeId]) === 'differs'),
  );

/** As source: the target's state shows that it is done. `peerDisk` is the disk state that it reports. */
export function finishResyncAsSource(peerDevice: PeerDevice, peerDisk: DiskState): void {
  const { device, io, now } = peerDevice;
  if (!isSyncSource(now.repl)) return;
  if (io.resync) logDone(io.resync);
  changeState(peerDevice.resource, { hard: true, verbose: true, tag: 'resync-finished' }, () => {
    peerDevice.next.repl = ReplicationState.Established;
    peerDevice.next.resyncActive = false;
    peerDevice.next.pdsk = peerDisk;
  });

  announceClearedSlots(device);
  announceAllInSync(peerDevice);
  syncAgain(peerDevice, ReplicationState.WFBitMapS);
}

function logDone(run: ResyncRun): void {
  const { peerDevice } = run;
  const total = Math.max(1, Math.floor((peerDevice.resource.time - run.startTime) / 1000));
  const paused = Math.floor(run.pausedMilliseconds / 1000);
  const active = Math.max(1, total - paused);
  const rate = run.total === 0 ? 0 : Math.floor(((run.total - run.failed) * 4) / active);
  logLine(peerDevice, 'info', `Resync done (total ${total} sec; paused ${paused} sec; ${rate} K/sec)`);
  if (run.failed > 0) logLine(peerDevice, 'error', `            ${run.failed} failed blocks`);
  if (!run.useChecksums || run.total === 0) return;
  // Blocks may have been set out of sync after the resync began.
  const [all, equal] = [Math.max(run.total, run.sameChecksum), run.sameChecksum];
  const sizes = `eliminated: ${equal * 4}K; transferred ${(all - equal) * 4}K total ${all * 4}K`;
  logLine(peerDevice, 'info', `${Math.floor((100 * equal) / all)} % had equal checksums, ${sizes}`);
}
