/** `sent` and `received` of the statistics. */
import { setLink } from './clients';
import { twoInSync } from './two-hosts';

test('what was sent and received is counted for each connection anew', () => {
  const { world, a, b } = twoInSync();
  setLink(world, a, b, false);
  world.run(30_000);
  setLink(world, a, b, true);
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
  expect(a.write(a.open(true), 0, new Uint8Array(4096))).toBe(0);
  expect(a.engine.minors.get(0)?.peerDeviceOf(b.nodeId)?.io.sentSectors).toBe(8);
  expect(b.engine.minors.get(0)?.peerDeviceOf(a.nodeId)?.io.receivedSectors).toBe(8);
});
