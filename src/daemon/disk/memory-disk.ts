/**
 * A file on tmpfs or ramfs. Nothing there waits for a disk, so small reads and writes are done on the event loop at the
 * end of a round of inputs: 2 us for 4 KiB, against 47 us through a thread.
 */
import fs from 'node:fs';
import { type DiskWaiter, Errno, type ErrnoCode, type Task } from '../../engine/ports';
import { allocate } from '../../system/file-calls';
import { writeQuicklyAt } from '../../system/quick-writes';
import { type RoundEnd } from '../network/input-queue';
import { clearRange, type ClearingDisk, type RangeKind } from './clear-range';
import { type CallWaiter } from './disk-calls';
import { OpenedDisk } from './opened-disk';
import { errnoOf } from '../os-error';

/** Larger reads and writes go to a thread: the event loop receives and sends others meanwhile. */
const LARGE = 128 * 1024;
/** Operations in one go. */
const BATCH = 16;
/** Taken from the module once: a bundle looks up what is imported with every use. */
const files = fs;

/** One read or write; as a task it is its own completion. */
class Job implements Task {
  error: ErrnoCode = 0;
  constructor(
    private readonly disk: MemoryDisk,
    readonly kind: 'read' | 'write',
    readonly offset: number,
    readonly bytes: Uint8Array,
    private readonly waiter: DiskWaiter,
  ) {}
  run(): void {
    this.disk.complete(this.kind, this.offset, this.error, this.waiter);
  }
}

export class MemoryDisk extends OpenedDisk implements RoundEnd, ClearingDisk {
  readonly alignment = 512;
  private jobs: Job[] = [];
  private onThreads = 0;
  private whenOffThreads: (() => void) | undefined;

  read(offset: number, into: Uint8Array, waiter: DiskWaiter): void {
    if (this.beginRange('read', offset, into.length, waiter))
      this.ask(new Job(this, 'read', offset, into, waiter));
  }
  write(offset: number, from: Uint8Array, _fua: boolean, waiter: DiskWaiter): void {
    if (this.beginRange('write', offset, from.length, waiter))
      this.ask(new Job(this, 'write', offset, from, waiter));
  }
  flush(waiter: DiskWaiter): void {
    this.begin('flush');
    this.file.queue.later(() => this.complete('flush', undefined, 0, waiter));
  }
  discard(offset: number, length: number, waiter: DiskWaiter): void {
    this.clear('discard', offset, length, waiter);
  }
  zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void {
    this.clear(mayUnmap ? 'unmap' : 'zero', offset, length, waiter);
  }
  private clear(kind: RangeKind, offset: number, length: number, waiter: DiskWaiter): void {
    if (this.beginRange(kind, offset, length, waiter))
      clearRange(this, kind, offset, length, (error) => this.complete(kind, offset, error, waiter));
  }
  allocate(mode: number, offset: number, length: number, waiter: CallWaiter): void {
    this.file.threads.call(() => allocate(this.file.fd, mode, offset, length), waiter);
  }

  protected releaseBuffers(done: () => void): void {
    if (this.onThreads === 0) done();
    else this.whenOffThreads = done;
  }

  private ask(job: Job): void {
    if (this.jobs.length === 0) this.file.queue.afterWriters(this);
    this.jobs.push(job);
  }
  /** The rest of a large batch comes after the completions of the first jobs: whoever waits for those goes on meanwhile. */
  endRound(): void {
    const { jobs } = this;
    this.jobs = jobs.length > BATCH ? jobs.splice(BATCH) : [];
    if (this.jobs.length > 0) this.file.queue.afterWriters(this);
    const isCut = jobs.some(({ kind }) => kind === 'write') && this.lookForCut();
    for (const job of jobs) {
      if (this.isAbandoned || isCut) this.finish(job, Errno.EIO);
      else if (job.bytes.length >= LARGE) this.onThread(job, 0);
      else this.finish(job, this.atOnce(job));
    }
    if (jobs.some(({ kind }) => kind === 'read')) this.lookForCut();
  }
  private finish(job: Job, error: ErrnoCode): void {
    if (error !== 0 && job.kind === 'write' && this.waitsForRoom(error, () => this.ask(job))) return;
    job.error = error;
    this.file.queue.laterTask(job);
  }
  private atOnce({ kind, bytes, offset }: Job): ErrnoCode {
    const { fd } = this.file;
    try {
      for (let done = 0; done < bytes.length;) {
        const count =
          kind === 'read'
            ? files.readSync(fd, bytes, done, bytes.length - done, offset + done)
            : writeQuicklyAt(
                fd,
                done === 0 ? bytes : bytes.subarray(done),
                bytes.length - done,
                offset + done,
              );
        if (count < 0) return -count;
        // The file is shorter than it was when it was opened.
        if (count === 0) return Errno.EIO;
        done += count;
      }
      return 0;
    } catch (failure) {
      return errnoOf(failure);
    }
  }
  private onThread(job: Job, done: number): void {
    const { bytes, offset } = job;
    const next = (failure: Error | null, count: number): void => {
      if (job.kind === 'read') this.lookForCut();
      if (failure !== null) this.finish(job, errnoOf(failure));
      else if (count === 0) this.finish(job, Errno.EIO);
      else if (done + count < bytes.length) this.onThread(job, done + count);
      else this.finish(job, 0);
      if (--this.onThreads === 0) this.whenOffThreads?.();
    };
    this.onThreads++;
    if (job.kind === 'read') fs.read(this.file.fd, bytes, done, bytes.length - done, offset + done, next);
    else fs.write(this.file.fd, bytes, done, bytes.length - done, offset + done, next);
  }
}
