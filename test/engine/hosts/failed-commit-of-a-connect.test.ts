// Differences from the kernel module that are tested here:
// - A participant can no longer commit a connect (`FATAL: Local commit of prepared`). udrbd: both reconnect. Kernel
//   module: the other side stays Connected.
import { ConnectionState } from '../../../src/contract/states';
import { peerOf } from './inside';
import { twoInSync } from './two-hosts';

test('a node that cannot commit a connect does not leave its peer Connected', () => {
  const { world, a, b } = twoInSync(1, { 'allow-two-primaries': true });
  b.primary();
  const toAlpha = { resource: 'r0', peerNodeId: a.nodeId };
  b.must({ command: 'disconnect', ...toAlpha, force: true });
  world.run(1000);
  b.connect(a);
  const isConnected = (): boolean => peerOf(a, b).connection.now.cstate === ConnectionState.Connected;
  // alpha has committed, and its verdict is on the way.
  expect(world.runUntil(isConnected, 60_000, 0.01)).toBe(true);
  b.must({
    command: 'net-options',
    ...toAlpha,
    options: { 'allow-two-primaries': false },
    setDefaults: false,
  });
  world.run(100);
  expect(b.kernelLog()).toContain('Local commit of prepared');
  expect(isConnected()).toBe(false);
});
