/** The disk as the engine gets it. It shows changes to their tracker, and during a backup it sends changes on a detour. */
import { type Disk, type Disks, type DiskWaiter, Errno, type ErrnoCode } from '../../engine/ports';
import { DiskInFront } from '../disk/disk-in-front';
import { type InputQueue } from '../network/input-queue';
import { type ChangeTracker } from './tracking/change-tracker';
import { DetachedWrites } from './tracking/detached-writes';
import { minorIn, type TrackerFinder } from './tracking/trackers';

export type Changes = Pick<Disk, 'write' | 'discard' | 'zeroOut'>;

export interface Detour extends Changes {
  /** The engine has closed or abandoned the disk: no change may reach it any more. */
  onDiskGone(): void;
}

export class BackupDisk extends DiskInFront {
  private changes: Changes;
  private detour: Detour | undefined;
  /** The backup's own requests. The engine does not know them, so it may close the disk at any time. */
  private readonly own = new Set<DiskWaiter>();
  private whenIdle: (() => void) | undefined;
  private isAbandoned = false;
  private found: ChangeTracker | undefined;
  onCheckpoint = (): void => undefined;
  /** Told when nothing is written any more. `done` is undefined if the disk was abandoned. */
  onEnd = (done?: () => void): void => done?.();

  constructor(
    readonly below: Disk,
    private readonly findTracker?: (disk: Disk) => ChangeTracker | undefined,
  ) {
    super(below);
    this.changes = below;
  }

  get tracker(): ChangeTracker | undefined {
    return (this.found ??= this.findTracker?.(this));
  }
  get hasDetour(): boolean {
    return this.detour !== undefined;
  }
  divert(detour: Detour | undefined): void {
    this.detour = detour;
    this.changes = detour ?? this.below;
  }

  override write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void {
    if (this.tracker?.admits(offset, from.length) !== false) this.changes.write(offset, from, fua, waiter);
    else this.tracker.hold(offset, from.length, waiter, () => this.changes.write(offset, from, fua, waiter));
  }
  override discard(offset: number, length: number, waiter: DiskWaiter): void {
    if (this.tracker?.admits(offset, length) !== false) this.changes.discard(offset, length, waiter);
    else this.tracker.hold(offset, length, waiter, () => this.changes.discard(offset, length, waiter));
  }
  override zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void {
    if (this.tracker?.admits(offset, length) !== false)
      this.changes.zeroOut(offset, length, mayUnmap, waiter);
    else
      this.tracker.hold(offset, length, waiter, () => this.changes.zeroOut(offset, length, mayUnmap, waiter));
  }
  override refreshSize(waiter: DiskWaiter): void {
    this.tracker?.checkSize();
    this.below.refreshSize(waiter);
  }

  /** Only while there is a detour, as `seekForBackup`. */
  readForBackup(offset: number, into: Uint8Array, done: (error: ErrnoCode) => void): void {
    this.below.read(offset, into, this.counted(done));
  }
  seekForBackup(offset: number, what: 'data' | 'hole', done: (found: number) => void): void {
    let found = what === 'data' ? offset : this.size;
    const waiter = this.counted(() => done(found));
    this.below.seek(offset, what, {
      onFound: (at) => {
        found = at;
        waiter.onDiskDone(0);
      },
    });
  }
  private counted(done: (error: ErrnoCode) => void): DiskWaiter {
    const waiter: DiskWaiter = {
      onDiskDone: (error) => {
        if (!this.own.delete(waiter)) return;
        done(error);
        if (this.own.size === 0) this.whenIdle?.();
      },
    };
    this.own.add(waiter);
    return waiter;
  }

  override abandon(waiter: DiskWaiter): void {
    this.isAbandoned = true;
    this.onEnd();
    this.found?.close(() => undefined);
    this.detour?.onDiskGone();
    this.below.abandon({
      onDiskDone: (error) => {
        for (const request of [...this.own]) request.onDiskDone(Errno.EIO);
        waiter.onDiskDone(error);
      },
    });
  }
  override close(waiter: DiskWaiter): void {
    this.detour?.onDiskGone();
    const closed: DiskWaiter = { onDiskDone: (error) => this.onEnd(() => waiter.onDiskDone(error)) };
    const close = (): void => {
      if (this.own.size === 0 || this.isAbandoned) this.below.close(closed);
      else this.whenIdle = () => this.below.close(closed);
    };
    if (this.found === undefined) close();
    else this.found.close(close);
  }
}

export function withBackups(
  disks: Disks,
  findTracker: TrackerFinder,
  directory: string,
  queue: InputQueue,
): Disks {
  /** Minors whose data disk is open. That is opened before the disk of external meta-data. */
  const watched = new Set<number>();
  const watch = (disk: BackupDisk, minor: number): Promise<void> => {
    const writes = new DetachedWrites(directory, minor, disk.path);
    watched.add(minor);
    disk.onEnd = (done) => {
      disk.onEnd = (later) => later?.();
      watched.delete(minor);
      if (done === undefined) writes.abandon();
      else void writes.detached().then(() => queue.input(done));
    };
    disk.onCheckpoint = () => writes.tracked();
    return writes.attached();
  };
  return {
    open: (path, claim, waiter) =>
      disks.open(path, claim, {
        onDiskOpened: (below) => {
          const [disk, minor] = [new BackupDisk(below, (own) => findTracker(claim, own)), minorIn(claim)];
          if (minor === undefined || watched.has(minor)) waiter.onDiskOpened(disk);
          else void watch(disk, minor).then(() => queue.input(() => waiter.onDiskOpened(disk)));
        },
        onDiskOpenFailed: (failure) => waiter.onDiskOpenFailed(failure),
      }),
  };
}

export const belowBackups = (disk: Disk | undefined): Disk | undefined =>
  disk instanceof BackupDisk ? disk.below : disk;
