/** The free space below disks that are files, as the command sees it. */
import fs from 'node:fs';
import { type FileSpace, unallocatedIn } from '../../diagnosis/disk-space';
import { fileSystemOf } from '../../program/file-system-of';

/** Empty for a block device, and for what cannot be looked at: other findings tell that. */
export function fileSpace(path: string): readonly FileSpace[] {
  try {
    const stat = fs.statSync(path);
    if (!stat.isFile()) return [];
    const { bsize, bavail, blocks } = fs.statfsSync(path);
    return [
      {
        path,
        fileSystem: fileSystemOf(path) ?? stat.dev,
        unallocated: unallocatedIn(stat),
        free: bavail * bsize,
        total: blocks * bsize,
      },
    ];
  } catch {
    return [];
  }
}

/** False also for what cannot be looked at. */
export function isDeleted(path: string): boolean {
  try {
    return path.startsWith('/') && fs.statSync(path, { throwIfNoEntry: false }) === undefined;
  } catch {
    return false;
  }
}
