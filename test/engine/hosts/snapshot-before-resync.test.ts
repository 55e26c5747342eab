/** An Outdated disk holds a state that once existed, until before-resync-target has ended and Inconsistent is stored. */
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { DeviceFlag } from '../../../src/metadata/superblock-flags';
import { peerOf } from './inside';
import { twoInSync, waitInSync } from './two-hosts';

const block = (fill: number): Uint8Array => new Uint8Array(4096).fill(fill);

/** Bravo has missed a write. It is in its handler, and the next write is on its way. */
function writeDuringHandler(exitCode: number) {
  const { world, a, b } = twoInSync(1);
  const file = a.open(true);
  expect(a.write(file, 0, block(1))).toBe(0);
  world.run(1000);
  a.must({ command: 'disconnect', resource: 'r0', peerNodeId: b.nodeId, force: true });
  expect(a.write(file, 4096, block(2))).toBe(0);
  const before = b.contents();
  b.machine.helperScript = ({ command }) =>
    command === 'before-resync-target' ? { exitCode, takes: 2000 } : undefined;
  a.connect(b);
  expect(world.runUntil(() => a.replication(b) === ReplicationState.SyncSource, 30_000, 1)).toBe(true);
  a.machine.input(() => file.write(0, block(3), false, { onIoDone: (error) => expect(error).toBe(0) }));
  return { world, a, b, isUnchanged: () => Buffer.compare(before, b.contents()) === 0 };
}

test('no write reaches the disk while the handler runs', () => {
  const { world, a, b, isUnchanged } = writeDuringHandler(0);
  world.run(1500);
  expect([b.disk, isUnchanged()]).toEqual([DiskState.Outdated, true]);
  waitInSync(world, [a, b]);
  expect(Buffer.compare(a.contents(), b.contents())).toBe(0);
});

test('a handler that refuses the resync leaves the disk as it was', () => {
  const { world, b, isUnchanged } = writeDuringHandler(1);
  world.run(5000);
  expect([b.disk, isUnchanged()]).toEqual([DiskState.Outdated, true]);
});

test('Inconsistent is stored before the first write', () => {
  const { world, a, b, isUnchanged } = writeDuringHandler(0);
  expect(world.runUntil(() => b.disk === DiskState.Inconsistent, 5000, 0.05)).toBe(true);
  expect(world.runUntil(() => !isUnchanged(), 10, 0.05)).toBe(true);
  const stored = peerOf(b, a).device.backing?.superblockWriter.durable.flags ?? ~0;
  expect(stored & DeviceFlag.CONSISTENT).toBe(0);
});
