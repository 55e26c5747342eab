/** A backup as the next point of a chain: what has changed since the last one, or all where that is not known. */
import fs from 'node:fs';
import path from 'node:path';
import { type ImageFacts } from '../../channel/backup-line';
import { listed } from '../../diagnosis/finding';
import { shellWord } from '../../program/shell';
import { errorText } from '../../program/system-error';
import { say } from '../../program/write-line';
import { SetupError } from '../../command/setup-error';
import { roughSize } from '../../diagnosis/quantities';
import { type Description, isSound as wasSound, type VolumeDescription } from '../description';
import { type Destination } from '../destination';
import { type SpaceWatch, spaceWatch } from '../disk-reserve';
import { type Moment, newCheckpoint, type Wishes } from '../moment';
import { NoVerdict } from '../no-verdict';
import { readImage } from '../read-image';
import { FlushedFile, forgetCached, notStored, syncFolder } from '../stable-files';
import { requireMountedStorage } from '../../command/storage';
import { type Subject } from '../../command/subject';
import { checkBasis } from './basis';
import { BlockSums } from './block-sums';
import { Chain } from './chain';
import { checkChain } from './check-chain';
import { checkTimesOf, isCheckDue, noteChecked } from './check-times';
import { keepPoints } from './keep';
import { adoptOwnChain, isStartedByHand, linkOwnName, requireOurTurn } from './nightly';
import { createImage, hasSmallClusters, requireQemu, ServedImage } from './qcow2';
import { QcowSink } from './qcow-sink';
import { hasOwnData, problemOf, readChecksum, readLayers } from './read-points';
import { rememberChain, requireKnownChain } from './whereabouts';
import { WriterLock } from './writer-lock';
import { isChainOf, moveAside } from './owner';
import { ofAnotherResource } from '../owner';
import { Layers } from './layers';

/** A stored image that the next one can be based on. */
interface Stored {
  readonly point: string;
  readonly file: string;
  readonly checkpoint: string;
  readonly described: VolumeDescription;
}
/** Or why a volume's next image is a full one. */
type Basis = Stored | string;

export interface ChainOptions {
  readonly keep?: number;
  readonly newChain?: boolean;
  readonly nightly?: boolean;
}

const UNUSABLE = 'the last backup is not sound: ';

const amount = (bytes: number): string =>
  bytes < 1 << 20 ? `${Math.ceil(bytes / 1024)} KiB` : roughSize(bytes);

export class ToChain implements Destination {
  wishes: Wishes = {};
  private readonly chain: Chain;
  private readonly checkpoint = newCheckpoint();
  private readonly bases = new Map<number, Basis>();
  private readonly sums = new Map<number, BlockSums>();
  /** Bytes, by volume. */
  private readonly changed = new Map<number, number>();
  private last: Description | undefined;
  private isOwn = false;
  private point = '';
  private description: Description | undefined;
  private served: ServedImage | undefined;
  private readonly lock: WriterLock;
  private lookAtSpace: SpaceWatch = () => undefined;

