/** Situations that DRBD's lists of fixes name, from 9.3.5 on. */
import { ErrorCode } from '../../../src/contract/codes';
import { DiskState, ReplicationState, Role } from '../../../src/contract/states';
import { World } from '../../../src/simulation/world/world';
import { DISK } from './grown-disks';
import { startAll, TestHost, twoHosts, twoInSync, upAll } from './two-hosts';

const block = new Uint8Array(4096).fill(7);

describe.each([true, false])('a failed write of zeros, mayUnmap %s', (mayUnmap) => {
  test.each(['a', 'b'] as const)('leaves no old data on an UpToDate disk of %s', (failing) => {
    const cluster = twoInSync();
    const { world, a } = cluster;
    const file = a.open(true);
    a.write(file, 0, block);
    world.run(1000);
    cluster[failing].machine.faults(DISK).writeError = 1;
    let result: number | undefined;
    a.machine.input(() => file.zeroOut(0, 4096, mayUnmap, { onIoDone: (error) => (result = error) }));
    world.run(10_000);
    expect([result, a.read(file, 0, 4096)[0]]).toEqual([0, 0]);
    expect(cluster[failing].disk).toBeLessThan(DiskState.Outdated);
  });
});

test('connect --tentative neither connects nor starts the resync', () => {
  const { world, a, b } = twoInSync();
  const toA = { resource: 'r0', peerNodeId: a.nodeId };
  b.must({ command: 'disconnect', ...toA, force: false });
  a.write(a.open(true), 0, block);
  a.request({
    command: 'connect',
    resource: 'r0',
    peerNodeId: b.nodeId,
    tentative: false,
    discardMyData: false,
  });
  b.must({ command: 'connect', ...toA, tentative: true, discardMyData: false });
  world.run(30_000);
  expect(b.kernelLog()).toMatch(/dry-run connect/i);
  expect([a.replication(b), b.replication(a)]).toEqual([ReplicationState.Off, ReplicationState.Off]);
  expect(b.contents()[0]).not.toBe(7);
});

test.each(['A', 'B', 'C'])(
  'the last close demotes only when the peer has stored the last write, protocol %s',
  (protocol) => {
    const { world, a, b } = twoInSync(1, { protocol });
    a.secondary();
    const file = a.open(true);
    b.machine.faults(DISK).slowest = 500;
    a.write(file, 0, block);
    a.machine.input(() => file.close());
    expect(world.runUntil(() => a.engine.resources.get('r0')?.now.role === Role.Secondary, 60_000, 1)).toBe(
      true,
    );
    b.machine.stop('power-lost');
    expect(b.contents()[0]).toBe(7);
  },
);

test('a peer that offers protocol 125 agrees on 124', () => {
  const { world, a, b } = twoHosts();
  world.crash(b.name);
  b.protocolMax = 125;
  b.start();
  upAll([a, b]);
  expect(a.kernelLog()).toContain('Agreed network protocol version 124');
  a.primary(true);
  expect(world.runUntil(() => a.inSyncWith(b), 60_000)).toBe(true);
});

test('with ko-count 0 a slow peer is never given up', () => {
  const { world, a, b } = twoInSync(1, { 'ko-count': 0, timeout: 10 });
  const file = a.open(true);
  const logged = a.log.length;
  b.machine.faults(DISK).slowest = 30_000;
  let result: number | undefined;
  a.machine.input(() => file.write(0, block, true, { onIoDone: (error) => (result = error) }));
  world.run(600_000);
  expect([result, b.contents()[0]]).toEqual([0, 7]);
  expect(a.log.slice(logged).join('\n')).not.toContain('conn(');
});

test('a write of a Primary with node id 8 or higher reaches a node that it was cut off from', () => {
  const world = new World(1);
  const hosts = [9, 1, 2].map(
    (id) => new TestHost(world, id, { name: `node${id}`, address: `10.0.0.${id}` }),
  );
  const [a, b, c] = hosts as [TestHost, TestHost, TestHost];
  startAll(hosts);
  a.primary(true);
  expect(world.runUntil(() => a.inSyncWith(b) && a.inSyncWith(c) && b.inSyncWith(c), 120_000)).toBe(true);
  a.must({ command: 'disconnect', resource: 'r0', peerNodeId: c.nodeId, force: false });
  a.write(a.open(true), 0, block);
  world.run(5000);
  a.machine.stop('power-lost');
  expect(world.runUntil(() => c.inSyncWith(b), 120_000)).toBe(true);
  expect(c.contents()[0]).toBe(7);
});

test("forget-peer refuses the node's own id", () => {
  const { a } = twoInSync();
  const reply = a.request({ command: 'forget-peer', resource: 'r0', peerNodeId: a.nodeId });
  expect(reply.code).toBe(ErrorCode.InvalidPeerNodeId);
});
