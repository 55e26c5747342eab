/** What two hosts may clear on each other's word while a third one of their generation is away (engine.md 4.8). */
// Differences from the kernel module that are tested here:
// - Bitmap UUID announced for an absent node, after a resync replaced data under the same current UUID, or with bits
//   set before the node left. udrbd: all ones: not in sync. Kernel module: 0: in sync.
// - A peer reports a third node as in sync with it, while it has bits set for us. udrbd: the bits stay. Kernel module:
//   our bits for the third node are cleared.
import { DiskState } from '../../../src/contract/states';
import { setBitmapUuid } from '../../../src/engine/uuid/stored-uuids';
import { type World } from '../../../src/simulation/world/world';
import { UUID_NOT_IN_SYNC } from '../../../src/wire/uuids110';
import { type TestHost, threeInSync } from './two-hosts';
import { peerOf } from './inside';
import { sendUuids } from '../../../src/engine/send/announce';

/** `a` and `b` are connected, `c` left them without a write since. */
function withoutThird(seed: number): { world: World; a: TestHost; b: TestHost; c: TestHost } {
  const { world, a, b, c } = threeInSync(seed);
  a.secondary();
  world.run(1000);
  c.must({ command: 'down', resource: 'r0' });
  world.run(1000);
  return { world, a, b, c };
}

test('a host that took other data of the same generation does not call an absent one in sync', () => {
  const { world, a, b, c } = withoutThird(1);
  // As if `a` had last writes of its own.
  a.machine.input(() => a.engine.minors.get(0)?.backing?.setInAllSlots(0, 64));
  a.must({ command: 'invalidate-remote', resource: 'r0', volume: 0, peerNodeId: 1, resetBitmap: false });
  expect(world.runUntil(() => b.disk !== DiskState.UpToDate, 10_000, 1)).toBe(true);
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
  world.run(1000);
  expect(b.engine.minors.get(0)?.backing?.bitmap.count(peerOf(b, c).bitmapSlot)).toBe(8);
  expect(peerOf(a, b).uuids?.bitmapUuids[c.nodeId]).toBe(UUID_NOT_IN_SYNC);
});

test.each([
  ['has nothing marked for us', 0, 0],
  ['has blocks marked for us', 8, 16],
])('marks for an absent host, which a peer calls in sync with itself, when that %s', (_, marked, left) => {
  const { world, a, b, c } = withoutThird(2);
  const toThird = peerOf(a, c);
  a.machine.input(() => {
    setBitmapUuid(toThird.device, c.nodeId, 0x1234567890abcdf0n);
    toThird.device.backing?.bitmap.setRange(toThird.bitmapSlot, 0, 128);
  });
  b.machine.input(() => {
    const { device, bitmapSlot } = peerOf(b, a);
    device.backing?.bitmap.setRange(bitmapSlot, 0, marked * 8);
    sendUuids(peerOf(b, a), 0n);
  });
  world.run(100);
  expect(toThird.device.backing?.bitmap.count(toThird.bitmapSlot)).toBe(left);
});
