/*
 * The device or file that holds meta data: opening, sizes, positioned I/O, fast zeroing. What drbdmeta needs from the
 * operating system is behind BlockStore, so that tests can cut the power between two writes.
 */
import fs from 'node:fs';
import { alignedBuffer, isPageAligned } from './aligned-buffer';
import { lockUnlessNamed } from '../host-files/file-lock';
import { diskLockName } from '../host-files/name-lock';
import { errorCode } from '../program/system-error';
import { dropCleanPagesNow, punchHoleNow, zeroBlocksNow } from '../system/file-calls-now';

export interface BlockStore {
  readonly size: number;
  readonly isBlockDevice: boolean;
  readonly isPlainFile: boolean;
  /** Undefined where the system does not say (plain files). */
  readonly sectorSize: number | undefined;
  /** Reads up to target.length bytes; fewer at the end. */
  read(target: Uint8Array, offset: number): number;
  /** The same while the caller goes on. */
  readAhead?(target: Uint8Array, offset: number): Promise<number>;
  write(bytes: Uint8Array, offset: number): number;
  /** Zeroes a range without transferring it; false if the device has no such operation. */
  zeroOut(offset: number, length: number): boolean;
  /** Makes a range of a plain file a hole; false where that is not possible. */
  punchHole(offset: number, length: number): boolean;
  flush(): void;
  close(): void;
}

export interface OpenFlags {
  readonly exclusive: boolean;
  readonly direct: boolean;
  /** The device may be a snapshot that cannot be written. */
  readonly readOnly?: boolean;
  /** When a plain file is locked, as daemons lock their disks: it cannot be opened exclusively. */
  readonly lock?: 'now' | 'before-change' | undefined;
}

/** The file is a disk of a running daemon, on this host or another one of this machine. */
export class DiskInUse extends Error {
  readonly code = 'EBUSY';
}

const BOUNCE_BYTES = 1 << 22;

let bounceMemory: Uint8Array | undefined;

/**
 * Aligned memory to copy through: callers' own need not be. All stores share it, since a transfer is over when it returns;
 * V8 collects garbage for every such memory that is made.
 */
function bounceBuffer(): Uint8Array {
  return (bounceMemory ??= alignedBuffer(BOUNCE_BYTES));
}

export function forgetMemory(): void {
  bounceMemory = undefined;
}

/** Throws the system's error, and DiskInUse. */
export function openBlockStore(path: string, flags: OpenFlags): BlockStore {
  const { O_RDONLY, O_RDWR, O_DIRECT = 0, O_EXCL } = fs.constants;
  const access = flags.readOnly === true ? O_RDONLY : O_RDWR;
  const fd = fs.openSync(path, access | (flags.direct ? O_DIRECT : 0) | (flags.exclusive ? O_EXCL : 0));
  try {
    const store = new FileStore(fd, path, flags.direct, flags.lock !== undefined);
    if (flags.lock === 'now') store.beforeChange();
    openStores.add(store);
    return store;
  } catch (error) {
    fs.closeSync(fd);
    throw error;
  }
}

/** What commands have left open, or are still at. */
const openStores = new Set<BlockStore>();

/** For a process that goes on: exclusive access would keep out everybody else. */
export function closeStores(): void {
  for (const store of openStores) store.close();
}

class FileStore implements BlockStore {
  readonly size: number;
  readonly isBlockDevice: boolean;
  readonly isPlainFile: boolean;
  readonly sectorSize: number | undefined;
  constructor(
    private readonly fd: number,
    private readonly path: string,
    private direct: boolean,
    private toBeLocked: boolean,
  ) {
    const stat = fs.fstatSync(fd);
    this.isBlockDevice = stat.isBlockDevice();
    this.isPlainFile = stat.isFile();
    this.size = this.isBlockDevice ? blockDeviceSize(stat.rdev) : stat.size;
    this.sectorSize = this.isBlockDevice ? logicalSectorSize(stat.rdev) : undefined;
    if (!this.isPlainFile) this.toBeLocked = false;
  }

  /** The lock ends with the descriptor. */
  beforeChange(): void {
    if (!this.toBeLocked) return;
    const outcome = lockUnlessNamed(this.fd, diskLockName(fs.fstatSync(this.fd)));
    if (outcome === 'held' || outcome === 'failed') throw new DiskInUse(`${this.path} is in use`);
    this.toBeLocked = false;
  }

