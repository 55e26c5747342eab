/** Whether the file system has room for a disk file: now, to reserve it, or later, if it is sparse. */
import fs from 'node:fs';
import path from 'node:path';
import { fromBytes } from '../language/characters';
import { type Cluster } from './cluster';
import { fileBytes } from './log-size';
import { fileSystemOf } from '../program/file-system-of';
import { loadFile, mainConfigFile } from './read-cluster';
import { roughSize } from '../diagnosis/quantities';

function statusOf(file: string): fs.Stats | undefined {
  try {
    return fs.statSync(file);
  } catch {
    return undefined;
  }
}

const nearestFolder = (file: string): string =>
  statusOf(path.dirname(file)) === undefined ? nearestFolder(path.dirname(file)) : path.dirname(file);

/** Whether a new `disk` gets its space at once. */
export const isToReserve = ({ size, thin }: Cluster, disk: string): boolean =>
  size !== undefined && thin !== true && (statusOf(disk)?.isFile() ?? !disk.startsWith('/dev/'));

/** Undefined if the space of `disk` can be reserved, or is not to be. */
export function lackOfRoom(cluster: Cluster, disk: string): string | undefined {
  if (!isToReserve(cluster, disk)) return undefined;
  const own = statusOf(disk);
  const needed = Math.max(fileBytes(cluster), own?.size ?? 0) - 512 * (own?.blocks ?? 0);
  const { bavail, bsize } = fs.statfsSync(own === undefined ? nearestFolder(disk) : disk);
  if (needed <= bavail * bsize) return undefined;
  return (
    `${disk} needs ${roughSize(needed)}, and its file system has ${roughSize(bavail * bsize)} free. ` +
    "Make room, or give 'udrbd init' a smaller --size, or --thin for a file that takes space only as it is written to."
  );
}

/** Undefined if this machine has room for `disk` at `size`, beside the files of its other resources. */
export function sparseWarning(disk: string, size = 0): string | undefined {
  const own = statusOf(disk);
  if (own === undefined ? disk.startsWith('/dev/') : !own.isFile()) return undefined;
  const folder = own === undefined ? nearestFolder(disk) : disk;
  const others = loadFile(mainConfigFile())
    .config.resources.flatMap(({ me }) => me?.volumes ?? [])
    .map((volume) => fromBytes(volume.disk ?? ''))
    .filter((other) => fileSystemOf(other) === fileSystemOf(folder))
    .flatMap((other) => statusOf(other) ?? [])
    .filter((other) => other.isFile() && (other.dev !== own?.dev || other.ino !== own.ino));
  const promised = [{ size: Math.max(size, own?.size ?? 0), blocks: own?.blocks ?? 0 }, ...others]
    .map((file) => Math.max(0, file.size - 512 * file.blocks))
    .reduce((sum, bytes) => sum + bytes);
  const { bavail, bsize } = fs.statfsSync(folder);
  if (promised <= bavail * bsize) return undefined;
  return (
    `${disk}${others.length > 0 ? ' and the other disk files there' : ''} can grow by ${roughSize(promised)}, ` +
    `and the file system has ${roughSize(bavail * bsize)} free. When it is full, writes wait.`
  );
}
