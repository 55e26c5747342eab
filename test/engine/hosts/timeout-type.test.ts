/** Which of `wfc-timeout` (0) and `degr-wfc-timeout` (1) `wait-connect` uses after a reboot (engine.md 9.1, 9.7). */
import { twoInSync } from './two-hosts';

function afterRebootOfPrimary(peer: 'connected' | 'lost'): number | undefined {
  const { world, a, b } = twoInSync();
  if (peer === 'lost') b.machine.stop('power-lost');
  world.run(30_000);
  a.machine.stop('power-lost');
  if (peer === 'connected') b.machine.stop('power-lost');
  a.start();
  a.up([b]);
  return a.request({ command: 'get-timeout-type', resource: 'r0', peerNodeId: b.nodeId, volume: 0 })
    .timeoutType;
}

test('a Primary that had its peer when it crashed waits for wfc-timeout', () => {
  expect(afterRebootOfPrimary('connected')).toBe(0);
});

test('a Primary that had lost its peer before waits for degr-wfc-timeout', () => {
  expect(afterRebootOfPrimary('lost')).toBe(1);
});
