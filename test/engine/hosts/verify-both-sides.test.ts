/** Both sides of a verify log what differs and how it ended (engine.md 12.9), and call the handler. */
import { ReplicationState } from '../../../src/contract/states';
import { twoInSync } from './two-hosts';

test('the side that only answers knows as much as the side that asks', () => {
  const net = { 'verify-alg': 'crc32c' };
  const { world, a, b } = twoInSync(21, net);
  const medium = b.machine.medium('/dev/sda');
  medium.writeNow(99 * 4096, new Uint8Array(4096).fill(1));
  medium.writeNow(700 * 4096, new Uint8Array(8192).fill(2));
  a.must({ command: 'verify', resource: 'r0', peerNodeId: 1, volume: 0 });
  const ended = (): boolean =>
    a.replication(b) === ReplicationState.Established && b.replication(a) === ReplicationState.Established;
  expect(world.runUntil(ended, 60_000)).toBe(true);
  world.run(1000);
  for (const host of [a, b]) {
    expect(host.kernelLog()).toContain('Out of sync: start=792, size=8 (sectors)');
    expect(host.kernelLog()).toMatch(/Out of sync: start=5600, size=(8|16) \(sectors\)/);
    expect(host.kernelLog()).toContain('Online verify done');
    expect(host.kernelLog()).toContain('Online verify found 3 4k blocks out of sync!');
    expect(host.kernelLog()).toContain('out-of-sync exit code 0');
  }
});

test('the side that only answered begins its own verify at the start, in whatever order the results came', () => {
  const { world, a, b } = twoInSync(21, { 'verify-alg': 'crc32c' });
  const verify = (from: typeof a, to: typeof a): void => {
    from.must({ command: 'verify', resource: 'r0', peerNodeId: to.nodeId, volume: 0 });
    const ended = (): boolean =>
      from.replication(to) === ReplicationState.Established &&
      to.replication(from) === ReplicationState.Established;
    expect(world.runUntil(ended, 60_000)).toBe(true);
  };
  verify(a, b);
  const io = b.engine.minors.get(0)?.peerDeviceOf(0)?.io;
  expect(io?.verifyPosition).toBe(0);
  verify(b, a);
  expect(b.kernelLog()).toContain('Starting Online Verify from sector 0');
});
