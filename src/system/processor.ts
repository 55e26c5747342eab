/** The numbers of Linux's interface that differ between processors. No other file asks which processor this is. */
import os from 'node:os';

export interface Processor {
  readonly pointerBytes: 4 | 8;
  /** The direction bits of an ioctl's number, in place: _IOC_NONE, _IOC_READ and _IOC_WRITE of asm/ioctl.h. */
  readonly ioctl: { readonly none: number; readonly read: number; readonly write: number };
  readonly socketOptions: { readonly SO_RCVLOWAT: number; readonly SO_PEERCRED: number };
  /** Calls that the C library has no function for. */
  readonly calls: Readonly<Record<'io_uring_setup' | 'io_uring_enter' | 'io_uring_register', number>>;
  readonly aio: Readonly<Record<'io_setup' | 'io_destroy' | 'io_getevents' | 'io_submit', number>>;
}

const aioFrom = (first: number): Processor['aio'] => ({
  io_setup: first,
  io_destroy: first + 1,
  io_getevents: first + 2,
  io_submit: first + 3,
});

/** include/uapi/asm-generic */
const GENERIC: Processor = {
  pointerBytes: 8,
  ioctl: { none: 0, read: 0x80000000, write: 0x40000000 },
  socketOptions: { SO_RCVLOWAT: 18, SO_PEERCRED: 17 },
  calls: { io_uring_setup: 425, io_uring_enter: 426, io_uring_register: 427 },
  aio: { io_setup: 0, io_destroy: 1, io_submit: 2, io_getevents: 4 },
};

/** By Node's names. All are little-endian: the structures that we share with the kernel are written so. */
const PROCESSORS: Readonly<Record<string, Processor>> = {
  x64: { ...GENERIC, aio: aioFrom(206) },
  arm64: GENERIC,
  riscv64: GENERIC,
  loong64: GENERIC,
  ppc64: {
    ...GENERIC,
    ioctl: { none: 0x20000000, read: 0x40000000, write: 0x80000000 },
    socketOptions: { SO_RCVLOWAT: 16, SO_PEERCRED: 21 },
    aio: aioFrom(227),
  },
  ia32: { ...GENERIC, pointerBytes: 4, aio: aioFrom(245) },
  arm: { ...GENERIC, pointerBytes: 4, aio: aioFrom(243) },
};

/** Throws for a processor that is not in the table: a guessed number could be that of another ioctl. */
export function processorNamed(name: string, endianness: 'LE' | 'BE'): Processor {
  const found = endianness === 'LE' ? PROCESSORS[name] : undefined;
  if (found !== undefined) return found;
  const [which, known] = [endianness === 'LE' ? name : `big-endian ${name}`, Object.keys(PROCESSORS)];
  throw new Error(
    `udrbd does not know the system calls of this processor (${which}). Use a little-endian machine with one of: ${known.join(', ')}.`,
  );
}

let own: Processor | undefined;
/** Call it when a number is needed, not when a module is loaded: commands without system calls work everywhere. */
export const processor = (): Processor => (own ??= processorNamed(process.arch, os.endianness()));

/** As the macros _IO, _IOR, _IOW and _IOWR. `bytes` is the size of the argument. */
export function ioctlNumber(
  direction: 'none' | 'read' | 'write' | 'read-write',
  type: number,
  number: number,
  bytes = 0,
  { ioctl } = processor(),
): number {
  const bits = direction === 'read-write' ? ioctl.read | ioctl.write : ioctl[direction];
  return (bits | (bytes << 16) | (type << 8) | number) >>> 0;
}

const BLOCK_IOCTLS = {
  BLKROSET: 93,
  BLKROGET: 94,
  BLKSSZGET: 104,
  BLKDISCARD: 119,
  BLKZEROOUT: 127,
} as const;

/** The ioctls of linux/fs.h. Those of loop devices and sockets are plain numbers, the same everywhere. */
export const blockIoctl = (name: keyof typeof BLOCK_IOCTLS, on = processor()): number =>
  ioctlNumber('none', 0x12, BLOCK_IOCTLS[name], 0, on);

/** The name of a C function that takes 64-bit offsets: glibc has a second one on 32-bit machines. */
export const withLargeOffsets = (name: string, nameOn32Bits = `${name}64`): string =>
  processor().pointerBytes === 4 ? nameOn32Bits : name;
