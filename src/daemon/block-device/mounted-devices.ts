/** Loop and ublk devices with a file system mounted, read from the mount table of a process. */
import fs from 'node:fs';
import { blockDeviceAt } from '../../system/device-files';
import { type Mount, readMounts } from '../../system/mount-table';
import { deviceNumbered, EXTENDED_MAJOR, type KernelDevice, LOOP_MAJOR } from './kernel-device';

/** With hundreds of volumes a table has twice as many lines, and parsing them is most of a search. */
const linesOf = (numbers: readonly string[], others = ''): RegExp =>
  new RegExp(`${others}^\\d+ \\d+ (?:(?:${[...new Set(numbers)].join('|')}) |0:\\d+ .* - \\S+ /).*`, 'gm');
const ANY_UBLK = `${EXTENDED_MAJOR}:\\d+`;
const ANY_DEVICE = linesOf([`${LOOP_MAJOR}:\\d+`, ANY_UBLK]);

export interface MountedDevice {
  readonly device: KernelDevice;
  /** Unless mounted read-only. */
  readonly write: boolean;
  readonly point: string;
}

/**
 * `proc`: the process's directory in /proc. Btrfs shows a number of its own (major 0) instead of the device's: there the
 * name counts that was mounted, as that process sees it.
 */
export function mountedDevices(proc: string): readonly MountedDevice[] {
  return devicesIn(mountTable(proc), proc);
}
/** `id`: the first field of its line in that process's table. */
export function deviceOfMount(proc: string, id: number): KernelDevice | undefined {
  const mounts = mountTable(proc).filter((mount) => mount.id === id);
  return devicesIn(mounts, proc)[0]?.device;
}

/**
 * The mounts of these devices that many processes see, by the first of those that see the same. A table shows only what is below its
 * process's root, so one does not speak for its namespace: it may be in a chroot, and a thread of the kernel may see nothing.
 */
export function mountedDevicesOfAll(
  procs: readonly string[],
  devices: readonly KernelDevice[],
): ReadonlyMap<string, readonly MountedDevice[]> {
  const found = new Map<string, readonly MountedDevice[]>();
  const seen = new Set<string>();
  // Any line shows that the table is not empty.
  const lines = linesOf(
    devices.map((device) => (typeof device === 'number' ? `${LOOP_MAJOR}:${device}` : ANY_UBLK)),
    '(?<![^]).+|',
  );
  for (const proc of procs) {
    const view = viewOf(proc);
    if (view === undefined || seen.has(view)) continue;
    const table = mountTable(proc, lines);
    if (table.length === 0) continue;
    seen.add(view);
    found.set(proc, devicesIn(table, proc));
  }
  return found;
}
function viewOf(proc: string): string | undefined {
  try {
    return `${fs.readlinkSync(`${proc}/ns/mnt`)} ${fs.readlinkSync(`${proc}/root`)}`;
  } catch {
    return undefined;
  }
}
function mountTable(proc: string, lines = ANY_DEVICE): readonly Mount[] {
  try {
    return readMounts(proc, lines);
  } catch {
    return [];
  }
}
function devicesIn(table: readonly Mount[], proc: string): readonly MountedDevice[] {
  return table.flatMap(({ device: number, point, source, options }) => {
    const named =
      number.startsWith('0:') && source.startsWith('/') ? blockDeviceAt(`${proc}/root${source}`) : undefined;
    const [major = 0, minor = 0] = (named ?? number).split(':').map(Number);
    const device = deviceNumbered(major, minor);
    return device === undefined ? [] : [{ device, write: options[0] !== 'ro', point }];
  });
}
