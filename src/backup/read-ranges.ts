/** Reads parts of an NBD export, without its holes. */
import { type NbdPipeline, type Range } from './nbd-pipeline';
import { piecesOf, Window } from './pieces';
import { Progress } from '../command/progress';

/** `name`: for the progress line. `parts` are in order. `take` gets the pieces in any order. */
export async function readRanges(
  image: NbdPipeline,
  name: string,
  take: (offset: number, bytes: Uint8Array) => unknown,
  parts: readonly Pick<Range, 'offset' | 'length'>[],
): Promise<void> {
  const total = parts.reduce((sum, { length }) => sum + length, 0);
  const [window, progress] = [new Window(), new Progress(name, total)];
  let before = 0;
  const read = ({ offset, length }: Range, reached: number): Promise<void> =>
    window.add(length, async (bytes) => {
      await image.read(offset, bytes);
      take(offset, bytes);
      progress.reach(reached);
    });
  try {
    for (const { offset, length } of parts) {
      for await (const range of image.worthwhileRanges(offset, length))
        for (const piece of range.isHole ? [] : piecesOf(range))
          await read(piece, before + piece.offset - offset);
      before += length;
    }
    await window.drain();
  } finally {
    progress.end();
  }
}
