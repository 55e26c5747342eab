/** Whether the storage that a backup or a disk file is meant for is there. If it is not mounted, its folder is one on the node's own disk. */
import fs from 'node:fs';
import path from 'node:path';
import { readMounts } from '../system/mount-table';
import { ask } from './programs';
import { SetupError } from './setup-error';

/** Absolute, and through the links of the part that exists. */
export function realPathOf(file: string): string {
  try {
    return fs.realpathSync(file);
  } catch {
    const absolute = path.resolve(file);
    return path.join(realPathOf(path.dirname(absolute)), path.basename(absolute));
  }
}

/** As /etc/fstab has them. */
function plannedMountPoints(): readonly string[] {
  const table = ask('findmnt', '--fstab', '--json', '--list', '--output', 'TARGET') || '{}';
  const { filesystems = [] } = JSON.parse(table) as { filesystems?: { target: string | null }[] };
  return filesystems.flatMap(({ target }) => (target?.startsWith('/') === true ? path.resolve(target) : []));
}

/** Call it before anything is created at `place`. */
export function requireMountedStorage(place: string): void {
  const inside = path.join(realPathOf(place), '/');
  const above = plannedMountPoints().filter((point) => inside.startsWith(`${point}/`));
  const mounted = new Set(readMounts().map(({ point }) => point));
  const missing = above.find((point) => !mounted.has(point));
  if (missing !== undefined)
    throw new SetupError(
      `${place} would be on this node's own disk: ${missing} is in /etc/fstab, and is not mounted. Run 'mount ${missing}'`,
    );
}
