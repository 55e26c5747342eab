/** Loop and ublk devices with a file system mounted, read from the mount table of a process. */
import fs from 'node:fs';
import path from 'node:path';
import { blockDeviceAt } from '../../system/device-files';
import { deviceNumbered, type KernelDevice } from './kernel-device';

export interface MountedDevice {
  readonly device: KernelDevice;
  /** Unless mounted read-only. */
  readonly write: boolean;
  readonly point: string;
}

/** Text as mount tables have it, blanks and their like in octal. */
export const unescapeMount = (text: string): string =>
  text.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));

/**
 * `proc`: the process's directory in /proc. Btrfs shows a number of its own (major 0) instead of the device's: there the
 * name counts that was mounted, as that process sees it.
 */
export function mountedDevices(proc: string): readonly MountedDevice[] {
  return devicesIn(mountTable(proc), proc);
}
/** `id`: the first field of its line in that process's table. */
export function deviceOfMount(proc: string, id: number): KernelDevice | undefined {
  const line = mountTable(proc)
    .split('\n')
    .find((one) => one.startsWith(`${id} `));
  return devicesIn(line ?? '', proc)[0]?.device;
}

/**
 * The mounted devices of many processes, by the first of those that see the same. A table shows only what is below its process's
 * root, so one does not speak for its namespace: it may be in a chroot, and a thread of the kernel may see nothing.
 */
export function mountedDevicesOfAll(procs: readonly string[]): ReadonlyMap<string, readonly MountedDevice[]> {
  const found = new Map<string, readonly MountedDevice[]>();
  const seen = new Set<string>();
  for (const proc of procs) {
    const view = viewOf(proc);
    if (view === undefined || seen.has(view)) continue;
    const table = mountTable(proc);
    if (table === '') continue;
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
function mountTable(proc: string): string {
  try {
    return fs.readFileSync(path.join(proc, 'mountinfo'), 'utf8');
  } catch {
    return '';
  }
}
function devicesIn(table: string, proc: string): readonly MountedDevice[] {
  const lines = table.matchAll(/^\d+ \d+ (7|259|0):(\d+) \S+ (\S+) .* - \S+ (\S+) (\S+)$/gm);
  return [...lines].flatMap(([, major, minor, point = '', source = '', options = '']) => {
    const device =
      major === '0' ? deviceOfSource(proc, source) : deviceNumbered(Number(major), Number(minor));
    if (device === undefined) return [];
    return [{ device, write: options.split(',')[0] !== 'ro', point: unescapeMount(point) }];
  });
}
function deviceOfSource(proc: string, source: string): KernelDevice | undefined {
  const device = source.startsWith('/') ? blockDeviceAt(`${proc}/root${unescapeMount(source)}`) : undefined;
  const [major = 0, minor = 0] = (device ?? '').split(':').map(Number);
  return deviceNumbered(major, minor);
}
