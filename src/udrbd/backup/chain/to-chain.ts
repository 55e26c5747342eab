/** A backup as the next point of a chain: what has changed since the last one, or all where that is not known. */
import fs from 'node:fs';
import path from 'node:path';
import { type ImageFacts } from '../../../control/channel/backup-line';
import { lockNow } from '../../../control/channel/file-lock';
import { errorText } from '../../../control/program/system-error';
import { say } from '../../../lab/say';
import { SetupError } from '../../setup-error';
import { roughSize } from '../../sparse-files';
import { type Description, type VolumeDescription } from '../description';
import { type Destination } from '../destination';
import { type Moment, newCheckpoint, type Wishes } from '../moment';
import { readImage } from '../read-image';
import { spaceWatch, syncFolder } from '../stable-files';
import { type Subject } from '../subject';
import { Chain } from './chain';
import { createImage, requireQemu, ServedImage } from './qcow2';
import { QcowSink } from './qcow-sink';

/** What a volume's next image can be based on, or why it is a full one. */
type Basis = { readonly file: string; readonly checkpoint: string; readonly checksum: string } | string;

const amount = (bytes: number): string =>
  bytes < 1 << 20 ? `${Math.ceil(bytes / 1024)} KiB` : roughSize(bytes);

export class ToChain implements Destination {
  readonly wishes: Wishes;
  private readonly chain: Chain;
  private readonly checkpoint = newCheckpoint();
  private readonly bases = new Map<number, Basis>();
  private last: Description | undefined;
  private point = '';
  private description: Description | undefined;
  private served: ServedImage | undefined;

  constructor(
    private readonly subject: Subject,
    readonly name: string,
    private readonly keep: number | undefined,
  ) {
    requireQemu();
    this.chain = new Chain(name);
    this.lock();
    this.removePartialFiles();
    const since: Record<number, string> = {};
    for (const { volume } of subject.devices) {
      const basis = this.basisOf(volume);
      this.bases.set(volume, basis);
      if (typeof basis !== 'string') since[volume] = basis.checkpoint;
    }
    this.refuseOtherSubject();
    this.wishes = { since, checkpoint: this.checkpoint };
  }

  /** Until this process ends. */
  private lock(): void {
    let fd: number;
    try {
      fs.mkdirSync(this.name, { recursive: true, mode: 0o700 });
      syncFolder(path.dirname(path.resolve(this.name)));
      fd = fs.openSync(path.join(this.name, '.lock'), 'a', 0o600);
    } catch (error) {
      throw new SetupError(`${this.name} cannot be the folder of a chain: ${errorText(error)}`);
    }
    if (['held', 'failed'].includes(lockNow(fd)))
      throw new SetupError(`another backup is writing to ${this.name}`);
  }
  private removePartialFiles(): void {
    for (const { file, isPartial } of this.chain.files()) if (isPartial) fs.rmSync(file);
  }
  /** --keep would merge away what the new points do not have. */
  private refuseOtherSubject(): void {
    const { last, subject, name } = this;
    if (last !== undefined && last.resource !== subject.resource.name)
      throw new SetupError(`${name} has the backups of ${last.resource}. Choose another folder`);
    const isLeftOut = ({ volume }: { readonly volume: number }): boolean =>
      !this.bases.has(volume) && subject.resource.devices.some((device) => device.volume === volume);
    const other = last?.volumes.find(isLeftOut);
    if (other !== undefined)
      throw new SetupError(
        `${name} has the backups of ${subject.resource.name}/${other.volume}. Choose another folder`,
      );
  }
  private basisOf(volume: number): Basis {
    const point = this.chain.points().at(-1);
    if (point === undefined) return 'it is the first in this folder';
    try {
      this.last ??= this.chain.describe(point);
      const { link, checksum } = this.last.volumes.find((one) => one.volume === volume) ?? {};
      if (link === undefined || checksum === undefined) return 'the last backup does not have this volume';
      this.chain.checkFiles(point, volume);
      return { file: this.chain.imageOf(point, volume), checkpoint: link.checkpoint, checksum };
    } catch (error) {
      if (!(error instanceof SetupError)) throw error;
      return `the last backup cannot be read: ${error.message}`;
    }
  }
  private basisFor({ volume, since, changesUnknown }: ImageFacts): Basis {
    const basis = this.bases.get(volume) ?? '';
    if (typeof basis === 'string' || since === basis.checkpoint) return basis;
    if (this.last?.host !== this.subject.host) return `the last backup was taken on ${this.last?.host}`;
    return `the changes since the last backup are not known: ${changesUnknown}`;
  }

  async read(moment: Moment): Promise<void> {
    const description = await moment.describe();
    const lookAtSpace = await spaceWatch(this.subject, this.name, this.name);
    this.point = this.chain.nextPoint(description.time);
    const volumes: VolumeDescription[] = [];
    for (const [index, one] of description.volumes.entries()) {
      const image = moment.images[index];
      if (image !== undefined)
        volumes.push({ ...one, ...(await this.readVolume(moment, image, lookAtSpace)) });
    }
    this.description = { ...description, volumes };
  }
  private async readVolume(moment: Moment, image: ImageFacts, lookAtSpace: () => void) {
    const name = `${this.subject.resource.name}/${image.volume}`;
    const found = this.basisFor(image);
    const basis =
      typeof found === 'string' ? void say(2, `${name}: a full backup, because ${found}.`) : found;
    if (image.untracked !== undefined)
      say(2, `${name}: the next backup will be a full one: ${image.untracked}.`);
    const file = `${this.chain.imageOf(this.point, image.volume)}.partial`;
    createImage(file, image.size, basis?.file);
    const served = (this.served = await ServedImage.open(file, 'write'));
    const sink = new QcowSink(served.image, basis?.checksum, lookAtSpace);
    const read = await readImage(this.subject, moment, image, sink, basis?.checkpoint);
    await served.image.flush();
    await served.close();
    if (basis !== undefined)
      say(2, `${name}: ${amount(sink.changed)} changed since the last backup, of ${amount(read)} read.`);
    const link = {
      isFull: basis === undefined,
      checkpoint: this.checkpoint,
      fileBytes: fs.statSync(file).size,
    };
    return { checksum: sink.checksum.text, link };
  }
  commit(): Promise<void> {
    const { chain, point, description } = this;
    if (description === undefined) throw new TypeError('nothing was read');
    for (const { volume } of description.volumes)
      fs.renameSync(`${chain.imageOf(point, volume)}.partial`, chain.imageOf(point, volume));
    syncFolder(this.name);
    chain.put(point, description);
    say(2, `The new point is ${path.join(this.name, point)}.json.`);
    return Promise.resolve();
  }
  afterwards(): void {
    try {
      const { length } = this.keep === undefined ? [] : this.chain.keep(this.keep);
      if (length > 0)
        say(2, `Merged ${length === 1 ? 'the oldest point' : `the ${length} oldest points`} into the next.`);
    } catch (error) {
      throw new SetupError(`the backup is complete, but --keep FAILED: ${errorText(error)}`);
    }
  }
  async abort(): Promise<string> {
    await this.served?.close().catch(() => undefined);
    this.removePartialFiles();
    return `No point was added to ${this.name}`;
  }
}
