/** Calls on opened files and block devices. Each may wait for a disk, so each runs on a thread; a failure is a negative errno. */
import fs from 'node:fs';
import { cFunction } from './libc';
import { addressOf } from './memory';
import { blockIoctl, processor, withLargeOffsets } from './processor';

const fallocate = cFunction<[number, number, number, number]>(
  () => `int ${withLargeOffsets('fallocate')}(int, int, int64_t, int64_t)`,
);
const lseek = cFunction<[number, number, number]>(
  () => `int64_t ${withLargeOffsets('lseek')}(int, int64_t, int)`,
);
const fadvise = cFunction<[number, number, number, number]>(
  () => `int ${withLargeOffsets('posix_fadvise')}(int, int64_t, int64_t, int)`,
);
const pwritev2 = cFunction<[number, ArrayBufferView, number, number, number]>(
  () => `long ${withLargeOffsets('pwritev2', 'pwritev64v2')}(int, void *, int, int64_t, int)`,
);
const fstatvfs = cFunction<[number, ArrayBufferView]>(
  () => `int ${withLargeOffsets('fstatvfs')}(int, void *)`,
);
const ioctl = cFunction<[number, number, ArrayBufferView]>('int ioctl(int, unsigned long, void *)');
const fcntl = cFunction<[number, number, number]>('int fcntl(int, int, long)');
const statx = cFunction<[number, string, number, number, ArrayBufferView]>(
  'int statx(int, const char *, int, unsigned int, void *)',
);

/** Modes of fallocate(2) that leave the size as it is. */
export const AllocateMode = { reserve: 0x01, punchHole: 0x03, zeroRange: 0x11 } as const;
/** Flag of a write that is on stable storage when it returns: FUA, where the device has it. */
export const RWF_DSYNC = 2;

const [SEEK_END, SEEK_DATA, SEEK_HOLE] = [2, 3, 4];
const [F_GETFL, F_SETFL] = [3, 4];
const POSIX_FADV_DONTNEED = 4;
const [AT_EMPTY_PATH, STATX_DIOALIGN] = [0x1000, 0x2000];

export const allocate = (fd: number, mode: number, offset: number, length: number): Promise<number> =>
  fallocate.onThread(fd, mode, offset, length);

export const discardBlocks = (fd: number, offset: number, length: number): Promise<number> =>
  ioctl.onThread(fd, blockIoctl('BLKDISCARD'), BigUint64Array.of(BigInt(offset), BigInt(length)));

/** Where the next data or hole begins, from `offset` on. */
export const seek = (fd: number, offset: number, what: 'data' | 'hole'): Promise<number> =>
  lseek.onThread(fd, offset, what === 'data' ? SEEK_DATA : SEEK_HOLE);

export const sizeOf = (fd: number): Promise<number> => lseek.onThread(fd, 0, SEEK_END);

/** Makes the page cache forget the clean pages of the file. */
export const dropCleanPages = async (fd: number): Promise<number> =>
  -(await fadvise.onThread(fd, 0, 0, POSIX_FADV_DONTNEED));

/** The caller keeps `bytes` referenced until the result has come. */
export function writeDurably(fd: number, bytes: Uint8Array, offset: number): Promise<number> {
  const vector =
    processor().pointerBytes === 4
      ? Uint32Array.of(addressOf(bytes), bytes.length)
      : BigUint64Array.of(BigInt(addressOf(bytes)), BigInt(bytes.length));
  return pwritev2.onThread(fd, vector, 1, offset, RWF_DSYNC);
}

export async function logicalBlockSizeOf(fd: number): Promise<number> {
  const size = new Int32Array(1);
  const result = await ioctl.onThread(fd, blockIoctl('BLKSSZGET'), size);
  return result < 0 ? result : (size[0] ?? 0);
}

/** What offsets and lengths of direct I/O must be multiples of. 0: the file has none. Undefined: its file system does not say. */
export async function directAlignmentOf(fd: number): Promise<number | undefined> {
  const answer = new Uint32Array(64);
  const result = await statx.onThread(fd, '', AT_EMPTY_PATH, STATX_DIOALIGN, answer);
  return result < 0 || ((answer[0] ?? 0) & STATX_DIOALIGN) === 0 ? undefined : answer[39];
}

const [AT_STATX_DONT_SYNC, STATX_NLINK, STATX_SIZE] = [0x4000, 0x4, 0x200];
const known = new DataView(new ArrayBuffer(256));

/** Never waits: a file server is not asked, and what this machine has done to the file is known without it. */
function lookAt(fd: number): boolean {
  return statx(fd, '', AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_NLINK | STATX_SIZE, known) === 0;
}
export const knownSizeOf = (fd: number): number =>
  lookAt(fd) ? known.getUint32(40, true) + known.getUint32(44, true) * 2 ** 32 : fs.fstatSync(fd).size;
export const knownLinksOf = (fd: number): number =>
  lookAt(fd) ? known.getUint32(16, true) : fs.fstatSync(fd).nlink;

/** Bytes of the file system that holds the file; `free` leaves out what is reserved for root. */
export async function fileSystemSpaceOf(fd: number): Promise<{ free: number; total: number } | undefined> {
  const answer = Buffer.alloc(256);
  if ((await fstatvfs.onThread(fd, answer)) < 0) return undefined;
  // Two longs, of which the second is the unit, and then counts of 64 bits: all blocks, free ones, available ones.
  const long = processor().pointerBytes;
  const bytes = (index: number): number =>
    Number(answer.readBigUInt64LE(2 * long + 8 * index)) * answer.readUInt32LE(long);
  return { free: bytes(2), total: bytes(0) };
}

/** Sets or clears a flag of open(2), such as O_DIRECT. Never waits. */
export function setOpenFlag(fd: number, flag: number, isSet: boolean): number {
  const flags = fcntl(fd, F_GETFL, 0);
  return flags < 0 ? flags : fcntl(fd, F_SETFL, isSet ? flags | flag : flags & ~flag);
}
