/** Loop devices, by the ioctls of loop(4). All calls run on threads of the supervisor: most of them make the kernel ask our FUSE file. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { ioctl, ioctlSync, makeBlockNode } from '../../system/device-files';
import { errorCode } from '../../program/system-error';
import { checked } from '../../system/libc';
import { blockIoctl } from '../../system/processor';
import {
  deviceIoctl,
  devicePath,
  numbersOf,
  pageSettings,
  setReadOnly,
  tune,
  withOpen,
} from './kernel-device';

const BLOCKS = '/sys/block';

const Request = {
  SET_FD: 0x4c00,
  CLR_FD: 0x4c01,
  SET_STATUS64: 0x4c04,
  GET_STATUS64: 0x4c05,
  SET_CAPACITY: 0x4c07,
  SET_DIRECT_IO: 0x4c08,
  SET_BLOCK_SIZE: 0x4c09,
  CONFIGURE: 0x4c0a,
  GET_FREE: 0x4c82,
} as const;
/** Sizes and offsets in struct loop_config, and in the struct loop_info64 that is part of it. */
const Config = { BYTES: 304, BLOCK_SIZE: 4, INFO: 8 } as const;
const Info = { BYTES: 232, FLAGS: 52, NAME: 56, NAME_BYTES: 63 } as const;
const [READ_ONLY, DIRECT_IO] = [1, 16];
/** Others may take the same free loop device first. */
const ATTACH_TRIES = 256;

const { EBUSY, EINVAL } = os.constants.errno;
const { O_RDONLY, O_RDWR, O_DIRECT, O_EXCL } = fs.constants;

async function command(loop: number, name: keyof typeof Request, argument?: number | Buffer): Promise<void> {
  checked(await deviceIoctl(loop, Request[name], argument), `ioctl ${name}`, devicePath(loop));
}

let ioctlTellsClaims: boolean | undefined;
let lastAttach: Promise<unknown> = Promise.resolve();

/** Attaches `file` with direct I/O to a free loop device and returns its number. Sizes in bytes. */
export async function attachLoop(file: string, blockSize: number, mostDirty = 0): Promise<number> {
  // One at a time, or all would be given the same free device.
  const attached = lastAttach.then(() =>
    withOpen(file, O_RDWR | O_DIRECT, (backing) => attachToFree(file, backing, blockSize)),
  );
  lastAttach = attached.catch(() => undefined);
  const loop = await attached;
  await tune(loop, pageSettings(mostDirty));
  // Found out now, while the exclusive open that it takes can be in nobody's way.
  if (ioctlTellsClaims === undefined) await isLoopClaimed(loop, blockSize).catch(() => undefined);
  return loop;
}
async function attachToFree(file: string, backing: number, blockSize: number): Promise<number> {
  for (let tries = 1; ; tries++) {
    const free = await withOpen('/dev/loop-control', O_RDWR, (fd) => ioctl(fd, Request.GET_FREE));
    const loop = checked(free, 'ioctl GET_FREE', '/dev/loop-control');
    // The /dev of a container does not follow the kernel.
    if (!fs.existsSync(devicePath(loop))) makeBlockNode(devicePath(loop), 0o600, ...numbersOf(loop));
    const result = await withOpen(devicePath(loop), O_RDWR, (fd) => configure(fd, file, backing, blockSize));
    if (result === -EBUSY && tries < ATTACH_TRIES) continue;
    checked(result, 'ioctl CONFIGURE', devicePath(loop));
    return loop;
  }
}
async function configure(fd: number, file: string, backing: number, blockSize: number): Promise<number> {
  const config = Buffer.alloc(Config.BYTES);
  const info = config.subarray(Config.INFO, Config.INFO + Info.BYTES);
  config.writeUInt32LE(backing, 0);
  config.writeUInt32LE(blockSize, Config.BLOCK_SIZE);
  info.writeUInt32LE(DIRECT_IO, Info.FLAGS);
  info.write(file, Info.NAME, Info.NAME_BYTES);
  let result = await ioctl(fd, Request.CONFIGURE, config);
  if (result === -EINVAL) {
    // Linux before 5.8.
    result = await ioctl(fd, Request.SET_FD, backing);
    if (result < 0) return result;
    await ioctl(fd, Request.SET_STATUS64, info);
    await ioctl(fd, Request.SET_DIRECT_IO, 1);
    result = await ioctl(fd, Request.SET_BLOCK_SIZE, blockSize);
    if (result < 0) await ioctl(fd, Request.CLR_FD);
  }
  // The flag outlives the device's previous user.
  return result < 0 ? result : ioctl(fd, blockIoctl('BLKROSET'), new Int32Array([0]));
}