  constructor(
    private readonly subject: Subject,
    readonly name: string,
    private readonly options: ChainOptions,
  ) {
    requireQemu();
    this.chain = new Chain(name);
    requireMountedStorage(name);
    if (options.newChain !== true) requireKnownChain(subject, this.chain);
    if (options.nightly === true) adoptOwnChain(name, subject);
    const isAnothers =
      options.newChain === true && fs.existsSync(name) && !isChainOf(subject.resource, this.chain);
    // One of another name is refused below: that resource may still use it.
    if (isAnothers && this.chain.describe(this.chain.latest()).resource === subject.resource.name)
      moveAside(this.chain);
    this.lock = new WriterLock(subject, name);
    if (options.nightly === true) linkOwnName(name, subject);
  }
  async prepare(): Promise<void> {
    const { chain, subject } = this;
    chain.removePartialFiles();
    const point = chain.points().at(-1);
    const unreadable = await problemOf(
      () => (this.last = point === undefined ? undefined : chain.describe(point)),
    );
    this.refuseOtherSubject();
    this.isOwn = isChainOf(subject.resource, chain);
    // The node that took the last backup has another proof, in `read`.
    if (!this.isOwn && this.last?.host !== subject.host) throw ofAnotherResource(subject, this.name);
    rememberChain(subject, chain);
    if (this.options.nightly === true && !isStartedByHand())
      requireOurTurn(subject, this.last && { ...this.last, isSound: wasSound(this.last) });
    for (const warning of chain.warnings()) say(2, `Warning: ${warning}`);
    if (isCheckDue(chain)) await this.checkOlderPoints();
    const since: Record<number, string> = {};
    for (const { volume } of subject.devices) {
      const basis = unreadable === undefined ? await this.basisOf(point, volume) : `${UNUSABLE}${unreadable}`;
      this.bases.set(volume, basis);
      if (typeof basis !== 'string') since[volume] = basis.checkpoint;
    }
    this.wishes = { since, checkpoint: this.checkpoint };
    const isDamaged = [...this.bases.values()].some(
      (one) => typeof one === 'string' && one.startsWith(UNUSABLE),
    );
    // --keep has to know which points count.
    if (isDamaged && chain.damageOf(point ?? '') === undefined) await checkChain(chain);
  }
  /** Before the backup, so that it is not based on what has rotted. */
  private async checkOlderPoints(): Promise<void> {
    say(2, `Reading back all points in ${this.name}, as is due every two weeks.`);
    await checkChain(this.chain).catch((error: unknown) => {
      if (!(error instanceof NoVerdict)) throw error;
      say(2, `Warning: ${error.message}.`);
    });
  }

  private sumsOf(volume: number): BlockSums {
    const sums = this.sums.get(volume) ?? new BlockSums(this.chain.sumsFileOf(volume));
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
    return {
      point,
      file: this.chain.imageOf(point, volume),
      checkpoint: described.link.checkpoint,
      described,
    };
  }
  /** Says why, if the whole image has to be read. A node that takes a chain over stores no second copy. */
  private basisFor({ volume, size, since, changesUnknown }: ImageFacts): Stored | undefined {
    const basis = this.bases.get(volume) ?? '';
    if (typeof basis !== 'string' && since === basis.checkpoint) return basis;
    const name = `${this.subject.resource.name}/${volume}`;
    if (typeof basis !== 'string' && this.last?.host !== this.subject.host && size >= basis.described.size) {
      say(2, `${name}: all is read and compared, because the last backup was taken on ${this.last?.host}.`);
      return basis;
    }
    const reason =
      typeof basis === 'string'
        ? basis
        : `the changes since the last backup are not known: ${changesUnknown}`;
    say(2, `${name}: a full backup, because ${reason}.`);
    this.bases.set(volume, reason);
    return undefined;
  }

