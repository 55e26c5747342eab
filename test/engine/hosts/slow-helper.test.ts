/** A handler that takes longer on one side than the whole resync takes on the other (engine.md 12.1, 5.6 step 3). */
// Differences from the kernel module that are tested here:
// - After `invalidate`, another source finishes the resync while the chosen one still runs before-resync-source. udrbd:
//   the chosen source ends its resync. Kernel module: the chosen source stays SyncSource.
// - The target lacks nothing, and the source still runs before-resync-source. udrbd: the target waits for the source.
//   Kernel module: the target is UpToDate at once, and misses writes until the source starts.
import { ReplicationState } from '../../../src/contract/states';
import { threeInSync, twoInSync } from './two-hosts';

const BLOCK = new Uint8Array(4096).fill(7);

test.each([
  ['nothing to send', false, false],
  ['a block to send', true, false],
  ['nothing, and the operator pauses it for a while', false, true],
])('the source is still in its handler when the target has everything: %s', (_what, write, pause) => {
  const { world, a, b } = twoInSync(write ? 11 : 12);
  a.secondary();
  world.run(2000);
  a.machine.helperScript = ({ command }) =>
    command === 'before-resync-source' ? { exitCode: 0, takes: 5000 } : undefined;
  const toBravo = { resource: 'r0', peerNodeId: 1 } as const;
  a.must({ command: 'disconnect', ...toBravo, force: true });
  world.run(1000);
  a.must({ command: 'new-current-uuid', minor: 0, clearBitmap: false, forceResync: false });
  if (write) {
    const opener = a.open(true);
    expect(a.write(opener, 0, BLOCK)).toBe(0);
    opener.close();
    world.run(2000);
  }
  a.connect(b);
  expect(world.runUntil(() => a.replication(b) === ReplicationState.WFBitMapS, 30_000, 1)).toBe(true);
  if (pause) {
    world.run(1000);
    a.must({ command: 'pause-sync', volume: 0, ...toBravo });
    world.run(10_000);
    expect(b.inSyncWith(a)).toBe(false);
    a.must({ command: 'resume-sync', volume: 0, ...toBravo });
  }
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 30_000)).toBe(true);
  expect(Buffer.compare(a.contents(), b.contents())).toBe(0);
});

test('the source is still in its handler when another one has synced the invalidated target', () => {
  const { world, a, b, c } = threeInSync(13);
  a.secondary();
  world.run(2000);
  a.machine.helperScript = ({ command }) =>
    command === 'before-resync-source' ? { exitCode: 0, takes: 30_000 } : undefined;
  c.must({ command: 'invalidate', minor: 0, syncFromPeerNodeId: a.nodeId });
  const fromAlpha = { resource: 'r0', volume: 0, peerNodeId: a.nodeId };
  c.must({ command: 'pause-sync', ...fromAlpha });
  expect(world.runUntil(() => c.inSyncWith(a) && c.inSyncWith(b), 25_000)).toBe(true);
  c.must({ command: 'resume-sync', ...fromAlpha });
  expect(a.replication(c)).toBe(ReplicationState.StartingSyncS);
  expect(world.runUntil(() => a.inSyncWith(c), 30_000)).toBe(true);
});
