/** A block that is rewritten all the time during a resync need not cross the link each time. */
import { ReplicationState } from '../../../src/contract/states';
import { peerOf } from './inside';
import { twoInSync } from './two-hosts';

const KIB = 1024;

/** KiB that the target has received in a full sync of 16 MiB, under a writer that rewrites 1 MiB at 8 MiB/s. */
function receivedInResync(withoutReplication: boolean): number {
  const { world, a, b } = twoInSync(1, { protocol: 'A' });
  const toA = { resource: 'r0', peerNodeId: a.nodeId };
  const options = {
    'resync-without-replication': withoutReplication,
    'c-max-rate': 8 * KIB,
    'c-min-rate': 0,
  };
  b.must({ command: 'peer-device-options', ...toA, volume: 0, options, setDefaults: false });
  b.must({ command: 'disconnect', ...toA, force: false });
  b.connect(a);
  world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 30_000);
  const file = a.open(true);
  a.must({ command: 'invalidate-remote', resource: 'r0', peerNodeId: b.nodeId, volume: 0 });
  world.runUntil(() => b.replication(a) === ReplicationState.SyncTarget, 10_000);
  const block = new Uint8Array(64 * KIB);
  for (let i = 0; i < 2000 && !b.inSyncWith(a); i++) {
    expect(a.write(file, (i % 16) * block.length, block.fill(i))).toBe(0);
    world.run(7);
  }
  expect(b.inSyncWith(a)).toBe(true);
  world.run(1000);
  expect(Buffer.compare(a.contents(), b.contents())).toBe(0);
  expect(
    a.kernelLog().split('Connected ->').at(-1)?.includes('replication( no -> yes ) [enable-replication]'),
  ).toBe(withoutReplication);
  return peerOf(b, a).io.receivedSectors / 2;
}

test('the resync ends under the writer, with much less data sent', () => {
  expect(receivedInResync(true)).toBeLessThan(22 * KIB);
  expect(receivedInResync(false)).toBeGreaterThan(28 * KIB);
});
