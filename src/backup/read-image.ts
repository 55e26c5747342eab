/** Reads the image of one volume once, from its beginning to its end: all of it, or what has changed. */
import { dirtyBitmap, type ImageFacts, imageSocketPath } from '../channel/backup-line';
import { Checksum } from './checksum';
import { type Moment } from './moment';
import { NbdPipeline, type Range } from './nbd-pipeline';
import { PIECE, piecesOf, Window } from './pieces';
import { Progress } from '../command/progress';
import { type Subject } from '../command/subject';

/** Bytes after which the daemon is told how far the backup is. */
const TELL_EVERY = 16 << 20;

export interface ImageSink {
  /** Called in the order of the image; `bytes` is undefined for a hole, and is used again after the promise. */
  take(range: Range, bytes: Uint8Array | undefined): Promise<void>;
}

async function* changedRanges(socket: string, image: NbdPipeline, since: string): AsyncGenerator<Range> {
  const bitmap = await NbdPipeline.open(socket, dirtyBitmap(since));
  for await (const { offset, length, flags } of bitmap.status())
    if (flags !== 0) yield* image.worthwhileRanges(offset, length);
  await bitmap.close();
}

/** `since`: a checkpoint. Resolves with the bytes that were read. */
export async function readImage(
  { directory, resource }: Subject,
  moment: Moment,
  { volume, minor, size }: ImageFacts,
  sink: ImageSink,
  since?: string,
): Promise<number> {
  const socket = imageSocketPath(directory, minor);
  const image = await NbdPipeline.open(socket);
  const progress = new Progress(`${resource.name}/${volume}`, size);
  const window = new Window();
  let [told, read] = [0, 0];
  let before: Promise<unknown> = Promise.resolve();
  const copy = async (range: Range, memory: Uint8Array): Promise<void> => {
    const bytes = range.isHole ? undefined : memory;
    const arrived = Promise.all([before, bytes && image.read(range.offset, bytes)]);
    before = arrived;
    await arrived;
    const end = range.offset + range.length;
    if (end - told >= TELL_EVERY || end === size) moment.pass(volume, (told = end));
    progress.reach(end);
    read += bytes?.length ?? 0;
    await sink.take(range, bytes);
  };
  try {
    for await (const range of since === undefined ? image.ranges() : changedRanges(socket, image, since))
      for (const piece of range.isHole ? [range] : piecesOf(range))
        await window.add(Math.min(PIECE, piece.length), (memory) => copy(piece, memory));
    await window.drain();
  } finally {
    progress.end();
  }
  await image.close();
  return read;
}

/** The whole image. Resolves with its checksum. */
export async function readSummed(
  subject: Subject,
  moment: Moment,
  image: ImageFacts,
  sink: ImageSink,
): Promise<string> {
  const checksum = new Checksum();
  await readImage(subject, moment, image, {
    take: (range, bytes) => {
      if (bytes !== undefined) checksum.add(range.offset, bytes);
      return sink.take(range, bytes);
    },
  });
  return checksum.text;
}
