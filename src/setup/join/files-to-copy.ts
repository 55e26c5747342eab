/** Whether the files of the mount point fit into the new file system, which begins as a copy of them. */
import { roughSize } from '../../diagnosis/quantities';
import { type Cluster } from '../cluster';

const MIB = 1024 ** 2;

/** About what a new file system keeps for its journal and its inodes. */
const overheadOf = (bytes: number): number => Math.max(Math.min(bytes / 5, 100 * MIB), bytes / 20);

/** Undefined if they fit. */
export function whyFilesDoNotFit(cluster: Cluster, files: number, deviceBytes: number): string | undefined {
  const room = deviceBytes - overheadOf(deviceBytes);
  if (files <= room) return undefined;
  return `the files of ${cluster.mount} take ${roughSize(files)}, and the new file system has room for about ${roughSize(room)}. Give 'udrbd init' a larger --size or disk, or move files out of that folder.`;
}
