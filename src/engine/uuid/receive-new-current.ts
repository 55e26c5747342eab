/** A Primary has created a new current UUID (engine.md 4.6). */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { PeerFlag } from '../../metadata/superblock-flags';
import { HISTORY_UUIDS } from '../../wire/uuids110';
import { currentUuidOf, isRealUuid, isUnknownTo } from '../facts/data-trust';
import { atMostOutdated, hasBitmapOfSource, isOrBecomesAnyTarget, isSyncTarget } from '../facts/derived';
import { establishedPeers, isDiskful } from '../facts/peer-devices';
import { crossedOurNewUuid } from '../facts/unused-uuid';
import { lineageOf, relationTo, reportsUuid, sameUuid } from '../model/lineage';
import { outOfSyncBits, superblockOf, syncMetadata } from '../model/meta-data';
import { hex16, logLine } from '../model/object-log';
import { type Device, type PeerDevice } from '../model/objects';
import { pauseReading } from '../model/packet-handler';
import { assumeNewCurrent, uuidsOfCurrent } from '../model/peer-uuids';
import { type CreatedUuid } from '../model/session';
import { hasNode, nodeBit, type NodeMask } from '../node-mask';
import { noteSentNewUuid } from '../out-of-sync/bitmap-basis';
import { sendUuids } from '../send/announce';
import { setExposedUuid } from '../state/exposed-uuid';
import { noteExposedByPeer, notePeerUuids } from '../state/peer-reports';
import { changeState } from '../state/transaction';
import { noteMayLackWrites } from './last-writes';
import { rotateIntoBitmapSlots } from './rotate';
import {
  otherNodeSlots,
  pushHistory,
  pushHistoryOf,
  setBitmapUuidWithHistory,
  setCurrentUuid,
} from './stored-uuids';
import { storeVote } from './store-vote';
import { beginPosition } from './disk-record';

/** A peer that resyncs us, or is about to. We take its UUID when that resync ends. */
const isSource = ({ now: { repl } }: PeerDevice): boolean =>
  isSyncTarget(repl) || repl === ReplicationState.StartingSyncT || repl === ReplicationState.Behind;

/** `weak`: nodes that do not follow the Primary `peerDevice` into `uuid`. */
export function receiveNewCurrent(peerDevice: PeerDevice, uuid: bigint, weak: NodeMask): void {
  const { device, connection } = peerDevice;
  logLine(peerDevice, 'info', `received new current UUID: ${hex16(uuid)} weak_nodes=${hex16(weak)}`);
  if (peerDevice.uuids) peerDevice.uuids.currentUuid = uuid;
  const sources = device.peerDevices.filter(isSource);
  if (sources.length > 0 || hasBitmapOfSource(peerDevice)) {
    for (const { uuids, peerNodeId } of sources)
      if (uuids && !hasNode(weak, peerNodeId)) assumeNewCurrent(uuids, uuid, weak);
    return;
  }
  if (device.backing === undefined) return void setExposedUuid(device, uuid, true);
  // We do not get the Primary's writes: if we took its UUID, nothing would show that they are missing here.
  if (hasNode(weak, device.resource.nodeId)) {
    if (device.now.disk === DiskState.UpToDate) outdate(device);
    return;
  }
  const previous = currentUuidOf(device);
  const got = rotateIntoBitmapSlots(device, weak, connection.lastDagtag);
  for (const [node, slot] of otherNodeSlots(device)) {
    if (hasNode(weak, node) || slot.bitmapUuid === 0n || (slot.flags & PeerFlag.HAVE_BITMAP) === 0) continue;
    noteSentNewUuid(device, node);
    setBitmapUuidWithHistory(device, node, uuid);
  }
  // Out-of-sync bits on either side mean that a resync is still due, so the flag stays.
  if (!device.peerDevices.some((peer) => !hasNode(got, peer.peerNodeId) && hasBitsOnEitherSide(peer)))
    noteMayLackWrites(device, false);
  setCurrentUuid(device, uuid);
  beginPosition(device, uuid);
  // We may be resynced to an older UUID before we have all data of this one; the history must identify it as older.
  if (device.now.disk === DiskState.Inconsistent && peerDevice.uuids) pushHistoryOf(device, peerDevice.uuids);
  pushHistory(device, previous);
  announce(peerDevice, got);
}

