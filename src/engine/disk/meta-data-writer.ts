/** What the writers of superblock, bitmap and activity log share: one write at a time, and none while the meta-data move. */
import { type Crc32c } from '../../metadata/activity-log';
import { type Layout } from '../../metadata/layout';
import { type Superblock09 } from '../../metadata/superblock-09';
import { type DeviceBitmap } from '../bitmap/device-bitmap';
import { Errno, type Scheduler, type Task } from '../ports';
import { SingleTask } from '../single-task';
import { type Done, forAll } from './disk-batch';
import { type WatchedDisk } from './disk-watch';

export abstract class MetaDataWriter implements Task {
  private isWriting = false;
  /** A move (move-meta-data.ts) waits for the write under way, and then holds the writer. */
  private move: (() => void) | 'holds' | undefined;
  private readonly turn = new SingleTask();

  constructor(protected readonly target: MetaDataTarget) {}

  protected abstract get hasWork(): boolean;
  protected abstract work(): void;

  get idle(): boolean {
    return !this.isWriting && !this.isHeld && !this.hasWork;
  }
  protected get isHeld(): boolean {
    return this.move !== undefined;
  }

  /** No write begins until the writer is resumed; `ready` runs when none is under way. */
  hold(ready: () => void): void {
    if (this.isHeld) throw new Error('the meta-data are being moved already');
    this.move = ready;
    this.schedule();
  }
  resume(): void {
    this.move = undefined;
    this.schedule();
  }

  protected beginWrite(): void {
    this.isWriting = true;
  }
  protected endWrite(): void {
    this.isWriting = false;
  }
  /** Meta-data updates of one event-loop iteration share one disk write. */
  protected schedule(): void {
    if (this.idle) this.target.writerPaused();
    else if (!this.isWriting) this.turn.soon(this.target.scheduler, this);
  }
  run(): void {
    const { move } = this;
    if (this.isWriting || move === 'holds') return;
    if (move !== undefined) {
      this.move = 'holds';
      return move();
    }
    if (this.hasWork) this.work();
    if (this.idle) this.target.writerPaused();
  }
}

/** What the writers of meta-data share: the disks, the flush policy and where an error goes. */
export interface MetaDataTarget {
  readonly scheduler: Scheduler;
  readonly crc32c: Crc32c;
  readonly dataDisk: WatchedDisk;
  /** The same object as `dataDisk` with internal meta-data. */
  readonly metaDisk: WatchedDisk;
  readonly disks: readonly WatchedDisk[];
  readonly superblock: Superblock09;
  readonly bitmap: DeviceBitmap;
  /** Changes only while all writers are held (move-meta-data.ts). */
  readonly layout: Layout;
  /** Disk option md-flushes, or a disk that needs them whatever that says. */
  mdFlushes(): boolean;
  /** Disk option disk-flushes or disk-barrier. */
  diskFlushes(): boolean;
  /** The disks are closed, or about to be: nothing may be written any more. */
  readonly closed: boolean;
  /** The disk is being detached for an error with which it may have dropped its cache. */
  readonly hasLostCache: boolean;
  /** A write is about to enter the activity log. */
  beforeWrite(sector: number, sectors: number): void;
  /** False while the stored superblock lacks PRIMARY_IND or a larger size, or lists that write's blocks as disputed: apply-al would miss them. */
  isReadyForWrites(): boolean;
  /** `done` is called when both are stored, or with an error. */
  getReadyForWrites(done: Done): void;
  /** A meta-data writer has become idle: a detach may wait for that. */
  writerPaused(): void;
  /** `where` is the name that the log line of engine.md 9.3 shows. */
  onMetaDataError(where: 'drbd_md_write' | '__al_write_transaction' | 'bm_rw_range'): void;
}

/**
 * Brings everything that completed so far on either disk to stable storage, unless md-flushes is off. With external
 * meta-data the data disk is flushed too: meta-data that is about to be written may claim that its data is there.
 * md-flushes says nothing about the cache of that disk.
 */
export function flushBefore(target: MetaDataTarget, done: Done): void {
  const { dataDisk, metaDisk } = target;
  if (target.mdFlushes()) forAll(target.disks, (disk, waiter) => disk.flush(waiter), done);
  else if (metaDisk !== dataDisk && target.diskFlushes()) dataDisk.flush({ onDiskDone: done });
  else done(0);
}

/** As `flushBefore`, for meta-data that rely on earlier writes: a disk that has dropped these may still accept the flush. */
export function secureWrites(target: MetaDataTarget, done: Done): void {
  flushBefore(target, (error) => done(error || (target.hasLostCache ? Errno.EIO : 0)));
}
