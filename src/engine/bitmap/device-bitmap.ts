/**
 * The bitmap of one device in memory, all slots. A set bit is a block of 4 KiB out of sync. On disk (metadata.md 5) a
 * bit may stand for a larger one, which is set out of sync if anything in it is. There the 32-bit words of all slots are
 * interleaved, so that a page of 4 KiB holds the same blocks for every peer.
 * Slot -1 (a peer without one) reads as clear, and `setRange` ignores it.
 * Every change makes its page dirty; who writes pages, and when, is bitmap-writer.ts.
 */
import { bitmapBits, bitmapWordIndex, bitmapWordsPerSlot } from '../../metadata/bitmap-geometry';
import { bitmapBytes } from '../../metadata/layout';
import { DirtyPages } from './dirty-pages';
import { type AwaitedAck, ProvisionalBits } from './provisional-bits';
import { type Share, SharedParts } from './shared-bitmap';
import { PART_WORDS, PartMemory, SlotBits } from './slot-bits';
import { WrittenBlocks } from './written-blocks';

const BLOCK_BYTES = 4096;
/** 32-bit words of one page of 4 KiB. */
const PAGE_WORDS = 1024;
export const BITMAP_PAGE_BYTES = 4096;

/** Bits `from`..`end`-1. */
export interface BitRange {
  readonly from: number;
  readonly end: number;
}

/** The value of all words if they are equal, else undefined. Their number is a multiple of 1024. */
function sameWord(words: Uint32Array): number | undefined {
  const first = words[0] ?? 0;
  let differ = 0;
  for (let i = 0; i < words.length; i += 4)
    differ |=
      ((words[i] ?? 0) ^ first) |
      ((words[i + 1] ?? 0) ^ first) |
      ((words[i + 2] ?? 0) ^ first) |
      ((words[i + 3] ?? 0) ^ first);
  return differ === 0 ? first : undefined;
}

export class DeviceBitmap {
  readonly pages = bitmapBytes(this.sectors, this.bytesPerBit, this.slots) / BITMAP_PAGE_BYTES;
  /** Bits per slot. */
  readonly bits = bitmapBits(this.sectors, BLOCK_BYTES);
  readonly blockSectors = BLOCK_BYTES / 512;
  private readonly slotBits: SlotBits[] = [];
  readonly dirty = new DirtyPages(this.pages);
  /** Words of the last page that belong to no block: written as they were read. */
  private readonly surplus: Uint32Array;
  /** The bits of the last page that a shrink has cut off. A power cut may bring the former size back, so they stay on disk. */
  private cutOff: Uint32Array | undefined;
  /** Slots in which bits were cleared, by a resync that may have been interrupted. */
  private readonly partial = new Array<boolean>(this.slots).fill(false);
  /** First sector that was added since the attach: disks with equal UUIDs may differ from there on. */
  private grownFrom = Infinity;
  /** Slots of nodes that were in sync with us when a resync between equal UUIDs replaced blocks of ours. */
  private readonly replaced = new Array<boolean>(this.slots).fill(false);
  private readonly provisional = Array.from({ length: this.slots }, () => new ProvisionalBits());
  private readonly shared: SharedParts | undefined;
  /** The blocks of writes in flight; kept only if there is shared memory. */
  private readonly inFlight: WrittenBlocks | undefined;

  constructor(
    readonly sectors: number,
    readonly slots: number,
    /** What a bit on disk stands for. */
    private readonly bytesPerBit: number,
    share?: Share,
  ) {
    const words = bitmapWordsPerSlot(sectors, bytesPerBit) * slots;
    this.surplus = new Uint32Array(this.pages * PAGE_WORDS - words);
    this.shared = share && SharedParts.create(share, slots + 1, this.bits);
    const memory = this.shared ?? new PartMemory();
    this.inFlight = this.shared && new WrittenBlocks(this.bits, slots, this.shared);
    for (let slot = 0; slot < slots; slot++)
      this.slotBits.push(new SlotBits(this.bits, slot, slots, bytesPerBit / BLOCK_BYTES, memory, this.dirty));
  }

