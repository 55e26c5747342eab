/**
 * The blocks that were written since their extent of the activity log was last idle: the last slot of a shared bitmap
 * (shared-bitmap.ts). Nearly every write sets and clears a bit here, and only the next daemon reads them. So unlike
 * SlotBits it counts no bits, and a part is used again without being cleared.
 */
import { maskOf, PART_BITS, PART_WORDS, type PartMemory } from './slot-bits';

/** Words for the 4 MiB of an extent. A part has 32 extents. */
const EXTENT_WORDS = 32;

interface Part {
  readonly words: Uint32Array;
  /** A bit for each extent that has written blocks. */
  extents: number;
}

export class WrittenBlocks {
  private readonly parts: (Part | undefined)[];
  /** All zeros. */
  private readonly spare: Part[] = [];

  constructor(
    bits: number,
    private readonly slot: number,
    private readonly memory: PartMemory,
  ) {
    this.parts = new Array<Part | undefined>(Math.ceil(bits / PART_BITS)).fill(undefined);
  }

  /** Blocks `from`..`end`-1. */
  add(from: number, end: number): void {
    if (from >= end) return;
    for (let word = Math.floor(from / 32); word * 32 < end; word++)
      this.orWord(Math.floor(word / PART_WORDS), word % PART_WORDS, maskOf(word, from, end));
  }
  clearExtent(extent: number): void {
    const index = extent >>> 5;
    const part = this.parts[index];
    if (part === undefined) return;
    const { words } = part;
    const first = (extent & 31) * EXTENT_WORDS;
    for (let word = first; word < first + EXTENT_WORDS; word++) words[word] = 0;
    if ((part.extents &= ~(1 << (extent & 31))) !== 0) return;
    this.memory.place(this.slot, index, 'clear');
    this.parts[index] = undefined;
    this.spare.push(part);
  }
  /** Adds those of `other` that lie before `end`. */
  merge(other: WrittenBlocks, end: number): void {
    other.parts.forEach((part, index) =>
      part?.words.forEach((value, word) => {
        const at = index * PART_WORDS + word;
        if (value !== 0 && at * 32 < end) this.orWord(index, word, value & maskOf(at, 0, end));
      }),
    );
  }

  private orWord(index: number, word: number, value: number): void {
    const part = this.parts[index] ?? this.open(index);
    part.words[word] = (part.words[word] ?? 0) | value;
    part.extents |= 1 << Math.floor(word / EXTENT_WORDS);
  }
  private open(index: number): Part {
    const part = this.spare.pop() ?? { words: this.memory.take(0), extents: 0 };
    this.memory.place(this.slot, index, part.words);
    return (this.parts[index] = part);
  }
}
