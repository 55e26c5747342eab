/** Device nodes and ioctl(2). */
import { cFunction, checked } from './libc';

const [S_IFMT, S_IFBLK] = [0o170000, 0o060000];
const [AT_FDCWD, AT_NO_AUTOMOUNT, AT_STATX_DONT_SYNC, STATX_TYPE] = [-100, 0x800, 0x4000, 1];
/** Places of 32-bit words in a struct statx. */
const Statx = { MODE: 7, MAJOR: 32, MINOR: 33, WORDS: 64 } as const;

const mknod = cFunction<[string, number, number]>('int mknod(const char *, unsigned int, uint64_t)');
const ioctlWithNumber = cFunction<[number, number, number]>('int ioctl(int, unsigned long, unsigned long)');
const ioctlWithPointer = cFunction<[number, number, ArrayBufferView]>(
  'int ioctl(int, unsigned long, void *)',
);

const statx = cFunction<[number, string, number, number, Uint32Array]>(
  'int statx(int, const char *, int, unsigned int, void *)',
);
const status = new Uint32Array(Statx.WORDS);

/** `MAJOR:MINOR`; undefined for anything but a block device. Unlike stat(2) it asks no FUSE or NFS server about the file. */
export function blockDeviceAt(path: string): string | undefined {
  if (statx(AT_FDCWD, path, AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC, STATX_TYPE, status) < 0) return undefined;
  const isBlockDevice = ((status[Statx.MODE] ?? 0) & S_IFMT) === S_IFBLK;
  return isBlockDevice ? `${status[Statx.MAJOR]}:${status[Statx.MINOR]}` : undefined;
}

/** The umask applies to `mode`. */
export function makeBlockNode(path: string, mode: number, major: number, minor: number): void {
  const device = (minor & 0xff) + major * 0x100 + (minor >>> 8) * 0x100000;
  checked(mknod(path, S_IFBLK | mode, device), 'mknod', path);
}

/** For a thread that may wait. The result, or a negative errno. */
export const ioctlSync = (fd: number, request: number, argument: ArrayBufferView): number =>
  ioctlWithPointer(fd, request, argument);

/** Runs on a thread. The result, or a negative errno. */
export const ioctl = (fd: number, request: number, argument: number | ArrayBufferView = 0): Promise<number> =>
  typeof argument === 'number'
    ? ioctlWithNumber.onThread(fd, request, argument)
    : ioctlWithPointer.onThread(fd, request, argument);
