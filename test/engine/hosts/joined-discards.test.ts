/** Zeros of a thin resync are discarded together with their neighbours, and nobody waits long for that. */
import { DiskState } from '../../../src/contract/states';
import { twoInSync } from './two-hosts';

const KIB = 1024;
const MIB = 1024 * KIB;

/** Bravo, whose disk is full of ones and has chunks of that size, begins to get alpha's zeros. */
function thinResync({ chunk = 4 * KIB, rate = 100_000, primary = false, dataAt = -1, seed = 1 }) {
  const { world, a, b } = twoInSync(seed);
  const opener = a.open(true);
  if (dataAt >= 0) a.write(opener, dataAt, new Uint8Array(4 * KIB).fill(7));
  a.machine.input(() => opener.close());
  world.run(1000);
  if (!primary) a.secondary();
  const disk = b.engine.minors.get(0)?.backing?.dataDisk.port;
  if (disk === undefined) throw new Error('no disk');
  b.machine.input(() =>
    disk.write(0, new Uint8Array(16 * MIB).fill(1), true, { onDiskDone: () => undefined }),
  );
  world.run(1000);
  Object.assign(disk, { discardZeroes: false, discardGranularity: chunk });
  const { calls } = jest.spyOn(disk, 'discard').mock;
  const setDefaults = false;
  b.must({ command: 'disk-options', minor: 0, options: { 'rs-discard-granularity': 64 * KIB }, setDefaults });
  const options = { 'c-max-rate': rate, 'c-min-rate': 0 };
  b.must({ command: 'peer-device-options', resource: 'r0', volume: 0, peerNodeId: 0, options, setDefaults });
  b.must({ command: 'invalidate', minor: 0, resetBitmap: true });
  /** From and to, in KiB. */
  const discarded = (): number[][] => calls.map(([at, length]) => [at / KIB, (at + length) / KIB]);
  const endsEqual = (): boolean =>
    world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 120_000) &&
    Buffer.from(a.contents()).equals(b.contents());
  return { world, a, b, discarded, endsEqual };
}

test.each([1, 2, 3])('one discard for all zeros between data (seed %i)', (seed) => {
  const { discarded, endsEqual } = thinResync({ dataAt: 5 * MIB, seed });
  expect(endsEqual()).toBe(true);
  expect(discarded()).toEqual([
    [0, 5120],
    [5184, 16_384],
  ]);
});

test.each([false, true])('chunks larger than a request are given back (with a Primary: %s)', (primary) => {
  const { discarded, endsEqual } = thinResync({ chunk: 4 * MIB, rate: 10_000, primary });
  expect(endsEqual()).toBe(true);
  expect(discarded().reduce((sum, [from = 0, to = 0]) => sum + to - from, 0)).toBe(16_384);
});

test('a write does not wait until a slow resync has gathered all zeros', () => {
  const { world, a, endsEqual } = thinResync({ rate: 1000, primary: true });
  const opener = a.open(true);
  world.run(1000);
  const began = world.now();
  expect(a.write(opener, 512 * KIB, new Uint8Array(MIB).fill(9))).toBe(0);
  expect(world.now() - began).toBeLessThan(200);
  expect(endsEqual()).toBe(true);
});

test.each(['connection', 'disk', 'power'])('zeros that wait when the %s goes are not lost', (what) => {
  const { world, a, b, discarded, endsEqual } = thinResync({ rate: 1000 });
  world.run(3000);
  expect([b.disk, discarded()]).toEqual([DiskState.Inconsistent, []]);
  if (what === 'connection') {
    b.must({ command: 'disconnect', resource: 'r0', peerNodeId: 0, force: true });
    b.connect(a);
  } else if (what === 'disk') {
    b.must({ command: 'detach', minor: 0, force: true, diskless: false });
    world.run(200);
    b.reattach();
  } else {
    b.machine.stop('power-lost');
    b.start();
    b.up([a]);
  }
  expect(endsEqual()).toBe(true);
});
