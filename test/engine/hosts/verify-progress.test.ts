import { ReplicationState } from '../../../src/contract/states';
import { twoInSync } from './two-hosts';

test('both sides of a verify tell how far it has come', () => {
  const { world, a, b } = twoInSync(1, { 'verify-alg': 'crc32c' });
  const on = { resource: 'r0', volume: 0, peerNodeId: b.nodeId };
  a.must({
    command: 'peer-device-options',
    ...on,
    setDefaults: false,
    options: { 'c-plan-ahead': 0, 'resync-rate': 500 },
  });
  world.run(10_000);
  a.must({ command: 'verify', ...on });
  world.run(1000);
  for (const { events } of [a, b]) events.length = 0;
  world.run(10_000);
  expect(b.replication(a)).toBe(ReplicationState.VerifyT);
  for (const { events } of [a, b]) expect(events.length).toBeGreaterThanOrEqual(2);
});
