/** One bitmap slot, filled from the runs of a dump that has another block size. A block is out of sync if any part of it was. */
export class ScaledSlot {
  /** In bits of the source. */
  private position = 0;

  /** `scale`: bits of `words` for one bit of the source, a power of two. Bits past the end of the device stay clear. */
  constructor(
    readonly words: Uint32Array,
    private readonly sourceBits: number,
    private readonly bits: number,
    private readonly scale: number,
  ) {}

  /** The next `count` times 64 bits of the source. */
  run(count: number, high: number, low: number): void {
    const from = this.position;
    const end = Math.min(from + count * 64, this.sourceBits);
    this.position = end;
    if ((high & low) === -1) return this.set(from, end);
    if ((high | low) === 0) return;
    for (let bit = from; bit < end; bit++)
      if (((bit % 64 < 32 ? low : high) >>> (bit % 32)) & 1) this.set(bit, bit + 1);
  }

  private set(sourceFrom: number, sourceEnd: number): void {
    if (sourceFrom === sourceEnd) return;
    const end = Math.min(Math.ceil(sourceEnd * this.scale), this.bits);
    for (let bit = Math.floor(sourceFrom * this.scale); bit < end;) {
      const [word, shift] = [Math.floor(bit / 32), bit % 32];
      const count = Math.min(32 - shift, end - bit);
      this.words[word] = (this.words[word] ?? 0) | ((-1 >>> (32 - count)) << shift);
      bit += count;
    }
  }
}