  async read(moment: Moment): Promise<void> {
    // Only the very disk that the last backup was taken of knows its checkpoint.
    if (!this.isOwn && moment.images.every(({ since }) => since === undefined))
      throw ofAnotherResource(this.subject, this.name);
    const description = await moment.describe();
    this.lookAtSpace = await spaceWatch(this.subject, this.name, this.name);
    this.point = this.chain.nextPoint(description.time);
    const volumes: VolumeDescription[] = [];
    for (const [index, one] of description.volumes.entries()) {
      const image = moment.images[index];
      if (image !== undefined) volumes.push({ ...one, ...(await this.readVolume(moment, image)) });
    }
    this.description = { ...description, volumes };
  }
  private async readVolume(moment: Moment, image: ImageFacts) {
    const name = `${this.subject.resource.name}/${image.volume}`;
    const basis = this.basisFor(image);
    if (image.untracked !== undefined)
      say(2, `${name}: the next backup will be a full one: ${image.untracked}.`);
    const file = `${this.chain.imageOf(this.point, image.volume)}.partial`;
    createImage(file, image.size, basis?.file);
    const [sums, flushed] = [
      this.sumsOf(image.volume),
      new FlushedFile(await fs.promises.open(file, 'r+'), this.lookAtSpace),
    ];
    if (basis === undefined) sums.clear();
    const served = (this.served = await ServedImage.open(
      file,
      basis && hasSmallClusters(image.size) ? 'write-alone' : 'write',
    ));
    using before = basis && new Layers(basis.file);
    const sink = new QcowSink(served.image, flushed, sums, before);
    const read = await readImage(this.subject, moment, image, sink, basis && image.since);
    await served.image.flush();
    await served.close();
    await flushed.close();
    sums.save();
    this.changed.set(image.volume, sink.changed);
    if (basis !== undefined)
      say(
        2,
        `${name}: ${amount(sink.changed)} changed since the last backup; ${amount(read)} had to be read.`,
      );
    const link = {
      isFull: basis === undefined,
      checkpoint: this.checkpoint,
      fileBytes: fs.statSync(file).size,
    };
    return { checksum: sums.checksum.text, link };
  }
  /** qemu-nbd does not notice a write that a file server refuses later. Returns when all that the image needs was last read. */
  private async readBack({ volume, size, checksum, link }: VolumeDescription): Promise<number> {
    const file = `${this.chain.imageOf(this.point, volume)}.partial`;
    const found = this.bases.get(volume);
    const basis = typeof found === 'object' ? found : undefined;
    forgetCached(file);
    const problem = await problemOf(async () => {
      if (fs.statSync(file).size !== link?.fileBytes) throw notStored(this.name);
      if (basis !== undefined && hasSmallClusters(size)) {
        if (hasOwnData(file, size, this.changed.get(volume) ?? 0, this.sumsOf(volume))) return;
        throw notStored(this.name);
      }
      const read = await (basis
        ? readLayers([file, basis.file], basis.described.checksum)
        : readChecksum(file));
      if (read.size !== size || read.checksum !== checksum) throw notStored(this.name);
    });
    if (problem !== undefined) throw notStored(this.name);
    return basis ? (checkTimesOf(this.chain).get(basis.point) ?? 0) : Date.now();
  }
  async commit(): Promise<void> {
    const { chain, point, description } = this;
    if (description === undefined) throw new TypeError('nothing was read');
    let checked = Date.now();
    for (const volume of description.volumes) checked = Math.min(checked, await this.readBack(volume));
    this.lock.confirm();
    chain.put(point, description, () => {
      for (const { volume } of description.volumes)
        fs.renameSync(`${chain.imageOf(point, volume)}.partial`, chain.imageOf(point, volume));
      syncFolder(this.name);
    });
    if (checked > 0) noteChecked(chain, [point], checked);
    rememberChain(this.subject, chain);
    say(2, `The new point is ${path.join(this.name, point)}.json.`);
  }
  async afterwards(isSound: boolean): Promise<void> {
    const { chain, name } = this;
    const { keep } = this.options;
    if (keep !== undefined && !isSound) say(2, 'No point is given up for a backup of old or damaged data.');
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
      const warn = (problem: string): void => say(2, `Warning: ${problem}.`);
      const { length } = await keepPoints(this.chain, keep, warn, (growth) => {
        this.lock.confirm();
        this.lookAtSpace(growth);
      });
      if (length > 0)
        say(2, `Merged ${length === 1 ? 'the oldest point' : `the ${length} oldest points`} into the next.`);
    } catch (error) {
      throw new SetupError(`the backup is complete, but --keep FAILED: ${errorText(error)}`);
    }
  }
  async abort(): Promise<string> {
    await this.served?.close().catch(() => undefined);
    // Those of a node that has taken over are not ours to remove.
    if (this.lock.isHeld) this.chain.removePartialFiles();
    return `No point was added to ${this.name}`;
  }
  close(): Promise<void> {
    return this.lock.release();
  }
}
