// Differences from the kernel module that are tested here:
// - A write comes after a Consistent peer with our UUID connects, and before it reports UpToDate. udrbd: sent, because
//   no UUID would show that the peer lacks it. Kernel module: not sent to the peer.
// - With fencing, a node starts beside a Primary with the same current UUID while a third node is absent. udrbd:
//   UpToDate. Kernel module: Consistent, and receives no writes.
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { setLink } from './clients';
import { peerOf } from './inside';
import { threeInSync, twoInSync } from './two-hosts';

test('what fence-peer says of a peer that has been back since does not let I/O go on', () => {
  const { world, a, b } = twoInSync(1, { fencing: 'resource-and-stonith', 'connect-int': 1 });
  const answers = [
    { exitCode: 4, takes: 20_000 },
    { exitCode: 1, takes: 5 },
  ];
  a.machine.helperScript = ({ command }) => (command === 'fence-peer' ? answers.shift() : undefined);
  world.network.resetStreams(a.address, b.address);
  world.run(10_000);
  expect(a.inSyncWith(b)).toBe(true);
  setLink(world, a, b, false);
  world.network.resetStreams(a.address, b.address);
  world.run(20_000);
  expect(a.kernelLog()).toContain('Ignoring fence-peer exit code');
  expect(peerOf(a, b).now.pdsk).toBe(DiskState.DUnknown);
  expect(peerOf(a, b).resource.isSuspended).toBe(true);
});

test('a host that was down when a third one was fenced gets the writes of the Primary', () => {
  const net = { fencing: 'resource-only' };
  const { world, a, b, c } = threeInSync(1, net);
  a.machine.helperScript = ({ command }) =>
    command === 'fence-peer' ? { exitCode: 4, takes: 5 } : undefined;
  a.secondary();
  world.run(1000);
  for (const { machine } of [b, c]) machine.stop('process-killed');
  world.run(1000);
  a.primary();
  b.start();
  b.up([a, c], net);
  // With the connection, not by a resync that it asks for later.
  world.runUntil(() => b.replication(a) === ReplicationState.Established, 15_000);
  world.run(1000);
  expect(a.write(a.open(true), 0, new Uint8Array(4096).fill(7))).toBe(0);
  expect([b.disk, b.contents()[0]]).toEqual([DiskState.UpToDate, 7]);
});

test('a write that has waited for a restarted peer reaches it before it says that it is UpToDate', () => {
  const net = { fencing: 'resource-and-stonith', 'connect-int': 1 };
  const { world, a, b } = twoInSync(1, net);
  a.machine.helperScript = ({ command }) =>
    command === 'fence-peer' ? { exitCode: 4, takes: 20_000 } : undefined;
  const opener = a.open(true);
  a.write(opener, 0, new Uint8Array(4096).fill(6));
  world.run(1000);
  b.machine.stop('process-killed');
  world.run(1000);
  const answers: number[] = [];
  const onIoDone = (error: number): void => void answers.push(error);
  a.machine.input(() => opener.write(0, new Uint8Array(4096).fill(7), true, { onIoDone }));
  b.start();
  b.up([a], net);
  world.runUntil(() => answers.length > 0, 10_000, 1);
  expect([answers, b.disk, b.contents()[0]]).toEqual([[0], DiskState.UpToDate, 7]);
});
