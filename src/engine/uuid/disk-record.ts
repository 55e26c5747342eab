/** The only writer of the disk's record: its identity, its timeline, and what it knows of the other disks (docs/internals/positions.md). */
import { newestSet } from '../../contract/membership';
import { DiskState } from '../../contract/states';
import { type DiskMark, type DiskRecord, UNKNOWN_DISK } from '../../metadata/disk-record';
import { NODE_SLOTS } from '../../metadata/superblock-flags';
import { furthest, type Position, positionIn, startOf, withPosition } from '../../metadata/timeline';
import { diskRecordOf, hasRecordedDisk, recordedDiskOf } from '../facts/positions';
import { sameUuid } from '../model/lineage';
import { markDirty, superblockOf } from '../model/meta-data';
import { type Device, type PeerDevice } from '../model/objects';

/** The change is stored with the next superblock, whenever that is written. */
function amend(device: Device, change: Partial<DiskRecord>): void {
  const superblock = device.backing?.superblock;
  if (superblock?.diskRecord !== undefined) superblock.diskRecord = { ...superblock.diskRecord, ...change };
}
function change(device: Device, changed: Partial<DiskRecord>): void {
  amend(device, changed);
  markDirty(device);
}

/** At the attach. A clone keeps its positions, since it has the same data. */
export function identifyDisk(device: Device, isClone: boolean): void {
  const superblock = superblockOf(device);
  if (superblock.diskRecord !== undefined && !isClone) return;
  superblock.diskRecord = {
    timeline: [],
    lastStep: 0,
    isRestored: false,
    peerDisks: new Array<DiskMark>(NODE_SLOTS).fill(UNKNOWN_DISK),
    ...superblock.diskRecord,
    identity: device.resource.host.ports.random.identity(),
    votedVersion: 0,
  };
  markDirty(device);
}

/** Returns whether that is news to the disk. */
export function recordPosition(device: Device, position: Position): boolean {
  const before = diskRecordOf(device)?.timeline;
  if (before === undefined) return false;
  const isBitmapUuid = (uuid: bigint): boolean =>
    superblockOf(device).peers.some(({ bitmapUuid }) => sameUuid(bitmapUuid, uuid));
  const timeline = withPosition(before, position, isBitmapUuid);
  if (timeline !== before) change(device, { timeline });
  return timeline !== before;
}

/** The disk takes a UUID whose writes it gets from the first one on. */
export function beginPosition(device: Device, uuid: bigint): void {
  recordPosition(device, positionIn(device.positions.heard, uuid) ?? startOf(uuid));
}

/** Returns whether that is news to the disk. */
export function recordStep(device: Device, step: number): boolean {
  const isNews = step > (diskRecordOf(device)?.lastStep ?? Infinity);
  if (isNews) change(device, { lastStep: step });
  return isNews;
}

/** An operator has declared an Inconsistent disk UpToDate, so its data are at no known position. */
export function forgetPositions(device: Device): void {
  if (diskRecordOf(device)?.timeline.length) change(device, { timeline: [] });
}

/** `seenStep`: the most that a peer has recorded for this disk. */
export function noteRestored(device: Device, seenStep: number): void {
  const lastStep = Math.max(diskRecordOf(device)?.lastStep ?? 0, seenStep);
  change(device, { timeline: [], isRestored: true, lastStep });
}

/**
 * At the start and at the end of a resync. They count as our own only when the disk is consistent again. The source's report may be older
 * than the steps that a Primary has sent us with its writes.
 */
export function takePositionsOf({ device, session }: PeerDevice): void {
  const { heard } = device.positions;
  const ofSource = session.reportedPosition?.timeline ?? [];
  change(device, { timeline: ofSource.map((one) => furthest(one, positionIn(heard, one.uuid))) });
  const current = positionIn(heard, superblockOf(device).currentUuid);
  if (current !== undefined && ofSource.length > 0) recordPosition(device, current);
}

export function noteResynced(source: PeerDevice): void {
  takePositionsOf(source);
  change(source.device, { isRestored: false });
}

/** From now on our bitmap for this peer describes the disk that it has reported. */
export function recordPeerDisk(peer: PeerDevice): void {
  const { device, peerNodeId, session, now } = peer;
  const [record, reported] = [diskRecordOf(device), session.reportedPosition?.disk];
  if (record === undefined || reported === undefined || reported.identity === 0) return;
  if (hasRecordedDisk(peer) && reported.lastStep <= recordedDiskOf(peer).lastStep) return;
  const peerDisks = record.peerDisks.with(peerNodeId, reported);
  // The steps of a consistent disk are not worth a write of their own: its position says the same.
  (hasRecordedDisk(peer) && now.pdsk > DiskState.Inconsistent ? amend : change)(device, { peerDisks });
  if (now.pdsk === DiskState.Inconsistent) device.backing?.syncSuperblock();
}

/** The disk remembers the vote, so that the loss of the votes directory shows at the next attach. */
export function recordVote(device: Device): void {
  const { version } = newestSet(device.vote.storedMembership);
  const record = diskRecordOf(device);
  if (record === undefined || device.now.disk < DiskState.Inconsistent) return;
  if (version === record.votedVersion || (version < record.votedVersion && device.vote.isLost)) return;
  change(device, { votedVersion: version });
  device.backing?.syncSuperblock();
}
