/** A Primary has made a new generation (engine.md 4.6). */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { PeerFlag } from '../../metadata/superblock-flags';
import { currentUuidOf } from '../facts/data-trust';
import { isSyncSource, isSyncTarget } from '../facts/derived';
import { lineageOf, relationTo, sameUuid } from '../model/lineage';
import { outOfSyncBits, slotOf, superblockOf, syncMetadata } from '../model/meta-data';
import { hex16, logLine } from '../model/object-log';
import { type BegunGeneration, type Device, type PeerDevice } from '../model/objects';
import { type PeerUuids, uuidsOfCurrent } from '../model/peer-uuids';
import { hasNode, MAX_NODES, NO_NODES, nodeBit, type NodeMask } from '../node-mask';
import { noteSentNewUuid } from '../out-of-sync/bitmap-basis';
import { sendUuids } from '../send/announce';
import { setExposedUuid } from '../state/exposed-uuid';
import { changeState } from '../state/transaction';
import { pushHistory, pushHistoryOf, setBitmapUuidWithHistory, setCurrentUuid } from './generation';
import { rotateIntoBitmapSlots } from './rotate';

/** What it has we are to get: we bear the name when that resync ends. */
const isSource = ({ now: { repl } }: PeerDevice): boolean =>
  isSyncTarget(repl) || repl === ReplicationState.StartingSyncT || repl === ReplicationState.Behind;

/** `weak`: nodes that do not follow the Primary `peerDevice` into `uuid`. */
export function receiveNewCurrent(peerDevice: PeerDevice, uuid: bigint, weak: NodeMask): void {
  const { device, connection } = peerDevice;
  logLine(peerDevice, 'info', `received new current UUID: ${hex16(uuid)} weak_nodes=${hex16(weak)}`);
  if (peerDevice.uuids) peerDevice.uuids.currentUuid = uuid;
  const sources = device.peerDevices.filter(isSource);
  if (sources.length > 0) {
    for (const { uuids, peerNodeId } of sources)
      if (uuids && !hasNode(weak, peerNodeId)) uuids.currentUuid = uuid;
    return;
  }
  if (device.backing === undefined) {
    setExposedUuid(device, uuid, true);
    return;
  }
  // We do not get its writes: under its name nobody would see that they are missing here.
  if (device.now.disk < DiskState.UpToDate && hasNode(weak, device.resource.nodeId)) return;
  if (isLeftBehind(peerDevice, weak)) return outdate(device);
  const superblock = superblockOf(device);
  const previous = superblock.currentUuid;
  const got =
    device.now.disk === DiskState.UpToDate
      ? rotateIntoBitmapSlots(device, weak, connection.lastDagtag)
      : NO_NODES;
  for (let node = 0; node < MAX_NODES; node++) {
    if (node === device.resource.nodeId || hasNode(weak, node)) continue;
    const slot = slotOf(superblock, node);
    if (slot.bitmapUuid === 0n || (slot.flags & PeerFlag.HAVE_BITMAP) === 0) continue;
    noteSentNewUuid(device, node);
    setBitmapUuidWithHistory(device, node, uuid);
  }
  // What is marked between us is yet to be brought over.
  if (!hasMarks(peerDevice)) device.mayLackWrites = false;
  setCurrentUuid(device, uuid);
  // We may get all of an older generation before we have all of this one: it has to be known as older.
  if (device.now.disk === DiskState.Inconsistent && peerDevice.uuids) pushHistoryOf(device, peerDevice.uuids);
  pushHistory(device, previous);
  announce(peerDevice, got);
}

const hasMarks = (peerDevice: PeerDevice): boolean =>
  outOfSyncBits(peerDevice) > 0 || (peerDevice.uuids?.dirtyBits ?? 0) > 0;

/**
 * It had not heard yet that we are UpToDate when it went on, and has only marked for us what it wrote since: on its disk, or on the one
 * that it writes to.
 */
export const isLeftBehind = ({ device, now }: PeerDevice, weak: NodeMask): boolean =>
  hasNode(weak, device.resource.nodeId) &&
  device.now.disk >= DiskState.Outdated &&
  now.repl === ReplicationState.Established &&
  (now.pdsk === DiskState.UpToDate || now.pdsk === DiskState.Diskless) &&
  !device.peerDevices.some((other) => other.now.repl > ReplicationState.Established);

function announce(from: PeerDevice, got: NodeMask): void {
  const { device } = from;
  syncMetadata(device, (error) => {
    // Peers take this for a confirmation. They hear of the failed disk instead.
    if (error !== 0) return;
    for (const peerDevice of device.peerDevices) {
      const { repl, pdsk } = peerDevice.now;
      const follows =
        repl === ReplicationState.Established ||
        repl === ReplicationState.WFBitMapS ||
        isSyncSource(repl) ||
        (repl > ReplicationState.Off && pdsk === DiskState.Diskless);
      const gotSlot = repl > ReplicationState.Off && hasNode(got, peerDevice.peerNodeId);
      if (follows || gotSlot) sendUuids(peerDevice, 0n);
    }
  });
}

