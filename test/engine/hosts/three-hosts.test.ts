import { DiskState } from '../../../src/contract/states';
import { World } from '../../../src/simulation/world/world';
import { startAll, TestHost, waitInSync } from './two-hosts';

function threeHosts(seed: number): { world: World; all: [TestHost, TestHost, TestHost] } {
  const world = new World(seed);
  const all: [TestHost, TestHost, TestHost] = [
    new TestHost(world, 0),
    new TestHost(world, 1),
    new TestHost(world, 2),
  ];
  startAll(all, {}, { quorum: 'majority' });
  return { world, all };
}
const logs = (all: readonly TestHost[]): string =>
  all.map((host) => `--- ${host.name}\n${host.kernelLog()}`).join('\n');

test('three nodes sync from a forced primary and replicate', () => {
  const { world, all } = threeHosts(1);
  const [a, b, c] = all;
  a.primary(true);
  waitInSync(world, all);
  const opener = a.open(true);
  for (let i = 0; i < 20; i++) expect(a.write(opener, i * 65536, new Uint8Array(4096).fill(i + 1))).toBe(0);
  opener.close();
  world.run(5000);
  const wanted = Buffer.from(a.contents());
  expect(wanted.equals(Buffer.from(b.contents()))).toBe(true);
  expect(wanted.equals(Buffer.from(c.contents()))).toBe(true);
  a.secondary();
  c.primary();
  const reply = b.request({ command: 'primary', resource: 'r0', force: false });
  expect(reply.code).toBe(-1);
});

test('the survivors of a lost primary go on with quorum, and the lost one comes back as sync target', () => {
  const { world, all } = threeHosts(2);
  const [a, b, c] = all;
  a.primary(true);
  waitInSync(world, all);
  const opener = a.open(true);
  for (let i = 0; i < 5; i++) expect(a.write(opener, i * 65536, new Uint8Array(4096).fill(i + 1))).toBe(0);
  a.machine.stop('power-lost');
  world.run(20_000);
  expect(b.disk).toBe(DiskState.UpToDate);
  b.primary();
  const second = b.open(true);
  for (let i = 0; i < 5; i++) expect(b.write(second, i * 131072, new Uint8Array(4096).fill(i + 50))).toBe(0);
  a.start();
  a.up([b, c], {}, { quorum: 'majority' });
  world.run(20_000);
  waitInSync(world, all);
  second.close();
  world.run(5000);
  expect(Buffer.from(a.contents()).equals(Buffer.from(b.contents()))).toBe(true);
  expect(Buffer.from(c.contents()).equals(Buffer.from(b.contents()))).toBe(true);
});

test('survivors that received different last writes of a lost primary reconcile', () => {
  const { world, all } = threeHosts(3);
  const [a, b, c] = all;
  a.primary(true);
  waitInSync(world, all);
  const opener = a.open(true);
  expect(a.write(opener, 0, new Uint8Array(4096).fill(1))).toBe(0);
  world.run(1000);
  world.network.blackhole(a.address, c.address);
  a.machine.input(() =>
    opener.write(65536, new Uint8Array(4096).fill(2), false, { onIoDone: () => undefined }),
  );
  world.run(50);
  a.machine.stop('power-lost');
  const rest = [b, c];
  world.run(15_000);
  if (!world.runUntil(() => b.inSyncWith(c) && c.inSyncWith(b), 60_000)) throw new Error(logs(rest));
  world.run(2000);
  expect(b.kernelLog()).toContain("Reconciliation resync because 'alpha' disappeared. (o=8)");
  expect(c.kernelLog()).toContain("Reconciliation resync because 'alpha' disappeared. (o=-8)");
  expect(Buffer.from(c.contents()).equals(Buffer.from(b.contents()))).toBe(true);
});

test.each([
  ['nobody has written meanwhile', false],
  ['the one in the middle has', true],
])('a host that sees all others grows while it connects to one that does not: %s', (_, writes) => {
  const { world, all } = threeHosts(3);
  const [a, b, c] = all;
  const disconnect = (from: TestHost, to: TestHost): void =>
    from.must({ command: 'disconnect', resource: 'r0', peerNodeId: to.nodeId, force: false });
  const sizes = (): (number | undefined)[] => all.map((host) => host.engine.minors.get(0)?.size);
  a.primary(true);
  waitInSync(world, all);
  const [before] = sizes();
  disconnect(a, c);
  disconnect(b, c);
  world.run(5000);
  for (const host of all) host.machine.medium('/dev/sda').size += 4 << 20;
  const opener = a.open(true);
  if (writes) expect(a.write(opener, 65536, new Uint8Array(4096).fill(7))).toBe(0);
  disconnect(a, b);
  world.run(5000);
  a.connect(b);
  waitInSync(world, [a, b], 60_000);
  expect(sizes()).toEqual([before, before, before]);
  a.connect(c);
  if (!world.runUntil(() => a.inSyncWith(c) && c.inSyncWith(a), 60_000)) throw new Error(logs(all));
  world.run(20_000);
  expect(sizes()[0]).toBeGreaterThan((before ?? 0) + (3 << 20) / 512);
  expect(new Set(sizes()).size).toBe(1);
  b.connect(c);
  waitInSync(world, all);
  for (const host of all) expect(host.kernelLog()).not.toContain('ProtocolError');
  opener.close();
  world.run(5000);
  for (const other of [b, c])
    expect(Buffer.from(other.contents()).equals(Buffer.from(a.contents()))).toBe(true);
});

test.each([1, 2] as const)(
  'a Primary leaves one host after the other, and host %i takes its place',
  (successor) => {
    const { world, all } = threeHosts(4);
    const [a, b, c] = all;
    a.primary(true);
    waitInSync(world, all);
    const leave = (peerNodeId: number): void =>
      a.must({ command: 'disconnect', resource: 'r0', peerNodeId, force: true });
    leave(b.nodeId);
    world.run(200);
    leave(c.nodeId);
    world.run(100);
    expect([b.disk, c.disk]).toEqual([DiskState.UpToDate, DiskState.UpToDate]);
    const next = all[successor];
    next.primary();
    expect(next.write(next.open(true), 0, new Uint8Array(4096).fill(9))).toBe(0);
  },
);
