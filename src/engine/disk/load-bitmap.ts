/** Reads a device's bitmap a few pieces at a time, and processes each on arrival, so that a large one does not block other work. */
import { BITMAP_PAGE_BYTES, type DeviceBitmap } from '../bitmap/device-bitmap';
import { type ErrnoCode } from '../ports';
import { type Done } from './disk-batch';
import { type WatchedDisk } from './disk-watch';

/** Pages read at once, about: 1 MiB. */
const PIECE_PAGES = 256;
/** Reads under way at a time. */
const WINDOW = 8;

/** `bitmap` has at least one page; its first is at byte `from`. */
export function loadBitmap(disk: WatchedDisk, from: number, bitmap: DeviceBitmap, done: Done): void {
  const step = Math.floor(PIECE_PAGES / bitmap.slots) * bitmap.slots;
  let nextPage = 0;
  let underWay = 0;
  let failure: ErrnoCode = 0;
  const nextBytes = (): number => Math.min(step, bitmap.pages - nextPage) * BITMAP_PAGE_BYTES;
  const read = (buffer: Uint8Array): void => {
    const page = nextPage;
    const bytes = buffer.subarray(0, nextBytes());
    nextPage += bytes.length / BITMAP_PAGE_BYTES;
    underWay++;
    disk.read(from + page * BITMAP_PAGE_BYTES, bytes, {
      onDiskDone: (error) => {
        underWay--;
        if (error === 0) bitmap.loadPages(page, bytes);
        else failure = error;
        if (failure === 0 && nextPage < bitmap.pages) return read(buffer);
        if (underWay > 0) return;
        if (failure === 0) bitmap.loaded();
        done(failure);
      },
    });
  };
  for (let i = 0; i < WINDOW && nextPage < bitmap.pages; i++) read(new Uint8Array(nextBytes()));
}
