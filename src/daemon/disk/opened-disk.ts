/**
 * What all backing disks share: an opened file or block device, its size, holes, discards and end. Subclasses read,
 * write and flush.
 */
import fs from 'node:fs';
import { promisify } from 'node:util';
import { type FileSpace, unallocatedIn } from '../../diagnosis/disk-space';
import { type Disk, type DiskWaiter, Errno, type ErrnoCode, type SeekWaiter } from '../../engine/ports';
import { fileSystemSpaceOf, knownLinksOf, knownSizeOf, seek } from '../../system/file-calls';
import { fileSystemOf } from '../../program/file-system-of';
import { type InputQueue } from '../network/input-queue';
import { type ThreadCalls } from './disk-calls';
import { type DiskErrorLog } from './disk-error-log';
import { type Geometry, usableSizeOf } from './disk-geometry';

/** The opened file, shared by all who opened it with the same claim. */
export interface OpenedFile {
  readonly path: string;
  readonly fd: number;
  readonly geometry: Geometry;
  readonly threads: ThreadCalls;
  readonly queue: InputQueue;
  readonly errors: DiskErrorLog | undefined;
  /** Bytes at its start that hold data, if the rest may be cut off, as after a shrink with external meta-data. */
  bytesInUse(): number | undefined;
  /** Nobody gets the file until this user has released it: its writes may still arrive. */
  keepFromOthers(): void;
  release(): Promise<void>;
}

const [ENXIO, EDQUOT] = [6, 122];
/** Milliseconds between two tries on a full file system, and for what has queued up behind them to end. */
const [TRY_FOR_ROOM, CATCHING_UP] = [500, 10_000];

export const isLackOfRoom = (error: ErrnoCode): boolean => error === Errno.ENOSPC || error === EDQUOT;

export abstract class OpenedDisk implements Disk {
  readonly path: string;
  readonly blockSize: number;
  readonly canDiscard: boolean;
  readonly discardGranularity: number;
  /** A hole in a file reads as zeros; no kernel says so of a discarded block device any more. */
  readonly discardZeroes: boolean;
  readonly zeroingFillsPool: boolean;
  readonly ioSizes: Geometry['ioSizes'];
  size: number;
  isAbandoned = false;
  /** The file was shortened. All I/O fails: a write would make it long again, and the part between would read as zeros. */
  private wasCut = false;
  /** Operations that were asked for and are not over. */
  private inFlight = 0;
  private closed = false;
  private lackedRoomAt = -Infinity;
  private whenIdle: (() => void) | undefined;

  constructor(readonly file: OpenedFile) {
    const { geometry } = file;
    this.path = file.path;
    this.size = geometry.size;
    this.blockSize = geometry.blockSize;
    this.canDiscard = geometry.canDiscard;
    this.discardGranularity = geometry.discardGranularity;
    this.ioSizes = geometry.ioSizes;
    this.discardZeroes = geometry.canDiscard && geometry.kind !== 'block-device';
    this.zeroingFillsPool = geometry.thinPool === 'not-zeroing';
  }

  abstract read(offset: number, into: Uint8Array, waiter: DiskWaiter): void;
  abstract write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void;
  abstract flush(waiter: DiskWaiter): void;
  abstract discard(offset: number, length: number, waiter: DiskWaiter): void;
  abstract zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void;

