/**
 * A folder of incremental backups. Each point has POINT.VOLUME.qcow2 for each volume, which is full or based on the point
 * before, and exists when POINT.json does.
 */
import fs from 'node:fs';
import path from 'node:path';
import { SetupError } from '../../setup-error';
import { type Description, readDescription, writeDescription } from '../description';
import { syncFolder } from '../stable-files';
import { commitInto, filesOfChain } from './qcow2';

/** Its number and its time. */
const FILE_NAME = /^((\d{6,})-\d{8}T\d{6}Z)\.(?:(json)|(\d+)\.qcow2)(\.partial)?$/;

export interface ChainFile {
  readonly file: string;
  readonly point: string;
  readonly number: number;
  /** Undefined for the description. */
  readonly volume: number | undefined;
  readonly isPartial: boolean;
}

export function chainFileOf(file: string): ChainFile | undefined {
  const [, point, number, , volume, partial] = FILE_NAME.exec(path.basename(file)) ?? [];
  if (point === undefined) return undefined;
  const isPartial = partial !== undefined;
  return {
    file,
    point,
    number: Number(number),
    volume: volume === undefined ? undefined : Number(volume),
    isPartial,
  };
}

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
    return this.files().flatMap(({ point, volume, isPartial }) =>
      volume === undefined && !isPartial ? point : [],
    );
  }
  nextPoint(time: string): string {
    const number = (this.files().at(-1)?.number ?? 0) + 1;
    return `${String(number).padStart(6, '0')}-${time.replaceAll(/[-:]|\.\d+/g, '')}`;
  }
  imageOf(point: string, volume: number): string {
    return path.resolve(this.folder, `${point}.${volume}.qcow2`);
  }
  describe(point: string): Description {
    const file = path.join(this.folder, `${point}.json`);
    const description = readDescription(file);
    if (description === undefined) throw new SetupError(`${file} is missing, so that is no whole backup`);
    return description;
  }
  /** Whole or not at all. */
  put(point: string, description: Description): void {
    const file = path.join(this.folder, `${point}.json`);
    writeDescription(`${file}.partial`, description);
    fs.renameSync(`${file}.partial`, file);
    syncFolder(this.folder);
  }

  /** Throws if a file that the image is based on is missing or cut off. qemu would read zeros there. */
  checkFiles(point: string, volume: number): void {
    const points = this.points();
    for (const file of filesOfChain(this.imageOf(point, volume))) {
      const own = chainFileOf(file)?.point ?? '';
      const volumes = points.includes(own) ? this.describe(own).volumes : [];
      const { fileBytes = 0 } = volumes.find((one) => one.volume === volume)?.link ?? {};
      if (fs.statSync(file).size < fileBytes) throw new SetupError(`${file} is cut off`);
    }
  }

  /** Merges the oldest points into the first of the last `count`. What was interrupted is completed by the next call. */
  keep(count: number): readonly string[] {
    const points = this.points();
    const [oldest] = points.slice(-count);
    if (oldest === undefined) return [];
    const expired = points.slice(0, -count);
    const description = this.describe(oldest);
    const chains = description.volumes.map(({ volume }) => filesOfChain(this.imageOf(oldest, volume)));
    for (const { volume } of description.volumes) this.checkFiles(oldest, volume);
    const foreign = chains
      .flat()
      .find((file) => chainFileOf(file) === undefined || path.dirname(file) !== path.resolve(this.folder));
    if (foreign !== undefined)
      throw new SetupError(`${oldest} is based on ${foreign}, which is not of this chain`);
    // Their base is about to change.
    for (const point of expired) fs.rmSync(path.join(this.folder, `${point}.json`));
    syncFolder(this.folder);
    if (chains.some(({ length }) => length > 1)) this.merge(oldest, description, chains);
    const first = Number.parseInt(oldest, 10);
    for (const { file, number } of this.files()) if (number < first) fs.rmSync(file);
    return expired;
  }
  private merge(point: string, description: Description, chains: readonly (readonly string[])[]): void {
    const withLengths = (lengthOf: (file: string) => number, isFull: boolean): Description => ({
      ...description,
      volumes: description.volumes.map(({ link, ...one }) => ({
        ...one,
        ...(link && {
          link: {
            ...link,
            isFull: isFull || link.isFull,
            fileBytes: lengthOf(this.imageOf(point, one.volume)),
          },
        }),
      })),
    });
    this.put(
      point,
      withLengths(() => 0, false),
    );
    for (const [file, ...below] of chains) {
      const base = below.at(-1);
      if (file === undefined || base === undefined) continue;
      commitInto(base, file);
      fs.renameSync(base, file);
    }
    syncFolder(this.folder);
    this.put(
      point,
      withLengths((file) => fs.statSync(file).size, true),
    );
  }
}
