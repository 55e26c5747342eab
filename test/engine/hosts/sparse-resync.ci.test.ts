/** The first sync of a large, mostly empty disk takes the time of its data, and the target stays as sparse as the source. */
import { UUID_FLAG } from '../../../src/wire/uuids110';
import { World } from '../../../src/simulation/world/world';
import { allInSync, startAll, TestHost } from './two-hosts';

const DISK = '/dev/sda';
const [MIB, GIB] = [1024 ** 2, 1024 ** 3];
const block = (fill: number): Uint8Array => new Uint8Array(4096).fill(fill);

function hosts(seed: number, size: number, names = ['alpha', 'bravo'], net: object = {}) {
  const world = new World(seed);
  const all = names.map((name, id) => new TestHost(world, id, { name, sectors: size / 512 }));
  const [a, b] = all as [TestHost, TestHost];
  const places = [0, 5 * MIB, size / 2 - 4096, size - 4096];
  for (const at of places) a.machine.medium(DISK).writeNow(at, block(1));
  startAll(all, net);
  const inSync = (): boolean => allInSync(all);
  const dataOf = ({ machine }: TestHost): string[] =>
    machine
      .medium(DISK)
      .visible.writtenPages()
      .filter((at) => at < size)
      .sort((x, y) => x - y)
      .map((at) => `${at}: ${machine.medium(DISK).readNow(at, 512)[0]}`);
  return { world, all, a, b, inSync, dataOf };
}

test.each([
  { with: 'default options', net: {}, granularity: 0 },
  { with: 'csums-alg', net: { 'csums-alg': 'crc32c' }, granularity: 0 },
  { with: 'rs-discard-granularity', net: {}, granularity: 65536 },
])('4 GiB with four blocks of data are synced within seconds with $with', ({ net, granularity }) => {
  const { world, a, b, inSync, dataOf } = hosts(1, 4 * GIB, undefined, net);
  b.must({
    command: 'disk-options',
    minor: 0,
    options: { 'rs-discard-granularity': granularity },
    setDefaults: false,
  });
  a.primary(true);
  expect(world.runUntil(inSync, 5000)).toBe(true);
  expect(dataOf(b)).toEqual(dataOf(a));
  expect([...a.peerFaults, ...b.peerFaults]).toEqual([]);
});

test('old data of the target are erased where the source has a hole', () => {
  const { world, a, b, inSync, dataOf } = hosts(2, 4 * GIB);
  for (const at of [8192, 3 * GIB + 4096, 3.5 * GIB]) b.machine.medium(DISK).writeNow(at, block(9));
  a.primary(true);
  expect(world.runUntil(inSync, 5000)).toBe(true);
  const written = (host: TestHost): string[] => dataOf(host).filter((page) => !page.endsWith(': 0'));
  expect(written(b)).toEqual(written(a));
});

test.each([1, 2, 3])('writes into a hole while two targets step over it reach both (seed %i)', (seed) => {
  const { world, all, a, inSync, dataOf } = hosts(seed, 4 * GIB, ['alpha', 'bravo', 'charlie']);
  a.primary(true);
  const file = a.open(true);
  let writes = 0;
  for (; !inSync() && writes < 2000; writes++) {
    const at = ((writes * 2654435761) % (1024 * 1024)) * 4096;
    expect(a.write(file, at, block(2 + (writes % 200)))).toBe(0);
    world.run(writes % 20);
  }
  expect(writes).toBeGreaterThan(5);
  expect(world.runUntil(inSync, 600_000)).toBe(true);
  const written = (host: TestHost): string[] => dataOf(host).filter((page) => !page.endsWith(': 0'));
  for (const host of all) expect([written(host), host.peerFaults]).toEqual([written(a), []]);
});

test('a source that is not udrbd is asked for no more than 1 MiB at a time', () => {
  const { world, a, b } = hosts(3, 4 * GIB);
  a.primary(true);
  const source = b.engine.minors.get(0)?.peerDeviceOf(0);
  expect(world.runUntil(() => source?.io.resync !== undefined, 10_000, 0.1)).toBe(true);
  if (source?.uuids) source.uuids = { ...source.uuids, flags: source.uuids.flags & ~UUID_FLAG.FROM_UDRBD };
  world.run(2000);
  // At c-max-rate.
  expect(b.engine.minors.get(0)?.backing?.bitmap.count(source?.bitmapSlot ?? -1)).toBeGreaterThan(
    (3.5 * GIB) / 4096,
  );
});
