/** Reads a part of an NBD export, without its holes. */
import { type NbdPipeline } from './nbd-pipeline';
import { piecesOf, Window } from './pieces';
import { Progress } from './progress';

/** `name`: for the progress line. `take` gets the pieces in any order. */
export async function readRanges(
  image: NbdPipeline,
  name: string,
  take: (offset: number, bytes: Uint8Array) => unknown,
  start: number,
  end: number,
): Promise<void> {
  const [window, progress] = [new Window(), new Progress(name, end - start)];
  try {
    for await (const range of image.ranges(start, end))
      for (const { offset, length } of range.isHole ? [] : piecesOf(range))
        await window.add(length, async (bytes) => {
          await image.read(offset, bytes);
          take(offset, bytes);
          progress.reach(offset - start);
        });
    await window.drain();
  } finally {
    progress.end();
  }
}
