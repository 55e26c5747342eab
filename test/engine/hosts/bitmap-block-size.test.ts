/** Bitmaps on disk whose bits stand for more than 4 KiB (create-md --bitmap-block-size). */
import { World } from '../../../src/simulation/world/world';
import { TestHost } from './two-hosts';

const block = (value: number): Uint8Array => new Uint8Array(4096).fill(value);

test.each([
  [65536, 65536],
  [4096, 65536],
  [1048576, 16384],
])(
  'what was written without the peer comes over when both were killed: %i and %i bytes a bit',
  (ours, theirs) => {
    const world = new World(1);
    const a = new TestHost(world, 0, { bitmapBlockSize: ours });
    const b = new TestHost(world, 1, { bitmapBlockSize: theirs });
    const up = (): void => {
      for (const host of [a, b]) host.start();
      a.up([b]);
      b.up([a]);
    };
    const areInSync = (): boolean => a.inSyncWith(b) && b.inSyncWith(a);
    up();
    world.run(15_000);
    a.primary(true);
    expect(world.runUntil(areInSync, 120_000)).toBe(true);

    b.machine.stop('process-killed');
    const places = [3, 1000, 1001, 2047, 4095];
    const opener = a.open(true);
    for (const place of places) expect(a.write(opener, place * 4096, block(place % 251))).toBe(0);
    a.machine.stop('process-killed');
    up();
    expect(world.runUntil(areInSync, 120_000)).toBe(true);
    for (const host of [a, b])
      for (const place of places)
        expect([host.name, place, host.contents()[place * 4096]]).toEqual([host.name, place, place % 251]);
  },
);
