/** What destinations on a file system share. */
import fs from 'node:fs';
import { reserveOf } from '../../control/channel/backup-line';
import { fromBytes } from '../../language/characters';
import { SetupError } from '../setup-error';
import { type Subject } from './subject';

export function syncFolder(folder: string): void {
  const fd = fs.openSync(folder, 'r');
  fs.fsyncSync(fd);
  fs.closeSync(fd);
}

const deviceOf = (file: string): number | undefined => fs.statSync(file, { throwIfNoEntry: false })?.dev;

/** The result throws when `folder` is nearly full, if a backing disk is a file on the same file system. */
export async function spaceWatch({ control }: Subject, folder: string, name: string): Promise<() => void> {
  const disks = (await control.dump()).flatMap(({ devices }) => devices.flatMap(({ disk }) => disk ?? []));
  const own = deviceOf(folder);
  if (!disks.some(({ backingDevice }) => deviceOf(fromBytes(backingDevice)) === own)) return () => undefined;
  return () => {
    const { bavail, blocks, bsize } = fs.statfsSync(folder);
    if (bavail * bsize < reserveOf(blocks * bsize))
      throw new SetupError(`the file system of ${name} is nearly full, and a backing disk needs the rest`);
  };
}
