/** Reads the bitmap of a device: a few pieces at a time, each looked at as it comes, so that a large one holds up nobody. */
import { BITMAP_PAGE_BYTES, type DeviceBitmap } from '../bitmap/device-bitmap';
import { type DiskWaiter, type ErrnoCode } from '../ports';
import { type WatchedDisk } from './disk-watch';

/** Pages read at once, about: 1 MiB. */
const PIECE_PAGES = 256;
/** Reads under way at a time. */
const WINDOW = 8;

/** `bitmap` has at least one page; its first is at byte `from`. */
export function loadBitmap(disk: WatchedDisk, from: number, bitmap: DeviceBitmap, waiter: DiskWaiter): void {
  new Loader(disk, from, bitmap, waiter).start();
}

class Loader {
  private nextPage = 0;
  private underWay = 0;
  private error: ErrnoCode = 0;
  private readonly step: number;

  constructor(
    private readonly disk: WatchedDisk,
    private readonly from: number,
    private readonly bitmap: DeviceBitmap,
    private readonly waiter: DiskWaiter,
  ) {
    const { pagesTogether } = bitmap;
    this.step = Math.floor(PIECE_PAGES / pagesTogether) * pagesTogether;
  }

  start(): void {
    for (let i = 0; i < WINDOW && this.nextPage < this.bitmap.pages; i++)
      this.read(new Uint8Array(Math.min(this.step, this.bitmap.pages - this.nextPage) * BITMAP_PAGE_BYTES));
  }
  private read(buffer: Uint8Array): void {
    const page = this.nextPage;
    const pages = Math.min(this.step, this.bitmap.pages - page);
    const bytes = buffer.subarray(0, pages * BITMAP_PAGE_BYTES);
    this.nextPage += pages;
    this.underWay++;
    this.disk.read(this.from + page * BITMAP_PAGE_BYTES, bytes, {
      onDiskDone: (error) => {
        this.underWay--;
        if (error === 0) this.bitmap.loadPages(page, bytes);
        else this.error = error;
        if (this.error === 0 && this.nextPage < this.bitmap.pages) this.read(buffer);
        else if (this.underWay === 0) this.end();
      },
    });
  }
  private end(): void {
    if (this.error === 0) this.bitmap.loaded();
    this.waiter.onDiskDone(this.error);
  }
}
