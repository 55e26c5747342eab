/** Disks that are sparse files take their space only when it is written to. */
import fs from 'node:fs';
import path from 'node:path';
import { fromBytes } from '../language/characters';
import { loadFile, mainConfigFile } from './read-cluster';

export const roughSize = (bytes: number): string =>
  bytes < 1024 ** 3 ? `${Math.round(bytes / 1024 ** 2)} MiB` : `${(bytes / 1024 ** 3).toFixed(1)} GiB`;

function statusOf(file: string): fs.Stats | undefined {
  try {
    return fs.statSync(file);
  } catch {
    return undefined;
  }
}

const nearestFolder = (file: string): string =>
  statusOf(path.dirname(file)) === undefined ? nearestFolder(path.dirname(file)) : path.dirname(file);

/** Undefined if this machine has room for `disk` at `size`, beside the files of its other resources. */
export function sparseWarning(disk: string, size = 0): string | undefined {
  const own = statusOf(disk);
  if (own === undefined ? disk.startsWith('/dev/') : !own.isFile()) return undefined;
  const folder = own === undefined ? nearestFolder(disk) : disk;
  const others = loadFile(mainConfigFile())
    .config.resources.flatMap(({ me }) => me?.volumes ?? [])
    .flatMap((volume) => statusOf(fromBytes(volume.disk ?? '')) ?? [])
    .filter((other) => other.isFile() && other.dev === statusOf(folder)?.dev && other.ino !== own?.ino);
  const promised = [{ size: Math.max(size, own?.size ?? 0), blocks: own?.blocks ?? 0 }, ...others]
    .map((file) => Math.max(0, file.size - 512 * file.blocks))
    .reduce((sum, bytes) => sum + bytes);
  const { bavail, bsize } = fs.statfsSync(folder);
  if (promised <= bavail * bsize) return undefined;
  return (
    `${disk}${others.length > 0 ? ' and the other disk files there' : ''} can grow by ${roughSize(promised)}, ` +
    `and the file system has ${roughSize(bavail * bsize)} free. When it is full, the disk fails.`
  );
}
