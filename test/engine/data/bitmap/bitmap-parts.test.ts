import * as fc from 'fast-check';
import { BITMAP_PAGE_BYTES, DeviceBitmap } from '../../../../src/engine/bitmap/device-bitmap';
import { bitmapBytePosition } from '../../../../src/metadata/bitmap-geometry';

/** Two and a half parts of 32768 blocks. */
const BITS = 81_937;
const SLOTS = 3;
type Model = Uint8Array[];

/** Ranges begin and end near the borders of parts, where they would go wrong. */
const place = fc.oneof(
  fc.constantFrom(0, 32768, 65536, BITS),
  fc.nat(BITS),
  fc.integer({ min: 32700, max: 32840 }),
);
const slot = fc.nat(SLOTS - 1);
const operation = fc.record({
  kind: fc.constantFrom('set', 'set', 'clear', 'clear', 'copy', 'merge', 'spread', 'word', 'resize'),
  slot,
  other: slot,
  one: place,
  two: place,
});
type Operation = typeof operation extends fc.Arbitrary<infer T> ? T : never;

function apply(
  bitmap: DeviceBitmap,
  model: Model,
  { kind, slot, other, one, two }: Operation,
  bytesPerBit: number,
): DeviceBitmap {
  const [from, end] = [Math.min(one, two), Math.max(one, two)];
  const [to = new Uint8Array(), source = new Uint8Array()] = [model[slot], model[other]];
  const merge = (into: Uint8Array): void => {
    for (let bit = 0; bit < BITS; bit++) if (source[bit] === 1) into[bit] = 1;
  };
  if (kind === 'set') {
    const before = bitmap.count(slot);
    const news = bitmap.setBits(slot, from, end);
    expect(news).toBe(bitmap.count(slot) - before);
    to.fill(1, from, end);
  } else if (kind === 'clear') {
    bitmap.clearBits(slot, from, end, other === slot ? -1 : other);
    for (let bit = from; bit < end; bit++) if (other === slot || source[bit] === 0) to[bit] = 0;
  } else if (kind === 'copy') {
    bitmap.copySlot(other, slot);
    if (other !== slot) to.set(source);
  } else if (kind === 'merge') {
    bitmap.mergeSlot(other, slot);
    merge(to);
  } else if (kind === 'spread') {
    bitmap.spreadSlot(other);
    model.forEach(merge);
  } else if (kind === 'word') {
    const word = Math.floor(from / 32);
    bitmap.orSlotWord(slot, word, 0x80000001);
    for (const bit of [word * 32, word * 32 + 31]) if (bit < BITS) to[bit] = 1;
  } else {
    const same = new DeviceBitmap(BITS * 8, SLOTS, bytesPerBit);
    same.adoptFrom(bitmap, false);
    return same;
  }
  return bitmap;
}

/** As on disk, bit by bit; `blocks` share one there. */
function imageOf(model: Model, pages: number, blocks: number): Uint8Array {
  const image = new Uint8Array(pages * BITMAP_PAGE_BYTES);
  model.forEach((bits, slot) =>
    bits.forEach((on, bit) => {
      const { byte, mask } = bitmapBytePosition(Math.floor(bit / blocks), slot, SLOTS);
      if (on) image[byte] = (image[byte] ?? 0) | mask;
    }),
  );
  return image;
}
/** What is known after reading it: a block is marked if one is that it shares a bit with. */
const read = (model: Model, blocks: number): Model =>
  model.map((bits) => {
    const known = Uint8Array.from(bits);
    for (let bit = known.indexOf(1); bit >= 0; bit = known.indexOf(1, bit - (bit % blocks) + blocks))
      known.fill(1, bit - (bit % blocks), bit - (bit % blocks) + blocks);
    return known;
  });
function writeDirtyPages(bitmap: DeviceBitmap, disk: Uint8Array): void {
  for (let page = bitmap.dirty.next(0); page >= 0; page = bitmap.dirty.next(page))
    bitmap.takePage(page, disk.subarray(page * BITMAP_PAGE_BYTES, (page + 1) * BITMAP_PAGE_BYTES));
  expect(bitmap.dirty.count).toBe(0);
}
function expectSame(bitmap: DeviceBitmap, model: Model): void {
  model.forEach((bits, slot) => {
    expect(bitmap.count(slot)).toBe(bits.reduce((sum, on) => sum + on, 0));
    const [borders, found]: [number[], number[]] = [[], []];
    for (let bit = bits.indexOf(1); bit >= 0; bit = bits.indexOf(1, bit)) {
      borders.push(bit);
      bit = bits.indexOf(0, bit) < 0 ? BITS : bits.indexOf(0, bit);
      borders.push(bit);
    }
    for (let bit = bitmap.findNext(slot, 0); bit >= 0; bit = bitmap.findNext(slot, bit)) {
      found.push(bit);
      bit = bitmap.findNextClear(slot, bit);
      found.push(bit);
    }
    expect(found).toEqual(borders);
  });
}

test.each([1, 2, 32, 256])(
  'whatever happens to a bitmap, its dirty pages bring the disk up to date, and reading that gives the bitmap: %i blocks a bit',
  async (blocks) => {
    const bytesPerBit = blocks * 4096;
    await fc.assert(
      fc.property(fc.array(operation, { minLength: 1, maxLength: 12 }), (operations) => {
        const model = Array.from({ length: SLOTS }, () => new Uint8Array(BITS));
        let bitmap = new DeviceBitmap(BITS * 8, SLOTS, bytesPerBit);
        const disk = new Uint8Array(bitmap.pages * BITMAP_PAGE_BYTES);
        operations.forEach((step, i) => {
          bitmap = apply(bitmap, model, step, bytesPerBit);
          if (i % 4 === 3) writeDirtyPages(bitmap, disk);
        });
        writeDirtyPages(bitmap, disk);
        expectSame(bitmap, model);
        expect(Buffer.compare(disk, imageOf(model, bitmap.pages, blocks))).toBe(0);
        const again = new DeviceBitmap(BITS * 8, SLOTS, bytesPerBit);
        again.loadPages(0, disk);
        again.loaded();
        expectSame(again, read(model, blocks));
        expect(again.dirty.count).toBe(0);
      }),
      { numRuns: blocks === 1 ? 12 : 3 },
    );
  },
);

test('a device of 16 TiB costs what is marked in it', () => {
  const held = process.memoryUsage().arrayBuffers;
  const bitmap = new DeviceBitmap(2 ** 35, 1, 4096);
  bitmap.setAll(0);
  bitmap.clearBits(0, 1, bitmap.bits - 1);
  expect([bitmap.count(0), bitmap.findNext(0, 1), bitmap.findNextClear(0, 0)]).toEqual([2, 2 ** 32 - 1, 1]);
  expect(process.memoryUsage().arrayBuffers - held).toBeLessThan(4 << 20);
});
