/** The disks of a lab's daemon: they fail, fill up, become slow, hang and lie when told to, and lose with their power what was not flushed. */
import fs from 'node:fs';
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
import { type DiskFailure, failureOfDisk, type Failures } from './failure-files';
import { UnflushedWrites } from './unflushed-writes';

/** A discard of more than this counts as flushed at once: nobody wants to keep what was there. */
const LARGE = 1024 * 1024;

/** One file, which may be opened several times. */
interface LabFile {
  readonly unflushed: UnflushedWrites;
  failure: DiskFailure;
  users: number;
  /** Operations that wait for a hanging disk to be mended. */
  readonly held: (() => void)[];
}

/** The power of all disks of the host. */
class Power {
  private inFlight = 0;
  private whenStill: (() => void) | undefined;

  get isOn(): boolean {
    return this.whenStill === undefined;
  }
  /** Counts an operation as under way. It is reported only if the power is still on at its end. */
  during(waiter: DiskWaiter): DiskWaiter {
    this.inFlight++;
    return {
      onDiskDone: (error) => {
        this.inFlight--;
        if (this.isOn) waiter.onDiskDone(error);
        else if (this.inFlight === 0) this.whenStill?.();
      },
    };
  }
  /** `whenStill` is called when nothing can change the disks any more. */
  cut(whenStill: () => void): void {
    this.whenStill = whenStill;
    if (this.inFlight === 0) whenStill();
  }
}

class LabDisk extends DiskInFront {
  private isAbandoned = false;

  constructor(
    disk: Disk,
    private readonly file: LabFile,
    private readonly queue: InputQueue,
    private readonly power: Power,
    private readonly release: () => void,
  ) {
    super(disk);
  }
  /** Fails, or does it now or when a slow or hanging disk would have done it. */
  private attempt(kind: 'reads' | 'writes', waiter: DiskWaiter, work: (waiter: DiskWaiter) => void): void {
    const { delay = 0, hangs, [kind]: failure } = this.file.failure;
    if (hangs) return void this.file.held.push(() => this.attempt(kind, waiter, work));
    const act = (): void => {
      if (!this.power.isOn || this.isAbandoned) return;
      if (failure === undefined) work(this.power.during(waiter));
      else this.queue.later(() => waiter.onDiskDone(failure === 'full' ? Errno.ENOSPC : Errno.EIO));
    };
    if (delay > 0) this.queue.after(delay, { onTimer: act });
    else act();
  }
  /** Changes the range, after what it holds now has been remembered. */
  private change(offset: number, length: number, waiter: DiskWaiter, work: () => void): void {
    this.file.unflushed.remember(
      this.disk,
      offset,
      length,
      () => this.isAbandoned,
      () => (this.isAbandoned ? waiter.onDiskDone(Errno.EIO) : work()),
    );
  }
  override read(offset: number, into: Uint8Array, waiter: DiskWaiter): void {
    this.attempt('reads', waiter, (done) => super.read(offset, into, done));
  }
  override write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void {
    const { unflushed, failure } = this.file;
    this.attempt('writes', waiter, (done) => {
      const onDiskDone = (error: ErrnoCode): void => {
        if (error === 0 && failure.flushes !== 'lie') unflushed.reached(offset, from);
        done.onDiskDone(error);
      };
      this.change(offset, from.length, done, () =>
        super.write(offset, from, false, fua ? { onDiskDone } : done),
      );
    });
  }
  /** What this machine would lose with its own power does not matter to a lab. */
  override flush(waiter: DiskWaiter): void {
    this.attempt('writes', waiter, (done) => {
      if (this.file.failure.flushes !== 'lie') this.file.unflushed.flushed();
      this.queue.later(() => done.onDiskDone(0));
    });
  }
  override discard(offset: number, length: number, waiter: DiskWaiter): void {
    this.empty(offset, length, waiter, (done) => super.discard(offset, length, done));
  }
  override zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void {
    this.empty(offset, length, waiter, (done) => super.zeroOut(offset, length, mayUnmap, done));
  }
  private empty(
    offset: number,
    length: number,
    waiter: DiskWaiter,
    work: (waiter: DiskWaiter) => void,
  ): void {
    this.attempt('writes', waiter, (done) => {
      if (length <= LARGE) return this.change(offset, length, done, () => work(done));
      work({
        onDiskDone: (error) => {
          this.file.unflushed.forget(offset, length);
          done.onDiskDone(error);
        },
      });
    });
  }
  override abandon(waiter: DiskWaiter): void {
    this.isAbandoned = true;
    super.abandon(waiter);
  }
  override close(waiter: DiskWaiter): void {
    this.release();
    super.close(waiter);
  }
}

export class LabDisks implements Disks {
  private readonly files = new Map<string, LabFile>();
  private failures: Failures['disks'] = [];
  private readonly power = new Power();

  constructor(
    private readonly inner: Disks,
    private readonly queue: InputQueue,
  ) {}

  change({ disks }: Failures): void {
    this.failures = disks;
    for (const [file, state] of this.files) {
      state.failure = failureOfDisk(disks, file);
      for (const operation of state.held.splice(0)) operation();
    }
  }
  open(name: string, claim: string, waiter: DiskOpenWaiter): void {
    this.inner.open(name, claim, {
      onDiskOpened: (disk) =>
        void fs.promises
          .realpath(disk.path)
          .catch(() => disk.path)
          .then((file) => this.queue.later(() => waiter.onDiskOpened(this.inLab(disk, file)))),
      onDiskOpenFailed: (failure) => waiter.onDiskOpenFailed(failure),
    });
  }
  private inLab(disk: Disk, file: string): Disk {
    const failure = failureOfDisk(this.failures, file);
    const state = this.files.get(file) ?? { unflushed: new UnflushedWrites(), failure, users: 0, held: [] };
    this.files.set(file, state);
    state.users++;
    return new LabDisk(disk, state, this.queue, this.power, () => {
      if (--state.users === 0) this.files.delete(file);
    });
  }
  /** All disks lose what they were not told to flush; then `done` is called. */
  losePower(done: () => void): void {
    this.power.cut(() => {
      for (const [file, { unflushed }] of this.files) if (fs.existsSync(file)) unflushed.lose(file);
      done();
    });
  }
}
