/**
 * A bitmap in memory that survives a crash of the daemon. The next daemon resyncs what it finds there, not the whole
 * activity log. Besides the slots it has one more, the last, for the blocks of writes in flight.
 *
 * In 32-bit words: a header; a directory with an entry for each part of each slot; the words of the mixed parts. An entry
 * changes after the words that it names are written, so the memory is valid at whichever instruction the daemon dies.
 */
import { PART_BITS, PART_WORDS, PartMemory } from './slot-bits';

const Header = { FORMAT: 0, SLOTS: 1, PARTS: 2, WORDS: 3 } as const;
/** While the header says so, the memory has every out-of-sync bit and every write in flight. */
const FORMAT = 1;
/** Any other entry is the place of the part's words, in units of PART_WORDS. */
const [ALL_CLEAR, ALL_SET] = [0, 0xffffffff];

/** Allocates this many zeroed words of shared memory; undefined if there is none. */
export type Share = (words: number) => Uint32Array | undefined;

export class SharedParts extends PartMemory {
  static create(share: Share, slots: number, bits: number): SharedParts | undefined {
    const parts = Math.ceil(bits / PART_BITS);
    const first = Math.ceil((Header.WORDS + slots * parts) / PART_WORDS);
    const words = parts === 0 ? undefined : share((first + slots * parts) * PART_WORDS);
    words?.set([0, slots, parts]);
    return words && new SharedParts(words, parts, first);
  }
  private constructor(
    private readonly words: Uint32Array,
    private readonly parts: number,
    /** The first place for a part's words that is not taken yet. */
    private next: number,
  ) {
    super();
  }

  protected override allocate(): Uint32Array {
    const at = this.next++ * PART_WORDS;
    return this.words.subarray(at, at + PART_WORDS);
  }
  override place(slot: number, part: number, content: Uint32Array | 'clear' | 'set'): void {
    const { words } = this;
    const at = Header.WORDS + slot * this.parts + part;
    if (typeof content === 'string') words[at] = content === 'set' ? ALL_SET : ALL_CLEAR;
    else words[at] = (content.byteOffset - words.byteOffset) / (4 * PART_WORDS);
  }
  /** Whether the next daemon may rely on it. */
  setComplete(isComplete: boolean): void {
    this.words[Header.FORMAT] = isComplete ? FORMAT : 0;
  }
}

interface BitTarget {
  readonly bits: number;
  readonly slots: number;
  setBits(slot: number, from: number, end: number): unknown;
  orSlotWord(slot: number, index: number, value: number): void;
}

/** The shared bitmap that a crashed daemon has left. */
export class FormerBitmap {
  /** Undefined unless the bitmap is complete. It is valid only once, since it does not record what the daemon that takes it writes. */
  static take(words: Uint32Array): FormerBitmap | undefined {
    if (words[Header.FORMAT] !== FORMAT) return undefined;
    words[Header.FORMAT] = 0;
    return new FormerBitmap(words);
  }
  private constructor(private readonly words: Uint32Array) {}

  /** Its slots go into the same slots of `target`, and the writes in flight into all. False: it has another number of slots. */
  addTo(target: BitTarget): boolean {
    const inFlight = target.slots;
    if (this.words[Header.SLOTS] !== inFlight + 1) return false;
    for (let slot = 0; slot < target.slots; slot++)
      for (const from of [slot, inFlight]) this.addSlot(from, target, slot);
    return true;
  }
  private addSlot(from: number, target: BitTarget, slot: number): void {
    const { words } = this;
    const parts = words[Header.PARTS] ?? 0;
    for (let part = 0; part < parts && part * PART_BITS < target.bits; part++) {
      const entry = words[Header.WORDS + from * parts + part] ?? ALL_CLEAR;
      if (entry === ALL_SET)
        target.setBits(slot, part * PART_BITS, Math.min(target.bits, (part + 1) * PART_BITS));
      else if (entry !== ALL_CLEAR)
        for (let word = 0; word < PART_WORDS; word++)
          target.orSlotWord(slot, part * PART_WORDS + word, words[entry * PART_WORDS + word] ?? 0);
    }
  }
}
