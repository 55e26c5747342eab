/*
 * Collects the bitmap runs of a dump, slot after slot, and writes them interleaved in one pass. Runs are cut into the
 * same segments that dumping uses; uniform ones cost nothing.
 */
import { wordsPerBuffer } from '../metadata/dump-bitmap';
import { roundUp } from '../metadata/layout';
import { SegmentStore } from './segment-store';
import { type SlotPlan } from './slot-plan';

export class BitmapCollector {
  private readonly store = new SegmentStore();
  private readonly segmentWords: number;
  private readonly words: Uint32Array;
  private readonly limit: number;
  private slot = -1;
  private filled = 0;
  /** Words of the current slot so far, and those that are kept. */
  private total = 0;
  private kept = 0;
  private longest = 0;

  /** Keeps no more than fits into `areaBytes`. */
  constructor(
    private readonly maxPeers: number,
    areaBytes: number,
    private readonly plan: SlotPlan,
  ) {
    this.segmentWords = wordsPerBuffer(maxPeers);
    this.limit = Math.ceil(areaBytes / 4 / maxPeers);
    this.words = new Uint32Array(Math.min(this.segmentWords, this.limit));
  }

  /** `slot` as the dump numbers it. */
  run(slot: number, count: number, high: number, low: number): void {
    if (slot !== this.slot) this.startSlot(slot);
    this.total += 2 * count;
    this.longest = Math.max(this.longest, this.total);
    let remaining = this.plan.kept.includes(slot) ? Math.min(2 * count, this.limit - this.kept) : 0;
    let odd = false;
    while (remaining > 0) {
      const part = Math.min(remaining, this.words.length - this.filled);
      this.put(part, odd ? high : low, odd ? low : high);
      if (part % 2 === 1) odd = !odd;
      remaining -= part;
    }
  }

  private put(part: number, first: number, second: number): void {
    if (first === second) this.words.fill(first, this.filled, this.filled + part);
    else for (let i = 0; i < part; i++) this.words[this.filled + i] = i % 2 === 0 ? first : second;
    this.filled += part;
    this.kept += part;
    if (this.filled === this.words.length) this.endSegment();
  }

  private startSlot(slot: number): void {
    this.endSegment();
    this.slot = slot;
    this.total = 0;
    this.kept = 0;
  }

  private endSegment(): void {
    if (this.filled === 0) return;
    const words = this.words.subarray(0, this.filled);
    const [value = 0] = words;
    if (words.every((word) => word === value))
      this.store.add(this.slot, { length: words.length, words: undefined, value });
    else this.store.add(this.slot, { length: words.length, words, value: 0 });
    this.filled = 0;
  }

  /** Bytes to write for the longest slot, padded with zeros to the sector size. */
  byteCount(sectorSize: number): number {
    return roundUp(this.longest * this.maxPeers * 4, sectorSize);
  }

  /** Hands out the interleaved bitmap, `bytes` in all, in pieces that are only valid during the call. */
  interleave(bytes: number, buffer: Uint8Array, write: (piece: Uint8Array, offset: number) => void): void {
    this.endSegment();
    const step = this.segmentWords * this.maxPeers * 4;
    const cursors = this.plan.kept.map((slot) => this.store.cursor(slot));
    for (let at = 0; at < bytes; at += step) {
      const piece = buffer.subarray(0, Math.min(step, bytes - at));
      const out = new Uint32Array(piece.buffer, piece.byteOffset, piece.length / 4);
      out.fill(0);
      cursors.forEach((next, slot) => {
        const segment = next();
        if (segment === undefined) return;
        for (let k = 0, to = slot; k < segment.length && to < out.length; k++, to += this.maxPeers)
          out[to] = segment.words === undefined ? segment.value : (segment.words[k] ?? 0);
      });
      this.fillAddedSlots(out.subarray(0, this.longest * this.maxPeers - at / 4));
      write(piece, at);
    }
  }

  /** Reads the words that the dump has for a slot of the disk, by rising rows. Undefined if it has no such slot. */
  wordsOf(slot: number): ((row: number) => number) | undefined {
    const source = this.plan.kept[slot];
    if (source === undefined) return undefined;
    this.endSegment();
    const next = this.store.cursor(source);
    const words = new Uint32Array(this.words.length);
    let end = 0;
    return (row) => {
      for (; end <= row; end += words.length) {
        const segment = next();
        words.fill(0);
        if (segment?.words === undefined) words.fill(segment?.value ?? 0, 0, segment?.length);
        else words.set(segment.words);
      }
      return words[row % words.length] ?? 0;
    };
  }

  private fillAddedSlots(rows: Uint32Array): void {
    const { kept, dayZero } = this.plan;
    if (kept.length === this.maxPeers) return;
    for (let row = 0; row < rows.length; row += this.maxPeers)
      rows.fill(
        dayZero === undefined ? ~0 : (rows[row + dayZero] ?? 0),
        row + kept.length,
        row + this.maxPeers,
      );
  }

  close(): void {
    this.store.close();
  }
}
