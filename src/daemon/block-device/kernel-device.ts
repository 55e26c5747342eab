/** The kernel's device behind a `/dev/drbdN`, and what is the same for both kinds. Calls that return promises are the supervisor's. */
import fs from 'node:fs';
import path from 'node:path';
import { ioctl } from '../../system/device-files';
import { checked } from '../../system/libc';
import { blockIoctl } from '../../system/processor';

/** A loop device by its number, as the supervisors of all releases know it, or a ublk device by its name. */
export type KernelDevice = number | `ublkb${number}`;

export const LOOP_MAJOR = 7;
/** Shared by the disks of ublk and NVMe, and many partitions. */
export const EXTENDED_MAJOR = 259;

export const kernelName = (device: KernelDevice): string =>
  typeof device === 'number' ? `loop${device}` : device;
export const devicePath = (device: KernelDevice): string => `/dev/${kernelName(device)}`;
export const sysfsFolder = (device: KernelDevice): string => `/sys/block/${kernelName(device)}`;
/** The kernel's names of the device's partitions. */
export function partitionsOf(device: KernelDevice): string[] {
  try {
    return fs.readdirSync(sysfsFolder(device)).filter((name) => name.startsWith(`${kernelName(device)}p`));
  } catch {
    return [];
  }
}

/** As stat(2) packs device numbers. */
export const majorOf = (rdev: number): number => (rdev >>> 8) & 0xfff;
export const minorOf = (rdev: number): number => (rdev & 0xff) | ((rdev >>> 12) & 0xfff00);

export function numbersOf(device: KernelDevice): readonly [major: number, minor: number] {
  if (typeof device === 'number') return [LOOP_MAJOR, device];
  const [major, minor] = fs.readFileSync(`${sysfsFolder(device)}/dev`, 'latin1').split(':');
  return [Number(major), Number(minor)];
}
/** Undefined for any other kind of device. */
export function deviceNumbered(major: number, minor: number): KernelDevice | undefined {
  if (major !== EXTENDED_MAJOR) return major === LOOP_MAJOR ? minor : undefined;
  try {
    const id = /^ublkb(\d+)$/.exec(path.basename(fs.readlinkSync(`/sys/dev/block/${major}:${minor}`)))?.[1];
    return id === undefined ? undefined : `ublkb${Number(id)}`;
  } catch {
    return undefined;
  }
}

export async function withOpen<T>(file: string, flags: number, use: (fd: number) => Promise<T>): Promise<T> {
  const handle = await fs.promises.open(file, flags);
  try {
    return await use(handle.fd);
  } finally {
    await handle.close();
  }
}
/** The result, or a negative errno. */
export const deviceIoctl = (device: KernelDevice, request: number, argument?: number | ArrayBufferView) =>
  withOpen(devicePath(device), fs.constants.O_RDONLY, (fd) => ioctl(fd, request, argument));

async function flagIoctl(device: KernelDevice, name: 'BLKROSET' | 'BLKROGET', value = 0): Promise<number> {
  const flag = Int32Array.of(value);
  checked(await deviceIoctl(device, blockIoctl(name), flag), `ioctl ${name}`, devicePath(device));
  return flag[0] ?? 0;
}
export const isReadOnly = async (device: KernelDevice): Promise<boolean> =>
  (await flagIoctl(device, 'BLKROGET')) !== 0;
/** While it is read-only, write(2) fails at once and nothing gets into the page cache. */
export const setReadOnly = async (device: KernelDevice, readOnly: boolean): Promise<void> =>
  void (await flagIoctl(device, 'BLKROSET', Number(readOnly)));

/** Writes the device's files in sysfs in turn, as far as this kernel has them. */
export async function tune(device: KernelDevice, settings: Record<string, number | string>): Promise<void> {
  for (const [name, value] of Object.entries(settings))
    await fs.promises.writeFile(`${sysfsFolder(device)}/${name}`, String(value)).catch(() => undefined);
}
/** `mostDirty`: bytes of the page cache (Linux 6.2); 0: any. */
export const pageSettings = (mostDirty: number): Record<string, number> => ({
  // Pages under way to the device must not change, or replicas differ.
  'queue/stable_writes': 1,
  ...(mostDirty > 0 && { 'bdi/max_bytes': mostDirty, 'bdi/strict_limit': 1 }),
});
