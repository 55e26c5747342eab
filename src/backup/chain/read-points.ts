/** Reads stored images of a chain, for their checksums. */
import { SetupError } from '../../command/setup-error';
import { Checksum } from '../checksum';
import { type NbdPipeline } from '../nbd-pipeline';
import { NoVerdict } from '../no-verdict';
import { PIECE, piecesOf, Window } from '../pieces';
import { Progress } from '../../command/progress';
import { readRanges } from '../read-ranges';
import { DEPTH_CONTEXT, ServedImage } from './qcow2';
import { type BlockSums } from './block-sums';
import { Layer } from './layers';

async function reading<Result>(
  file: string,
  context: string | undefined,
  work: (image: NbdPipeline) => Promise<Result>,
): Promise<Result> {
  const served = await ServedImage.open(file, 'read', context);
  return work(served.image).finally(() => served.close());
}

/** Gives `take` the data, without the holes. Resolves with the size of the image. */
export const readData = (
  file: string,
  take: (offset: number, bytes: Uint8Array) => unknown,
): Promise<number> =>
  reading(file, undefined, async (image) => {
    await readRanges(image, file, take, [{ offset: 0, length: image.size }]);
    return image.size;
  });

export async function readChecksum(file: string) {
  const checksum = new Checksum();
  const size = await readData(file, (offset, bytes) => checksum.add(offset, bytes));
  return { size, checksum: checksum.text };
}

/** The file has `bytes` bytes of the image itself, and they have the `sums`. Reads no other file. */
export function hasOwnData(file: string, size: number, bytes: number, sums: BlockSums): boolean {
  using layer = new Layer(file);
  const [runs, checksum, memory] = [[...layer.runs(0, size)], new Checksum(), new Uint8Array(PIECE)];
  for (const run of runs.filter(({ isHole }) => !isHole))
    for (const { offset, length } of piecesOf(run))
      checksum.add(offset, layer.read(run.at + offset - run.offset, memory.subarray(0, length)));
  return (
    layer.size === size &&
    runs.reduce((sum, { length }) => sum + length, 0) === bytes &&
    checksum.text === sums.checksumLeftBy(runs, sums.checksum.text)
  );
}

/**
 * What `files[0]` adds up to, if the last of `files`, which it is based on through the others, adds up to `before`.
 * Reads only what the upper ones have themselves, and what that replaces.
 */
export const readLayers = (files: readonly string[], before: string | undefined) =>
  reading(files[0] ?? '', DEPTH_CONTEXT, (upper) =>
    reading(files.at(-1) ?? '', undefined, async (lower) => {
      const [checksum, window] = [new Checksum(before), new Window()];
      const progress = new Progress(files[0] ?? '', upper.size);
      const exchange = async (offset: number, bytes: Uint8Array): Promise<void> => {
        await upper.read(offset, bytes);
        checksum.add(offset, bytes);
        const old = bytes.subarray(0, Math.max(0, lower.size - offset));
        if (old.length > 0) await lower.read(offset, old);
        checksum.remove(offset, old);
        progress.reach(offset);
      };
      try {
        for await (const { flags: depth, ...range } of upper.status())
          if (depth > 0 && depth < files.length)
            for (const { offset, length } of piecesOf({ ...range, isHole: false }))
              await window.add(length, (memory) => exchange(offset, memory));
        await window.drain();
      } finally {
        progress.end();
      }
      return { size: upper.size, checksum: checksum.text };
    }),
  );

export const wrongChecksum = (name: string): string =>
  `${name} is damaged, or was changed after the backup: its checksum is wrong`;

/** What `check` has found wrong. Throws if it could not run. */
export async function problemOf(check: () => unknown): Promise<string | undefined> {
  try {
    await check();
    return undefined;
  } catch (error) {
    if (!(error instanceof SetupError) || error instanceof NoVerdict) throw error;
    return error.message;
  }
}
