/** A backup as a sparse file with its description beside it, or a folder of them. It gets its name when it is whole and on stable storage. */
import fs from 'node:fs';
import path from 'node:path';
import { type ImageFacts } from '../channel/backup-line';
import { errorText } from '../program/system-error';
import { say } from '../program/write-line';
import { setOpenFlag } from '../system/file-calls';
import { SetupError } from '../command/setup-error';
import { chainAt } from './chain/chain';
import { DESCRIPTION_NAME, isOfAnotherProgram, withChecksums, writeDescription } from './description';
import { type Destination } from './destination';
import { spaceWatch } from './disk-reserve';
import { Guardian } from './guardian';
import { type Moment } from './moment';
import { type Range } from './nbd-pipeline';
import { ALIGNMENT, runsIn } from './pieces';
import { type ImageSink, readSummed } from './read-image';
import { readWhole } from './restore/check-image';
import { openBackup } from './restore/stored-backup';
import { FlushedFile, forgetCached, notStored, syncFolder } from './stable-files';
import { requireMountedStorage } from '../command/storage';
import { imageName, type Subject } from '../command/subject';

const OTHER_FORMAT = /\.(qcow2?|vmdk|vdi|vhdx?|tar|tgz|gz|xz|zst|bz2|lz4|zip)$/i;

class ImageFile implements ImageSink {
  constructor(private readonly file: FlushedFile) {
    // Gigabytes of dirty pages would delay the flushes of an application on the same disk.
    setOpenFlag(file.handle.fd, fs.constants.O_DIRECT, true);
  }

  async take({ offset }: Range, bytes: Uint8Array | undefined): Promise<void> {
    if (bytes === undefined) return;
    const { handle } = this.file;
    // Only at the end of the image.
    if (bytes.length % ALIGNMENT !== 0) setOpenFlag(handle.fd, fs.constants.O_DIRECT, false);
    for (const run of runsIn(bytes, offset).filter(({ isHole }) => !isHole))
      for (let at = run.offset, end = at + run.length; at < end;)
        at += (await handle.write(bytes, at - offset, end - at, at)).bytesWritten;
    await this.file.onWritten(bytes.length);
  }
}

export class ToFile implements Destination {
  private readonly partial: string;
  private readonly guardian: Guardian;
  private readonly isFolder: boolean;

  constructor(
    private readonly subject: Subject,
    readonly name: string,
  ) {
    try {
      requireMountedStorage(name);
      this.refuseExisting();
      this.partial = fs.mkdtempSync(`${path.resolve(name)}.partial-`);
    } catch (error) {
      if (error instanceof SetupError) throw error;
      throw new SetupError(`${name} cannot be written: ${errorText(error)}`);
    }
    this.isFolder = subject.devices.length > 1 || name.endsWith('/');
    if (!this.isFolder && OTHER_FORMAT.test(name))
      say(
        2,
        `Warning: ${name} will be a raw image, whatever its name says: see 'udrbd backup --help' for other formats.`,
      );
    this.guardian = new Guardian('rm -rf -- "$1"', [this.partial]);
  }
  private refuseExisting(): void {
    const { name } = this;
    if (fs.lstatSync(path.resolve(name), { throwIfNoEntry: false }) === undefined) return;
    const advice =
      chainAt(name) === undefined ? 'Choose a new name' : 'To add to this chain, give --incremental';
    throw new SetupError(`${name} exists, and a backup overwrites nothing. ${advice}`);
  }
  /** What has that name describes an image that was moved or deleted, or is of another program. */
  private putDescription(): void {
    const [file, name] = [`${path.resolve(this.name)}.json`, `${this.name}.json`];
    if (isOfAnotherProgram(file))
      return say(
        2,
        `Warning: ${name} is of another program and stays, so the image has no description and no checksum.`,
      );
    if (fs.existsSync(file)) {
      let number = 1;
      while (fs.existsSync(`${file}.${number}`)) number++;
      fs.renameSync(file, `${file}.${number}`);
      say(
        2,
        `${name} was of an earlier image, and is now ${name}.${number}. If you have moved that image to FILE, move this to FILE.json.`,
      );
    }
    fs.renameSync(path.join(this.partial, DESCRIPTION_NAME), file);
  }

  async read(moment: Moment): Promise<void> {
    const description = await moment.describe();
    const lookAtSpace = await spaceWatch(this.subject, this.partial, this.name);
    const checksums: string[] = [];
    for (const image of moment.images) {
      const handle = await fs.promises.open(path.join(this.partial, imageName(image.volume)), 'wx', 0o600);
      // Not a multiple of SECTOR yet: a power cut leaves this file behind.
      await handle.truncate(image.size + 1);
      const file = new FlushedFile(handle, lookAtSpace);
      checksums.push(await readSummed(this.subject, moment, image, new ImageFile(file)));
      await file.close();
    }
    writeDescription(path.join(this.partial, DESCRIPTION_NAME), withChecksums(description, checksums));
  }
  async commit({ images }: Moment): Promise<void> {
    for (const { volume, size } of images) {
      const fd = fs.openSync(path.join(this.partial, imageName(volume)), 'r+');
      fs.ftruncateSync(fd, size);
      fs.fsyncSync(fd);
      fs.closeSync(fd);
    }
    await this.readBack(images);
    syncFolder(this.partial);
    this.refuseExisting();
    const only = this.isFolder ? undefined : images[0];
    if (only !== undefined) this.putDescription();
    fs.renameSync(
      only === undefined ? this.partial : path.join(this.partial, imageName(only.volume)),
      path.resolve(this.name),
    );
    syncFolder(path.dirname(this.partial));
    await this.guardian.cleanUp();
  }
  private async readBack(images: readonly ImageFacts[]): Promise<void> {
    const files = [DESCRIPTION_NAME, ...images.map(({ volume }) => imageName(volume))];
    for (const file of files) forgetCached(path.join(this.partial, file));
    const { description, images: stored } = await openBackup(this.partial);
    for (const image of stored) {
      const { size, checksum } = await readWhole({ ...image, name: `reading back ${this.name}` });
      if (size !== image.described?.size || checksum !== image.described.checksum) throw notStored(this.name);
    }
    if (description === undefined) throw notStored(this.name);
  }
  async abort(): Promise<string> {
    await this.guardian.cleanUp();
    return `${this.name} was not written`;
  }
}
