/**
 * Ours alone, in one sector of a v09 superblock (metadata.md 2.1): which disk this is, and how new its data are. A kernel module and
 * udrbd 0.3 write no such record, so a disk that they have used has none.
 */
import { decodeFields, encodeFields, viewOf } from './field-table';
import { NODE_SLOTS } from './superblock-flags';
import { LONGEST_TIMELINE, type Timeline } from './timeline';

/** One disk at one moment. */
export interface DiskMark {
  /** Random, drawn at the first attach of new or cloned meta-data. 0: not known. */
  readonly identity: number;
  /** The highest position that the disk has stored, under any UUID and also as a sync target. */
  readonly lastStep: number;
}
export const UNKNOWN_DISK: DiskMark = { identity: 0, lastStep: 0 };

export interface DiskRecord extends DiskMark {
  /** While the disk is Inconsistent, that of the data which it had or is getting. */
  readonly timeline: Timeline;
  /** The disk was found restored from a snapshot, and its resync has not ended. */
  readonly isRestored: boolean;
  /** The newest version of the membership that this node's vote has held. A vote with less was lost or restored. */
  readonly votedVersion: number;
  /** By node id: the disk that our bitmap for that node describes. */
  readonly peerDisks: readonly DiskMark[];
}

const [OFFSET, BYTES] = [3072, 512];
const [MAGIC, VERSION] = [0x75726563, 1];
const IS_RESTORED = 1;

const POSITION = {
  uuid: { offset: 0, type: 'u64' },
  reached: { offset: 8, type: 'u32' },
  confirmed: { offset: 12, type: 'u32' },
} as const;
const HEAD = {
  magic: { offset: 0, type: 'u32' },
  checksum: { offset: 4, type: 'u32' },
  version: { offset: 8, type: 'u16' },
  flags: { offset: 10, type: 'u16' },
  identity: { offset: 12, type: 'u32' },
  lastStep: { offset: 16, type: 'u32' },
  positions: { offset: 20, type: 'u32' },
  votedVersion: { offset: 24, type: 'size' },
} as const;
const timelineOf = (count: number) => ({ timeline: { offset: 64, struct: POSITION, stride: 16, count } });

/** The two reserved words of that node's entry. They count only while the record is valid. */
const peerDiskAt = (node: number): number => 136 + 32 * node;

/** FNV-1a over the words behind the checksum. */
function checksumOf(sector: Uint8Array): number {
  const view = viewOf(sector);
  let sum = 0x811c9dc5;
  for (let at = HEAD.version.offset; at < BYTES; at += 4)
    sum = Math.imul(sum ^ view.getUint32(at), 0x01000193);
  return sum >>> 0;
}

/** Undefined if there is none, or one that is damaged or of a later version. */
export function decodeDiskRecord(superblock: Uint8Array): DiskRecord | undefined {
  const view = viewOf(superblock);
  if (view.getUint32(OFFSET) !== MAGIC) return undefined;
  const sector = superblock.subarray(OFFSET, OFFSET + BYTES);
  const { checksum, version, flags, positions, identity, lastStep, votedVersion } = decodeFields(
    HEAD,
    sector,
  );
  if (version !== VERSION || checksum !== checksumOf(sector) || positions > LONGEST_TIMELINE)
    return undefined;
  const peerDisks = Array.from({ length: NODE_SLOTS }, (_, node): DiskMark => {
    const mark = {
      identity: view.getUint32(peerDiskAt(node)),
      lastStep: view.getUint32(peerDiskAt(node) + 4),
    };
    return mark.identity === 0 ? UNKNOWN_DISK : mark;
  });
  const { timeline } = decodeFields(timelineOf(positions), sector);
  return { identity, lastStep, timeline, isRestored: (flags & IS_RESTORED) !== 0, votedVersion, peerDisks };
}

const WHOLE = { ...HEAD, ...timelineOf(LONGEST_TIMELINE) };

export function encodeDiskRecord(record: DiskRecord, superblock: Uint8Array): void {
  const { timeline, isRestored, peerDisks } = record;
  const head = { magic: MAGIC, checksum: 0, version: VERSION, flags: isRestored ? IS_RESTORED : 0 };
  const fields = { ...record, ...head, positions: timeline.length, timeline: [...timeline] };
  const sector = encodeFields(WHOLE, fields, BYTES);
  viewOf(sector).setUint32(HEAD.checksum.offset, checksumOf(sector));
  superblock.set(sector, OFFSET);
  const view = viewOf(superblock);
  for (const [node, { identity, lastStep }] of peerDisks.entries()) {
    view.setUint32(peerDiskAt(node), identity);
    view.setUint32(peerDiskAt(node) + 4, lastStep);
  }
}

/** Of two encoded superblocks. */
export function differOnlyInDiskRecord(one: Uint8Array, two: Uint8Array): boolean {
  const [first, second] = [viewOf(one), viewOf(two)];
  const isOfRecord = (at: number): boolean =>
    (at >= OFFSET && at < OFFSET + BYTES) ||
    (at >= peerDiskAt(0) && at <= peerDiskAt(NODE_SLOTS - 1) + 4 && (at - peerDiskAt(0)) % 32 < 8);
  let differs = false;
  for (let at = 0; at < one.length; at += 4) {
    if (first.getUint32(at) === second.getUint32(at)) continue;
    if (!isOfRecord(at)) return false;
    differs = true;
  }
  return differs;
}
