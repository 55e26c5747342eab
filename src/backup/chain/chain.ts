/**
 * A folder of incremental backups. Each point has POINT.VOLUME.qcow2 for each volume, which is full or based on the point
 * before, and exists when POINT.json does. POINT.damaged says why it has failed a check.
 */
import fs from 'node:fs';
import path from 'node:path';
import { lockNow, shareLockNow } from '../../host-files/file-lock';
import { errorText } from '../../program/system-error';
import { SetupError } from '../../command/setup-error';
import { type Description, descriptionText, readDescription, writeDescription } from '../description';
import { notStored, readUncached, syncFolder } from '../stable-files';
import { filesOfChain } from './qcow2';

/** Its number and its time. */
const POINT_NAME = /(\d{6,})-\d{8}T\d{6}Z/;
const FILE_NAME = new RegExp(`^(${POINT_NAME.source})\\.(json|damaged|(\\d+)\\.qcow2)(\\.partial)?$`);
/** Those who read share its lock, and a merge needs it alone. */
const MERGE_LOCK = '.merge-lock';

export interface ChainFile {
  readonly file: string;
  readonly point: string;
  readonly number: number;
  /** Of an image. */
  readonly volume: number | undefined;
  readonly isDescription: boolean;
  readonly isPartial: boolean;
}

export function chainFileOf(file: string): ChainFile | undefined {
  const [, point, number, kind, volume, partial] = FILE_NAME.exec(path.basename(file)) ?? [];
  if (point === undefined) return undefined;
  return {
    file,
    point,
    number: Number(number),
    volume: volume === undefined ? undefined : Number(volume),
    isDescription: kind === 'json',
    isPartial: partial !== undefined,
  };
}

/** Also of a file that was renamed; 0 if its name has none. */
export const numberIn = (name: string): number => Number(POINT_NAME.exec(name)?.[1] ?? 0);

export class Chain {
  constructor(readonly folder: string) {}

  /** Oldest first. */
  files(): readonly ChainFile[] {
    return fs
      .readdirSync(this.folder)
      .flatMap((name) => chainFileOf(path.resolve(this.folder, name)) ?? [])
      .sort((one, two) => one.number - two.number);
  }
  points(): readonly string[] {
    return this.files().flatMap(({ point, isDescription, isPartial }) =>
      isDescription && !isPartial ? point : [],
    );
  }
  /** Names of files that look like a backup, and belong to no point. */
  private leftovers(): readonly string[] {
    const files = this.files();
    const begun = new Set(files.filter(({ isDescription }) => isDescription).map(({ point }) => point));
    return fs
      .readdirSync(this.folder)
      .filter((name) => !/\.(partial|damaged)$/.test(name) && (numberIn(name) > 0 || name.endsWith('.qcow2')))
      .filter((name) => !begun.has(chainFileOf(name)?.point ?? ''));
  }
  warnings(): readonly string[] {
    return this.leftovers().map(
      (name) =>
        `${path.join(this.folder, name)} belongs to no point: it was renamed, or its .json file is gone.`,
    );
  }
  /** Throws if there is none, or if what is left of a later one shows that it is not the latest backup. */
  latest(): string {
    const point = this.points().at(-1);
    if (point === undefined) throw new SetupError(`${this.folder} has no whole backup`);
    const later = this.leftovers().find((name) => numberIn(name) > numberIn(point));
    if (later === undefined) return point;
    throw new SetupError(
      `the latest backup in ${this.folder} is not whole: ${later} was renamed, or its .json file is gone. Put that right, or name ${path.join(this.folder, point)}.json`,
    );
  }
  nextPoint(time: string): string {
    const number = Math.max(this.files().at(-1)?.number ?? 0, ...this.leftovers().map(numberIn)) + 1;
    return `${String(number).padStart(6, '0')}-${time.replaceAll(/[-:]|\.\d+/g, '')}`;
  }
  imageOf(point: string, volume: number): string {
    return path.resolve(this.folder, `${point}.${volume}.qcow2`);
  }
  sumsFileOf(volume: number): string {
    return path.join(this.folder, `.sums.${volume}`);
  }
  describe(point: string): Description {
    const file = path.join(this.folder, `${point}.json`);
    const description = readDescription(file);
    if (description === undefined) throw new SetupError(`${file} is missing, so that is no whole backup`);
    return description;
  }
  /** Whole or not at all. `putImages` is called when POINT.json.partial tells that they are not leftovers. */
  put(point: string, description: Description, putImages?: () => void): void {
    const file = path.join(this.folder, `${point}.json`);
    writeDescription(`${file}.partial`, description);
    if (readUncached(`${file}.partial`) !== descriptionText(description)) throw notStored(this.folder);
    fs.appendFileSync(path.join(this.folder, MERGE_LOCK), '', { mode: 0o600 });
    putImages?.();
    fs.renameSync(`${file}.partial`, file);
    syncFolder(this.folder);
  }

  /** What an interrupted backup has left. */
  removePartialFiles(): void {
    const [files, points] = [this.files(), this.points()];
    const unfinished = files
      .filter((one) => one.isPartial && !points.includes(one.point))
      .map(({ point }) => point);
    for (const { file, point, isPartial } of files)
      if (isPartial || unfinished.includes(point)) fs.rmSync(file);
  }

  /** The image and those that it is based on. Throws if one is missing, or cut off: qemu would read zeros there. */
  filesOf(
    point: string,
    volume: number,
    files = filesOfChain(this.imageOf(point, volume)),
  ): readonly string[] {
    const points = new Set(this.points());
    for (const file of files) {
      const own = chainFileOf(file)?.point ?? '';
      const volumes = points.has(own) ? this.describe(own).volumes : [];
      const { fileBytes = 0 } = volumes.find((one) => one.volume === volume)?.link ?? {};
      if (fs.statSync(file).size < fileBytes) throw new SetupError(`${file} is cut off`);
    }
    return files;
  }

  damageOf(point: string): string | undefined {
    const file = path.join(this.folder, `${point}.damaged`);
    return fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trim() : undefined;
  }
  /** Without a problem, the point has passed a check. */
  noteDamage(point: string, problem: string | undefined): void {
    const file = path.join(this.folder, `${point}.damaged`);
    try {
      if (problem === undefined) fs.rmSync(file, { force: true });
      else fs.writeFileSync(file, `${problem}\n`, { mode: 0o600, flush: true });
    } catch {
      // A folder that is read-only can be checked, too.
    }
  }

  /** Until this process ends. False if somebody reads the chain. */
  lockForMerge(): boolean {
    return lockNow(fs.openSync(path.join(this.folder, MERGE_LOCK), 'a', 0o600)) !== 'held';
  }
  /** Until this process ends, and whoever inherits the result, no point is merged away. */
  lockForReading(): number | undefined {
    let fd: number;
    try {
      fd = fs.openSync(path.join(this.folder, MERGE_LOCK), 'r');
    } catch {
      // A copy of a chain, in which no backup is taken.
      return undefined;
    }
    if (shareLockNow(fd) === 'held')
      throw new SetupError(
        `a backup is merging the oldest points in ${this.folder}. Try again when it has ended`,
      );
    return fd;
  }
}

export function isFolder(given: string): boolean {
  try {
    return given !== '-' && fs.statSync(given).isDirectory() && fs.readdirSync(given) !== undefined;
  } catch (error) {
    throw new SetupError(`cannot read ${given}: ${errorText(error)}`);
  }
}

/** Undefined unless `given` is a folder with points. */
export function chainAt(given: string): Chain | undefined {
  const chain = new Chain(given);
  return isFolder(given) && chain.files().length > 0 ? chain : undefined;
}
