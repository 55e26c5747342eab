/** A backup as the next point of a chain: what has changed since the last one, or all where that is not known. */
import fs from 'node:fs';
import path from 'node:path';
import { type ImageFacts } from '../../../control/channel/backup-line';
import { lockNow } from '../../../control/channel/file-lock';
import { listed } from '../../../control/diagnosis/finding';
import { shellWord } from '../../../control/program/shell';
import { errorText } from '../../../control/program/system-error';
import { say } from '../../../lab/say';
import { SetupError } from '../../setup-error';
import { roughSize } from '../../sparse-files';
import { type Description, type VolumeDescription } from '../description';
import { type Destination } from '../destination';
import { type Moment, newCheckpoint, type Wishes } from '../moment';
import { NoVerdict } from '../no-verdict';
import { readImage } from '../read-image';
import { FlushedFile, spaceWatch, syncFolder } from '../stable-files';
import { type Subject } from '../subject';
import { checkBasis } from './basis';
import { BlockSums } from './block-sums';
import { Chain } from './chain';
import { checkChain } from './check-chain';
import { keepPoints } from './keep';
import { createImage, requireQemu, ServedImage } from './qcow2';
import { QcowSink } from './qcow-sink';
import { problemOf } from './read-points';

/** What a volume's next image can be based on, or why it is a full one. */
type Basis = { readonly file: string; readonly checkpoint: string } | string;

const UNUSABLE = 'the last backup is not sound: ';

const amount = (bytes: number): string =>
  bytes < 1 << 20 ? `${Math.ceil(bytes / 1024)} KiB` : roughSize(bytes);

export class ToChain implements Destination {
  wishes: Wishes = {};
  private readonly chain: Chain;
  private readonly checkpoint = newCheckpoint();
  private readonly bases = new Map<number, Basis>();
  private readonly sums = new Map<number, BlockSums>();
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
    this.chain.removePartialFiles();
  }
  async prepare(): Promise<void> {
    const point = this.chain.points().at(-1);
    const unreadable = await problemOf(
      () => (this.last = point === undefined ? undefined : this.chain.describe(point)),
    );
    this.refuseOtherSubject();
    for (const warning of this.chain.warnings()) say(2, `Warning: ${warning}`);
    const since: Record<number, string> = {};
    for (const { volume } of this.subject.devices) {
      const basis = unreadable === undefined ? await this.basisOf(point, volume) : `${UNUSABLE}${unreadable}`;
      this.bases.set(volume, basis);
      if (typeof basis !== 'string') since[volume] = basis.checkpoint;
    }
    this.wishes = { since, checkpoint: this.checkpoint };
    const isDamaged = [...this.bases.values()].some(
      (one) => typeof one === 'string' && one.startsWith(UNUSABLE),
    );
    // --keep has to know which points count.
    if (isDamaged && this.chain.damageOf(point ?? '') === undefined) await checkChain(this.chain);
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
  private sumsOf(volume: number): BlockSums {
    const sums = this.sums.get(volume) ?? new BlockSums(path.join(this.name, `.sums.${volume}`));
    this.sums.set(volume, sums);
    return sums;
  }
  /** --keep would merge away what the new points do not have. */
  private refuseOtherSubject(): void {
    const { last, subject, name } = this;
    if (last !== undefined && last.resource !== subject.resource.name)
      throw new SetupError(`${name} has the backups of ${last.resource}. Choose another folder`);
    const has = (devices: Subject['devices'], volume: number): boolean =>
      devices.some((one) => one.volume === volume);
    const volumes = last?.volumes.map(({ volume }) => volume) ?? [];
    if (volumes.some((volume) => has(subject.resource.devices, volume) && !has(subject.devices, volume)))
      throw new SetupError(
        `${name} has the backups of ${listed(volumes.map((volume) => `${subject.resource.name}/${volume}`))}. Name the same volumes, or choose another folder`,
      );
  }
  private async basisOf(point: string | undefined, volume: number): Promise<Basis> {
    if (point === undefined) return 'it is the first in this folder';
    const described = this.last?.volumes.find((one) => one.volume === volume);
    if (described?.link === undefined) return 'the last backup does not have this volume';
    const problem = await problemOf(() =>
      checkBasis(this.chain, point, described, this.sumsOf(volume)),
    ).catch((error: unknown) => {
      // A file that makes qemu crash must not stop all further backups.
      if (error instanceof NoVerdict) return error.message;
      throw error;
    });
    if (problem !== undefined) return `${UNUSABLE}${problem}`;
    return { file: this.chain.imageOf(point, volume), checkpoint: described.link.checkpoint };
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
    const [sums, flushed] = [
      this.sumsOf(image.volume),
      new FlushedFile(await fs.promises.open(file, 'r+'), lookAtSpace),
    ];
    if (basis === undefined) sums.clear();
    const served = (this.served = await ServedImage.open(file, 'write'));
    const sink = new QcowSink(served.image, flushed, sums, basis === undefined);
    const read = await readImage(this.subject, moment, image, sink, basis?.checkpoint);
    await served.image.flush();
    await served.close();
    await flushed.close();
    sums.save();
    if (basis !== undefined)
      say(2, `${name}: ${amount(sink.changed)} changed since the last backup, of ${amount(read)} read.`);
    const link = {
      isFull: basis === undefined,
      checkpoint: this.checkpoint,
      fileBytes: fs.statSync(file).size,
    };
    return { checksum: sums.checksum.text, link };
  }
  commit(): Promise<void> {
    const { chain, point, description } = this;
    if (description === undefined) throw new TypeError('nothing was read');
    chain.put(point, description, () => {
      for (const { volume } of description.volumes)
        fs.renameSync(`${chain.imageOf(point, volume)}.partial`, chain.imageOf(point, volume));
      syncFolder(this.name);
    });
    say(2, `The new point is ${path.join(this.name, point)}.json.`);
    return Promise.resolve();
  }
  async afterwards(isSound: boolean): Promise<void> {
    const { chain, keep, name } = this;
    if (keep !== undefined && !isSound) say(2, 'No point is given up for a backup that may be damaged.');
    else if (keep !== undefined) await this.merge(keep);
    const damaged = chain.points().filter((point) => chain.damageOf(point) !== undefined);
    if (damaged.includes(this.point))
      throw new SetupError(
        `the new point in ${name} is based on a damaged one, and CANNOT be restored. Run this again: the next backup is a full one`,
      );
    if (damaged.length > 0)
      say(
        2,
        `Warning: ${damaged.length} of the older points cannot be restored: see 'udrbd backup --check ${shellWord(name)}'.`,
      );
  }
  private async merge(keep: number): Promise<void> {
    try {
      if (!this.chain.lockForMerge())
        return say(2, 'No point is merged while a restore or a check reads the chain.');
      const { length } = await keepPoints(this.chain, keep, (problem) => say(2, `Warning: ${problem}.`));
      if (length > 0)
        say(2, `Merged ${length === 1 ? 'the oldest point' : `the ${length} oldest points`} into the next.`);
    } catch (error) {
      throw new SetupError(`the backup is complete, but --keep FAILED: ${errorText(error)}`);
    }
  }
  async abort(): Promise<string> {
    await this.served?.close().catch(() => undefined);
    this.chain.removePartialFiles();
    return `No point was added to ${this.name}`;
  }
}
