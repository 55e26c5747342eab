import { DeviceBitmap } from '../../../src/engine/bitmap/device-bitmap';
import { FormerBitmap } from '../../../src/engine/bitmap/shared-bitmap';
import { RandomStream } from '../../../src/simulation/world/random-stream';

const EXTENT = 1024;

test.each([1, 2, 3])('the next daemon finds just the blocks written to busy extents (seed %i)', (seed) => {
  const random = RandomStream.fromSeed(seed);
  let shared = new Uint32Array(0);
  const newBitmap = (): DeviceBitmap =>
    new DeviceBitmap(
      8 * (60_000 + random.below(50_000)),
      1,
      4096,
      (words) => (shared = new Uint32Array(words)),
    );
  let bitmap = newBitmap();
  let written: number[] = [];
  for (let step = 0; step < 300; step++) {
    if (written.length === 0 || random.chance(0.3)) {
      const from = random.chance(0.2) ? 32 * EXTENT - 2 : random.below(bitmap.bits);
      const length = Math.min(bitmap.bits - from, random.pick([1, 5, 256, 1500]));
      bitmap.writeBegins(8 * from + 1, 8 * length - 2);
      written.push(...Array.from({ length }, (_, index) => from + index));
    } else if (random.chance(0.9)) {
      const extent = Math.floor(random.pick(written) / EXTENT);
      bitmap.writesEnded(extent);
      written = written.filter((block) => Math.floor(block / EXTENT) !== extent);
    } else {
      const resized = newBitmap();
      resized.adoptFrom(bitmap, false);
      bitmap = resized;
      written = written.filter((block) => block < resized.bits);
    }
    const found = new DeviceBitmap(bitmap.sectors, 1, 4096);
    bitmap.setComplete(true);
    FormerBitmap.take(shared)?.addTo(found);
    expect(found.count(0)).toBe(new Set(written).size);
    for (const block of written) found.setBits(0, block, block + 1);
    expect(found.count(0)).toBe(new Set(written).size);
  }
});
