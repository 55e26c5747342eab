/** A backup as a sparse file with its description beside it, or a folder of them. It gets its name when it is whole and on stable storage. */
import fs from 'node:fs';
import path from 'node:path';
import { errorText } from '../../control/program/system-error';
import { setOpenFlag } from '../../system/file-calls';
import { SetupError } from '../setup-error';
import { DESCRIPTION_NAME, readDescription, withChecksums, writeDescription } from './description';
import { type Destination } from './destination';
import { Guardian } from './guardian';
import { type Moment } from './moment';
import { type Range } from './nbd-pipeline';
import { runsIn } from './pieces';
import { type ImageSink, readSummed } from './read-image';
import { spaceWatch, syncFolder } from './stable-files';
import { imageName, type Subject } from './subject';

/** What direct I/O asks for at most. */
const ALIGNMENT = 4096;

/** Bytes between two flushes. An application's flush of the same disk has to wait for what the image has in that disk's cache. */
const FLUSH_EVERY = 8 << 20;

class ImageFile implements ImageSink {
  private unflushed = 0;
  /** The last flush. Writing goes on beside it, until the next one is due. */
  flushed = Promise.resolve();

  /** `lookAtSpace` throws if there is too little. */
  constructor(
    private readonly handle: fs.promises.FileHandle,
    private readonly lookAtSpace: () => void,
  ) {
    // Gigabytes of dirty pages would delay the flushes of an application on the same disk.
    setOpenFlag(handle.fd, fs.constants.O_DIRECT, true);
  }

  async take({ offset }: Range, bytes: Uint8Array | undefined): Promise<void> {
    if (bytes === undefined) return;
    this.lookAtSpace();
    // Only at the end of the image.
    if (bytes.length % ALIGNMENT !== 0) setOpenFlag(this.handle.fd, fs.constants.O_DIRECT, false);
    for (const run of runsIn(bytes, offset).filter(({ isHole }) => !isHole))
      for (let at = run.offset, end = at + run.length; at < end;)
        at += (await this.handle.write(bytes, at - offset, end - at, at)).bytesWritten;
    if ((this.unflushed += bytes.length) < FLUSH_EVERY) return;
    this.unflushed = 0;
    const before = this.flushed;
    this.flushed = before.then(() => this.handle.datasync());
    // Reported when it is waited for.
    this.flushed.catch(() => undefined);
    await before;
  }
}

export class ToFile implements Destination {
  private readonly partial: string;
  private readonly guardian: Guardian;

  constructor(
    private readonly subject: Subject,
    readonly name: string,
  ) {
    this.refuseExisting();
    try {
      this.partial = fs.mkdtempSync(`${path.resolve(name)}.partial-`);
    } catch (error) {
      throw new SetupError(`${name} cannot be written: ${errorText(error)}`);
    }
    this.guardian = new Guardian('rm -rf -- "$1"', [this.partial]);
  }
  private refuseExisting(): void {
    if (fs.lstatSync(path.resolve(this.name), { throwIfNoEntry: false }) !== undefined)
      throw new SetupError(`${this.name} exists, and a backup overwrites nothing. Choose a new name`);
    // Throws unless it is the description of an image that has been deleted.
    if (this.subject.devices.length === 1) readDescription(`${path.resolve(this.name)}.json`);
  }

  async read(moment: Moment): Promise<void> {
    const description = await moment.describe();
    const lookAtSpace = await spaceWatch(this.subject, this.partial, this.name);
    const checksums: string[] = [];
    for (const image of moment.images) {
      const handle = await fs.promises.open(path.join(this.partial, imageName(image.volume)), 'wx', 0o600);
      // Not a multiple of SECTOR yet: a power cut leaves this file behind.
      await handle.truncate(image.size + 1);
      const file = new ImageFile(handle, lookAtSpace);
      checksums.push(await readSummed(this.subject, moment, image, file));
      await file.flushed;
      await handle.close();
    }
    writeDescription(path.join(this.partial, DESCRIPTION_NAME), withChecksums(description, checksums));
  }
  async commit({ images }: Moment): Promise<void> {
    for (const { volume, size } of images) {
      const fd = fs.openSync(path.join(this.partial, imageName(volume)), 'r+');
      fs.fsyncSync(fd);
      fs.ftruncateSync(fd, size);
      fs.fsyncSync(fd);
      fs.closeSync(fd);
    }
    syncFolder(this.partial);
    this.refuseExisting();
    const only = images.length === 1 ? images[0] : undefined;
    if (only !== undefined)
      fs.renameSync(path.join(this.partial, DESCRIPTION_NAME), `${path.resolve(this.name)}.json`);
    fs.renameSync(
      only === undefined ? this.partial : path.join(this.partial, imageName(only.volume)),
      path.resolve(this.name),
    );
    syncFolder(path.dirname(this.partial));
    await this.guardian.cleanUp();
  }
  async abort(): Promise<string> {
    await this.guardian.cleanUp();
    return `${this.name} was not written`;
  }
}