const hasBitsOnEitherSide = (peerDevice: PeerDevice): boolean =>
  outOfSyncBits(peerDevice) > 0 || peerDevice.peerBits > 0;

function announce(from: PeerDevice, got: NodeMask): void {
  const { device } = from;
  syncMetadata(device, (error) => {
    // Peers would take our UUIDs as confirmation that the new one is stored. They get the disk failure instead.
    if (error !== 0) return;
    for (const peerDevice of establishedPeers(device)) {
      const { repl, pdsk } = peerDevice.now;
      const isTold =
        !isOrBecomesAnyTarget(repl) || pdsk === DiskState.Diskless || hasNode(got, peerDevice.peerNodeId);
      if (isTold) sendUuids(peerDevice, 0n);
    }
  });
}

/** A diskless node reports its exposed UUID (P_CURRENT_UUID). */
export function receiveCurrentUuid(peerDevice: PeerDevice, uuid: bigint, weakNodes: NodeMask): void {
  const { device, connection } = peerDevice;
  const primary = connection.now.peerRole === Role.Primary;
  if (!primary && crossedOurNewUuid(peerDevice, uuid)) return;
  const before = peerDevice.uuids;
  const movedOn = hasMovedOn(peerDevice, uuid);

  if (!reportsUuid(peerDevice, uuid)) peerDevice.known.formerExposedUuid = peerDevice.peerUuid;
  noteNode(peerDevice);
  noteExposedByPeer(peerDevice, uuid);
  storeVote(device);
  // Only a UUID that has just changed is taken, not one that the Primary created on its own disk before ours was attached.
  const begins = !reportsUuid(peerDevice, uuid);
  // A disk that is not UpToDate lacks earlier writes, so it must not take the UUID. A diskless Secondary takes it only if it reaches a disk.
  const follows =
    device.backing === undefined
      ? device.resource.isPrimary
      : device.now.disk === DiskState.UpToDate && begins;
  const former = follows ? currentUuidOf(device) : before?.currentUuid;
  if (primary && begins && former !== undefined) noteForEndOfSync(peerDevice, former, weakNodes);
  if (primary && follows && peerDevice.now.repl >= ReplicationState.Established) {
    // The Primary has just lost its disk. It may have voted for a change of ours that relied on that disk, so that change yields.
    if (peerDevice.now.pdsk === DiskState.UpToDate) device.resource.twopc.local?.yieldTo();
    if (before === undefined) notePeerUuids(peerDevice, uuidsOfCurrent(uuid, weakNodes));
    receiveNewCurrent(peerDevice, uuid, weakNodes | nodeBit(peerDevice.peerNodeId));
    waitForSuperblock(peerDevice);
    return;
  }
  if (before !== undefined && isDiskful(peerDevice)) before.currentUuid = uuid;
  else notePeerUuids(peerDevice, uuidsOfCurrent(uuid, weakNodes));
  // The earlier report may have been a late packet from an aborted attempt to connect.
  if (connection.now.peerRole === Role.Unknown && sameUuid(uuid, currentUuidOf(device)))
    peerDevice.session.hasLeftUsBehind = false;
  if (!movedOn) return;
  const { twopc } = device.resource;
  if (connection.now.peerRole === Role.Unknown) peerDevice.session.hasLeftUsBehind = true;
  else if (twopc.remoteActive) twopc.remoteEndWaiters.push(() => outdateIfBehind(device, uuid));
  else outdate(device);
}
/** A resync may have brought that UUID meanwhile. */
function outdateIfBehind(device: Device, uuid: bigint): void {
  if (isUnknownTo(device, uuid)) outdate(device);
}
/** Our disk gets the writes under the Primary's new UUID. A resync, even one that has yet to begin, may give it the source's former UUID. */
function noteForEndOfSync(primary: PeerDevice, from: bigint, weakNodes: NodeMask): void {
  const { device, session } = primary;
  const uuid = session.primaryWorksOn;
  // The Primary has withdrawn any earlier successor of `from`.
  session.createdUuids = session.createdUuids
    .filter((one) => !sameUuid(one.from, from))
    .slice(-HISTORY_UUIDS);
  if (primary.now.repl < ReplicationState.Established || hasNode(weakNodes, device.resource.nodeId)) return;
  const isTarget = device.peerDevices.some(({ now }) => isSyncTarget(now.repl));
  if (!isTarget && device.now.disk !== DiskState.UpToDate) return;
  session.createdUuids.push({ from, uuid, weak: weakNodes | nodeBit(primary.peerNodeId) });
}
/**
 * A resync has given us the UUID of `source`. If a diskless Primary has replaced it meanwhile, and writes to both of
 * us, the source may not have heard of that yet. With the former UUID we would count as left behind.
 */
