/**
 * Writes dirty pages of the bitmap, one job after the other, so that two versions of one page are never in flight
 * (engine.md 11.2). A page in which bits were cleared claims that data is on disk: such pages are copied first, then
 * the data disk is flushed, then the copies are written.
 */
import { BITMAP_PAGE_BYTES } from '../bitmap/device-bitmap';
import { PAGE_CLEARED, PAGE_SET } from '../bitmap/dirty-pages';
import { type DiskWaiter, Errno, type ErrnoCode } from '../ports';
import { type Done, forAll, unlessFailed } from './disk-batch';
import { secureWrites, MetaDataWriter } from './meta-data-writer';

/** Contiguous pages are written together, at most this many. */
const RUN_PAGES = 64;
/** Pages copied in one go: 4 MiB. */
const MOST_PAGES = 1024;

interface Job {
  /** The pages to write; undefined: every dirty page. */
  readonly pages?: readonly number[] | undefined;
  /** Where the bitmap is to be on the meta-data disk, if not in its present place. */
  readonly bitmapByte?: number;
  readonly done: Done | undefined;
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

  protected get hasWork(): boolean {
    return this.jobs.length > 0;
  }
  /** All pages that have been written are on stable storage. */
  get isFlushed(): boolean {
    return this.target.metaDisk.isFlushedSince(this.writtenAt);
  }

  /** Writes those of `pages`, or of all, that are dirty when the job's turn comes. The bytes are not yet flushed when it is done. */
  writeDirty(done?: Done, pages?: readonly number[]): void {
    this.jobs.push({ pages, done });
    this.schedule();
  }
  /** Writes the whole bitmap to another place. Call only while the writer is held. Not yet flushed when it is done. */
  writeAllAt(bitmapByte: number, done: Done): void {
    this.target.bitmap.dirty.markEverything();
    this.begin({ bitmapByte, done });
  }

  protected work(): void {
    const job = this.jobs.shift();
    if (job !== undefined) this.begin(job);
  }
  /** Goes on with the job at page `from`. */
  private begin(job: Job, from = 0): void {
    this.beginWrite();
    if (this.target.closed) return this.finish(job, [], Errno.EIO);
    const { dirty } = this.target.bitmap;
    const pages = job.pages?.filter((page) => dirty.changesOf(page) !== 0) ?? dirty.list(from, MOST_PAGES);
    if (pages.length === 0) return this.finish(job, [], 0);
    const hasClearedBits = pages.some((page) => dirty.changesOf(page) & PAGE_CLEARED);
    const runs = this.takePages(pages);
    // The pages just taken are clean now.
    const next = job.pages ? -1 : dirty.next(from);
    const finish: Done = (error) => this.finish(job, pages, error);
    const goOn = (): void => (next < 0 ? finish(0) : this.begin(job, next));
    const write = (): void => this.write(job, runs, unlessFailed(finish, goOn));
    if (hasClearedBits) secureWrites(this.target, unlessFailed(finish, write));
    else write();
  }

  private takePages(pages: readonly number[]): Run[] {
    const runs: Run[] = [];
    for (let i = 0; i < pages.length;) {
      const firstPage = pages[i] ?? 0;
      let length = 1;
      while (length < RUN_PAGES && pages[i + length] === firstPage + length) length++;
      const bytes = new Uint8Array(length * BITMAP_PAGE_BYTES);
      for (let k = 0; k < length; k++)
        this.target.bitmap.takePage(firstPage + k, bytes.subarray(k * BITMAP_PAGE_BYTES));
      runs.push({ firstPage, bytes });
      i += length;
    }
    return runs;
  }

  private write(job: Job, runs: readonly Run[], done: Done): void {
    const { metaDisk, layout } = this.target;
    const { bitmapByte = layout.bitmapByte } = job;
    const writeRun = ({ firstPage, bytes }: Run, waiter: DiskWaiter): void =>
      metaDisk.write(bitmapByte + firstPage * BITMAP_PAGE_BYTES, bytes, false, waiter);
    this.bmWrites += runs.length;
    forAll(runs, writeRun, (error) => {
      this.writtenAt = metaDisk.flushMark;
      done(error);
    });
  }

  private finish(job: Job, pages: readonly number[], error: ErrnoCode): void {
    this.endWrite();
    if (error !== 0) {
      for (const page of pages) this.target.bitmap.dirty.mark(page, PAGE_SET | PAGE_CLEARED);
      this.target.onMetaDataError('bm_rw_range');
    }
    job.done?.(error);
    this.run();
  }
}