  read(target: Uint8Array, offset: number): number {
    if (!this.direct || isPageAligned(target)) return this.transfer(target, offset, false);
    const bounce = bounceBuffer();
    let done = 0;
    while (done < target.length) {
      const part = bounce.subarray(0, Math.min(BOUNCE_BYTES, target.length - done));
      const count = this.transfer(part, offset + done, false);
      target.set(part.subarray(0, count), done);
      done += count;
      if (count < part.length) break;
    }
    return done;
  }

  /** Several may be under way. What the system does not take this way, or not at once, is read by read(). */
  readAhead(target: Uint8Array, offset: number): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.read(this.fd, target, 0, target.length, offset, (error, count) => {
        try {
          if (error === null && count === target.length) resolve(count);
          else resolve(this.read(target, offset));
        } catch (problem) {
          reject(problem instanceof Error ? problem : new Error(String(problem)));
        }
      });
    });
  }

  write(bytes: Uint8Array, offset: number): number {
    this.beforeChange();
    if (!this.direct || isPageAligned(bytes)) return this.transfer(bytes, offset, true);
    const bounce = bounceBuffer();
    let done = 0;
    while (done < bytes.length) {
      const part = bounce.subarray(0, Math.min(BOUNCE_BYTES, bytes.length - done));
      part.set(bytes.subarray(done, done + part.length));
      const count = this.transfer(part, offset + done, true);
      done += count;
      if (count < part.length) break;
    }
    return done;
  }

  private transfer(bytes: Uint8Array, offset: number, write: boolean): number {
    let done = 0;
    while (done < bytes.length) {
      const count = this.attempt(bytes, done, offset + done, write);
      if (count === 0) break;
      done += count;
    }
    return done;
  }

  private attempt(bytes: Uint8Array, from: number, offset: number, write: boolean): number {
    const run = (fd: number) =>
      write
        ? fs.writeSync(fd, bytes, from, bytes.length - from, offset)
        : fs.readSync(fd, bytes, from, bytes.length - from, offset);
    try {
      return run(this.fd);
    } catch (error) {
      // A piece that direct I/O does not like (an odd tail, strange memory): through the page cache once.
      if (!this.direct || errorCode(error) !== 'EINVAL') throw error;
      const buffered = fs.openSync(this.path, write ? 'r+' : 'r');
      try {
        // Pages may be older than the disk, if it was written by another name or from another machine.
        dropCleanPagesNow(buffered);
        const count = run(buffered);
        if (write) fs.fdatasyncSync(buffered);
        return count;
      } finally {
        fs.closeSync(buffered);
      }
    }
  }

  zeroOut(offset: number, length: number): boolean {
    return this.isBlockDevice && zeroBlocksNow(this.fd, offset, length);
  }

  punchHole(offset: number, length: number): boolean {
    if (this.isBlockDevice || offset + length > this.size) return false;
    this.beforeChange();
    return punchHoleNow(this.fd, offset, length);
  }

  flush(): void {
    fs.fdatasyncSync(this.fd);
  }

  close(): void {
    if (openStores.delete(this)) fs.closeSync(this.fd);
  }
}

/** Linux device numbers: 12 + 8 bits, and the high bits of both. */
export function majorOf(rdev: number): number {
  return Math.floor(rdev / 256) % 4096;
}
export function minorOf(rdev: number): number {
  return (rdev % 256) + (Math.floor(rdev / 2 ** 20) % 4096) * 256;
}

function sysBlock(rdev: number, ...names: readonly string[]): number | undefined {
  for (const name of names) {
    try {
      const text = fs.readFileSync(`/sys/dev/block/${majorOf(rdev)}:${minorOf(rdev)}/${name}`, 'latin1');
      if (/^[0-9]+\s*$/.test(text)) return Number(text);
    } catch {
      // Partitions have their queue one folder up.
    }
  }
  return undefined;
}

export function blockDeviceSize(rdev: number): number {
  const sectors = sysBlock(rdev, 'size');
  if (sectors === undefined) throw new Error('cannot determine the size of the block device');
  return sectors * 512;
}

function logicalSectorSize(rdev: number): number | undefined {
  return sysBlock(rdev, 'queue/logical_block_size', '../queue/logical_block_size');
}