export function followPrimaryAfterSync({ device, peerNodeId: source, known }: PeerDevice): void {
  if (device.now.disk !== DiskState.UpToDate) return;
  for (const primary of device.peerDevices) {
    const begun = primary.session.createdUuids;
    primary.session.createdUuids = [];
    if (primary.now.repl < ReplicationState.Established || !worksOnLast(primary, begun)) continue;
    for (const { from, uuid, weak } of begun) {
      if (hasNode(weak, source) || !sameUuid(superblockOf(device).currentUuid, from)) continue;
      receiveNewCurrent(primary, uuid, weak);
      waitForSuperblock(primary);
    }
  }
  if (device.peerDevices.some((peer) => worksOnUnknownUuid(peer, known.rsStartUuid))) outdate(device);
}

/** The Primary has a UUID that excludes our disk, and that our source had not yet received or stored. `left`: our UUID before the resync. */
function worksOnUnknownUuid(peer: PeerDevice, left: bigint): boolean {
  const { device, connection, now, session, peerUuid } = peer;
  const uuid = now.pdsk === DiskState.UpToDate ? peerUuid : session.primaryWorksOn;
  return connection.now.peerRole === Role.Primary && !sameUuid(uuid, left) && isUnknownTo(device, uuid);
}
/** The Primary still exposes the last UUID that it created. It may have withdrawn that, and attached its disk. */
function worksOnLast(primary: PeerDevice, begun: readonly CreatedUuid[]): boolean {
  const last = begun.at(-1);
  return last !== undefined && reportsUuid(primary, last.uuid);
}
/** Records that this node id exists, although the node may never need a bitmap. */
function noteNode({ device, slot }: PeerDevice): void {
  if (slot === undefined || (slot.flags & PeerFlag.NODE_EXISTS) !== 0) return;
  slot.flags = (slot.flags | PeerFlag.NODE_EXISTS) >>> 0;
  device.backing?.markDirty();
}
/** Pauses reading until the new UUID is stored: the next writes belong to it, and none may reach our disk before it. */
function waitForSuperblock({ device, connection }: PeerDevice): void {
  syncMetadata(device, pauseReading(connection));
}
export function outdate(device: Device): void {
  changeState(device.resource, { tag: 'receive-current-uuid', hard: true }, () => {
    device.next.disk = atMostOutdated(device.next.disk);
  });
}

/** The peer had our current UUID, and now has one that we do not know. */
function hasMovedOn(peerDevice: PeerDevice, uuid: bigint): boolean {
  const superblock = peerDevice.device.backing?.superblock;
  if (superblock === undefined || !isRealUuid(uuid)) return false;
  if (!reportsUuid(peerDevice, superblock.currentUuid)) return false;
  return relationTo(lineageOf(superblock), uuid) === 'unknown';
}
