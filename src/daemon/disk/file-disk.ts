/**
 * A block device, or a file on a real disk, with direct I/O. Without direct I/O the page cache is used, but not believed:
 * after a failed write-back Linux keeps the pages as if they were on the disk, and reports the error only once.
 */
import fs from 'node:fs';
import {
  type DiskWaiter,
  Errno,
  type ErrnoCode,
  type TimerHandle,
  flushUnsupported,
} from '../../engine/ports';
import { dropCleanPages, setOpenFlag } from '../../system/file-calls';
import { clearRange, type ClearingDisk, type RangeKind } from './clear-range';
import { CommitPattern } from './commit-pattern';
import { type CallWaiter, type DiskCalls } from './disk-calls';
import { isLackOfRoom, OpenedDisk, type OpenedFile } from './opened-disk';
import { SharedFlushes } from './shared-flushes';
import { Transfer, type TransferOwner } from './transfer';
import { TransferQueue } from './transfer-queue';

/** Milliseconds that a write stays in the page cache at most, and so until its error is known. */
const WRITE_BACK_DELAY = 1000;
const IGNORED: DiskWaiter = { onDiskDone: () => undefined };

export class FileDisk extends OpenedDisk implements TransferOwner, ClearingDisk {
  private readonly transfers: TransferQueue;
  private readonly flushes: SharedFlushes;
  private readonly commits = new CommitPattern();
  private writeBack: TimerHandle | undefined;
  /** Why the page cache has dropped acknowledged writes; every later operation fails so. */
  private lostWrites: ErrnoCode = 0;

  constructor(
    file: OpenedFile,
    readonly calls: DiskCalls,
    public isDirect: boolean,
  ) {
    super(file);
    this.transfers = new TransferQueue(this.alignment);
    this.flushes = new SharedFlushes(calls, file.queue);
  }

  get alignment(): number {
    return this.isDirect ? this.file.geometry.alignment : this.blockSize;
  }
  get needsWriteBack(): boolean {
    return !this.isDirect && this.file.geometry.kind === 'block-device';
  }

  read(offset: number, into: Uint8Array, waiter: DiskWaiter): void {
    if (this.beginRange('read', offset, into.length, waiter))
      this.transfers.add(new Transfer(this, 'read', offset, into, false, this.alignment, waiter));
  }
  write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void {
    this.lookForCut();
    if (!this.beginRange('write', offset, from.length, waiter)) return;
    // Through the page cache a durable write could use up a write-back error, and a flush beside it would succeed.
    const hasDurableWrites = this.file.geometry.hasDurableWrites && this.isDirect;
    const isDurable = hasDurableWrites && (fua || (this.commits.onWrite() && !this.flushes.isNeeded));
    const then = fua && !isDurable ? this.flushingFor(waiter) : waiter;
    this.transfers.add(new Transfer(this, 'write', offset, from, isDurable, this.alignment, then));
  }
  /** FUA as a write and a flush. The pair counts as an operation, so that the disk is not closed between the two. */
  private flushingFor(waiter: DiskWaiter): DiskWaiter {
    this.begin('write');
    return {
      onDiskDone: (error) => {
        if (error === 0) return this.flushNow(waiter);
        this.end();
        waiter.onDiskDone(error);
      },
    };
  }
  transferred(transfer: Transfer, error: ErrnoCode): void {
    const { kind, fua } = transfer;
    this.transfers.ended(transfer);
    if (kind === 'read') this.lookForCut();
    else if (!fua) this.changed();
    this.complete(kind, transfer.offset, this.lostWrites || error, transfer.waiter);
  }

  flush(waiter: DiskWaiter): void {
    this.begin('flush');
    this.commits.onFlush();
    this.flushNow(waiter);
  }
  private flushNow(waiter: DiskWaiter): void {
    this.flushes.flush((error) => {
      this.noteFlushError(error);
      this.complete('flush', undefined, error || this.lostWrites, waiter);
    });
  }
  /**
   * NFS reports a failed write-back to the next write through the page cache, and only once: repeating that write would not bring back the
   * earlier ones. A local file system refuses the write itself, before it has taken any data.
   */
  override waitsForRoom(error: ErrnoCode, retry: (isGivenUp: boolean) => void): boolean {
    if (this.isDirect || this.file.geometry.isOnNfs !== true || !isLackOfRoom(error))
      return super.waitsForRoom(error, retry);
    this.file.errors?.failed(this.path, 'write-back', undefined, error);
    // Not ENOSPC, which tells the engine that the earlier writes are intact.
    this.lostWrites ||= Errno.EIO;
    return false;
  }
  private noteFlushError(error: ErrnoCode): void {
    if (!this.isDirect && !flushUnsupported(error)) this.lostWrites ||= error;
  }
  private changed(): void {
    this.flushes.changed();
    if (this.isDirect || this.isAbandoned) return;
    this.writeBack ??= this.file.queue.after(WRITE_BACK_DELAY, {
      onTimer: () => {
        this.writeBack = undefined;
        this.flush(IGNORED);
      },
    });
  }

  discard(offset: number, length: number, waiter: DiskWaiter): void {
    this.clear('discard', offset, length, waiter);
  }
  zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void {
    this.clear(mayUnmap ? 'unmap' : 'zero', offset, length, waiter);
  }
  private clear(kind: RangeKind, offset: number, length: number, waiter: DiskWaiter): void {
    if (!this.beginRange(kind, offset, length, waiter)) return;
    clearRange(this, kind, offset, length, (error) => {
      this.changed();
      this.complete(kind, offset, this.lostWrites || error, waiter);
    });
  }
  allocate(mode: number, offset: number, length: number, waiter: CallWaiter): void {
    this.calls.allocate(mode, offset, length, waiter);
  }

  dropCache(): void {
    if (this.isDirect) return;
    const goOn = this.transfers.pause();
    this.begin('flush');
    const onResult = (): void => {
      goOn();
      this.end();
    };
    this.flush({
      onDiskDone: () => this.file.threads.call(() => dropCleanPages(this.file.fd), { onResult }),
    });
  }
  /** Direct I/O cannot reach the end of a file that does not end with a whole block. */
  protected override resized(size: number): void {
    super.resized(size);
    if (size % this.alignment === 0) return;
    setOpenFlag(this.file.fd, fs.constants.O_DIRECT, false);
    this.isDirect = false;
  }
  protected releaseBuffers(done: () => void): void {
    this.writeBack?.cancel();
    for (const { kind, offset, waiter } of this.transfers.takeWaiting())
      this.file.queue.later(() => this.complete(kind, offset, Errno.EIO, waiter));
    done();
  }
  override close(waiter: DiskWaiter): void {
    this.writeBack?.cancel();
    super.close(waiter);
  }
}
