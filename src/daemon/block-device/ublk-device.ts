/**
 * The ublk devices of the machine, and which are ours. Each has a link `ublkbN` to the file `minor-M` in the directory of a daemon's
 * session. The kernel gives numbers out again, so the device also has a mark that is made of those two names.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { ioctlNumber, processor } from '../../system/processor';
import { deleteUblk, ublkMark } from '../../system/ublk';
import { deviceIoctl, type KernelDevice, pageSettings, tune } from './kernel-device';

/** Tags of the one queue. */
export const UBLK_DEPTH = 64;
/** Milliseconds. A request that takes longer only makes the kernel look whether the server is alive. */
const LOOK_AT_SERVER = 1_000;

export const ublkName = (id: number): KernelDevice => `ublkb${id}`;
export const linkOf = (file: string, id: number): string => path.join(path.dirname(file), `ublkb${id}`);

export function markOf(file: string): bigint {
  const minor = path.basename(file).slice('minor-'.length);
  return BigInt(`0x${path.basename(path.dirname(file))}`) ^ BigInt(minor);
}
export const isUblkOf = async (file: string, id: number): Promise<boolean> =>
  (await ublkMark(id)) === markOf(file);

/** Those with a link in the directory of a session. */
export function ublksIn(directory: string): readonly { readonly id: number; readonly file: string }[] {
  return fs.readdirSync(directory).flatMap((name) => {
    const id = /^ublkb(\d+)$/.exec(name)?.[1];
    if (id === undefined) return [];
    return [{ id: Number(id), file: path.join(directory, fs.readlinkSync(path.join(directory, name))) }];
  });
}

/**
 * Linux 6.12 notices that a server has gone when a tag that it was fetching is cancelled. So one tag is left unused; and if
 * somebody changes that, a request's timeout tells.
 */
export const tuneUblk = (id: number, mostDirty: number): Promise<void> =>
  tune(ublkName(id), {
    'queue/scheduler': 'none',
    'queue/nr_requests': UBLK_DEPTH - 1,
    'queue/io_timeout': LOOK_AT_SERVER,
    ...pageSettings(mostDirty),
  });

/** Its users get I/O errors. Not for the process that serves it: killed meanwhile, that one would wait for itself. */
export async function removeUblk(file: string, id: number): Promise<void> {
  if (await isUblkOf(file, id)) await deleteUblk(id);
  const link = linkOf(file, id);
  const isOurs =
    fs.lstatSync(link, { throwIfNoEntry: false }) && fs.readlinkSync(link) === path.basename(file);
  if (isOurs) fs.rmSync(link, { force: true });
}

/** As `isLoopClaimed`. BLKBSZSET claims the device before it refuses a size of 0, and only for the time of that call. */
export async function isUblkClaimed(device: KernelDevice): Promise<boolean> {
  const BLKBSZSET = ioctlNumber('write', 0x12, 113, processor().pointerBytes);
  return (await deviceIoctl(device, BLKBSZSET, Int32Array.of(0))) === -os.constants.errno.EBUSY;
}
