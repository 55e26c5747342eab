/** Whatever form a backup has, as its images and what it says of itself. */
import fs from 'node:fs';
import path from 'node:path';
import { SetupError } from '../../command/setup-error';
import { memberOf, OPENING_NAME } from '../archive';
import { Chain, chainAt, chainFileOf, isFolder } from '../chain/chain';
import { requireQemu } from '../chain/qcow2';
import { type Contents, contentsOf } from '../contents';
import {
  type Description,
  DESCRIPTION_NAME,
  isOfAnotherProgram,
  LONGEST_DESCRIPTION,
  parseDescription,
  readDescription,
  type VolumeDescription,
} from '../description';
import { type Range } from '../nbd-pipeline';
import { PIECE } from '../pieces';
import { imageName, SECTOR } from '../../command/subject';
import { Input, type Parts, partsOfQcow2 } from './image-source';
import { adviceOnFormat } from './other-formats';

export interface StoredImage {
  readonly name: string;
  /** Undefined: it is for whichever volume is named. */
  readonly volume: number | undefined;
  /** Bytes that it has, or says that it has. */
  readonly size: number | undefined;
  readonly contents: Contents;
  readonly described?: VolumeDescription | undefined;
  /** It is not a raw image: what to do about that. */
  readonly formatAdvice?: string | undefined;
  /** `parts` and the checksum are of these alone, of which the first is the first piece (changed-blocks.ts). */
  readonly only?: readonly Range[];
  readonly parts: () => Parts;
}

export interface StoredBackup {
  readonly images: readonly StoredImage[];
  readonly description?: Description | undefined;
  /** Its images can be read only once, and in their order. */
  readonly stream?: Input | undefined;
  readonly warnings?: readonly string[];
  /** Why the description beside it is not used. */
  readonly setAside?: string;
  /** Of a point. */
  readonly chain?: Chain;
  /** Of an archive: the description that follows the images. */
  readonly ending?: () => Promise<Description>;
}

const streamOf = (input: Input): Input | undefined => (input.size === undefined ? input : undefined);

async function rawImage(input: Input, volume?: number, described?: VolumeDescription): Promise<StoredImage> {
  const { name, head } = input;
  const size = input.size ?? (head.length < PIECE ? head.length : undefined);
  const image = { name, volume, size, described, parts: () => input.parts() };
  if (described !== undefined) return { ...image, contents: described.contents };
  const tail =
    (input.size ?? 0) < SECTOR
      ? undefined
      : await input.read((input.size ?? 0) - SECTOR, new Uint8Array(SECTOR));
  return { ...image, contents: contentsOf(head), formatAdvice: adviceOnFormat(head, tail) };
}

/** The timer's chains are in FOLDER/RESOURCE/all-nodes. */
export function noBackupIn(folder: string, problem: string): SetupError {
  const below = (above: string): string[] => {
    try {
      return fs.readdirSync(above).map((name) => path.join(above, name));
    } catch {
      return [];
    }
  };
  const isOfBackup = (file: string): boolean =>
    path.basename(file) === DESCRIPTION_NAME || chainFileOf(file) !== undefined;
  const near = below(folder)
    .flatMap((one) => [one, ...below(one)])
    .filter((one) => below(one).some(isOfBackup));
  const advice = near.length === 0 ? '' : `. Name one of those in it: ${near.slice(0, 8).join(', ')}`;
  return new SetupError(`${folder} ${problem}${advice}`);
}

async function openFolder(folder: string, isUnchecked: boolean): Promise<StoredBackup> {
  const description = tolerating(isUnchecked, () => readDescription(path.join(folder, DESCRIPTION_NAME)));
  const found = fs.readdirSync(folder).flatMap((name) => /^(\d+)\.img$/.exec(name)?.[1] ?? []);
  const volumes = new Set([
    ...(description?.volumes.map(({ volume }) => volume) ?? []),
    ...found.map(Number),
  ]);
  if (volumes.size === 0)
    throw noBackupIn(folder, `is not the folder of a backup: it has no ${imageName(0)} or the like`);
  if (description === undefined && !isUnchecked && fs.existsSync(path.join(folder, OPENING_NAME)))
    throw new SetupError(`${folder} is from an archive that was cut off: it has no ${DESCRIPTION_NAME}`);
  const images: StoredImage[] = [];
  for (const volume of [...volumes].sort((one, two) => one - two)) {
    const file = path.join(folder, imageName(volume));
    const described = description?.volumes.find((one) => one.volume === volume);
    // Its absence matters only if it is wanted.
    if (described !== undefined && !fs.existsSync(file)) images.push(missingImage(file, described));
    else images.push(await rawImage(await Input.open(file), volume, described));
  }
  return { images, description };
}

const missingImage = (name: string, described: VolumeDescription): StoredImage => ({
  ...describedImage(name, described),
  parts: () => {
    throw new SetupError(`${name} is missing`);
  },
});

const describedImage = (name: string, described: VolumeDescription): Omit<StoredImage, 'parts'> => {
  const { volume, size, contents } = described;
  return { name, volume, size, contents, described };
};

