/** P_PEERS_IN_SYNC: telling nodes which areas are the same everywhere (wire-protocol.md 10.6). */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { OWN_UUID_FLAGS, UUID_FLAG } from '../../wire/uuids110';
import { AL_EXTENT_SECTORS, extentOfSector } from '../disk/extents';
import { currentUuidOf } from '../facts/data-trust';
import { isConnected, isSync, peerSays } from '../facts/derived';
import { APP_WRITES, IntervalKind } from '../model/interval-set';
import { lineageOf, relationTo, sameUuid } from '../model/lineage';
import { type Device, type PeerDevice } from '../model/objects';
import { shortPosition } from '../model/recent-writes';
import { type SectorRange, without } from '../model/sector-range';
import { hasNode, NO_NODES, nodeBit, type NodeMask } from '../node-mask';
import { announceClearedSlots } from '../send/announce';
import { requestPing } from '../send/keep-alive';
import { flushPeerAck } from '../send/transfer-log';
import { whenAll } from '../when-all';
import { noteHeldBlocks } from './bitmap-basis';
import { clearByReport } from './clear-bits';
import { verifiedPosition } from './dagtag-dependency';
import { writeBitmapLazily } from './lazy-bitmap';
import { MOST_SECTORS } from './set-bits';
import { stillTrue, takesUsForDifferent } from './third-node-reports';

const ACTIVE = APP_WRITES | IntervalKind.PeerWrite | IntervalKind.ResyncWrite;

/** The bits towards this peer tell the truth about it. */
function isComparable(peerDevice: PeerDevice): boolean {
  const { now, bitmapSlot, connection, device } = peerDevice;
  if (bitmapSlot < 0 || !isConnected(connection)) return false;
  if (isSync(now.repl)) return true;
  // Else it may be getting writes that we are not.
  const isAsGood =
    now.pdsk === device.now.disk && (now.pdsk === DiskState.UpToDate || isOutdatedAlike(peerDevice));
  return now.repl === ReplicationState.Established && isAsGood && !isElsewhere(peerDevice);
}
const isOutdatedAlike = ({ now, uuids, device }: PeerDevice): boolean =>
  now.pdsk === DiskState.Outdated && sameUuid(uuids?.currentUuid ?? 0n, currentUuidOf(device));
const isElsewhere = (peerDevice: PeerDevice): boolean =>
  peerDevice.data.tookOtherData || isAhead(peerDevice) || keepsBitsForUs(peerDevice);

/** A kernel module clears them when the UUIDs are equal. Those of a disk before its initial sync are gone without a word if that is skipped. */
const keepsBitsForUs = (peerDevice: PeerDevice): boolean =>
  takesUsForDifferent(peerDevice) &&
  peerSays(peerDevice, OWN_UUID_FLAGS) &&
  !peerSays(peerDevice, UUID_FLAG.INCONSISTENT | UUID_FLAG.SKIP_INITIAL_SYNC);

/**
 * It left with our current UUID, which `about` has too. Whatever one of us has and another lacks is out of sync on the
 * node that wrote it, or in its activity log if it has crashed.
 */
function hasParted(
  { device, connection, bitmapSlot, peerNodeId, data }: PeerDevice,
  about: PeerDevice,
): boolean {
  const { superblock } = device.backing ?? {};
  if (
    superblock === undefined ||
    isConnected(connection) ||
    !connection.leftInOrder ||
    bitmapSlot < 0 ||
    data.hasWritesInDoubt ||
    data.tookOtherData
  )
    return false;
  if (
    device.now.disk !== DiskState.UpToDate ||
    about.decision?.peerDisk === DiskState.Inconsistent ||
    about.uuids === undefined
  )
    return false;
  if (!sameUuid(about.uuids.currentUuid, superblock.currentUuid)) return false;
  // Both had the same when the resync of `about` began: what that has got from us the other one may lack.
  if (hasNode(about.decision?.peerInSyncWith ?? NO_NODES, peerNodeId)) return false;
  return superblock.peers[peerNodeId]?.bitmapUuid === 0n;
}

