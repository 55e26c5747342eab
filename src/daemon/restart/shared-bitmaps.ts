/** The memory of the bitmaps (engine/bitmap/shared-bitmap.ts): files without a name, which the supervisor holds too. */
import fs from 'node:fs';
import { errorMessage } from '../../program/system-error';
import { FormerBitmap } from '../../engine/bitmap/shared-bitmap';
import { type Log, type SharedMemory } from '../../engine/ports';
import { memoryFile } from '../../system/descriptors';
import { mapFile, unmap, viewAt } from '../../system/shared-memory';
import { type KeptDescriptors } from './supervisor-link';

/** Of address space, for 16 TiB and seven peers. Only parts that are partly out of sync take memory. */
const MOST_BYTES = 2 ** 32 + 2 ** 24;

export const bitmapName = (minor: number): string => `bitmap/${minor}`;

/** Requests that end late may still look at a bitmap, and the process would crash if that were unmapped. */
const unused = new FinalizationRegistry<readonly [number, number]>(([address, bytes]) =>
  unmap(address, bytes),
);
function wordsOf(fd: number, bytes: number): Uint32Array {
  const address = mapFile(fd, 0, bytes);
  const memory = viewAt(address, bytes);
  unused.register(memory, [address, bytes]);
  return new Uint32Array(memory);
}

/** Closes `fd`. */
export function takeFormerBitmap(fd: number): FormerBitmap | undefined {
  try {
    return FormerBitmap.take(wordsOf(fd, fs.fstatSync(fd).size));
  } finally {
    fs.closeSync(fd);
  }
}

export class SharedBitmaps implements SharedMemory {
  private readonly files = new Map<number, number>();

  constructor(
    private readonly kept: KeptDescriptors,
    private readonly log: Log,
  ) {}

  allocate(minor: number, words: number): Uint32Array | undefined {
    this.release(minor);
    try {
      if (words * 4 > MOST_BYTES) throw new Error('it is too large');
      const fd = memoryFile('');
      this.files.set(minor, fd);
      fs.ftruncateSync(fd, words * 4);
      const memory = wordsOf(fd, words * 4);
      this.kept.keep(bitmapName(minor), fd);
      return memory;
    } catch (error) {
      const effect = 'after a crash of drbdd the whole activity log is resynced';
      this.log.write(
        'info',
        `drbd${minor}: the bitmap is not in shared memory (${errorMessage(error)}): ${effect}`,
      );
      return undefined;
    }
  }
  release(minor: number): void {
    const fd = this.files.get(minor);
    if (fd === undefined) return;
    this.files.delete(minor);
    this.kept.drop(bitmapName(minor));
    fs.closeSync(fd);
  }
}
