/**
 * The one check before a disk or a folder is overwritten, moved or deleted. A plan calls it, so that it refuses before anything
 * has changed, and the step calls it again, since the plan may be minutes old.
 */
import fs from 'node:fs';
import { ask } from '../../command/programs';
import { SetupError } from '../../command/setup-error';
import { folderUsers } from '../../health/mount-holders';
import { lockUnlessNamed } from '../../host-files/file-lock';
import { diskLockName } from '../../host-files/name-lock';
import { errorCode, errorText } from '../../program/system-error';
import { contentsOf } from '../join/disk-contents';
import { otherUses, type Use } from './other-uses';
import { isSameFile, liesIn, overlaps } from './same-storage';
import { type MetaRecord } from '../../metadata/meta-record';

export type Target =
  /** `isAttached`: by its owner, whose daemon then has the lock. */
  | { readonly disk: string; readonly isAttached?: boolean }
  /** `services`: units that are stopped before the change. */
  | { readonly folder: string; readonly services?: readonly string[] };

const recordOn = (disk: string): MetaRecord | undefined => contentsOf(disk)?.metaData[0]?.record;

function diskConflict(disk: string, use: Use): string | undefined {
  const { resource, kind, path, stamp } = use;
  if (kind !== 'disk')
    return liesIn(disk, path) ? `lies in ${path}, the ${kind} of resource ${resource}` : undefined;
  if (isSameFile(disk, path)) return `is the disk of resource ${resource}`;
  if (overlaps(disk, path)) return `shares its storage with ${path}, the disk of resource ${resource}`;
  const found = stamp === undefined ? undefined : recordOn(disk);
  if (found === undefined || found.deviceUuid !== stamp) return undefined;
  // A copy of this node's disk may be overwritten. Not that disk under a wrong name, nor a peer's on a share.
  const own = recordOn(path);
  return own?.deviceUuid === stamp && own.nodeId === found.nodeId
    ? undefined
    : `has the data of resource ${resource}, and is no copy of its disk ${path}`;
}

function folderConflict(folder: string, { resource, kind, path }: Use): string | undefined {
  if (isSameFile(path, folder)) return `is the ${kind} of resource ${resource}`;
  if (liesIn(path, folder)) return `holds ${path}, the ${kind} of resource ${resource}`;
  return kind === 'backup folder' && liesIn(folder, path)
    ? `lies in ${path}, the ${kind} of resource ${resource}`
    : undefined;
}

const inUse = (disk: string): SetupError =>
  new SetupError(
    `${disk} is in use: attached by a daemon, mounted, or below another device. Nothing was changed.`,
  );

/** As the daemon locks it: a block device by opening it exclusively, a file by flock(2), which file servers pass on. */
function lock(disk: string, held: DisposableStack): void {
  const status = fs.statSync(disk, { throwIfNoEntry: false });
  if (status === undefined || !(status.isFile() || status.isBlockDevice())) return;
  const { O_RDONLY, O_RDWR, O_EXCL } = fs.constants;
  let fd: number;
  try {
    fd = held.adopt(fs.openSync(disk, status.isFile() ? O_RDWR : O_RDONLY | O_EXCL), fs.closeSync);
  } catch (error) {
    throw errorCode(error) === 'EBUSY'
      ? inUse(disk)
      : new SetupError(`cannot open ${disk}: ${errorText(error)}`);
  }
  if (!status.isFile()) return;
  const outcome = lockUnlessNamed(fd, diskLockName(status));
  if (outcome === 'failed') throw new SetupError(`cannot lock ${disk}; run the command again`);
  if (outcome === 'held' || ask('losetup', '--associated', disk)) throw inUse(disk);
}

/** With the units that stop along with them, as postgresql@17-main does with postgresql. */
const withDependents = (units: readonly string[]): readonly string[] =>
  units.length === 0
    ? []
    : [
        ...units,
        ...(ask(
          'systemctl',
          'show',
          '--value',
          '--property=ConsistsOf,BoundBy,RequiredBy',
          '--',
          ...units,
        )?.split(/\s+/) ?? []),
      ];

function refuseUsers(folder: string, services: readonly string[]): void {
  // Who uses a mounted file system does not use the folder below it.
  if (!fs.existsSync(folder) || ask('mountpoint', '-q', folder) !== undefined) return;
  const users = folderUsers(folder, withDependents(services));
  if (users.length > 0)
    throw new SetupError(
      `${folder} is in use, and what these programs write from now on would not be replicated. Stop them, and repeat this command:\n  ${users.join('\n  ')}`,
    );
}

/** Throws unless the target is for the resource `owner` alone to change. No daemon can attach a disk while `change` runs. */
export function claim(owner: string, target: Target, change?: () => void): void {
  using held = new DisposableStack();
  const isDisk = 'disk' in target;
  const name = isDisk ? target.disk : target.folder;
  for (const use of otherUses(owner)) {
    const conflict = isDisk ? diskConflict(name, use) : folderConflict(name, use);
    if (conflict !== undefined)
      throw new SetupError(
        `${name} ${conflict}. Nothing was changed. Give ${owner} another ${isDisk ? 'disk' : 'mount point'}, or first remove ${use.resource}.`,
      );
  }
  if (!isDisk) refuseUsers(name, target.services ?? []);
  else if (target.isAttached !== true) lock(name, held);
  change?.();
}
