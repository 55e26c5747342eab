/** No disk rests below UpToDate beside a peer that could bring it there. */
// Differences from the kernel module that are tested here:
// - A disk is still Inconsistent, and is the paused sync source of another disk. udrbd: the paused source is resynced
//   first. Kernel module: both wait until some node connects.
// - A disk stays Outdated or Consistent beside a stable UpToDate peer with the same current UUID. udrbd: after ten
//   seconds, requests the blocks that either side has out of sync. Kernel module: waits until some node connects.
// - A disk stays Outdated or Consistent beside a stable UpToDate peer with newer data. udrbd: after ten seconds, both
//   compare UUIDs again. Kernel module: waits until some node connects.
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { decideAlone, mark, marks, threeSecondaries } from './inside';
import { threeInSync } from './two-hosts';

const block = (byte: number): Uint8Array => new Uint8Array(4096).fill(byte);

test('an Outdated disk that nobody offers a resync asks for what is marked within its generation', () => {
  const { world, a, b, c } = threeSecondaries();
  c.machine.medium('/dev/sda').writeNow(5 * 4096, block(9));
  mark(c, a, 5);
  mark(c, b, 5);
  decideAlone(c, a, ({ device }) => (device.next.disk = DiskState.Outdated));
  world.run(500);
  expect(c.disk).toBe(DiskState.Outdated);
  world.run(15_000);
  expect([c.inSyncWith(a), c.inSyncWith(b), marks(c, a), marks(c, b)]).toEqual([true, true, 0, 0]);
  expect(c.contents()[5 * 4096]).toBe(0);
});

test('a disk that was a source when the Primary went on without it compares again', () => {
  const { world, a, b, c } = threeInSync();
  const opener = a.open(true);
  const withB = { resource: 'r0', peerNodeId: b.nodeId, volume: 0 };
  for (const host of [a, c]) host.must({ command: 'pause-sync', ...withB });
  c.must({ command: 'invalidate-remote', ...withB, resetBitmap: true });
  world.run(1000);
  expect(c.replication(b)).toBe(ReplicationState.PausedSyncS);
  decideAlone(c, a, ({ device }) => (device.next.disk = DiskState.Outdated));
  world.run(100);
  const began = world.now();
  expect(a.write(opener, 0, block(7))).toBe(0);
  expect(world.now() - began).toBeLessThan(1000);
  for (const host of [a, c]) host.must({ command: 'resume-sync', ...withB });
  world.run(90_000);
  expect([a.inSyncWith(b), a.inSyncWith(c), c.inSyncWith(b)]).toEqual([true, true, true]);
  expect([b.contents()[0], c.contents()[0]]).toEqual([7, 7]);
});

test('an Inconsistent disk looks for a source although it is to be the source of another one', () => {
  const { world, a, b, c } = threeSecondaries();
  const withB = { resource: 'r0', peerNodeId: b.nodeId, volume: 0 };
  for (const host of [a, c]) host.must({ command: 'pause-sync', ...withB });
  c.must({ command: 'invalidate-remote', ...withB, resetBitmap: true });
  world.run(1000);
  decideAlone(c, a, ({ device }) => (device.next.disk = DiskState.Inconsistent));
  world.run(100);
  expect([c.disk, c.replication(b)]).toEqual([DiskState.Inconsistent, ReplicationState.PausedSyncS]);
  world.run(5000);
  expect(c.inSyncWith(a)).toBe(true);
});