/** It has a UUID that we have never heard of: its bits are relative to that, and ours are not. */
function isAhead({ device, uuids }: PeerDevice): boolean {
  const { superblock } = device.backing ?? {};
  if (superblock === undefined || uuids === undefined) return false;
  return uuids.currentUuid !== 0n && relationTo(lineageOf(superblock), uuids.currentUuid) === 'unknown';
}

/**
 * The range may have become clean towards `about`: it and all other peers for which it is clean are told of each other.
 * Nobody is told of us: towards us they know themselves.
 */
export function announceInSync(about: PeerDevice, sector: number, sectors: number): void {
  const { device } = about;
  // Between two nodes there is nobody to tell, or to tell of. A kernel module expects it all the same.
  if (device.peerDevices.length < 2 && peerSays(about, UUID_FLAG.KEEPS_BITS)) return;
  // A peer that has crashed since we last heard of it may have lost what we take it to have.
  const others = device.peerDevices.filter((peer) => peer !== about && isComparable(peer));
  whenAll(
    others,
    ({ connection }, answered) => requestPing(connection, answered),
    () => announceRange(about, sector, sectors),
  );
}

/** All of the device, if there is a third node to tell of it. */
export function announceNeighbour(about: PeerDevice): void {
  const { device, connection } = about;
  if (!device.peerDevices.some((peer) => peer !== about && isComparable(peer))) return;
  // The connection is new, perhaps: an answer means that the peer takes part.
  requestPing(connection, () => {
    if (isComparable(about)) announceInSync(about, 0, device.backing?.bitmap.sectors ?? 0);
  });
}

/** Announcements made in one go. */
const MOST_ANNOUNCED = 64;

function announceRange(about: PeerDevice, sector: number, sectors: number): void {
  const { device, resource } = about;
  const end = Math.min(sector + sectors, device.backing?.bitmap.sectors ?? 0);
  let left = MOST_ANNOUNCED;
  for (let at = sector; at < end;) {
    if (left-- === 0) {
      // On large disks other work gets its turn. Which nodes are in sync is asked again afterwards.
      const rest = at;
      resource.host.ports.scheduler.after(0, {
        onTimer: () => announceInSync(about, rest, end - rest),
      });
      return;
    }
    const far = Math.min(end, (Math.floor(at / MOST_SECTORS) + 1) * MOST_SECTORS);
    const next = isQuiescent(device, at, far - at)
      ? far
      : Math.min(end, (extentOfSector(at) + 1) * AL_EXTENT_SECTORS);
    announceExtent(about, at, next - at);
    at = next;
  }
}
/** Nobody writes there, and nothing is out of sync for anybody: one report covers all of it. */
function isQuiescent(device: Device, sector: number, sectors: number): boolean {
  const { backing, peerDevices } = device;
  return (
    backing !== undefined &&
    !isWrittenTo(device, sector, sectors) &&
    !peerDevices.some(
      ({ bitmapSlot }) => bitmapSlot >= 0 && backing.bitmap.anyInRange(bitmapSlot, sector, sectors),
    )
  );
}

