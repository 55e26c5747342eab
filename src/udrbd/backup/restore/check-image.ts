/** Whether a stored image is whole, as far as anything tells. */
import { SetupError } from '../../setup-error';
import { wrongChecksum } from '../chain/read-points';
import { Checksum } from '../checksum';
import { type Description } from '../description';
import { Progress } from '../progress';
import { SECTOR } from '../subject';
import { type Part } from './image-source';
import { type StoredBackup, type StoredImage } from './stored-backup';

/** The image is not what was backed up. `--unchecked` goes on in spite of it. */
export class Damaged extends SetupError {}

/** What was read of an image. */
export interface Reading {
  readonly size: number;
  readonly checksum: string;
}

/** `size`: bytes, if they are known yet. */
export function checkForm(image: StoredImage, size: number | undefined): void {
  const { name, described, contents, formatAdvice } = image;
  if (formatAdvice !== undefined) throw new Damaged(`${name} is not a raw image: ${formatAdvice}`);
  if (size === undefined) return;
  if (size === 0) throw new SetupError(`${name} is empty`);
  if (described !== undefined && size !== described.size) {
    const problem = size < described.size ? 'is cut off' : 'is not the image that was backed up';
    throw new Damaged(`${name} ${problem}: it has ${size} bytes, and the backup ${described.size}`);
  }
  if (size % SECTOR !== 0)
    throw new SetupError(
      `${name} is an unfinished backup, or no image: its ${size} bytes are not whole sectors`,
    );
  const needs = contents.needs ?? contents.needsAtLeast ?? 0;
  if (described === undefined && needs > size)
    throw new Damaged(`${name} is cut off: it has ${size} bytes, and its ${contents.kind} needs ${needs}`);
}

/** `ending`: the description at the end of an archive. */
export function checkReading(image: StoredImage, reading: Reading, ending: Description | undefined): void {
  checkForm(image, reading.size);
  if (reading.size !== (image.size ?? reading.size))
    throw new SetupError(`${image.name} has changed meanwhile`);
  if (image.described === undefined) return;
  const { checksum } = ending?.volumes.find(({ volume }) => volume === image.volume) ?? image.described;
  if (reading.checksum !== checksum) throw new Damaged(wrongChecksum(image.name));
}

export async function readWhole(image: StoredImage, take: (part: Part) => unknown): Promise<Reading> {
  const [checksum, progress] = [new Checksum(), new Progress(image.name, image.size)];
  let size = 0;
  try {
    for await (const part of image.parts()) {
      if (part.bytes !== undefined) checksum.add(part.offset, part.bytes);
      await take(part);
      progress.reach((size = part.offset + part.length));
    }
  } finally {
    progress.end();
  }
  return { size, checksum: checksum.text };
}

/** Reads the images to their ends. `take` sees each part. */
export async function checkImages(
  { ending }: StoredBackup,
  images: readonly StoredImage[],
  take?: (image: StoredImage, part: Part) => void,
): Promise<void> {
  const readings = new Map<StoredImage, Reading>();
  for (const image of images) checkForm(image, image.size);
  for (const image of images) {
    const reading = await readWhole(image, (part) => take?.(image, part));
    checkForm(image, reading.size);
    readings.set(image, reading);
  }
  const last = await ending?.();
  for (const [image, reading] of readings) checkReading(image, reading, last);
}

/** A sentence on what cannot be checked; undefined if all can. */
export function limitOfCheck({ name, described, contents }: StoredImage): string | undefined {
  if (described !== undefined) return undefined;
  return contents.needs === undefined
    ? `could not check ${name}: it has no checksum, and nothing in it says how long it must be.`
    : `${name} has no checksum: only its length can be checked, against its ${contents.kind}.`;
}