/** `only`: the volume whose file was named. */
export function openPoint(chain: Chain, point: string, only?: number): StoredBackup {
  requireQemu();
  const description = chain.describe(point);
  const images = description.volumes
    .filter(({ volume }) => volume === (only ?? volume))
    .map((described) => {
      const file = chain.imageOf(point, described.volume);
      const parts = (): Parts => {
        chain.filesOf(point, described.volume);
        return partsOfQcow2(file);
      };
      return { ...describedImage(file, described), parts };
    });
  if (images.length === 0) throw new SetupError(`${point} has no volume ${only}`);
  return { images, description, chain };
}

export async function openArchive(input: Input): Promise<StoredBackup> {
  const broken = (): SetupError =>
    new SetupError(`${input.name} is cut off or damaged: it is not a whole archive`);
  const sizeAt = async (offset: number, name: string): Promise<number> => {
    const member = memberOf(await input.read(offset, new Uint8Array(SECTOR)));
    if (member?.name !== name) throw broken();
    return member.size;
  };
  const descriptionAt = async (offset: number, name: string): Promise<readonly [Description, number]> => {
    const size = await sizeAt(offset, name);
    if (!(size <= LONGEST_DESCRIPTION)) throw broken();
    const bytes = await input.read(offset + SECTOR, new Uint8Array(size));
    if (bytes.length < size) throw broken();
    const end = offset + SECTOR + Math.ceil(size / SECTOR) * SECTOR;
    return [parseDescription(bytes, `${name} in ${input.name}`, name === DESCRIPTION_NAME), end];
  };
  const [description, first] = await descriptionAt(0, OPENING_NAME);
  let end = first;
  const images = description.volumes.map((described) => {
    const [start, name] = [end, imageName(described.volume)];
    end += SECTOR + described.size;
    async function* parts(): Parts {
      if ((await sizeAt(start, name)) !== described.size) throw broken();
      yield* input.parts(start + SECTOR, described.size);
    }
    return { ...describedImage(`${name} in ${input.name}`, described), parts };
  });
  const ending = async (): Promise<Description> => {
    const [whole, last] = await descriptionAt(end, DESCRIPTION_NAME);
    // To the end, so that the program that writes it does not fail.
    await input.read(last, new Uint8Array(PIECE));
    return whole;
  };
  return { images, description, stream: streamOf(input), ending };
}

/** An image that somebody has formatted or partitioned anew is another image, not a damaged one. */
function isReplaced(was: Contents, now: Contents): boolean {
  return now.uuid !== undefined && now.uuid !== was.uuid && now.kind !== was.kind;
}

async function openFile(file: string, isUnchecked: boolean): Promise<StoredBackup> {
  const input = await Input.open(file);
  const isDescribed = file !== '-' && fs.existsSync(`${file}.json`) && !isOfAnotherProgram(`${file}.json`);
  if (!isDescribed && memberOf(input.head.subarray(0, SECTOR))?.name === OPENING_NAME)
    return openArchive(input);
  if (
    /^\s*\{\s*"format": "udrbd-backup"/.test(input.head.toString('latin1', 0, 64)) &&
    input.head.length < PIECE
  )
    throw new SetupError(
      `${input.name} only describes a backup, and no image has a name that goes with it. If files were renamed, give them their names back`,
    );
  const volume = /^(\d+)\.img$/.exec(path.basename(file))?.[1];
  const own = isDescribed ? tolerating(isUnchecked, () => readDescription(`${file}.json`)) : undefined;
  const ofFolder = (): Description | undefined =>
    readDescription(path.join(path.dirname(file), DESCRIPTION_NAME));
  const description = own ?? (volume === undefined ? undefined : tolerating(isUnchecked, ofFolder));
  const described = own?.volumes[0] ?? description?.volumes.find((one) => one.volume === Number(volume));
  if (
    own !== undefined &&
    described !== undefined &&
    isReplaced(described.contents, contentsOf(input.head))
  ) {
    const setAside = `${file}.json describes another image (${described.contents.text})`;
    return { images: [await rawImage(input)], setAside };
  }
  return { images: [await rawImage(input, undefined, described)], description, stream: streamOf(input) };
}

function tolerating<Result>(isTolerant: boolean, work: () => Result): Result | undefined {
  try {
    return work();
  } catch (error) {
    if (isTolerant && error instanceof SetupError) return undefined;
    throw error;
  }
}

/** `isUnchecked`: a description that cannot be read is left aside. */
export async function openBackup(given: string, isUnchecked = false): Promise<StoredBackup> {
  const named = chainFileOf(given) ?? chainFileOf(`${given}.json`);
  if (named?.isPartial === true) throw new SetupError(`${given} is an unfinished backup`);
  const chain = named === undefined ? chainAt(given) : new Chain(path.dirname(given));
  if (chain !== undefined) {
    chain.lockForReading();
    return { ...openPoint(chain, named?.point ?? chain.latest(), named?.volume), warnings: chain.warnings() };
  }
  if (isFolder(given)) return openFolder(given, isUnchecked);
  if (path.basename(given) === DESCRIPTION_NAME) return openFolder(path.dirname(given), isUnchecked);
  const described = given.replace(/\.json$/, '');
  return openFile(described !== given && fs.existsSync(described) ? described : given, isUnchecked);
}
