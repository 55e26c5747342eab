/**
 * XXH64 with seed 0. The 64-bit numbers are kept in two halves: as BigInt they take many times as long.
 */
class Word {
  constructor(
    public hi = 0,
    public lo = 0,
  ) {}

  copy(): Word {
    return new Word(this.hi, this.lo);
  }
  add(hi: number, lo: number): this {
    const sum = (this.lo >>> 0) + (lo >>> 0);
    this.lo = sum | 0;
    this.hi = (this.hi + hi + (sum > 0xffffffff ? 1 : 0)) | 0;
    return this;
  }
  xor(hi: number, lo: number): this {
    this.hi ^= hi;
    this.lo ^= lo;
    return this;
  }
  times(factor: Word): this {
    const { hi, lo } = this;
    const low = lo & 0xffff;
    const high = lo >>> 16;
    const factorLow = factor.lo & 0xffff;
    const factorHigh = factor.lo >>> 16;
    // None of these sums is above 32 bits.
    const first = high * factorLow + ((low * factorLow) >>> 16);
    const second = low * factorHigh + (first & 0xffff);
    const carry = high * factorHigh + (first >>> 16) + (second >>> 16);
    this.lo = Math.imul(lo, factor.lo);
    this.hi = (carry + Math.imul(hi, factor.lo) + Math.imul(lo, factor.hi)) | 0;
    return this;
  }
  /** By 1 to 31 bits to the left. */
  rotate(bits: number): this {
    const { hi, lo } = this;
    this.hi = (hi << bits) | (lo >>> (32 - bits));
    this.lo = (lo << bits) | (hi >>> (32 - bits));
    return this;
  }
  /** XORs it with itself, moved by 1 to 32 bits to the right. */
  fold(bits: number): this {
    const { hi, lo } = this;
    return bits >= 32
      ? this.xor(0, hi >>> (bits - 32))
      : this.xor(hi >>> bits, (lo >>> bits) | (hi << (32 - bits)));
  }
  /** Takes eight bytes in. */
  mix(hi: number, lo: number): this {
    const input = new Word(hi, lo).times(P2);
    return this.add(input.hi, input.lo).rotate(31).times(P1);
  }
}

const P1 = new Word(0x9e3779b1, 0x85ebca87);
const P2 = new Word(0xc2b2ae3d, 0x27d4eb4f);
const P3 = new Word(0x165667b1, 0x9e3779f9);
const P4 = new Word(0x85ebca77, 0xc2b2ae63);
const P5 = new Word(0x27d4eb2f, 0x165667c5);

const STRIPE = 32;

/** What the whole stripes of 32 bytes give. */
function ofStripes(view: DataView, end: number): Word {
  const lanes = [P1.copy().add(P2.hi, P2.lo), P2.copy(), new Word(), new Word(~P1.hi, ~P1.lo).add(0, 1)];
  for (let at = 0; at < end; at += STRIPE)
    for (const [index, lane] of lanes.entries())
      lane.mix(view.getInt32(at + 8 * index + 4, true), view.getInt32(at + 8 * index, true));
  const result = new Word();
  for (const [index, lane] of lanes.entries()) {
    const { hi, lo } = lane.copy().rotate([1, 7, 12, 18][index] ?? 0);
    result.add(hi, lo);
  }
  for (const lane of lanes) {
    const { hi, lo } = new Word().mix(lane.hi, lane.lo);
    result.xor(hi, lo).times(P1).add(P4.hi, P4.lo);
  }
  return result;
}

/** Its eight bytes, the lowest first. */
export function xxhash64(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  let at = length - (length % STRIPE);
  const hash = (at === 0 ? P5.copy() : ofStripes(view, at)).add(Math.floor(length / 2 ** 32), length | 0);
  for (; at + 8 <= length; at += 8) {
    const { hi, lo } = new Word().mix(view.getInt32(at + 4, true), view.getInt32(at, true));
    hash.xor(hi, lo).rotate(27).times(P1).add(P4.hi, P4.lo);
  }
  for (; at + 4 <= length; at += 4) {
    const { hi, lo } = new Word(0, view.getInt32(at, true)).times(P1);
    hash.xor(hi, lo).rotate(23).times(P2).add(P3.hi, P3.lo);
  }
  for (; at < length; at++) {
    const { hi, lo } = new Word(0, view.getUint8(at)).times(P5);
    hash.xor(hi, lo).rotate(11).times(P1);
  }
  hash.fold(33).times(P2).fold(29).times(P3).fold(32);
  const result = new DataView(new ArrayBuffer(8));
  result.setInt32(0, hash.lo, true);
  result.setInt32(4, hash.hi, true);
  return new Uint8Array(result.buffer);
}
