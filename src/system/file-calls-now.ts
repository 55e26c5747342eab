/** Calls on opened files and block devices that wait for the disk: for the tools, never for the daemon. */
import fs from 'node:fs';
import os from 'node:os';
import { cFunction, checked } from './libc';
import { blockIoctl, withLargeOffsets } from './processor';

/** FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE */
const PUNCH_HOLE = 3;
const POSIX_FADV_DONTNEED = 4;
const SEEK_DATA = 3;

const ioctl = cFunction<[number, number, BigUint64Array]>('int ioctl(int, unsigned long, void *)');
const fallocate = cFunction<[number, number, number, number]>(
  () => `int ${withLargeOffsets('fallocate')}(int, int, int64_t, int64_t)`,
);
const posixFallocate = cFunction<[number, number, number]>(
  () => `int ${withLargeOffsets('posix_fallocate')}(int, int64_t, int64_t)`,
);
const fadvise = cFunction<[number, number, number, number]>(
  () => `int ${withLargeOffsets('posix_fadvise')}(int, int64_t, int64_t, int)`,
);
const lseek = cFunction<[number, number, number]>(
  () => `int64_t ${withLargeOffsets('lseek')}(int, int64_t, int)`,
);

/** Where the hole at `offset` ends: `offset` if there is none or that is unknown, Infinity if no data follow. */
export function nextDataNow(fd: number, offset: number): number {
  const found = lseek(fd, offset, SEEK_DATA);
  return found === -os.constants.errno.ENXIO ? Infinity : Math.max(found, offset);
}

/** False if the block device refuses. */
export const zeroBlocksNow = (fd: number, offset: number, length: number): boolean =>
  ioctl(fd, blockIoctl('BLKZEROOUT'), BigUint64Array.of(BigInt(offset), BigInt(length))) === 0;

/** False if the file system has no holes. */
export const punchHoleNow = (fd: number, offset: number, length: number): boolean =>
  fallocate(fd, PUNCH_HOLE, offset, length) === 0;

/** Makes the page cache forget the clean pages of the file. */
export const dropCleanPagesNow = (fd: number): void => void fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);

/** Allocates the range, and enlarges the file to its end. Throws what the file system says. */
export function reserveNow(file: string, offset: number, length: number): void {
  const fd = fs.openSync(file, 'r+');
  try {
    // It returns the errno itself.
    checked(-posixFallocate(fd, offset, length), 'posix_fallocate', file);
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
}
