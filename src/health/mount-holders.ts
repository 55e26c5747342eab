/** Who keeps a file system busy or mounted, also where `mount`, `lsof` and `fuser` on the host show nothing. */
import fs from 'node:fs';
import { deviceBelow } from '../program/file-system-of';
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
function fileBelow(proc: string, mounts: readonly Mount[]): string | undefined {
  const descriptors = orElse(() => fs.readdirSync(`${proc}/fd`), []).map((fd) => `fd/${fd}`);
  const mapped = textOf(`${proc}/maps`).match(/(?<= )\/.*/g) ?? [];
  return [...['cwd', 'exe', ...descriptors].map((name) => linkOf(`${proc}/${name}`)), ...mapped].find(
    (file) => mounts.some(({ point }) => `${file}/`.startsWith(`${point}/`)),
  );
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
  const pids = devices.length === 0 ? [] : fs.readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  const found = pids.flatMap((pid) => {
    const proc = `/proc/${pid}`;
    const space = linkOf(`${proc}/ns/mnt`);
    // A process sees only the mounts below its root.
    const view = `${space} ${linkOf(`${proc}/root`)}`;
    const isFirst = !spaces.has(view);
    const mounts = spaces.getOrInsertComputed(view, () =>
      space === '' ? [] : space === ownSpace ? own : mountsIn(proc),
    );
    if (mounts[0] === undefined) return [];
    const where = space === ownSpace ? [] : [`mount namespace ${/\d+/.exec(space)?.[0]}`];
    const file = fileBelow(proc, mounts);
    if (file !== undefined) return `${processText(proc, ...where)} uses ${file}.`;
    return isFirst && own.length === 0
      ? `${processText(proc, ...where)} has it mounted on ${mounts[0].point}.`
      : [];
  });
  return found.length > MOST
    ? [...found.slice(0, MOST), `${found.length - MOST} more processes hold it.`]
    : found;
}
