/** Loop devices with a file system mounted, read from the mount table of a process. */
import fs from 'node:fs';
import path from 'node:path';
import { blockDeviceAt } from '../../system/device-files';
import { LOOP_MAJOR } from './loop-device';

export interface MountedLoop {
  readonly loop: number;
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
export function mountedLoops(proc: string): readonly MountedLoop[] {
  return loopsIn(mountTable(proc), proc);
}

/**
 * The same for many processes, by the first of those that see the same. A table shows only what is below its process's
 * root, so one does not speak for its namespace: it may be in a chroot, and a thread of the kernel may see nothing.
 */
export function mountedLoopsOfAll(procs: readonly string[]): ReadonlyMap<string, readonly MountedLoop[]> {
  const found = new Map<string, readonly MountedLoop[]>();
  const seen = new Set<string>();
  for (const proc of procs) {
    const view = viewOf(proc);
    if (view === undefined || seen.has(view)) continue;
    const table = mountTable(proc);
    if (table === '') continue;
    seen.add(view);
    found.set(proc, loopsIn(table, proc));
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
function loopsIn(table: string, proc: string): readonly MountedLoop[] {
  const lines = table.matchAll(/^\d+ \d+ (7|0):(\d+) \S+ (\S+) .* - \S+ (\S+) (\S+)$/gm);
  return [...lines].flatMap(([, major, minor, point = '', source = '', options = '']) => {
    const loop = major === '7' ? Number(minor) : loopOfSource(proc, source);
    if (loop === undefined) return [];
    return [{ loop, write: options.split(',')[0] !== 'ro', point: unescapeMount(point) }];
  });
}
function loopOfSource(proc: string, source: string): number | undefined {
  const device = source.startsWith('/') ? blockDeviceAt(`${proc}/root${unescapeMount(source)}`) : undefined;
  const [major, minor] = (device ?? '').split(':').map(Number);
  return major === LOOP_MAJOR ? minor : undefined;
}
