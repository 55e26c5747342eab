/** Reads the image of one volume once, from its beginning to its end. */
import { type ImageFacts, imageSocketPath } from '../../control/channel/backup-line';
import { type Moment } from './moment';
import { NbdPipeline, type Range } from './nbd-pipeline';
import { piecesOf, Window } from './pieces';
import { Progress } from './progress';
import { type Subject } from './subject';

/** Bytes after which the daemon is told how far the backup is. */
const TELL_EVERY = 16 << 20;

export interface ImageSink {
  /** Called in the order of the image; `bytes` is undefined for a hole, and is used again after the promise. */
  take(range: Range, bytes: Uint8Array | undefined): Promise<void>;
}

export async function readImage(
  { directory, resource }: Subject,
  moment: Moment,
  { volume, minor, size }: ImageFacts,
  sink: ImageSink,
): Promise<void> {
  const image = await NbdPipeline.open(imageSocketPath(directory, minor));
  const progress = new Progress(`${resource.name}/${volume}`, size);
  const window = new Window();
  let told = 0;
  let before: Promise<unknown> = Promise.resolve();
  const copy = async (range: Range, memory: Uint8Array): Promise<void> => {
    const bytes = range.isHole ? undefined : memory.subarray(0, range.length);
    const arrived = Promise.all([before, bytes && image.read(range.offset, bytes)]);
    before = arrived;
    await arrived;
    const end = range.offset + range.length;
    if (end - told >= TELL_EVERY || end === size) moment.pass(volume, (told = end));
    progress.reach(end);
    await sink.take(range, bytes);
  };
  try {
    for await (const range of image.ranges())
      for (const piece of range.isHole ? [range] : piecesOf(range))
        await window.add((memory) => copy(piece, memory));
    await window.drain();
  } finally {
    progress.end();
  }
  await image.close();
}
