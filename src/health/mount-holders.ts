/** Who keeps a file system busy or mounted, also where `mount`, `lsof` and `fuser` on the host show nothing. */
import fs from 'node:fs';
import path from 'node:path';
import { deviceBelow, mountOf } from '../program/file-system-of';
import { type Mount, readMounts } from '../system/mount-table';

const MOST = 8;

/** A process can end at any moment, and one of another user cannot be looked at. */
function orElse<T>(look: () => T, otherwise: T): T {
  try {
    return look();
  } catch {
    return otherwise;
  }
}

const textOf = (file: string): string => orElse(() => fs.readFileSync(file, 'utf8').trim(), '');
const linkOf = (file: string): string => orElse(() => fs.readlinkSync(file), '');

/** The container or service that a line of /proc/PID/cgroup names. */
export function groupIn(cgroup: string): string | undefined {
  const container =
    /([0-9a-f]{12})[0-9a-f]{52}/.exec(cgroup) ?? /(?:lxc\.payload\.|\/machine-)([^/\n]+)/.exec(cgroup);
  if (container !== null) return `container ${container[1]?.replace(/\.scope$/, '')}`;
  return /\/([^/\n]+\.service)$/m.exec(cgroup)?.[1];
}

function processText(proc: string, ...more: readonly string[]): string {
  const details = [
    `pid ${proc.slice('/proc/'.length)}`,
    groupIn(textOf(`${proc}/cgroup`)) ?? [],
    more,
  ].flat();
  return `${textOf(`${proc}/comm`)} (${details.join(', ')})`;
}

/** Reads links only, which never waits for the file system. */
function filesOf(proc: string): string[] {
  const descriptors = orElse(() => fs.readdirSync(`${proc}/fd`), []).map((fd) => `fd/${fd}`);
  const mapped = textOf(`${proc}/maps`).match(/(?<= )\/.*/g) ?? [];
  return [...['cwd', 'exe', ...descriptors].map((name) => linkOf(`${proc}/${name}`)), ...mapped];
}

const isWithin = (file: string, folder: string): boolean => `${file}/`.startsWith(path.join(folder, '/'));

const processes = (): string[] =>
  fs.readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? `/proc/${name}` : []));

const theFirst = (found: string[]): string[] =>
  found.length > MOST ? [...found.slice(0, MOST), `${found.length - MOST} more processes hold it.`] : found;

/** Sentences about the processes outside of `units` that use what is in a folder, under whatever name they see it. */
export function folderUsers(given: string, units: readonly string[]): string[] {
  const folder = fs.realpathSync(given);
  const { device, root = '/', point = '/' } = mountOf(folder) ?? {};
  const place = path.join(root, path.relative(point, folder));
  const spaces = new Map<string, readonly Mount[]>();
  const ownSpace = linkOf('/proc/self/ns/mnt');
  const found = processes().flatMap((proc) => {
    if (
      textOf(`${proc}/cgroup`)
        .split(/[/\n]/)
        .some((part) => part !== '' && units.includes(part))
    )
      return [];
    const space = linkOf(`${proc}/ns/mnt`);
    const isFirst = !spaces.has(space);
    const mounts = spaces.getOrInsertComputed(space, () => orElse(() => readMounts(proc), []));
    const ofDevice = mounts.filter((one) => one.device === device);
    // A container would go on using the moved folder, even if it has no file open now.
    const bound = ofDevice.find((one) => one.root !== place && isWithin(one.root, place));
    if (bound !== undefined && isFirst)
      return `${processText(proc)} has a part of it mounted on ${bound.point}.`;
    const names = ofDevice.flatMap((one) =>
      isWithin(place, one.root) ? path.join(one.point, path.relative(one.root, place), '/') : [],
    );
    if (space === ownSpace) names.push(`${folder}/`);
    const file = filesOf(proc).find((one) => names.some((name) => one.startsWith(name)));
    return file === undefined ? [] : `${processText(proc)} uses ${file}.`;
  });
  return theFirst(found);
}

/**
 * Sentences about the file systems on these devices (`MAJOR:MINOR`). While one is mounted here, its users are named: the
 * copies of the mount in other namespaces usually end with it.
 */
export function mountHolders(devices: readonly string[]): string[] {
  const mountsIn = (proc: string): readonly Mount[] =>
    orElse(() => readMounts(proc), []).filter((one) =>
      devices.includes(deviceBelow(one, `${proc}/root`) ?? ''),
    );
  const [ownSpace, own] = [linkOf('/proc/self/ns/mnt'), mountsIn('/proc/self')];
  const spaces = new Map<string, readonly Mount[]>();
  const found = (devices.length === 0 ? [] : processes()).flatMap((proc) => {
    const space = linkOf(`${proc}/ns/mnt`);
    // A process sees only the mounts below its root.
    const view = `${space} ${linkOf(`${proc}/root`)}`;
    const isFirst = !spaces.has(view);
    const mounts = spaces.getOrInsertComputed(view, () =>
      space === '' ? [] : space === ownSpace ? own : mountsIn(proc),
    );
    if (mounts[0] === undefined) return [];
    const where = space === ownSpace ? [] : [`mount namespace ${/\d+/.exec(space)?.[0]}`];
    const file = filesOf(proc).find((one) => mounts.some(({ point }) => isWithin(one, point)));
    if (file !== undefined) return `${processText(proc, ...where)} uses ${file}.`;
    return isFirst && own.length === 0
      ? `${processText(proc, ...where)} has it mounted on ${mounts[0].point}.`
      : [];
  });
  return theFirst(found);
}
