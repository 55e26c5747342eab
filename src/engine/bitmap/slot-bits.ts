/**
 * The bits of one slot of a bitmap, in parts of 32768 (128 MiB of a device with blocks of 4 KiB). A part that is all
 * clear or all set is only a number: searches step over it, and it takes no memory. So a bitmap costs what is out of sync in
 * it, not what the device could hold.
 */
import { type DirtyPages, PAGE_CLEARED, PAGE_SET } from './dirty-pages';
import { PartCounts } from './part-counts';

/** 32-bit words of a part, and of a page on disk: the parts of all slots fill as many pages as there are slots. */
export const PART_WORDS = 1024;
export const PART_BITS = PART_WORDS * 32;
const ALL = 0xffffffff;

function popcount(word: number): number {
  let n = word - ((word >>> 1) & 0x55555555);
  n = (n & 0x33333333) + ((n >>> 2) & 0x33333333);
  return Math.imul((n + (n >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
/** Which bits of word `word` lie in `from`..`end`-1; it does hold one of them. */
export function maskOf(word: number, from: number, end: number): number {
  const first = Math.max(0, from - word * 32);
  const upTo = end >= word * 32 + 32 ? ALL : (1 << (end - word * 32)) - 1;
  return (upTo & ~((1 << first) - 1)) >>> 0;
}

/** A pool of memory for parts: in a resync, each part in turn is briefly neither all set nor all clear. */
export class PartMemory {
  private readonly free: Uint32Array[] = [];
  private made = 0;

  take(fill: number): Uint32Array {
    return (this.free.pop() ?? this.allocate()).fill(fill);
  }
  give(words: Uint32Array): void {
    this.free.push(words);
  }
  /** Returns one part of a new slab; the others go into the pool. */
  protected allocate(): Uint32Array {
    const length = Math.min(256, Math.max(1, this.made));
    const slab = new Uint32Array(length * PART_WORDS);
    this.made += length;
    const partAt = (i: number): Uint32Array => slab.subarray(i * PART_WORDS, (i + 1) * PART_WORDS);
    this.free.push(...Array.from({ length: length - 1 }, (_, i) => partAt(i)));
    return partAt(length - 1);
  }
  /** Called when a part of the bitmap has become all clear, all set, or mixed. */
  place(_slot: number, _part: number, _content: Uint32Array | 'clear' | 'set'): void {}
}

export class SlotBits {
  private readonly counts = new PartCounts(this.bits, PART_BITS);
  /** Words of the parts that are neither all clear nor all set. */
  private readonly mixed = new Array<Uint32Array | undefined>(this.counts.parts).fill(undefined);

  constructor(
    readonly bits: number,
    private readonly slot: number,
    private readonly slots: number,
    /** Bits here that one on disk stands for: it is set if any of them is. */
    private readonly blocksPerBit: number,
    private readonly memory: PartMemory,
    private readonly dirty: DirtyPages,
  ) {}
  get count(): number {
    return this.counts.total;
  }

  /** Sets `from`..`end`-1. Returns how many are newly set. */
  set(from: number, end: number): number {
    const before = this.count;
    const { counts } = this;
    let part = counts.nextUnfilled(Math.floor(from / PART_BITS));
    for (; part * PART_BITS < end; part = counts.nextUnfilled(part + 1)) {
      const start = part * PART_BITS;
      this.write(part, Math.max(0, from - start), Math.min(end - start, PART_BITS), ALL);
    }
    return this.count - before;
  }

  /** Clears `from`..`end`-1, but for those that are set in `guard`. Returns how many are newly clear. */
  clear(from: number, end: number, guard?: SlotBits): number {
    const before = this.count;
    const { counts } = this;
    let part = counts.nextWithBits(Math.floor(from / PART_BITS));
    for (; part * PART_BITS < end; part = counts.nextWithBits(part + 1)) {
      const start = part * PART_BITS;
      if (guard === undefined || guard.counts.of(part) < counts.sizeOf(part))
        this.write(part, Math.max(0, from - start), Math.min(end - start, PART_BITS), 0, guard?.mixed[part]);
    }
    return before - this.count;
  }
  /** Gives bits `from`..`end`-1 of a part the pattern, which is all zero or all one, but for those that are set in `guard`. */
  private write(part: number, from: number, end: number, pattern: number, guard?: Uint32Array): void {
    const size = this.counts.sizeOf(part);
    const count = pattern === 0 ? 0 : size;
    const kind = pattern === 0 ? PAGE_CLEARED : PAGE_SET;
    if (this.counts.of(part) === size - count && from === 0 && end === size && guard === undefined)
      return this.fill(part, count, kind);
    const words = this.open(part);
    let change = 0;
    for (let word = from >>> 5; word * 32 < end; word++) {
      const old = words[word] ?? 0;
      const flipped = (old ^ pattern) & maskOf(word, from, end) & ~(guard?.[word] ?? 0);
      if (flipped === 0) continue;
      words[word] = old ^ flipped;
      change += popcount(flipped >>> 0);
      this.dirty.mark(this.pageOf(part, word), kind);
    }
    this.close(part, words, pattern === 0 ? -change : change);
  }

  /** Flips a whole part from all set to all clear, or back. */
  private fill(part: number, count: number, kind: number): void {
    const lastWord = Math.ceil(this.counts.sizeOf(part) / 32) - 1;
    for (let page = this.pageOf(part, 0); page <= this.pageOf(part, lastWord); page++)
      this.dirty.mark(page, kind);
    this.counts.add(part, count - this.counts.of(part));
    this.place(part, undefined);
  }
  private place(part: number, words: Uint32Array | undefined): void {
    this.mixed[part] = words;
    this.memory.place(this.slot, part, words ?? (this.counts.of(part) > 0 ? 'set' : 'clear'));
  }
  /** The words of a part, to be changed. */
  private open(part: number): Uint32Array {
    const mixed = this.mixed[part];
    if (mixed !== undefined) return mixed;
    const isSet = this.counts.of(part) > 0;
    const words = this.memory.take(isSet ? ALL : 0);
    if (isSet) cutAfter(words, this.counts.sizeOf(part));
    this.place(part, words);
    return words;
  }
  private close(part: number, words: Uint32Array, change: number): void {
    const { counts } = this;
    counts.add(part, change);
    if (counts.of(part) > 0 && counts.of(part) < counts.sizeOf(part)) return;
    this.place(part, undefined);
    this.memory.give(words);
  }
  private pageOf(part: number, word: number): number {
    const { slot, slots, blocksPerBit } = this;
    if (blocksPerBit === 1) return part * slots + ((word * slots + slot) >>> 10);
    const onDisk = Math.floor((part * PART_WORDS + word) / blocksPerBit);
    return Math.floor((onDisk * slots + slot) / PART_WORDS);
  }

  /** Sets what is set in `other`. Returns how many bits are newly set. */
  merge(other: SlotBits): number {
    const before = this.count;
    const { counts } = other;
    const parts = Math.min(counts.parts, this.counts.parts);
    for (let part = counts.nextWithBits(0); part < parts; part = counts.nextWithBits(part + 1)) {
      const words = other.mixed[part];
      const start = part * PART_BITS;
      if (words === undefined) this.set(start, Math.min(this.bits, start + counts.sizeOf(part)));
      else for (let word = 0; word < PART_WORDS; word++) this.orIn(part, word, words[word] ?? 0);
    }
    return this.count - before;
  }
  /** Replaces these bits with those of `other`, a slot of the same size. */
  copy(other: SlotBits): void {
    this.clear(0, this.bits, other);
    this.merge(other);
  }

  /** Word `index` of the slot, little endian as on the wire. Beyond the device: 0. */
  word(index: number): number {
    const part = Math.floor(index / PART_WORDS);
    const word = index - part * PART_WORDS;
    const words = this.mixed[part];
    if (words !== undefined) return words[word] ?? 0;
    const set = this.counts.of(part);
    return word * 32 < set ? maskOf(word, 0, set) : 0;
  }
  /** Sets the bits of `value` in a word. Bits beyond the device are dropped. */
  orWord(index: number, value: number): void {
    const part = Math.floor(index / PART_WORDS);
    this.orIn(part, index - part * PART_WORDS, value);
  }
  private orIn(part: number, word: number, value: number): void {
    const size = this.counts.sizeOf(part);
    if (value === 0 || word * 32 >= size || this.counts.of(part) === size) return;
    const words = this.open(part);
    const old = words[word] ?? 0;
    const now = (old | (value & maskOf(word, 0, size))) >>> 0;
    if (now !== old) {
      words[word] = now;
      this.dirty.mark(this.pageOf(part, word), PAGE_SET);
    }
    this.close(part, words, popcount(now ^ old));
  }

  /** First set bit of `from`..`end`-1, -1 if there is none. */
  findSet(from: number, end: number): number {
    const found = this.find(from, end, 0);
    return found < end ? found : -1;
  }
  /** First clear bit at or after `from`; the number of bits if there is none. */
  findClear(from: number): number {
    return this.find(from, this.bits, ALL);
  }
  private find(from: number, end: number, pattern: number): number {
    for (let bit = from; bit < end;) {
      const next = Math.floor(bit / PART_BITS);
      const part = pattern === 0 ? this.counts.nextWithBits(next) : this.counts.nextUnfilled(next);
      const start = part * PART_BITS;
      const words = this.mixed[part];
      const first = Math.max(0, bit - start);
      bit = start + (words ? findIn(words, first, pattern) : first);
      if (bit < start + PART_BITS) return Math.min(end, bit);
    }
    return end;
  }

  /** Puts the words of this slot into a page of the disk, which is all zeros. */
  putIntoPage(page: number, into: Uint32Array): void {
    const { slots, slot } = this;
    if (this.blocksPerBit > 1) return this.putCoarse(page, into);
    const part = Math.floor(page / slots);
    if (this.counts.of(part) === 0) return;
    const before = (page - part * slots) * into.length;
    const words = this.mixed[part];
    let word = Math.ceil((before - slot) / slots);
    for (let at = word * slots + slot - before; at < into.length; at += slots, word++)
      into[at] = words ? (words[word] ?? 0) : this.word(part * PART_WORDS + word);
  }
  private putCoarse(page: number, into: Uint32Array): void {
    const { slots, slot, blocksPerBit } = this;
    const before = page * into.length;
    const blocksPerWord = 32 * blocksPerBit;
    const end = Math.min(this.bits, Math.ceil((before + into.length - slot) / slots) * blocksPerWord);
    let block = Math.ceil(Math.max(0, before - slot) / slots) * blocksPerWord;
    while (block < end && (block = this.findSet(block, end)) >= 0) {
      const bit = Math.floor(block / blocksPerBit);
      const at = Math.floor(bit / 32) * slots + slot - before;
      into[at] = (into[at] ?? 0) | (1 << (bit % 32));
      block = (bit + 1) * blocksPerBit;
    }
  }
  /**
   * Takes part `part` of the slot on disk as it was read, the words of all slots interleaved, into a slot that has
   * nothing there yet.
   */
  load(part: number, interleaved: Uint32Array): void {
    if (this.blocksPerBit > 1) return this.loadCoarse(part, interleaved);
    const size = this.counts.sizeOf(part);
    const words = this.memory.take(0);
    const end = Math.min(interleaved.length, Math.ceil(size / 32) * this.slots);
    for (let word = 0, at = this.slot; at < end; word++, at += this.slots) words[word] = interleaved[at] ?? 0;
    cutAfter(words, size);
    let count = 0;
    for (const word of words) count += popcount(word);
    this.place(part, words);
    this.close(part, words, count);
  }
  private loadCoarse(part: number, interleaved: Uint32Array): void {
    const { slots, slot, blocksPerBit } = this;
    const firstBit = part * PART_BITS;
    // A run of set bits that has not ended: its first one.
    let run = -1;
    const endRun = (bit: number): void => {
      const from = run * blocksPerBit;
      if (run >= 0 && from < this.bits) this.set(from, Math.min(this.bits, bit * blocksPerBit));
      run = -1;
    };
    const words = Math.ceil((interleaved.length - slot) / slots);
    for (let word = 0; word < words; word++) {
      const value = interleaved[word * slots + slot] ?? 0;
      const bit = firstBit + word * 32;
      if (value === (run < 0 ? 0 : ALL)) continue;
      for (let i = 0; i < 32; i++)
        if (((value >>> i) & 1) === 0) endRun(bit + i);
        else if (run < 0) run = bit + i;
    }
    endRun(firstBit + words * 32);
  }
  /** The same for a part that is all set. */
  loadFull(part: number): void {
    const first = part * this.blocksPerBit;
    for (let i = first; i < Math.min(this.counts.parts, first + this.blocksPerBit); i++) {
      this.counts.add(i, this.counts.sizeOf(i));
      this.place(i, undefined);
    }
  }
}

/** Clears what lies behind the first `bits` bits. */
function cutAfter(words: Uint32Array, bits: number): void {
  if (bits === PART_BITS) return;
  const word = bits >>> 5;
  words[word] = (words[word] ?? 0) & ((1 << (bits & 31)) - 1);
  words.fill(0, word + 1);
}

/** First bit at or after `from` that differs from the pattern, which is all zero or all one; PART_BITS if there is none. */
function findIn(words: Uint32Array, from: number, pattern: number): number {
  let word = from >>> 5;
  let diff = ((words[word] ?? 0) ^ pattern) & ~((1 << (from & 31)) - 1);
  while (diff === 0) {
    if (++word === PART_WORDS) return PART_BITS;
    diff = (words[word] ?? 0) ^ pattern;
  }
  return word * 32 + (31 - Math.clz32(diff & -diff));
}