  /**
   * False if the slot is known to cover every change since its bitmap UUID. Only then may it be copied for another node
   * that has that UUID.
   */
  isPartial(slot: number): boolean {
    return this.partial[slot] !== false;
  }
  /** The slot has bits for blocks that a resync replaced, which no UUID shows. */
  isReplaced(slot: number): boolean {
    return this.replaced[slot] === true && this.count(slot) > 0;
  }
  /** A resync between equal UUIDs brings blocks from the node of slot `source`. */
  noteReplaced(source: number): void {
    for (let slot = 0; slot < this.slots; slot++) if (slot !== source) this.replaced[slot] = true;
  }
  noteBitsOnly(slot: number): void {
    if (this.count(slot) > 0) this.replaced[slot] = true;
  }
  /** The slot gets a new bitmap UUID. */
  noteNewBitmapUuid(slot: number): void {
    this.partial[slot] = false;
  }

  /** Takes pages that were read from disk, from `firstPage` on, in multiples of `slots`. What lies beyond the device is ignored. */
  loadPages(firstPage: number, bytes: Uint8Array): void {
    const words = new Uint32Array(bytes.buffer, bytes.byteOffset, bytes.byteLength / 4);
    const together = PART_WORDS * this.slots;
    if (firstPage + words.length / PAGE_WORDS === this.pages)
      this.surplus.set(words.subarray(words.length - this.surplus.length));
    for (let at = 0, part = firstPage / this.slots; at < words.length; at += together, part++) {
      const group = words.subarray(at, at + together);
      const same = sameWord(group);
      if (same === 0) continue;
      for (const bits of this.slotBits)
        if (same === 0xffffffff) bits.loadFull(part);
        else bits.load(part, group);
    }
  }
  /** All pages are loaded. */
  loaded(): void {
    this.dirty.cleanEverything();
    for (let slot = 0; slot < this.slots; slot++) {
      // The slot's history before the attach is unknown, so assume the worst.
      this.partial[slot] = this.count(slot) < this.bits;
      this.replaced[slot] = this.count(slot) > 0;
    }
  }

  /** Bits set in the slot. */
  count(slot: number): number {
    return this.slotBits[slot]?.count ?? 0;
  }
  allSet(): boolean {
    return this.slotBits.every(({ count }) => count === this.bits);
  }

  bitOfSector(sector: number): number {
    return Math.floor(sector / this.blockSectors);
  }
  sectorOfBit(bit: number): number {
    return bit * this.blockSectors;
  }
  private endBit(sector: number, sectors: number): number {
    return Math.min(this.bits, Math.ceil((sector + sectors) / this.blockSectors));
  }
  /** First bit of a range being cleared: only blocks completely covered (engine.md 11.2). */
  private coveredFrom(sector: number): number {
    return Math.ceil(sector / this.blockSectors);
  }
  private coveredTo(sector: number, sectors: number): number {
    const end = sector + sectors;
    return end >= this.sectors ? this.bits : Math.floor(end / this.blockSectors);
  }

  /** The blocks that a range touches: bits `from`..`end`-1. */
  touchedBits(sector: number, sectors: number): BitRange {
    return { from: this.bitOfSector(sector), end: this.endBit(sector, sectors) };
  }
  /** The blocks that a range covers completely. */
  coveredBits(sector: number, sectors: number): BitRange {
    return { from: this.coveredFrom(sector), end: this.coveredTo(sector, sectors) };
  }

  /** Sets a range out of sync, widened to whole blocks. Returns how many bits are newly set. */
  setRange(slot: number, sector: number, sectors: number): number {
    return this.setBits(slot, this.bitOfSector(sector), this.endBit(sector, sectors));
  }
  /** Sets the blocks that a range covers completely in sync. Returns how many bits are newly cleared. */
  clearRange(slot: number, sector: number, sectors: number): number {
    return this.clearBits(slot, this.coveredFrom(sector), this.coveredTo(sector, sectors));
  }
  /** The same, but bits that are also set in slot `guard` stay set. */
  clearRangeWhereClear(slot: number, guard: number, sector: number, sectors: number): number {
    const [from, to] = [this.coveredFrom(sector), this.coveredTo(sector, sectors)];
    return this.clearBits(slot, from, to, guard === slot ? -1 : guard);
  }
  /** Is any block touched by the range out of sync? */
  anyInRange(slot: number, sector: number, sectors: number): boolean {
    const bits = this.slotBits[slot];
    return bits !== undefined && bits.findSet(this.bitOfSector(sector), this.endBit(sector, sectors)) >= 0;
  }

