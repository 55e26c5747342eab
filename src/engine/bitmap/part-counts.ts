/** How many bits are set in each part of a slot of a bitmap, and in groups of parts: a search steps over whole groups. */

/** In 16 TiB there are 512 groups of blocks of 4 KiB. */
const GROUP = 256;

export class PartCounts {
  /** The bits set in all parts. */
  total = 0;
  readonly parts = Math.ceil(this.bits / this.partBits);
  private readonly counts = new Uint16Array(this.parts);
  private readonly groups = new Uint32Array(Math.ceil(this.parts / GROUP));
  constructor(
    private readonly bits: number,
    private readonly partBits: number,
  ) {}

  /** Bits of a part; the last one may be smaller. */
  sizeOf(part: number): number {
    return Math.min(this.partBits, this.bits - part * this.partBits);
  }
  of(part: number): number {
    return this.counts[part] ?? 0;
  }
  add(part: number, change: number): void {
    const group = Math.floor(part / GROUP);
    this.counts[part] = this.of(part) + change;
    this.groups[group] = (this.groups[group] ?? 0) + change;
    this.total += change;
  }

  /** The first part from `part` on in which a bit is set; the number of parts if there is none. */
  nextWithBits(part: number): number {
    let at = part;
    while (at < this.parts && this.of(at) === 0)
      at = this.groups[Math.floor(at / GROUP)] === 0 ? nextGroup(at) : at + 1;
    return Math.min(at, this.parts);
  }
  /** The first part from `part` on in which a bit is clear. */
  nextUnfilled(part: number): number {
    let at = part;
    while (at < this.parts && this.of(at) === this.sizeOf(at))
      at = this.groups[Math.floor(at / GROUP)] === GROUP * this.partBits ? nextGroup(at) : at + 1;
    return Math.min(at, this.parts);
  }
}

const nextGroup = (part: number): number => (Math.floor(part / GROUP) + 1) * GROUP;
