/** Which file system a file lies on. `st_dev` does not say: btrfs has one for each subvolume, and none is that of its device. */
import fs from 'node:fs';
import { blockDeviceAt } from '../system/device-files';
import { type Mount, readMounts } from '../system/mount-table';

/** Opens nothing but the name. Node has no constant for it. */
const O_PATH = 0o10000000;

/** Throws if there is no /proc. */
export const mountIdOf = (fd: number): number =>
  Number(/^mnt_id:\s*(\d+)/m.exec(fs.readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8'))?.[1]);

/** Through links. Undefined if the file cannot be reached, or its mount is not in `mounts`. */
export function mountOf(file: string, mounts?: readonly Mount[]): Mount | undefined {
  let fd: number | undefined;
  try {
    const id = mountIdOf((fd = fs.openSync(file, O_PATH)));
    return (mounts ?? readMounts()).find((mount) => mount.id === id);
  } catch {
    return undefined;
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}

/** As `st_dev` and `st_rdev` have it. */
function packed(device: string): number {
  const [major = 0, minor = 0] = device.split(':').map(Number);
  return (minor & 0xff) + major * 0x100 + (minor >>> 8) * 0x100000;
}

/** The same number for all files that share their free space. Undefined if the file cannot be reached. */
export function fileSystemOf(file: string): number | undefined {
  const mount = mountOf(file);
  if (mount !== undefined) return packed(mount.device);
  try {
    // In a chroot, the mount that it lies in is in no table.
    return fs.statSync(file).dev;
  } catch {
    return undefined;
  }
}

/** `MAJOR:MINOR` of the block device below a mount, if there is one. `root`: that of the process whose mount it is. */
export function deviceBelow({ device, source }: Mount, root = ''): string | undefined {
  if (!device.startsWith('0:')) return device;
  return source.startsWith('/') ? (blockDeviceAt(`${root}${source}`) ?? blockDeviceAt(source)) : undefined;
}

/** The block device that the file's file system lies on. */
export function blockDeviceUnder(file: string): string | undefined {
  const mount = mountOf(file);
  return mount && deviceBelow(mount);
}
