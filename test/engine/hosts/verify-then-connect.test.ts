/** The recipe of DRBD's guide after a verify that found differences: disconnect, connect, and what is marked is brought over. */
// Differences from the kernel module that are tested here:
// - Connect with equal UUIDs and bits set, for example after a resync whose end was reported too late. udrbd: the
//   blocks are resynced, from the Primary if there is one; a kernel peer agrees. Kernel module: no resync; the bits are
//   cleared (seen with 9.3.3).
import { ReplicationState } from '../../../src/contract/states';
import { type World } from '../../../src/simulation/world/world';
import { type TestHost, twoInSync } from './two-hosts';
import { peerDeviceStatistics } from '../../../src/engine/notify/snapshot';

const BLOCK = 4096;
const DISK = '/dev/sda';
const { Established } = ReplicationState;

function marksOf(host: TestHost, peer: TestHost): number {
  const peerDevice = host.engine.minors.get(0)?.peerDeviceOf(peer.nodeId);
  if (peerDevice === undefined) throw new Error(`${host.name} does not know ${peer.name}`);
  return peerDeviceStatistics(peerDevice).outOfSync / 8;
}
function verify(world: World, by: TestHost, peer: TestHost): void {
  by.must({ command: 'verify', resource: 'r0', peerNodeId: peer.nodeId, volume: 0 });
  expect(world.runUntil(() => by.replication(peer) !== Established, 10_000, 1)).toBe(true);
  expect(world.runUntil(() => by.replication(peer) === Established, 60_000)).toBe(true);
  world.run(1000);
}

test.each([
  ['the Primary', true],
  ['a Secondary', false],
])('what a verify by %s has found is synced when both connect again', (_who, byPrimary) => {
  const { world, a, b } = twoInSync(3, { 'verify-alg': 'crc32c' });
  world.run(3000);
  const rotten = [3, 77, 300];
  for (const block of rotten) b.machine.medium(DISK).writeNow(block * BLOCK, new Uint8Array(BLOCK).fill(66));
  const [one, two] = byPrimary ? [a, b] : [b, a];
  verify(world, one, two);
  expect([marksOf(a, b), marksOf(b, a)]).toEqual([rotten.length, rotten.length]);

  one.must({ command: 'disconnect', resource: 'r0', peerNodeId: two.nodeId, force: false });
  one.connect(two);
  const isSettled = (): boolean =>
    a.inSyncWith(b) && b.inSyncWith(a) && marksOf(a, b) === 0 && marksOf(b, a) === 0;
  expect(world.runUntil(isSettled, 60_000)).toBe(true);
  // The Primary's data count.
  for (const block of rotten) expect(b.contents()[block * BLOCK]).toBe(0);
  expect(Buffer.compare(a.contents(), b.contents())).toBe(0);
});

test('what only the connected host has marked is brought to a disk that is attached', () => {
  const { world, a, b } = twoInSync(5);
  world.run(3000);
  b.must({ command: 'detach', minor: 0, force: false, diskless: false });
  const peerDevice = a.engine.minors.get(0)?.peerDeviceOf(b.nodeId);
  a.machine.medium(DISK).writeNow(5 * BLOCK, new Uint8Array(BLOCK).fill(66));
  a.machine.input(() => peerDevice?.device.backing?.bitmap.setRange(peerDevice.bitmapSlot, 5 * 8, 8));
  b.reattach();
  const isSettled = (): boolean => a.inSyncWith(b) && b.inSyncWith(a) && marksOf(a, b) === 0;
  expect(world.runUntil(isSettled, 60_000)).toBe(true);
  expect(b.contents()[5 * BLOCK]).toBe(66);
});
