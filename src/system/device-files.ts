/** Device nodes and ioctl(2). */
import { cFunction, checked } from './libc';

const S_IFBLK = 0o060000;

const mknod = cFunction<[string, number, number]>('int mknod(const char *, unsigned int, uint64_t)');
const ioctlWithNumber = cFunction<[number, number, number]>('int ioctl(int, unsigned long, unsigned long)');
const ioctlWithPointer = cFunction<[number, number, ArrayBufferView]>(
  'int ioctl(int, unsigned long, void *)',
);

/** The umask applies to `mode`. */
export function makeBlockNode(path: string, mode: number, major: number, minor: number): void {
  const device = (minor & 0xff) + major * 0x100 + (minor >>> 8) * 0x100000;
  checked(mknod(path, S_IFBLK | mode, device), 'mknod', path);
}

/** Runs on a thread. The result, or a negative errno. */
export const ioctl = (
  fd: number,
  request: number,
  argument: number | ArrayBufferView = 0,
): Promise<number> =>
  typeof argument === 'number'
    ? ioctlWithNumber.onThread(fd, request, argument)
    : ioctlWithPointer.onThread(fd, request, argument);
