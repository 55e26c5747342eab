/** Images are copied in pieces, several at a time, and zeros are left out. */
import { HEAD_BYTES } from '../diagnosis/unfinished-restore';
import { contiguousMemory } from '../system/huge-pages';
import { type NbdPipeline, type Range } from './nbd-pipeline';

/** Bytes. A restore marks the whole first piece as unfinished. */
export const PIECE = HEAD_BYTES;
export const ZEROS = Buffer.alloc(PIECE);
/** Bytes under way, and requests: scattered blocks need many to keep a disk busy. */
const [WINDOW_BYTES, WINDOW_PIECES] = [8 * PIECE, 256];
/** What direct I/O asks for at most. */
export const ALIGNMENT = 4096;
/** Fewer zeros are treated as data. */
const LEAST_HOLE = 16 * 1024;

/** The memory of drained windows. */
const spare: Uint8Array[] = [];

/** Works on several pieces at a time, each with aligned memory of its own. */
export class Window {
  private readonly memory: Uint8Array[] = [];
  /** Oldest first. `at` counts on when the memory is used again. */
  private readonly busy: { readonly at: number; readonly done: Promise<unknown> }[] = [];
  private next = 0;

  /** Resolves when `work` has begun with `length` bytes, a piece at most; rejects if earlier work has failed. */
  async add(length: number, work: (memory: Uint8Array) => Promise<unknown>): Promise<void> {
    const { busy, next } = this;
    const left = PIECE - (next % PIECE);
    const at = length > left ? next + left : next;
    this.next = at + Math.ceil(length / ALIGNMENT) * ALIGNMENT;
    while (busy.length >= WINDOW_PIECES || (busy[0]?.at ?? at) + WINDOW_BYTES < this.next)
      await busy.shift()?.done;
    const memory = (this.memory[Math.floor((at % WINDOW_BYTES) / PIECE)] ??=
      spare.pop() ?? contiguousMemory(PIECE).bytes);
    const done = work(memory.subarray(at % PIECE, (at % PIECE) + length));
    // Reported when its turn comes.
    done.catch(() => undefined);
    busy.push({ at, done });
  }
  async drain(): Promise<void> {
    for (const { done } of this.busy.splice(0)) await done;
    spare.push(...this.memory.splice(0));
    this.next = 0;
  }
}

/** `bytes`, a piece that belongs at `offset`, as runs of data and of zeros. */
export function runsIn(bytes: Uint8Array, offset: number): readonly Range[] {
  const runs: { offset: number; length: number; isHole: boolean }[] = [];
  for (let at = 0; at < bytes.length; at += LEAST_HOLE) {
    const length = Math.min(LEAST_HOLE, bytes.length - at);
    const isHole = ZEROS.compare(bytes, at, at + length, 0, length) === 0;
    const last = runs.at(-1);
    if (last?.isHole === isHole) last.length += length;
    else runs.push({ offset: offset + at, length, isHole });
  }
  return runs;
}

export function* piecesOf({ offset, length, isHole }: Range, most = PIECE): Generator<Range> {
  for (let at = 0; at < length; at += most)
    yield { offset: offset + at, length: Math.min(most, length - at), isHole };
}

export const writeSparsely = (device: NbdPipeline, start: number, bytes: Uint8Array): Promise<unknown> =>
  Promise.all(
    runsIn(bytes, start).map(({ offset, length, isHole }) =>
      isHole
        ? device.zero(offset, length)
        : device.write(offset, bytes.subarray(offset - start, offset - start + length)),
    ),
  );
