/** Hosts of one generation that hold different data, as their marks tell: they come together, and know it in the end. */
import { World } from '../../../src/simulation/world/world';
import { DISK } from './grown-disks';
import { startAll, TestHost, waitInSync } from './two-hosts';
import { outOfSyncBits } from '../../../src/engine/model/meta-data';
import { sendUuids } from '../../../src/engine/send/announce';
import { reconcile } from '../../../src/engine/reconcile/reconcile';

const SECTOR = 512;
const DIFFERS = 64;

/** Their Primary is demoted again. */
function inSync(seed: number, count: number): { world: World; all: TestHost[] } {
  const world = new World(seed);
  const all = Array.from({ length: count }, (_, id) => new TestHost(world, id, { name: `host${id}` }));
  startAll(all);
  all[0]?.primary(true);
  waitInSync(world, all, 60_000);
  all[0]?.secondary();
  world.run(2000);
  return { world, all };
}

/** `one` has taken data from somewhere that `two` has not, as far as it knows. */
function mark(one: TestHost, two: TestHost): void {
  const theirs = two.engine.minors.get(0)?.peerDeviceOf(one.nodeId);
  if (theirs) theirs.data.tookOtherData = true;
  const ours = one.engine.minors.get(0)?.peerDeviceOf(two.nodeId);
  if (!ours) return;
  ours.device.backing?.bitmap.setRange(ours.bitmapSlot, 0, 1024);
}
/** As after a resync. */
function tellIdentifiers(all: readonly TestHost[]): void {
  for (const { machine, engine } of all)
    machine.input(() => {
      for (const peer of engine.minors.get(0)?.peerDevices ?? []) sendUuids(peer, 0n);
    });
}
function passOn(all: readonly TestHost[]): void {
  for (const { machine, engine } of all)
    machine.input(() => {
      for (const peer of engine.minors.get(0)?.peerDevices ?? []) reconcile(peer.device);
    });
}
/** What each host holds in one sector. */
function differ(all: readonly TestHost[], data: string): void {
  for (const { machine, nodeId } of all)
    machine.medium(DISK).writeNow(DIFFERS * SECTOR, new Uint8Array(SECTOR).fill(1 + Number(data[nodeId])));
}
const marks = (all: readonly TestHost[]): number =>
  all
    .flatMap((host) => host.engine.minors.get(0)?.peerDevices ?? [])
    .reduce((sum, peer) => sum + outOfSyncBits(peer), 0);

function expectRest(world: World, all: readonly TestHost[]): void {
  expect(world.runUntil(() => marks(all) === 0, 60_000, 50)).toBe(true);
  const contents = all.map((host) => host.contents()[DIFFERS * SECTOR]);
  expect(new Set(contents).size).toBe(1);
}

/** What each holds, and who has marks for whom. */
test.each([
  ['123', '01 02 10 12 20 21'],
  ['1234', '01 02 03 10 12 13 20 21 23 30 31 32'],
  ['1022', '01 02 20 30 21 13'],
  ['1312', '01 03 30 12 21 31 23'],
  ['1020', '10 20 03 30 12 21 32'],
])('hosts with the data %s and marks %s', (data, pairs) => {
  const { world, all } = inSync(1, data.length);
  differ(all, data);
  for (const pair of pairs.split(' ')) {
    const [one, two] = [...pair].map((id) => all[Number(id)]);
    if (one && two) mark(one, two);
  }
  tellIdentifiers(all);
  world.run(20);
  passOn(all);
  expectRest(world, all);
});

test('a source that waits for its turn is not in sync with the other one, for which it alone has marks', () => {
  const { world, all } = inSync(1, 3);
  const [target, first, second] = all;
  if (!target || !first || !second) throw new Error('three hosts');
  differ(all, '012');
  for (const source of [first, second]) {
    mark(source, target);
    mark(target, source);
  }
  mark(second, first);
  tellIdentifiers(all);
  world.run(20);
  const on = {
    command: 'invalidate-remote',
    resource: 'r0',
    peerNodeId: 0,
    volume: 0,
    resetBitmap: false,
  } as const;
  first.must(on);
  second.must(on);
  world.run(1000);
  expect(target.kernelLog()).toContain('host2: repl( PausedSyncT -> SyncTarget )');
  passOn(all);
  expectRest(world, all);
});