function announceExtent(about: PeerDevice, sector: number, sectors: number): void {
  const { device, bitmapSlot } = about;
  const { backing } = device;
  if (backing === undefined || bitmapSlot < 0) return;
  if (isConnected(about.connection) && !about.connection.capabilities.knowsThirdNodes) return;
  if (about.now.repl === ReplicationState.Established && isElsewhere(about)) return;
  const { bitmap } = backing;
  const isBusy = isWrittenTo(device, sector, sectors);
  if (isBusy) postpone(about, extentOfSector(sector));
  if (bitmap.anyInRange(bitmapSlot, sector, sectors)) return;
  const others = device.peerDevices.filter(
    (peer) => peer !== about && isComparable(peer) && !bitmap.anyInRange(peer.bitmapSlot, sector, sectors),
  );
  // A kernel module would also clear the bits of writes that are newer than the report.
  const told = [about, ...others].filter(
    (peer) => isConnected(peer.connection) && (!isBusy || peerSays(peer, OWN_UUID_FLAGS)),
  );
  const parted = device.peerDevices.filter(
    (peer) => hasParted(peer, about) && !bitmap.anyInRange(peer.bitmapSlot, sector, sectors),
  );
  const mask: NodeMask = [...others, ...parted].reduce(
    (nodes, { peerNodeId }) => nodes | nodeBit(peerNodeId),
    nodeBit(about.peerNodeId),
  );
  // A peer ack that is put off would set again what is cleared now.
  flushPeerAck(device.resource);
  for (const part of isBusy ? withoutWrites(device, { sector, sectors }) : [{ sector, sectors }])
    for (const peer of told)
      peer.connection.link.sendControl({
        type: 'P_PEERS_IN_SYNC',
        volume: device.vnr,
        sector: part.sector,
        size: part.sectors * 512,
        mask,
        asOf: shortPosition(verifiedPosition(peer).dagtag),
      });
}

const isWrittenTo = ({ backing, io }: Device, sector: number, sectors: number): boolean =>
  backing?.activityLog.inUse(sector, sectors) === true ||
  io.intervals.find(sector, sectors, ACTIVE) !== undefined;

/**
 * Who has a write in flight is known only from its peer ack. The rest of its extent does not wait, since a journal may keep that busy
 * for ever, and the disks would resync each other in turns. A Primary with a disk needs no report.
 */
function withoutWrites({ resource, io }: Device, range: SectorRange): SectorRange[] {
  if (resource.io.logHead !== undefined) return [];
  const writes: SectorRange[] = resource.connections.flatMap((connection) => connection.io.unacked.all());
  io.intervals.forEach(range.sector, range.sectors, ACTIVE, (interval) => writes.push(interval));
  return without(range, writes);
}

function postpone(about: PeerDevice, extent: number): void {
  const { announcementsDue } = about.device.io;
  const due = announcementsDue.get(extent);
  if (due === undefined) announcementsDue.set(extent, new Set([about]));
  else due.add(about);
}

/** No write holds the extent any more: what could not be announced because of that. */
export function announceDue(device: Device, extent: number): void {
  const due = device.io.announcementsDue.get(extent);
  if (due === undefined) return;
  device.io.announcementsDue.delete(extent);
  for (const about of due) announceInSync(about, extent * AL_EXTENT_SECTORS, AL_EXTENT_SECTORS);
}

/**
 * The nodes of the mask hold the same in this range, we too if we are among those told: as far as the sender knows. Where
 * we have a bit for the sender itself it does not know us. `asOf`: it had the Primary's writes up to there (0: it does not say).
 */
export function peersInSync(peerDevice: PeerDevice, mask: NodeMask, range: SectorRange, asOf: number): void {
  const { device } = peerDevice;
  const { backing } = device;
  if (backing === undefined) return;
  let cleared = 0;
  backing.superblock.peers.forEach(({ bitmapIndex }, nodeId) => {
    if (bitmapIndex < 0 || !hasNode(mask, nodeId)) return;
    const before = cleared;
    for (const part of stillTrue(peerDevice, nodeId, range, asOf))
      cleared += clearByReport(backing.bitmap, bitmapIndex, peerDevice, part);
    if (cleared > before) noteHeldBlocks(device, nodeId);
  });
  if (cleared > 0) {
    // A bit that a power cut brings back looks like a difference.
    writeBitmapLazily(device);
    announceClearedSlots(device);
  }
  // A source passes on what its target says; without news it would go round for ever.
  if (cleared > 0 || peerDevice.now.repl === ReplicationState.SyncSource)
    announceInSync(peerDevice, range.sector, range.sectors);
}