/** A diskless node tells the generation it works on (P_CURRENT_UUID). */
export function receiveCurrentUuid(peerDevice: PeerDevice, uuid: bigint, weakNodes: NodeMask): void {
  const { device, connection } = peerDevice;
  const before = peerDevice.uuids;
  const movedOn = before !== undefined && hasMovedOn(peerDevice, before, uuid);

  noteNode(peerDevice);
  peerDevice.primaryWorksOn = uuid;
  const primary = connection.now.peerRole === Role.Primary;
  // A disk that is not UpToDate does not hold what came before: it must not take the name of this generation.
  // A Secondary without a disk follows when a disk is there.
  const ownPrimary = device.resource.now.role === Role.Primary;
  // Nor one that was attached while the Primary, with a disk of its own, was at this generation already.
  const begins = before === undefined || !sameUuid(before.currentUuid, uuid);
  const follows =
    device.backing === undefined ? ownPrimary : device.now.disk === DiskState.UpToDate && begins;
  if (primary && follows && peerDevice.now.repl >= ReplicationState.Established) {
    peerDevice.uuids ??= uuidsOfCurrent(uuid, weakNodes);
    receiveNewCurrent(peerDevice, uuid, weakNodes | nodeBit(peerDevice.peerNodeId));
    waitForSuperblock(peerDevice);
    return;
  }
  if (primary && begins && before !== undefined) noteForEndOfSync(peerDevice, before.currentUuid, weakNodes);
  const diskful =
    peerDevice.now.repl >= ReplicationState.Established && peerDevice.now.pdsk > DiskState.Diskless;
  if (before !== undefined && diskful) before.currentUuid = uuid;
  else peerDevice.uuids = uuidsOfCurrent(uuid, weakNodes);
  peerDevice.uuidsReceived = true;
  // What it said in an attempt to connect that was aborted may have come late.
  if (connection.now.peerRole === Role.Unknown && sameUuid(uuid, currentUuidOf(device)))
    device.outdateOnTwopcCommit = false;
  if (!movedOn) return;
  const { twopc } = device.resource;
  if (connection.now.peerRole === Role.Unknown) device.outdateOnTwopcCommit = true;
  else if (twopc.remoteActive) twopc.remoteEndWaiters.push(() => outdate(device));
  else outdate(device);
}
/** Our disk gets the writes of the generation that the Primary works on now, but not yet all that came before. */
function noteForEndOfSync(primary: PeerDevice, from: bigint, weakNodes: NodeMask): void {
  const { device, primaryWorksOn: uuid } = primary;
  if (primary.now.repl < ReplicationState.Established || hasNode(weakNodes, device.resource.nodeId)) return;
  if (!device.peerDevices.some(({ now }) => isSyncTarget(now.repl))) return;
  primary.begunDuringSync.push({ from, uuid, weak: weakNodes | nodeBit(primary.peerNodeId) });
}
/**
 * The end of a resync has brought us to what `source` had. Where a Primary without a disk has gone on from there with both of us, the
 * source may not have heard of it yet: under the former name we would pass for one that was left behind.
 */
export function followPrimaryAfterSync({ device, peerNodeId: source }: PeerDevice): void {
  if (device.now.disk !== DiskState.UpToDate) return;
  for (const primary of device.peerDevices) {
    const begun = primary.begunDuringSync;
    primary.begunDuringSync = [];
    if (primary.now.repl < ReplicationState.Established || !worksOnLast(primary, begun)) continue;
    for (const { from, uuid, weak } of begun) {
      if (hasNode(weak, source) || !sameUuid(superblockOf(device).currentUuid, from)) continue;
      receiveNewCurrent(primary, uuid, weak);
      waitForSuperblock(primary);
    }
  }
}
/** It may have given that up, and have attached its disk. */
function worksOnLast({ uuids }: PeerDevice, begun: readonly BegunGeneration[]): boolean {
  const last = begun.at(-1);
  return last !== undefined && uuids !== undefined && sameUuid(uuids.currentUuid, last.uuid);
}
/** There is a node of this number, though it may never want a bitmap. */
function noteNode({ device, peerNodeId }: PeerDevice): void {
  const slot = device.backing?.superblock.peers[peerNodeId];
  if (slot === undefined || (slot.flags & PeerFlag.NODE_EXISTS) !== 0) return;
  slot.flags = (slot.flags | PeerFlag.NODE_EXISTS) >>> 0;
  device.backing?.markDirty();
}
/**
 * The writes that follow are of the new generation, and nobody else has its identifier on disk: no such write may reach
 * our disk before it.
 */
function waitForSuperblock({ device, connection }: PeerDevice): void {
  const { link } = connection;
  const { actions } = device.resource.host;
  const { generation } = link;
  link.pauseData();
  syncMetadata(device, () => {
    if (generation === link.generation) actions.resumeReading(connection);
  });
}
function outdate(device: Device): void {
  changeState(device.resource, { tag: 'receive-current-uuid', hard: true }, () => {
    if (device.next.disk > DiskState.Outdated) device.next.disk = DiskState.Outdated;
  });
}

/** It was where we are, and is now at a generation we have never heard of. */
function hasMovedOn(peerDevice: PeerDevice, before: PeerUuids, uuid: bigint): boolean {
  const superblock = peerDevice.device.backing?.superblock;
  if (superblock === undefined || uuid === 0n) return false;
  if (!sameUuid(before.currentUuid, superblock.currentUuid)) return false;
  return relationTo(lineageOf(superblock), uuid) === 'unknown';
}