/** Detaches the file; a loop device in use does so when it is closed for the last time. */
export async function detachLoop(loop: number): Promise<void> {
  await setReadOnly(loop, false);
  // The settings outlive the device's user.
  await tune(loop, { 'bdi/strict_limit': 0, 'bdi/max_ratio': 100 });
  await command(loop, 'CLR_FD');
}
/** Changes the logical block size, bytes, of a loop device that nobody uses. */
export const setLoopBlockSize = (loop: number, blockSize: number): Promise<void> =>
  command(loop, 'SET_BLOCK_SIZE', blockSize);
/** Makes the loop device as large as its file is now. */
export const adoptFileSize = (loop: number): Promise<void> => command(loop, 'SET_CAPACITY');

/**
 * Whether a file system, swap space, a device on top or an O_EXCL opener has claimed the device or a partition of it. An
 * exclusive open tells, but makes a mount fail that comes at the same moment. Newer kernels also refuse to set the block
 * size of a claimed device, even to what it is, which disturbs nobody.
 */
export function isLoopClaimed(loop: number, blockSize: number): Promise<boolean> {
  return withOpen(devicePath(loop), O_RDONLY, async (fd) => {
    const isRefused = async (): Promise<boolean> =>
      (await ioctl(fd, Request.SET_BLOCK_SIZE, blockSize)) === -EBUSY;
    if (ioctlTellsClaims === true) return isRefused();
    try {
      await withOpen(
        devicePath(loop),
        O_RDONLY | O_EXCL,
        async () => (ioctlTellsClaims ??= await isRefused()),
      );
      return false;
    } catch (error) {
      if (errorCode(error) === 'EBUSY') return true;
      throw error;
    }
  });
}

/** The file behind a loop device; undefined if it has none. */
export function loopFile(loop: number): string | undefined {
  try {
    return fs.readFileSync(path.join(BLOCKS, `loop${loop}`, 'loop/backing_file'), 'utf8').trimEnd();
  } catch {
    return undefined;
  }
}
/** Whether a loop device has its file open for writing. Its flag in sysfs may be left from the device's previous user. */
export function loopWritesFile(loop: number): boolean {
  const info = Buffer.alloc(Info.BYTES);
  let fd: number | undefined;
  try {
    if (fs.readFileSync(path.join(BLOCKS, `loop${loop}`, 'ro'), 'utf8').trim() !== '1') return true;
    fd = fs.openSync(devicePath(loop), O_RDONLY);
    return (
      ioctlSync(fd, Request.GET_STATUS64, info) === 0 && (info.readUInt32LE(Info.FLAGS) & READ_ONLY) === 0
    );
  } catch {
    return false;
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}
export const allLoops = (): readonly number[] =>
  fs
    .readdirSync(BLOCKS)
    .filter((name) => /^loop\d+$/.test(name))
    .map((name) => Number(name.slice('loop'.length)));
/** Numbers of the loop devices whose file lies in `directory`. */
export const loopsBelow = (directory: string): readonly number[] =>
  allLoops().filter((loop) => loopFile(loop)?.startsWith(`${directory}/`) === true);
