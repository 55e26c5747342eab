/** Whether a stored image is whole, as far as anything tells. */
import { SetupError } from '../../command/setup-error';
import { wrongChecksum } from '../chain/read-points';
import { Checksum } from '../checksum';
import { damageIn, type Description } from '../description';
import { Progress } from '../../command/progress';
import { SECTOR } from '../../command/subject';
import { takenDuringRestore, UNFINISHED_RESTORE } from '../../diagnosis/unfinished-restore';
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
  if (contents.text === UNFINISHED_RESTORE) throw new Damaged(takenDuringRestore(name));
  const [damage] = damageIn(described, name);
  if (damage !== undefined) throw new Damaged(damage);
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
function checkReading(image: StoredImage, reading: Reading, ending: Description | undefined): void {
  checkForm(image, reading.size);
  if (reading.size !== (image.size ?? reading.size))
    throw new SetupError(`${image.name} has changed meanwhile`);
  if (image.described === undefined) return;
  const { checksum } = ending?.volumes.find(({ volume }) => volume === image.volume) ?? image.described;
  if (reading.checksum !== checksum) throw new Damaged(wrongChecksum(image.name));
}

export async function readWhole(image: StoredImage, take?: (part: Part) => unknown): Promise<Reading> {
  const [checksum, progress] = [new Checksum(), new Progress(image.name, image.size)];
  let size = 0;
  try {
    for await (const part of image.parts()) {
      if (part.bytes !== undefined) checksum.add(part.offset, part.bytes);
      await take?.(part);
      progress.reach((size = part.offset + part.length));
    }
  } finally {
    progress.end();
  }
  return { size, checksum: checksum.text };
}

/** Runs a check, and may go on in spite of the damage that it finds. */
type RunCheck = (check: () => unknown) => unknown;

/** `read` reads an image to its end. */
export async function checkImages<Source extends { readonly image: StoredImage }>(
  { ending }: StoredBackup,
  sources: readonly Source[],
  read = ({ image }: Source): Promise<Reading> => readWhole(image),
  run: RunCheck = (check) => check(),
): Promise<void> {
  const readings = new Map<StoredImage, Reading>();
  for (const { image } of sources) await run(() => checkForm(image, image.size));
  for (const source of sources) {
    const reading = await read(source);
    await run(() => checkForm(source.image, reading.size));
    readings.set(source.image, reading);
  }
  await run(async () => {
    const last = await ending?.().catch((error: unknown) => {
      throw error instanceof SetupError ? new Damaged(error.message) : error;
    });
    for (const [image, reading] of readings) checkReading(image, reading, last);
  });
}

/** A sentence on what cannot be checked; undefined if all can. */
export function limitOfCheck({ name, described, contents }: StoredImage): string | undefined {
  if (described !== undefined) return undefined;
  return contents.needs === undefined
    ? `could not check ${name}: it has no checksum, and nothing in it says how long it must be.`
    : `${name} has no checksum: only its length can be checked, against its ${contents.kind}.`;
}
