/**
 * Writes dirty pages of the bitmap, one job after the other, so that two versions of one page are never in flight
 * (engine.md 11.2). A page in which bits were cleared claims that data is on disk: such pages are copied first, then
 * the data disk is flushed, then the copies are written.
 */
import { BITMAP_PAGE_BYTES, type DeviceBitmap } from '../bitmap/device-bitmap';
import { PAGE_CLEARED } from '../bitmap/dirty-pages';
import { type DiskWaiter, Errno, type ErrnoCode } from '../ports';
import { DiskBatch } from './disk-batch';
import { flushBefore, type MetaDataTarget } from './meta-data-target';
import { MetaDataWriter } from './meta-data-writer';

/** Contiguous pages are written together, at most this many. */
const RUN_PAGES = 64;
/** Pages copied in one go: 4 MiB. */
const MOST_PAGES = 1024;

interface Job {
  /** Undefined: every dirty page. */
  readonly pages: readonly number[] | undefined;
  readonly waiter: DiskWaiter | undefined;
}
interface Run {
  readonly firstPage: number;
  readonly bytes: Uint8Array;
}

export class BitmapWriter extends MetaDataWriter {
  /** Writes issued: the statistics counter bm-writes. */
  bmWrites = 0;
  private readonly jobs: Job[] = [];
  /** The meta-data disk's flush mark when the last pages had been written. */
  private writtenAt = -1;

  constructor(
    target: MetaDataTarget,
    private readonly current: () => DeviceBitmap,
    /** Absolute byte of the bitmap on the meta-data disk. */
    private bitmapByte: number,
  ) {
    super(target);
  }

  private get bitmap(): DeviceBitmap {
    return this.current();
  }
  protected get hasWork(): boolean {
    return this.jobs.length > 0;
  }
  /** All pages that have been written are on stable storage. */
  get isFlushed(): boolean {
    return this.target.metaDisk.isFlushedSince(this.writtenAt);
  }

  /** Writes all pages that are dirty when the job's turn comes. The bytes are not yet flushed when it is done. */
  writeDirty(waiter?: DiskWaiter): void {
    this.enqueue({ pages: undefined, waiter });
  }
  /** Writes those of the pages that are dirty when the job's turn comes. */
  writePages(pages: readonly number[], waiter: DiskWaiter): void {
    this.enqueue({ pages, waiter });
  }

  private enqueue(job: Job): void {
    this.jobs.push(job);
    this.schedule();
  }

  // --- moving (move-meta-data.ts)

  /** Resumes writing, with the bitmap at `bitmapByte`. */
  resumeAt(bitmapByte: number): void {
    this.bitmapByte = bitmapByte;
    this.resume();
  }
  /** The whole bitmap, to `bitmapByte`; for whoever holds the writer. Not yet flushed when it is done. */
  writeAllAt(bitmapByte: number, waiter: DiskWaiter): void {
    this.writeAllAgain();
    this.bitmapByte = bitmapByte;
    this.begin({ pages: undefined, waiter });
  }
  /** No page is taken to be on disk any more. */
  writeAllAgain(): void {
    this.bitmap.markEveryPage();
  }

  protected work(): void {
    const job = this.jobs.shift();
    if (job !== undefined) this.begin(job);
  }
  /** Goes on with the job at page `from`. */
  private begin(job: Job, from = 0): void {
    this.beginWrite();
    if (this.target.closed) {
      this.finish(job, [], Errno.EIO);
      return;
    }
    const pages = job.pages?.filter((page) => this.bitmap.pageChanges(page) !== 0) ?? this.dirtyFrom(from);
    const next = job.pages ? -1 : this.bitmap.nextDirtyPage((pages.at(-1) ?? from) + 1);
    const { runs, cleared } = this.takePages(pages);
    if (runs.length === 0) this.finish(job, runs, 0);
    else if (!cleared) this.write(job, runs, next);
    else
      flushBefore(this.target, (error) => {
        if (error === 0) this.write(job, runs, next);
        else this.finish(job, runs, error);
      });
  }

  private takePages(pages: readonly number[]): { runs: Run[]; cleared: boolean } {
    const runs: Run[] = [];
    let cleared = false;
    for (let i = 0; i < pages.length;) {
      const firstPage = pages[i] ?? 0;
      let length = 1;
      while (length < RUN_PAGES && pages[i + length] === firstPage + length) length++;
      const bytes = new Uint8Array(length * BITMAP_PAGE_BYTES);
      for (let k = 0; k < length; k++) {
        if (this.bitmap.pageChanges(firstPage + k) & PAGE_CLEARED) cleared = true;
        this.bitmap.takePage(firstPage + k, bytes.subarray(k * BITMAP_PAGE_BYTES));
      }
      runs.push({ firstPage, bytes });
      i += length;
    }
    return { runs, cleared };
  }
  private dirtyFrom(from: number): number[] {
    const pages: number[] = [];
    for (let page = this.bitmap.nextDirtyPage(from); page >= 0; page = this.bitmap.nextDirtyPage(page + 1))
      if (pages.push(page) === MOST_PAGES) break;
    return pages;
  }

  /** `next`: the page with which the job goes on afterwards, -1 for none. */
  private write(job: Job, runs: readonly Run[], next: number): void {
    const batch = new DiskBatch((error) => {
      this.writtenAt = this.target.metaDisk.flushMark;
      if (error === 0 && next >= 0) this.begin(job, next);
      else this.finish(job, runs, error);
    });
    for (const { firstPage, bytes } of runs) {
      this.bmWrites++;
      this.target.metaDisk.write(this.bitmapByte + firstPage * BITMAP_PAGE_BYTES, bytes, false, batch.add());
    }
    batch.started();
  }

  private finish(job: Job, runs: readonly Run[], error: ErrnoCode): void {
    this.endWrite();
    if (error !== 0) {
      for (const { firstPage, bytes } of runs)
        for (let k = 0; k * BITMAP_PAGE_BYTES < bytes.length; k++) this.bitmap.markPage(firstPage + k);
      this.target.onMetaDataError('bm_rw_range', error);
    }
    job.waiter?.onDiskDone(error);
    this.run();
  }
}
