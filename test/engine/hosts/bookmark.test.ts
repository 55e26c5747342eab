/** DRBD's changed-block tracking: what `drbdmeta cbt-dump` finds in a snapshot of a simulated host's disk. */
import fs from 'node:fs';
import { ErrorCode } from '../../../src/contract/codes';
import { trackedSlot } from '../../../src/metadata/bookmark';
import { decodeSuperblock09 } from '../../../src/metadata/superblock-09';
import { Feature } from '../../../src/metadata/superblock-flags';
import { runHere, ScratchHost } from '../../drbdmeta/scratch-host';
import { DATA_SECTORS, DISK, startAll, TestHost, twoInSync, waitInSync } from './two-hosts';
import { World } from '../../../src/simulation/world/world';

const scratch = new ScratchHost();
afterAll(() => scratch.remove());

const [BLOCK, minor, ID] = [4096, 0, '00000000000000A1'];
const image = (host: TestHost): Uint8Array => {
  const medium = host.machine.medium(DISK);
  return medium.readNow(0, medium.size);
};
const storedSuperblock = (host: TestHost) => decodeSuperblock09(image(host).subarray(-4096));

function write(host: TestHost, ...blocks: readonly number[]): void {
  const opener = host.open(true);
  for (const block of blocks)
    expect(host.write(opener, block * BLOCK, new Uint8Array(BLOCK).fill(7))).toBe(0);
  host.machine.input(() => opener.close());
}

interface Extent {
  readonly start: number;
  readonly length: number;
  readonly dirty: boolean;
  readonly zero: boolean;
}
/** The blocks whose extents have that property; or the exit status. */
async function blocksIn(
  snapshot: Uint8Array,
  has = (extent: Extent) => extent.dirty,
): Promise<number[] | number> {
  fs.writeFileSync(scratch.file('snapshot'), snapshot);
  const { status, stdout } = await runHere(scratch, [
    '--force',
    '-',
    'v09',
    'snapshot',
    'internal',
    'cbt-dump',
  ]);
  if (status !== 0) return status;
  const extents: Extent[] = JSON.parse(stdout).extents;
  return extents
    .filter(has)
    .flatMap(({ start, length }) => Array.from({ length: length / BLOCK }, (_, at) => start / BLOCK + at));
}

/** As LINSTOR takes it, with I/O suspended on all `hosts`. A new interval begins on `host`. */
function snapshot(host: TestHost, hosts: readonly TestHost[]): Uint8Array {
  for (const each of hosts) each.must({ command: 'suspend-io', minor });
  host.must({ command: 'cbt-flush', minor });
  const taken = image(host);
  host.must({ command: 'cbt-start', minor, id: ID });
  for (const each of hosts) each.must({ command: 'resume-io', minor });
  return taken;
}

test.each(['a', 'b'] as const)(
  'each snapshot on %s has the blocks that were written since the one before',
  async (name) => {
    const { world, ...hosts } = twoInSync();
    const [host, all] = [hosts[name], [hosts.a, hosts.b]];
    write(hosts.a, 1);
    world.run(2000);
    expect(await blocksIn(snapshot(host, all))).toBe(50);
    write(hosts.a, 5, 6, 4000);
    world.run(2000);
    expect(await blocksIn(snapshot(host, all))).toEqual([5, 6, 4000]);
    write(hosts.a, 9);
    expect(await blocksIn(snapshot(host, all))).toEqual([9]);
    expect(host.request({ command: 'cbt-status', minor }).bookmark).toMatchObject({ id: ID, isValid: true });
    expect(storedSuperblock(host).features).toBe(Feature.BOOKMARK);
  },
);

test('a snapshot without cbt-flush is refused', async () => {
  const { a, b } = twoInSync();
  snapshot(a, [a, b]);
  write(a, 3);
  expect(await blocksIn(image(a))).toBe(50);
});

test('a write that arrives after cbt-flush takes the flag back, and no interval begins', async () => {
  const { a, b } = twoInSync();
  snapshot(b, [a, b]);
  b.must({ command: 'suspend-io', minor });
  b.must({ command: 'cbt-flush', minor });
  write(a, 3);
  expect(await blocksIn(image(b))).toBe(50);
  expect(b.request({ command: 'cbt-start', minor, id: ID }).code).toBe(ErrorCode.InvalidRequest);
});

