/** P_PEERS_IN_SYNC: telling nodes which areas are the same everywhere (wire-protocol.md 10.6). */
import { DiskState, ReplicationState } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { AL_EXTENT_SECTORS, extentOfSector } from '../disk/extents';
import { currentUuidOf } from '../facts/data-trust';
import { actsAsEstablished, isConnected, isSync, peerSays } from '../facts/derived';
import { hasOwnData } from '../facts/node-data';
import { APP_WRITES, IntervalKind } from '../model/interval-set';
import { lineageOf, relationTo, reportsUuid, sameUuid } from '../model/lineage';
import { hasBitsIn, writeBitmapLazily } from '../model/meta-data';
import { type Device, type PeerDevice } from '../model/objects';
import { shortPosition } from '../model/recent-writes';
import { type SectorRange, without } from '../sector-range';
import { hasNode, nodesOf, NO_NODES, type NodeMask } from '../node-mask';
import { announceClearedSlots } from '../send/announce';
import { requestPing } from '../send/keep-alive';
import { flushPeerAck } from '../send/transfer-log';
import { whenAll } from '../when-all';
import { noteHeldBlocks } from './bitmap-basis';
import { clearByReport } from './clear-bits';
import { verifiedPosition } from './dagtag-dependency';
import { MOST_SECTORS } from './set-bits';
import { stillTrue, takesUsForDifferent } from './third-node-reports';

const ACTIVE = APP_WRITES | IntervalKind.PeerWrite | IntervalKind.ResyncWrite;

/** Our out-of-sync bits for this peer show exactly where it differs from us. */
function isComparable(peerDevice: PeerDevice): boolean {
  const { now, bitmapSlot, connection, device } = peerDevice;
  if (bitmapSlot < 0 || !isConnected(connection)) return false;
  if (isSync(now.repl)) return true;
  // A peer with another disk state than ours may be getting writes that we are not.
  const isAsGood =
    now.pdsk === device.now.disk && (now.pdsk === DiskState.UpToDate || isOutdatedAlike(peerDevice));
  return actsAsEstablished(now.repl) && isAsGood && !isElsewhere(peerDevice);
}
const comparableOthers = (about: PeerDevice): PeerDevice[] =>
  about.device.peerDevices.filter((peer) => peer !== about && isComparable(peer));
const isOutdatedAlike = ({ now, peerUuid, device }: PeerDevice): boolean =>
  now.pdsk === DiskState.Outdated && sameUuid(peerUuid, currentUuidOf(device));
const isElsewhere = (peerDevice: PeerDevice): boolean =>
  peerDevice.data.tookOtherData || isAhead(peerDevice) || keepsBitsForUs(peerDevice);

/** A kernel module clears its bits when the UUIDs are equal. A disk also drops them silently when its initial sync is skipped. */
const keepsBitsForUs = (peerDevice: PeerDevice): boolean =>
  takesUsForDifferent(peerDevice) &&
  peerSays(peerDevice, UUID_FLAG.FROM_UDRBD) &&
  !peerSays(peerDevice, UUID_FLAG.INCONSISTENT | UUID_FLAG.SKIP_INITIAL_SYNC);

/**
 * The peer left in an orderly way with our current UUID, which `about` has too. Any block in which the three differ is out of sync on the
 * node that wrote it, or in that node's activity log if it has crashed.
 */
function hasParted(peer: PeerDevice, about: PeerDevice): boolean {
  const { device, connection, bitmapSlot, peerNodeId, data } = peer;
  if (!hasOwnData(device) || bitmapSlot < 0) return false;
  if (isConnected(connection) || !connection.leftInOrder) return false;
  if (data.hasWritesInDoubt || data.tookOtherData) return false;
  if (about.decision?.peerDisk === DiskState.Inconsistent) return false;
  if (!reportsUuid(about, currentUuidOf(device))) return false;
  // The peer was in sync with `about` when that one's resync began, so it may lack the blocks that we have sent since.
  if (hasNode(about.decision?.peerInSyncWith ?? NO_NODES, peerNodeId)) return false;
  return peer.slot?.bitmapUuid === 0n;
}

/** The peer has a UUID that we do not know: its bits are relative to that UUID, and ours are not. */
const isAhead = ({ device: { backing }, peerUuid }: PeerDevice): boolean =>
  backing !== undefined &&
  peerUuid !== 0n &&
  relationTo(lineageOf(backing.superblock), peerUuid) === 'unknown';

/**
 * The range may now be in sync for `about`: tells it and all other peers for which the range is in sync about each other. Our own node id
 * is not included, since each peer has its own bitmap for us.
 */
