/** A Secondary marks for others what it got from a Primary that is gone, before it syncs anybody (engine.md 6.1 step 8). */
import { DiskState } from '../../../src/contract/states';
import { type TestHost, threeInSync } from './two-hosts';

const block = new Uint8Array(4096).fill(7);
const disconnect = (from: TestHost, to: TestHost): void =>
  from.must({ command: 'disconnect', resource: 'r0', peerNodeId: to.nodeId, force: false });

test('a third host gets a write that a slow disk had not done when its Primary was lost', () => {
  const { world, a, b, c } = threeInSync(2);
  disconnect(c, a);
  disconnect(c, b);
  const opener = a.open(true);
  expect(a.write(opener, 0, block)).toBe(0);
  world.run(1000);

  b.machine.faults('/dev/sda').slowest = 40_000;
  a.machine.input(() => opener.write(65536, block, false, { onIoDone: () => undefined }));
  world.run(50);
  a.machine.stop('power-lost');
  const slot = b.engine.minors.get(0)?.peerDeviceOf(c.nodeId)?.bitmapSlot ?? -1;
  const isMarked = (): boolean => b.engine.minors.get(0)?.backing?.bitmap.anyInRange(slot, 128, 8) === true;
  expect(world.runUntil(isMarked, 20_000)).toBe(true);
  expect(b.contents()[65536]).not.toBe(7);

  c.connect(b);
  expect(world.runUntil(() => c.disk === DiskState.UpToDate && c.inSyncWith(b), 300_000)).toBe(true);
  expect(c.contents()[65536]).toBe(7);
});
