/**
 * What the bookmark of `cbt-start` needs from an attached disk. Its slot is owned by no peer, so the engine sets every change in it and
 * the activity log covers it, as for the slots of day 0. The bits are only set earlier here: before the write begins.
 */
import { BookmarkFlag, hasBookmarkFlag, trackedSlot } from '../../metadata/bookmark';
import { type Superblock09 } from '../../metadata/superblock-09';
import { type DeviceBitmap } from '../bitmap/device-bitmap';
import { type Done } from './disk-batch';

interface TrackedDisk {
  readonly superblock: Superblock09;
  readonly bitmap: DeviceBitmap;
  writeSuperblock(done?: Done): void;
}

export class TrackedChanges {
  /** Nothing has changed since `cbt-flush`. */
  private isUnchanged = false;
  private unstoredEnds = 0;

  constructor(private readonly disk: TrackedDisk) {}

  get isFlushed(): boolean {
    return this.isUnchanged;
  }
  /** The stored superblock may still say that the bitmap on disk has every change. */
  get holdsWrites(): boolean {
    return this.unstoredEnds > 0;
  }

  noteWrite(sector: number, sectors: number): void {
    this.endFlush();
    const slot = trackedSlot(this.disk.superblock);
    if (slot >= 0) this.disk.bitmap.setRange(slot, sector, sectors);
  }
  /** No write is in flight. The caller stores the bitmap, and then the superblock. */
  beginFlush(): void {
    this.isUnchanged = true;
    this.setFlushedFlag(true);
  }
  endFlush(): void {
    this.isUnchanged = false;
    if (!hasBookmarkFlag(this.disk.superblock, BookmarkFlag.FLUSHED)) return;
    this.setFlushedFlag(false);
    this.unstoredEnds++;
    this.disk.writeSuperblock(() => void this.unstoredEnds--);
  }
  private setFlushedFlag(isSet: boolean): void {
    const { superblock } = this.disk;
    const { bookmark } = superblock;
    if (bookmark === undefined) return;
    const flag = isSet && trackedSlot(superblock) >= 0 ? BookmarkFlag.FLUSHED : 0;
    superblock.bookmark = { ...bookmark, flags: (bookmark.flags & ~BookmarkFlag.FLUSHED) | flag };
  }
}
