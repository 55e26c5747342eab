/**
 * What DRBD 9.3.5 and drbd-utils 9.35 add to a v09 superblock (metadata.md 2.1). udrbd maintains none of the features, so it only reads
 * them, for dumps, and writes zeros.
 */
import { decodeFields, type RecordOf, viewOf } from './field-table';

const [FEATURES_OFFSET, TRACKS_CHANGES, IN_USE] = [24, 4n, 1];

/** Of `drbdadm cbt-start`. */
export const BOOKMARK = {
  id: { offset: 1392, type: 'u64' },
  bitmapUuid: { offset: 1400, type: 'u64' },
  bitmapDagtag: { offset: 1408, type: 'u64' },
  /** Seconds since 1970. */
  since: { offset: 1416, type: 'u64' },
  flags: { offset: 1424, type: 'u32' },
  /** The bitmap slot that has the changes since then. */
  bitmapIndex: { offset: 1428, type: 's32' },
} as const;

export interface KernelFeatures {
  features?: bigint;
  bookmark?: RecordOf<typeof BOOKMARK>;
}

export function decodeKernelFeatures(superblock: Uint8Array): KernelFeatures {
  const features = viewOf(superblock).getBigUint64(FEATURES_OFFSET);
  const bookmark = decodeFields(BOOKMARK, superblock);
  const isTracking = (features & TRACKS_CHANGES) !== 0n && (bookmark.flags & IN_USE) !== 0;
  return { features, ...(isTracking && { bookmark }) };
}