  /** Is any block out of sync that the device has gained by growing? */
  anyInNewStorage(slot: number): boolean {
    return (
      this.grownFrom < this.sectors && this.anyInRange(slot, this.grownFrom, this.sectors - this.grownFrom)
    );
  }

  /** Sets bits `from`..`end`-1. */
  setBits(slot: number, from: number, end: number): number {
    this.provisional[slot]?.forget(from, end);
    return this.slotBits[slot]?.set(from, end) ?? 0;
  }
  /** Clears bits `from`..`end`-1, but for those that are set in slot `guard`, if that is not negative. */
  clearBits(slot: number, from: number, end: number, guard = -1): number {
    this.provisional[slot]?.forget(from, end);
    const changed = this.slotBits[slot]?.clear(from, end, this.slotBits[guard]) ?? 0;
    if (changed > 0) this.partial[slot] = true;
    if (this.count(slot) === 0) this.replaced[slot] = false;
    return changed;
  }
  setAll(slot: number): number {
    this.partial[slot] = false;
    return this.setBits(slot, 0, this.bits);
  }
  clearAll(slot: number): number {
    return this.clearBits(slot, 0, this.bits);
  }
  setEverything(): void {
    for (let slot = 0; slot < this.slots; slot++) this.setAll(slot);
  }

  setProvisional(slot: number, { from, end }: BitRange, ack: AwaitedAck): void {
    for (let bit = from; bit < end; bit++)
      this.provisional[slot]?.note(bit, ack, this.slotBits[slot]?.set(bit, bit + 1) === 1);
  }
  clearProvisional(slot: number, { from, end }: BitRange, ack: AwaitedAck): void {
    for (let bit = from; bit < end; bit++)
      if (this.provisional[slot]?.endsWith(bit, ack)) this.clearBits(slot, bit, bit + 1);
  }
  /** Some peer acks will never come. */
  keepProvisional(): void {
    for (const bits of this.provisional) bits.forget();
  }

  /** `to` := `from`. */
  copySlot(from: number, to: number): void {
    const source = this.slotBits[from];
    this.provisional[to]?.forget();
    if (source !== undefined && from !== to) this.slotBits[to]?.copy(source);
    this.partial[to] = this.isPartial(from);
    this.replaced[to] = this.isReplaced(from);
  }
  /** `to` gets the bits of `from` as well. */
  mergeSlot(from: number, to: number): void {
    this.mergeBits(from, to);
    this.partial[to] = this.isPartial(from);
  }
  private mergeBits(from: number, to: number): number {
    const source = this.slotBits[from];
    this.provisional[to]?.forget();
    return source === undefined || from === to ? 0 : (this.slotBits[to]?.merge(source) ?? 0);
  }
  /** Adds the bits of slot `from` to every slot but the `spared` ones. Returns how many bits are newly set. */
  spreadSlot(from: number, spared: readonly number[] = []): number {
    let changed = 0;
    for (let slot = 0; slot < this.slots; slot++)
      if (!spared.includes(slot)) changed += this.mergeBits(from, slot);
    return changed;
  }

  /** First set bit at or after `from`, -1 if there is none. */
  findNext(slot: number, from: number): number {
    return this.slotBits[slot]?.findSet(from, this.bits) ?? -1;
  }
  /** First clear bit at or after `from`; the number of bits if there is none. */
  findNextClear(slot: number, from: number): number {
    return this.slotBits[slot]?.findClear(from) ?? this.bits;
  }

