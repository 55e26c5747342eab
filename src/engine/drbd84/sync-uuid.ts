/**
 * A resync has a UUID of its own (wire-protocol.md 7.7). The source stores it as its bitmap UUID and sends it; the target waits in
 * WFSyncUUID, takes it as its current UUID, and begins.
 */
import { DiskState, ReplicationState } from '../../contract/states';
import { type PacketOf } from '../../wire/packets';
import { UUID_FLAG } from '../../wire/uuids110';
import { catchUpFromBehind } from '../data/congestion/behind';
import { finishResyncAsSource } from '../data/resync/resync-end';
import { isRealUuid } from '../facts/data-trust';
import { isSyncSource } from '../facts/derived';
import { sameUuid } from '../model/lineage';
import { outOfSyncBits, slotOf, superblockOf, syncMetadata } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { type HandlerResult, handleWhen } from '../model/packet-handler';
import { setExposedUuid } from '../state/exposed-uuid';
import { noteReportedReplication } from '../state/peer-reports';
import { setState } from '../state/transaction';
import {
  pushHistory,
  rememberCurrent,
  setBitmapUuid,
  setBitmapUuidWithHistory,
  setCurrentUuid,
} from '../uuid/stored-uuids';
import { uuidAt } from '../uuid/uuid-entries';
import { logOwnUuids } from '../uuid/uuid-log';
import { sendUuids } from './announce';
import { SYNC_UUID_STEP } from './compare-uuids';
import { connectAgain, pauseUntilTask, sessionOf, volumeOf } from './session';

const { Established, WFSyncUUID, Behind } = ReplicationState;

// --- the source

export function storeSyncUuid(peerDevice: PeerDevice, stored: () => void): void {
  const { device, peerNodeId, connection, resource } = peerDevice;
  if (device.backing === undefined) return;
  const { bitmapUuid } = slotOf(superblockOf(device), peerNodeId);
  const derives = connection.capabilities.derivesSyncUuid && isRealUuid(bitmapUuid);
  const uuid = derives ? BigInt.asUintN(64, bitmapUuid + SYNC_UUID_STEP) : resource.host.ports.random.u64();
  setBitmapUuidWithHistory(device, peerNodeId, uuid);
  logOwnUuids(peerDevice, 'updated sync UUID');
  syncMetadata(device, (error) => {
    if (error === 0) stored();
  });
}

/** *In commit*, so before the first write that is replicated to the target. */
export function sendSyncUuid(peerDevice: PeerDevice): void {
  const { device, peerNodeId, connection } = peerDevice;
  const superblock = superblockOf(device);
  // The target ends with the current UUID that it was last told.
  if (!volumeOf(peerDevice).wasToldCurrent(superblock.currentUuid)) sendUuids(peerDevice);
  const uuid = slotOf(superblock, peerNodeId).bitmapUuid;
  connection.link.sendData({ type: 'P_SYNC_UUID', volume: device.vnr, uuid });
}

/** Milliseconds between two checks of the bitmap, and how many checks in a row may find no progress. */
const LOOK_AGAIN = 50;
const IDLE_LOOKS = 100;

/**
 * The target does not report the start of a resync, so its state may be from before this one. The end is accepted once our bitmap agrees;
 * the last bits may wait for a barrier ack.
 */
export function targetReportedEnd(peerDevice: PeerDevice, disk: DiskState): void {
  const { io, resource, connection } = peerDevice;
  const run = io.resync;
  const look = (before: number, idle: number): void => {
    if (io.resync !== run || !isSyncSource(peerDevice.now.repl)) return;
    const bits = outOfSyncBits(peerDevice);
    const failed = run?.failed ?? 0;
    if (bits === 0 && disk === DiskState.UpToDate) return finishAsSource(peerDevice);
    if (failed > 0 && bits <= failed) return finishResyncAsSource(peerDevice, DiskState.Inconsistent);
    if (disk !== DiskState.UpToDate || peerDevice.session.lastReplState !== Established) return;
    if (idle >= IDLE_LOOKS) return void connectAgain(connection, 'The peer has ended the resync too early');
    resource.after(LOOK_AGAIN, () => look(bits, bits === before ? idle + 1 : 0));
  };
  look(-1, 0);
}

function finishAsSource(peerDevice: PeerDevice): void {
  const { device, peerNodeId, resource, uuids } = peerDevice;
  setBitmapUuidWithHistory(device, peerNodeId, 0n);
  logOwnUuids(peerDevice, 'updated UUIDs');
  // The target does not send its new UUIDs.
  if (uuids !== undefined) {
    uuids.currentUuid = superblockOf(device).currentUuid;
    uuids.bitmapUuids[resource.nodeId] = 0n;
    uuids.dirtyBits = 0;
    uuids.flags = UUID_FLAG.STABLE;
  }
  finishResyncAsSource(peerDevice, DiskState.UpToDate);
}

// --- the target

export function awaitSyncUuid(peerDevice: PeerDevice): void {
  peerDevice.session.peerBitmap.awaitNext();
  setState(peerDevice, { repl: WFSyncUUID }, { hard: true, verbose: true, tag: 'start-sync' });
}

/** The bitmap is being written, or the reply to our request, which travels on the other stream, has not come yet. */
const isOnItsWay = ({ now: { repl }, connection }: PeerDevice): boolean =>
  repl === ReplicationState.WFBitMapT ||
  repl === ReplicationState.StartingSyncT ||
  (repl === Established && sessionOf(connection).onReply !== undefined);

export function receiveSyncUuid(peerDevice: PeerDevice, { uuid }: PacketOf<'P_SYNC_UUID'>): HandlerResult {
  const { connection, device, now } = peerDevice;
  if (isOnItsWay(peerDevice))
    return handleWhen(connection, () => !isOnItsWay(peerDevice), pauseUntilTask(connection));
  if (device.now.disk < DiskState.Inconsistent) {
    logLine(peerDevice, 'error', 'Ignoring SyncUUID packet!');
    return 'ok';
  }
  if (now.repl !== WFSyncUUID && now.repl !== Behind)
    return connectAgain(connection, 'The peer has begun a resync that was not agreed on');
  noteReportedReplication(peerDevice, ReplicationState.SyncSource);
  catchUpFromBehind(peerDevice, pauseUntilTask(connection), () => adoptSyncUuid(peerDevice, uuid));
  return 'ok';
}

/** Stored by the same superblock write that makes the disk Inconsistent. */
function adoptSyncUuid(peerDevice: PeerDevice, uuid: bigint): void {
  const { device, peerNodeId, resource, uuids } = peerDevice;
  const { exposedUuid } = device;
  setCurrentUuid(device, uuid);
  // Applications read the source's data meanwhile.
  setExposedUuid(device, uuids?.currentUuid ?? exposedUuid);
  for (const node of [peerNodeId, resource.nodeId]) setBitmapUuid(device, node, 0n);
  if (uuids !== undefined) {
    // The source's history, oldest first, as DRBD 8.4 has it at the end.
    for (const former of [uuidAt(uuids.historyUuids, 0), uuidAt(uuids.bitmapUuids, resource.nodeId)])
      if (!sameUuid(former, uuids.currentUuid)) pushHistory(device, former);
    uuids.historyUuids.fill(0n);
    uuids.bitmapUuids[resource.nodeId] = uuid;
  }
  rememberCurrent(device);
  logOwnUuids(peerDevice, 'updated sync uuid');
}
