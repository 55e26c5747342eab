/**
 * Writes dirty pages of the bitmap, one job after the other, so that two versions of one page are never in flight
 * (engine.md 11.2). A page in which bits were cleared claims that data is on disk: such pages are copied first, then
 * the data disk is flushed, then the copies are written.
 */
import { BITMAP_PAGE_BYTES } from '../bitmap/device-bitmap';
import { PAGE_CLEARED, PAGE_SET } from '../bitmap/dirty-pages';
import { Errno, type ErrnoCode } from '../ports';
import { DiskBatch, type Done, unlessFailed } from './disk-batch';
import { flushBefore, MetaDataWriter } from './meta-data-writer';

/** Contiguous pages are written together, at most this many. */
const RUN_PAGES = 64;
/** Pages copied in one go: 4 MiB. */
const MOST_PAGES = 1024;

interface Job {
  /** Without it, every dirty page. */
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
    const next = job.pages ? -1 : dirty.next((pages.at(-1) ?? from) + 1);
    const hasClearedBits = pages.some((page) => dirty.changesOf(page) & PAGE_CLEARED);
    const runs = this.takePages(pages);
    const write = (): void => this.write(job, runs, next);
    const fail: Done = (error) => this.finish(job, runs, error);
    if (hasClearedBits) flushBefore(this.target, unlessFailed(fail, write));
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

  /** `next`: the page with which the job goes on afterwards, -1 for none. */
  private write(job: Job, runs: readonly Run[], next: number): void {
    const { bitmapByte = this.target.layout.bitmapByte } = job;
    const batch = new DiskBatch((error) => {
      this.writtenAt = this.target.metaDisk.flushMark;
      if (error === 0 && next >= 0) this.begin(job, next);
      else this.finish(job, runs, error);
    });
    for (const { firstPage, bytes } of runs) {
      this.bmWrites++;
      this.target.metaDisk.write(bitmapByte + firstPage * BITMAP_PAGE_BYTES, bytes, false, batch.add());
    }
    batch.started();
  }

  private finish(job: Job, runs: readonly Run[], error: ErrnoCode): void {
    this.endWrite();
    if (error !== 0) {
      for (const { firstPage, bytes } of runs)
        for (let k = 0; k * BITMAP_PAGE_BYTES < bytes.length; k++)
          this.target.bitmap.dirty.mark(firstPage + k, PAGE_SET | PAGE_CLEARED);
      this.target.onMetaDataError('bm_rw_range');
    }
    job.done?.(error);
    this.run();
  }
}