  /** The runs of set bits within `first`..`end`-1. */
  *runs(slot: number, first = 0, end = this.bits): Generator<BitRange> {
    for (let from = this.findNext(slot, first); from >= 0 && from < end;) {
      const run = { from, end: Math.min(end, this.findNextClear(slot, from)) };
      yield run;
      from = this.findNext(slot, run.end);
    }
  }

  /** The little endian 32-bit word `index` of one slot, as on the wire. Beyond the device: 0. */
  slotWord(slot: number, index: number): number {
    return this.slotBits[slot]?.word(index) ?? 0;
  }
  /** ORs a word received from a peer. Bits beyond the device are dropped. */
  orSlotWord(slot: number, index: number, value: number): void {
    if (value !== 0) this.provisional[slot]?.forget(index * 32, index * 32 + 32);
    this.slotBits[slot]?.orWord(index, value);
  }

  /** Carries the bits of a bitmap of another size over (resize); bits of new blocks are `newBits`. */
  adoptFrom(other: DeviceBitmap, newBits: boolean): void {
    this.grownFrom = Math.min(other.grownFrom, newBits && other.sectors > 0 ? other.sectors : Infinity);
    for (const [slot, old] of other.slotBits.slice(0, this.slots).entries()) {
      this.slotBits[slot]?.merge(old);
      this.partial[slot] = other.isPartial(slot);
      this.replaced[slot] = other.isReplaced(slot);
      // The former last block may have been a partial one.
      if (newBits && this.sectors > other.sectors)
        this.setRange(slot, other.sectors, this.sectors - other.sectors);
    }
    if (other.inFlight !== undefined) this.inFlight?.merge(other.inFlight, this.bits);
    if (this.pages > 0 && this.sectors <= other.sectors) this.keepCutOffBits(other);
    this.dirty.markEverything();
  }
  private keepCutOffBits(larger: DeviceBitmap): void {
    const page = this.pages - 1;
    const words = new Uint32Array(PAGE_WORDS);
    larger.putPage(page, words);
    const stored = bitmapBits(this.sectors, this.bytesPerBit);
    this.cutOff = words.map((word, at) => {
      const inside = stored - Math.floor((page * PAGE_WORDS + at) / this.slots) * 32;
      return inside >= 32 ? 0 : word & (-1 << Math.max(inside, 0));
    });
  }

  // --- for the next daemon (shared-bitmap.ts)

  /** Sets whether the shared memory covers all that the bitmap and the activity log on disk record. */
  setComplete(isComplete: boolean): void {
    this.shared?.setComplete(isComplete);
  }
  writeBegins(sector: number, sectors: number): void {
    this.inFlight?.add(this.bitOfSector(sector), this.endBit(sector, sectors));
  }
  /** The writes to this activity log extent have ended, and have set their bits in the slots. */
  writesEnded(extent: number): void {
    this.inFlight?.clearExtent(extent);
  }

  // --- dirty pages

  /** The pages that hold bits of sectors `from`..`end`-1, the last one included. */
  pagesOf(from: number, end: number): { readonly first: number; readonly last: number } {
    const sectorsPerBit = this.bytesPerBit / 512;
    const first = bitmapWordIndex(Math.floor(from / sectorsPerBit), 0, this.slots);
    const last = bitmapWordIndex(Math.floor((end - 1) / sectorsPerBit), this.slots - 1, this.slots);
    return { first: Math.floor(first / PAGE_WORDS), last: Math.floor(last / PAGE_WORDS) };
  }
  /** Copies the page's present bytes, and marks it clean. */
  takePage(page: number, into: Uint8Array): void {
    this.putPage(page, new Uint32Array(into.buffer, into.byteOffset, PAGE_WORDS).fill(0));
    this.dirty.clean(page);
  }
  private putPage(page: number, words: Uint32Array): void {
    for (const bits of this.slotBits) bits.putIntoPage(page, words);
    if (page !== this.pages - 1) return;
    words.set(this.surplus, PAGE_WORDS - this.surplus.length);
    this.cutOff?.forEach((word, at) => (words[at] = (words[at] ?? 0) | word));
  }
}
