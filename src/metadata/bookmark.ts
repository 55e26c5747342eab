/** DRBD's changed-block tracking (metadata.md 2.1): a bitmap slot that no peer owns has the changes since `cbt-start`. */
import { type RecordOf } from './field-table';

export const BOOKMARK = {
  /** The caller's name for the moment of `cbt-start`. */
  id: { offset: 1392, type: 'u64' },
  /** The current UUID and the Primary's dagtag at that moment. */
  bitmapUuid: { offset: 1400, type: 'u64' },
  bitmapDagtag: { offset: 1408, type: 'u64' },
  /** Seconds since 1970. */
  since: { offset: 1416, type: 'u64' },
  flags: { offset: 1424, type: 'u32' },
  bitmapIndex: { offset: 1428, type: 's32' },
} as const;

export type Bookmark = Readonly<RecordOf<typeof BOOKMARK>>;
interface WithBookmark {
  readonly bookmark?: Bookmark | undefined;
}

export const BookmarkFlag = {
  IN_USE: 1,
  /** The slot may lack changes. */
  INVALID: 2,
  /** The bitmap on disk has every change, although the activity log is not empty. */
  FLUSHED: 4,
} as const;

export const NO_BOOKMARK: Bookmark = {
  id: 0n,
  bitmapUuid: 0n,
  bitmapDagtag: 0n,
  since: 0n,
  flags: 0,
  bitmapIndex: -1,
};

export const hasBookmarkFlag = ({ bookmark }: WithBookmark, flag: number): boolean =>
  bookmark !== undefined && (bookmark.flags & flag) !== 0;

export const bookmarkInUse = (superblock: WithBookmark): Bookmark | undefined =>
  hasBookmarkFlag(superblock, BookmarkFlag.IN_USE) ? superblock.bookmark : undefined;

/** -1: changes are not tracked. */
export const trackedSlot = (superblock: WithBookmark): number => bookmarkInUse(superblock)?.bitmapIndex ?? -1;

/** For a superblock whose bitmap cannot be relied on. */
export function invalidated(superblock: WithBookmark): WithBookmark {
  const bookmark = bookmarkInUse(superblock);
  return bookmark ? { bookmark: { ...bookmark, flags: bookmark.flags | BookmarkFlag.INVALID } } : {};
}

/** `2027-01-08T18:36:52Z`; empty for a number that is no time. */
export function sinceText(seconds: bigint): string {
  const time = new Date(Number(BigInt.asIntN(64, seconds)) * 1000);
  return Number.isNaN(time.getTime()) ? '' : time.toISOString().replace('.000', '');
}