export function announceInSync(about: PeerDevice, sector: number, sectors: number): void {
  const { device } = about;
  // With two nodes there is nothing to report, but a kernel module expects the packet anyway.
  if (device.peerDevices.length < 2 && peerSays(about, UUID_FLAG.KEEPS_BITS)) return;
  // Pings first: a peer that has crashed unnoticed may have lost blocks that we believe it has.
  const connections = comparableOthers(about).map(({ connection }) => connection);
  whenAll(connections, requestPing, () => announceRange(about, sector, sectors));
}

export function announceAllInSync(about: PeerDevice): void {
  const { backing } = about.device;
  if (backing) announceInSync(about, 0, backing.bitmap.sectors);
}

/** Announces the whole device, if there is a third node to tell. */
export function announceNeighbour(about: PeerDevice): void {
  if (comparableOthers(about).length === 0) return;
  // The connection may be new: a reply to the ping shows that the peer is ready for the report.
  requestPing(about.connection, () => {
    if (isComparable(about)) announceAllInSync(about);
  });
}

/** The most announcements in one task. */
const MOST_ANNOUNCED = 64;

function announceRange(about: PeerDevice, sector: number, sectors: number): void {
  const { device, resource } = about;
  const end = Math.min(sector + sectors, device.backing?.bitmap.sectors ?? 0);
  let left = MOST_ANNOUNCED;
  for (let at = sector; at < end;) {
    if (left-- === 0) {
      // Yields to other work on large disks. Which nodes are in sync is determined again afterwards.
      const rest = at;
      resource.after(0, () => announceInSync(about, rest, end - rest));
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
/** The range has no writes in flight and no bits set for any peer, so one report covers all of it. */
const isQuiescent = (device: Device, sector: number, sectors: number): boolean =>
  !isWrittenTo(device, sector, sectors) &&
  !device.peerDevices.some((peer) => hasBitsIn(peer, sector, sectors));

function announceExtent(about: PeerDevice, sector: number, sectors: number): void {
  const { device, bitmapSlot } = about;
  if (bitmapSlot < 0) return;
  if (isConnected(about.connection) && !about.connection.capabilities.knowsThirdNodes) return;
  if (actsAsEstablished(about.now.repl) && isElsewhere(about)) return;
  const isBusy = isWrittenTo(device, sector, sectors);
  if (isBusy) postpone(about, extentOfSector(sector));
  if (hasBitsIn(about, sector, sectors)) return;
  const inSync = device.peerDevices.filter((peer) => !hasBitsIn(peer, sector, sectors));
  const others = comparableOthers(about).filter((peer) => inSync.includes(peer));
  // A kernel module would also clear the bits of writes that are newer than the report.
  const told = [about, ...others].filter(
    (peer) => isConnected(peer.connection) && (!isBusy || peerSays(peer, UUID_FLAG.FROM_UDRBD)),
  );
  const parted = inSync.filter((peer) => hasParted(peer, about));
  const mask = nodesOf([about, ...others, ...parted]);
  // A delayed peer ack would set the bits again that this report clears.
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
 * The range without its writes in flight: only their peer acks tell who has them. The rest of the extent is announced at once, since a
 * journal may keep it busy forever, and the disks would resync each other in turns. A Primary with a disk needs no report.
 */
function withoutWrites({ resource, io }: Device, range: SectorRange): SectorRange[] {
  if (resource.io.logHead !== undefined) return [];
  const writes: SectorRange[] = resource.connections.flatMap((connection) => connection.io.awaitingPeerAck());
  io.intervals.forEach(range.sector, range.sectors, ACTIVE, (interval) => writes.push(interval));
  return without(range, writes);
}

function postpone(about: PeerDevice, extent: number): void {
  const { announcementsDue } = about.device.io;
  announcementsDue.set(extent, (announcementsDue.get(extent) ?? new Set<PeerDevice>()).add(about));
}

/** Sends the announcements that were postponed while writes held this extent. */
export function announceDue(device: Device, extent: number): void {
  const due = device.io.announcementsDue.get(extent);
  if (due === undefined) return;
  device.io.announcementsDue.delete(extent);
  for (const about of due) announceInSync(about, extent * AL_EXTENT_SECTORS, AL_EXTENT_SECTORS);
}

/**
 * The sender reports that the nodes of `mask` have the same data as itself in this range. That says nothing about us where we have a bit
 * set for the sender. `asOf`: the sender had the Primary's writes up to this position (0: not stated).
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
    // The cleared bits are stored: one that came back after a power cut would look like a difference.
    writeBitmapLazily(device);
    announceClearedSlots(device);
  }
  // A source passes on its target's report. Other reports are passed on only if they cleared bits, or they would circulate forever.
  if (cleared > 0 || peerDevice.now.repl === ReplicationState.SyncSource)
    announceInSync(peerDevice, range.sector, range.sectors);
}
