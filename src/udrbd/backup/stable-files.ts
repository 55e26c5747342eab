/** What destinations on a file system share. */
import fs from 'node:fs';
import { reserveOf } from '../../control/channel/backup-line';
import { fromBytes } from '../../language/characters';
import { say } from '../../lab/say';
import { SetupError } from '../setup-error';
import { minorsUnder } from './mounts';
import { type Subject } from './subject';

export function syncFolder(folder: string): void {
  const fd = fs.openSync(folder, 'r');
  fs.fsyncSync(fd);
  fs.closeSync(fd);
}

/** Bytes between two flushes. An application's flush of the same disk has to wait for what the image has in that disk's cache. */
const FLUSH_EVERY = 8 << 20;

/** A file that is being written, through this handle or by another program. */
export class FlushedFile {
  private unflushed = 0;
  /** The last flush. Writing goes on beside it, until the next one is due. */
  private flushed = Promise.resolve();
  private before = this.flushed;

  /** `lookAtSpace` throws if there is too little. */
  constructor(
    readonly handle: fs.promises.FileHandle,
    private readonly lookAtSpace: () => void,
  ) {
    lookAtSpace();
  }

  onWritten(length: number): Promise<void> {
    if ((this.unflushed += length) < FLUSH_EVERY) return this.before;
    this.lookAtSpace();
    this.unflushed = 0;
    this.before = this.flushed;
    this.flushed = this.before.then(() => this.handle.datasync());
    // Reported when it is waited for.
    this.flushed.catch(() => undefined);
    return this.before;
  }
  async close(): Promise<void> {
    await this.flushed;
    await this.handle.sync();
    await this.handle.close();
  }
}

const deviceOf = (file: string): number | undefined => fs.statSync(file, { throwIfNoEntry: false })?.dev;

/** The result throws when `folder` is nearly full, if a backing disk is a file on the same file system. Warns of a folder on the resource. */
export async function spaceWatch(subject: Subject, folder: string, name: string): Promise<() => void> {
  const { control, resource } = subject;
  if (minorsUnder(folder).some((minor) => resource.devices.some((device) => device.minor === minor)))
    say(2, `Warning: ${name} is on ${resource.name} itself, and is lost with it.`);
  const disks = (await control.dump()).flatMap(({ devices }) => devices.flatMap(({ disk }) => disk ?? []));
  const own = deviceOf(folder);
  if (!disks.some(({ backingDevice }) => deviceOf(fromBytes(backingDevice)) === own)) return () => undefined;
  return () => {
    const { bavail, blocks, bsize } = fs.statfsSync(folder);
    if (bavail * bsize < reserveOf(blocks * bsize))
      throw new SetupError(`the file system of ${name} is nearly full, and a backing disk needs the rest`);
  };
}
