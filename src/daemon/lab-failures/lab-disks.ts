/** The disks of a lab's daemon: they fail, fill up, become slow and lie when told to, and lose with their power what was not flushed. */
import fs from 'node:fs';
import path from 'node:path';
import {
  type Disk,
  type DiskOpenWaiter,
  type Disks,
  type DiskWaiter,
  Errno,
  type ErrnoCode,
} from '../../engine/ports';
import { DiskInFront } from '../disk/disk-in-front';
import { type InputQueue } from '../network/input-queue';
import { type DiskFailure, type Failures } from './failure-files';
import { UnflushedWrites } from './unflushed-writes';

/** A discard of more than this counts as flushed at once: nobody wants to keep what was there. */
const LARGE = 1024 * 1024;

/** One file, which may be opened several times. */
interface LabFile {
  readonly fd: number;
  readonly unflushed: UnflushedWrites;
  failure: DiskFailure;
  users: number;
}

class LabDisk extends DiskInFront {
  constructor(
    disk: Disk,
    private readonly file: LabFile,
    private readonly queue: InputQueue,
    private readonly release: () => void,
  ) {
    super(disk);
  }
  /** Fails, or does it now or when a slow disk would have done it. */
  private attempt(error: ErrnoCode, waiter: DiskWaiter, work: () => void): void {
    const { delay = 0 } = this.file.failure;
    const act = error === 0 ? work : (): void => this.queue.later(() => waiter.onDiskDone(error));
    if (delay > 0) this.queue.after(delay, { onTimer: act });
    else act();
  }
  private get writeError(): ErrnoCode {
    const { writes } = this.file.failure;
    return writes === undefined ? 0 : writes === 'full' ? Errno.ENOSPC : Errno.EIO;
  }
  override read(offset: number, into: Uint8Array, waiter: DiskWaiter): void {
    const error = this.file.failure.reads === undefined ? 0 : Errno.EIO;
    this.attempt(error, waiter, () => super.read(offset, into, waiter));
  }
  override write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void {
    const { unflushed, failure } = this.file;
    this.attempt(this.writeError, waiter, () => {
      unflushed.remember(offset, from.length);
      const onDiskDone = (error: ErrnoCode): void => {
        if (error === 0 && failure.flushes !== 'lie') unflushed.reached(offset, from);
        waiter.onDiskDone(error);
      };
      super.write(offset, from, false, fua ? { onDiskDone } : waiter);
    });
  }
  /** What this machine would lose with its own power does not matter to a lab. */
  override flush(waiter: DiskWaiter): void {
    this.attempt(this.writeError, waiter, () => {
      if (this.file.failure.flushes !== 'lie') this.file.unflushed.flushed();
      this.queue.later(() => waiter.onDiskDone(0));
    });
  }
  override discard(offset: number, length: number, waiter: DiskWaiter): void {
    this.attempt(this.writeError, waiter, () =>
      super.discard(offset, length, this.emptied(offset, length, waiter)),
    );
  }
  override zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void {
    this.attempt(this.writeError, waiter, () =>
      super.zeroOut(offset, length, mayUnmap, this.emptied(offset, length, waiter)),
    );
  }
  private emptied(offset: number, length: number, waiter: DiskWaiter): DiskWaiter {
    const { unflushed } = this.file;
    if (length <= LARGE) {
      unflushed.remember(offset, length);
      return waiter;
    }
    return {
      onDiskDone: (error) => {
        unflushed.forget(offset, length);
        waiter.onDiskDone(error);
      },
    };
  }
  override close(waiter: DiskWaiter): void {
    this.release();
    super.close(waiter);
  }
}

export class LabDisks implements Disks {
  private readonly files = new Map<string, LabFile>();
  private failures: Failures['disks'] = new Map();

  /** Only what lies below `directory` is a disk of the lab. */
  constructor(
    private readonly inner: Disks,
    private readonly directory: string,
    private readonly queue: InputQueue,
  ) {}

  change({ disks }: Failures): void {
    this.failures = disks;
    for (const [file, state] of this.files) state.failure = disks.get(path.basename(file)) ?? {};
  }
  open(name: string, claim: string, waiter: DiskOpenWaiter): void {
    this.inner.open(name, claim, {
      onDiskOpened: (disk) => waiter.onDiskOpened(this.inLab(disk)),
      onDiskOpenFailed: (failure) => waiter.onDiskOpenFailed(failure),
    });
  }
  private inLab(disk: Disk): Disk {
    const file = fs.realpathSync(disk.path);
    if (path.dirname(file) !== this.directory || !fs.statSync(file).isFile()) return disk;
    const state = this.files.get(file) ?? this.begin(file);
    state.users++;
    return new LabDisk(disk, state, this.queue, () => {
      if (--state.users > 0) return;
      this.files.delete(file);
      fs.closeSync(state.fd);
    });
  }
  private begin(file: string): LabFile {
    const fd = fs.openSync(file, 'r+');
    const failure = this.failures.get(path.basename(file)) ?? {};
    const state = { fd, unflushed: new UnflushedWrites(fd), failure, users: 0 };
    this.files.set(file, state);
    return state;
  }
  /** All disks lose what they were not told to flush. */
  losePower(): void {
    for (const { unflushed } of this.files.values()) unflushed.lose();
  }
}
