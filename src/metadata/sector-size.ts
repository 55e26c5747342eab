/** The sector size that a device has taken over from its peers, in flags of the superblock that are ours alone (metadata.md 2.4). */
import { SECTOR_SIZE_TAG } from './superblock-flags';

const SHIFT = 31 - Math.clz32(SECTOR_SIZE_TAG & -SECTOR_SIZE_TAG);

/** Bytes; 512 if it has taken over none. */
export const agreedSectorSize = (flags: number): number => 512 << ((flags & SECTOR_SIZE_TAG) >>> SHIFT);

export const withSectorSize = (flags: number, bytes: number): number =>
  ((flags & ~SECTOR_SIZE_TAG) | (Math.log2(bytes / 512) << SHIFT)) >>> 0;
