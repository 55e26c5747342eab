/** The size that a disk with internal meta-data had when it was last in use: drbdmeta looks there if it has grown since (metadata.md 14). */
import fs from 'node:fs';
import path from 'node:path';
import { MACHINE_RUN_DIRECTORY } from './minor-lock';

/** A run directory of its own is a host of its own, with state of its own. */
export const stateFolderOf = (runDirectory: string): string =>
  runDirectory === MACHINE_RUN_DIRECTORY ? '/var/lib/drbd' : path.join(runDirectory, 'lib');

/** One file for each volume, named like its vote, with the label of the disk that it had last. */
export const knownDisksFolderOf = (runDirectory: string): string =>
  path.join(stateFolderOf(runDirectory), 'disks');

export const lastKnownDiskFile = (runDirectory: string, minor: number): string =>
  path.join(stateFolderOf(runDirectory), `drbd-minor-${minor}.lkbd`);

/** Throws what the file system throws. */
export function rememberDisk(file: string, bytes: number, disk: string): void {
  const line = `${bytes}\t${disk}\n`;
  // drbdmeta may have added lines of its own: an unchanged entry is left alone.
  if (fs.existsSync(file) && fs.readFileSync(file, 'utf8').startsWith(line)) return;
  fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
  fs.writeFileSync(`${file}.new`, line, { mode: 0o600, flush: true });
  fs.renameSync(`${file}.new`, file);
}