  seek(offset: number, what: 'data' | 'hole', waiter: SeekWaiter): void {
    const { fd, geometry, threads, queue } = this.file;
    const unknown = what === 'data' ? offset : this.size;
    if (geometry.kind === 'block-device') return queue.later(() => waiter.onFound(unknown));
    this.begin('seek');
    threads.call(() => seek(fd, offset, what), {
      onResult: (result) => {
        this.end();
        const found = this.lookForCut()
          ? unknown
          : result >= 0
            ? result
            : result === -ENXIO
              ? this.size
              : unknown;
        waiter.onFound(Math.min(found, this.size));
      },
    });
  }
  refreshSize(waiter: DiskWaiter): void {
    this.begin('size');
    this.file.threads.call(() => usableSizeOf(this.file.fd), {
      onResult: (result) => {
        if (result >= 0 && !this.lookForCut()) this.resized(result);
        this.complete('size', undefined, result < 0 ? -result : 0, waiter);
      },
    });
  }
  private fileSystem: number | undefined;
  /** Empty for a block device, and where the file system does not tell. */
  async space(): Promise<readonly FileSpace[]> {
    const { fd, geometry } = this.file;
    if (this.closed || this.isAbandoned || geometry.kind === 'block-device') return [];
    this.begin('space');
    const stat = await promisify(fs.fstat)(fd).catch(() => undefined);
    const room = await fileSystemSpaceOf(fd);
    this.end();
    if (stat === undefined || room === undefined) return [];
    this.fileSystem ??= fileSystemOf(`/proc/self/fd/${fd}`) ?? stat.dev;
    return [{ path: this.path, fileSystem: this.fileSystem, unallocated: unallocatedIn(stat), ...room }];
  }
  /** Whether the file was shortened. Before a write, and after a read. */
  protected lookForCut(): boolean {
    const { fd, geometry, errors } = this.file;
    if (this.wasCut || geometry.kind === 'block-device') return this.wasCut;
    const size = knownSizeOf(fd);
    if (size >= this.size) return false;
    this.wasCut = size < (this.file.bytesInUse() ?? this.size);
    if (this.wasCut) errors?.wasCut(this.path, this.size, size);
    else this.resized(size - (size % 512));
    return this.wasCut;
  }
  /** Why the file will not serve as this disk after the next start; undefined if it will. A file that was only renamed will. */
  async whyLost(): Promise<string | undefined> {
    const { fd, geometry } = this.file;
    if (this.closed || this.isAbandoned || geometry.kind === 'block-device') return undefined;
    if (this.lookForCut()) return 'was shortened';
    if (knownLinksOf(fd) > 0) return undefined;
    // A path in /proc leads to a file without a name, too.
    const own = fs.fstatSync(fd);
    const named = await fs.promises.stat(this.path).catch(() => undefined);
    if (named === undefined) return 'was deleted';
    return named.ino === own.ino && named.dev === own.dev ? undefined : 'was replaced by another file';
  }
  get isOutOfRoom(): boolean {
    return performance.now() - this.lackedRoomAt < CATCHING_UP;
  }
  /** True if the write has failed for want of space. Then `retry` is called a little later, within an input. */
  waitsForRoom(error: ErrnoCode, retry: (isGivenUp: boolean) => void): boolean {
    const { geometry, errors, queue } = this.file;
    if (!isLackOfRoom(error) || geometry.kind === 'block-device' || this.isAbandoned) return false;
    if (!this.isOutOfRoom) errors?.waitsForRoom(this.path);
    this.lackedRoomAt = performance.now();
    queue.after(TRY_FOR_ROOM, { onTimer: () => retry(this.isAbandoned || this.lookForCut()) });
    return true;
  }
  protected resized(size: number): void {
    this.size = size;
  }
  abandon(waiter: DiskWaiter): void {
    this.file.keepFromOthers();
    this.isAbandoned = true;
    this.releaseBuffers(() => this.file.queue.later(() => waiter.onDiskDone(0)));
  }
  /** The disk was abandoned: calls `done` when no operation uses its caller's buffer any more. */
  protected abstract releaseBuffers(done: () => void): void;
  close(waiter: DiskWaiter): void {
    const done = (): void => this.file.queue.later(() => waiter.onDiskDone(0));
    if (this.closed) return done();
    this.closed = true;
    const { isAbandoned } = this;
    if (isAbandoned) done();
    this.whenIdle = () => void this.file.release().then(() => isAbandoned || done());
    this.inFlight++;
    this.end();
  }

  /** Counts an operation until `end` or `complete`. */
  protected begin(what: string): void {
    if (this.closed) throw new Error(`${this.path}: ${what} after close`);
    this.inFlight++;
  }
  /** As `begin`; false if the range is not on the disk, and then the waiter is told. */
  protected beginRange(what: string, offset: number, length: number, waiter: DiskWaiter): boolean {
    if (!(offset >= 0 && offset % 512 === 0 && length % 512 === 0))
      throw new Error(`${this.path}: ${what} of ${length} bytes at ${offset} is not aligned`);
    this.begin(what);
    if (length > 0 && offset + length <= this.size && !this.wasCut) return true;
    this.file.queue.later(() => this.complete(what, offset, length === 0 ? 0 : Errno.EIO, waiter));
    return false;
  }
  protected end(): void {
    if (--this.inFlight === 0) this.whenIdle?.();
  }
  /** Within an input. */
  complete(what: string, offset: number | undefined, result: ErrnoCode, waiter: DiskWaiter): void {
    const error = this.wasCut ? Errno.EIO : result;
    if (error !== 0 && !this.isAbandoned) this.file.errors?.failed(this.path, what, offset, error);
    this.end();
    waiter.onDiskDone(error);
  }
}
