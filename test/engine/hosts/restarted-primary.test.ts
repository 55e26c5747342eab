/** The stream of writes of a host that was restarted begins anew (wire-protocol.md 12). */
import { ReplicationState } from '../../../src/contract/states';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { placeOf } from './grown-disks';
import { threeInSync } from './two-hosts';

test('a resync between two others that does not depend on its former writes goes on', () => {
  const { world, a, b, c } = threeInSync();
  const opener = a.open(true);
  expect(a.write(opener, 0, new Uint8Array(4096).fill(1))).toBe(0);
  a.machine.input(() => opener.close());
  world.run(1000);
  a.must({ command: 'down', resource: 'r0' });
  c.must({ command: 'invalidate', minor: 0, syncFromPeerNodeId: b.nodeId });
  expect(world.runUntil(() => b.replication(c) === ReplicationState.SyncSource, 10_000, 1)).toBe(true);
  b.machine.faults('/dev/sda').slowest = 2000;
  c.log.length = 0;
  applyActivityLog(placeOf(a));
  a.up([b, c]);
  expect(world.runUntil(() => c.inSyncWith(a) && c.inSyncWith(b), 600_000)).toBe(true);
  expect(c.kernelLog()).not.toContain('Connected -> NetworkFailure');
});