test('a block whose peer ack is still due is not called zero', async () => {
  const world = new World(1);
  const [a, b] = [new TestHost(world, 0), new TestHost(world, 1)];
  startAll([a, b], {}, { 'peer-ack-delay': 10_000 });
  a.must({ command: 'new-current-uuid', minor, clearBitmap: true, forceResync: false });
  waitInSync(world, [a, b]);
  a.primary();
  snapshot(b, [a, b]);
  write(a, 8);
  expect(await blocksIn(snapshot(b, [a, b]), ({ zero }) => !zero)).toEqual([8]);
});

test('data that a shrink has cut off are not called zero after resize --assume-clean', async () => {
  const world = new World(1);
  const [a, b] = [new TestHost(world, 0), new TestHost(world, 1)];
  startAll([a, b]);
  a.must({ command: 'new-current-uuid', minor, clearBitmap: true, forceResync: false });
  waitInSync(world, [a, b]);
  a.primary();
  snapshot(a, [a, b]);
  write(a, 4000);
  for (const size of [DATA_SECTORS / 2, 0])
    a.must({ command: 'resize', minor, size, assumePeerHasSpace: false, assumeClean: true });
  expect(await blocksIn(snapshot(a, [a, b]), ({ zero }) => !zero)).toContain(4000);
});

test('a resync counts as a change', async () => {
  const { world, a, b } = twoInSync();
  snapshot(b, [a, b]);
  b.must({ command: 'disconnect', resource: 'r0', peerNodeId: 0, force: false });
  write(a, 11, 2000);
  b.connect(a);
  waitInSync(world, [a, b]);
  expect(await blocksIn(snapshot(b, [a, b]))).toEqual([11, 2000]);
});

test.each([true, false])('a power cut of a Secondary loses no change, with al-updates %s', async (isOn) => {
  const { world, a, b } = twoInSync();
  b.must({ command: 'disk-options', minor, setDefaults: false, options: { 'al-updates': isOn } });
  snapshot(b, [a, b]);
  write(a, 3000);
  a.flush(a.open(true));
  b.machine.stop('power-lost');
  b.start();
  b.up([a]);
  waitInSync(world, [a, b]);
  expect(await blocksIn(snapshot(b, [a, b]))).toContain(3000);
});

test('skipping the first sync leaves the changes', async () => {
  const { a, b } = twoInSync();
  snapshot(a, [a, b]);
  write(a, 4);
  a.must({ command: 'disconnect', resource: 'r0', peerNodeId: 1, force: false });
  a.must({ command: 'new-current-uuid', minor, clearBitmap: true, forceResync: false });
  expect(await blocksIn(snapshot(a, [a]))).toEqual([4]);
});

test("a new peer does not get the bookmark's slot, but does after cbt-stop, with all changes since day 0", () => {
  const { world, a, b } = twoInSync(1, {}, 2);
  write(a, 77);
  snapshot(a, [a, b]);
  const c = new TestHost(world, 2);
  a.addPeer(c);
  expect(() => a.connect(c)).toThrow(/Not enough free bitmap slots/);
  a.must({ command: 'cbt-stop', minor });
  expect([trackedSlot(storedSuperblock(a)), a.request({ command: 'cbt-status', minor }).bookmark]).toEqual([
    -1,
    undefined,
  ]);
  a.connect(c);
  expect(a.engine.minors.get(minor)?.backing?.bitmap.count(1)).toBe(DATA_SECTORS / 8);
});

test('the commands say why they refuse', () => {
  const { a } = twoInSync(1, {}, 1);
  const why = (command: 'cbt-flush' | 'cbt-start') => a.request({ command, minor, id: ID }).infoTexts.join();
  expect(why('cbt-flush')).toMatch(/not suspended/);
  a.must({ command: 'suspend-io', minor });
  expect(why('cbt-start')).toMatch(/no cbt-flush/);
  a.must({ command: 'cbt-flush', minor });
  expect(why('cbt-start')).toMatch(/no free bitmap slot/);
});
