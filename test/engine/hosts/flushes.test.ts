/** What was answered before a flush is on stable storage when that is answered, wherever it counts (app-flush.ts). */
// Differences from the kernel module that are tested here:
// - A peer acknowledged writes to a diskless Primary, and was lost before flushing them. udrbd: the Primary retains up
//   to 32 MiB of them per resource, and resends them when the peer returns. Further writes complete only when durable.
//   Kernel module: the writes count as durable.
// - The application flushes. udrbd: completes when every UpToDate disk under protocol C has all earlier completed
//   writes on stable storage. Under protocol A or B one peer is enough, and is waited for only if no other node has an
//   UpToDate disk. Kernel module: completes when one disk has flushed; on a diskless Primary, as soon as a peer is
//   UpToDate.
import { DiskState } from '../../../src/contract/states';
import { type Opener } from '../../../src/engine/application-io';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { World } from '../../../src/simulation/world/world';
import { seeds } from '../../depth';
import { placeOf } from './grown-disks';
import { allInSync, startAll, TestHost, twoInSync, UnattachedHost } from './two-hosts';

const DISK = '/dev/sda';
const block = (value: number): Uint8Array => new Uint8Array(4096).fill(value);

interface Hosts {
  readonly world: World;
  readonly servers: readonly TestHost[];
  readonly client: TestHost;
}
/** The client is Primary; its servers are in sync. */
function withClient(seed: number, count: number, net: object = {}, resource: object = {}): Hosts {
  const world = new World(seed);
  const servers = Array.from(
    { length: count },
    (_, nodeId) => new TestHost(world, nodeId, { name: `server${nodeId}` }),
  );
  const client = new UnattachedHost(world, count, { name: 'client' });
  const all = [...servers, client];
  startAll(all, net, resource);
  const [first] = servers;
  if (first === undefined) throw new Error('no server');
  first.primary(true);
  const inSync = (): boolean => servers.every((one) => one.disk === DiskState.UpToDate) && allInSync(servers);
  if (!world.runUntil(inSync, 60_000)) throw new Error('not in sync');
  first.secondary();
  world.run(1000);
  client.primary();
  return { world, servers, client };
}
function flush(world: World, host: TestHost, opener: Opener, patience = 60_000): number | undefined {
  let result: number | undefined;
  host.machine.input(() => opener.flush({ onIoDone: (error) => (result = error) }));
  world.runUntil(() => result !== undefined, patience, 0.05);
  return result;
}
/** Restarts it as an operator does, and waits until the client has data again. */
function comesBack(world: World, server: TestHost, client: TestHost, net: object, resource: object): void {
  applyActivityLog(placeOf(server));
  server.start();
  server.up([client], net, resource);
  const hasData = (): boolean =>
    client.engine.minors.get(0)?.peerDeviceOf(server.nodeId)?.now.pdsk === DiskState.UpToDate;
  if (!world.runUntil(hasData, 60_000)) throw new Error(client.kernelLog());
}
/** What is left when the power fails at this moment. */
function afterPowerLoss(host: TestHost): Uint8Array {
  host.machine.stop('power-lost');
  return host.contents();
}

test.each([1, 2, 3, 4, 5, 6])('a Primary without a disk: its only server has it (seed %d)', (seed) => {
  const { world, servers, client } = withClient(seed, 1);
  const [server] = servers;
  const file = client.open(true);
  for (let i = 0; i < 8; i++) expect(client.write(file, i * 4096, block(i + 1))).toBe(0);
  expect(flush(world, client, file)).toBe(0);
  const left = server && afterPowerLoss(server);
  for (let i = 0; i < 8; i++) expect(left?.[i * 4096]).toBe(i + 1);
});

test.each(['A', 'B'])('so it does under protocol %s', (protocol) => {
  for (let seed = 1; seed <= seeds(6); seed++) {
    const { world, servers, client } = withClient(seed, 1, { protocol });
    const [server] = servers;
    const file = client.open(true);
    for (let i = 0; i < 8; i++) expect(client.write(file, i * 4096, block(i + 1))).toBe(0);
    expect(flush(world, client, file)).toBe(0);
    const left = server && afterPowerLoss(server);
    for (let i = 0; i < 8; i++) expect(left?.[i * 4096]).toBe(i + 1);
  }
});

test.each([1, 2, 3, 4, 5, 6])('with two disks both have it (seed %d)', (seed) => {
  const { world, a, b } = twoInSync(seed);
  const file = a.open(true);
  b.machine.faults(DISK).slowest = 20;
  for (let i = 0; i < 8; i++) expect(a.write(file, i * 4096, block(i + 1))).toBe(0);
  expect(flush(world, a, file)).toBe(0);
  for (const left of [afterPowerLoss(b), afterPowerLoss(a)])
    for (let i = 0; i < 8; i++) expect(left[i * 4096]).toBe(i + 1);
});

test('a peer under protocol A is not waited for where our disk is UpToDate', () => {
  const { world, a, b } = twoInSync(1, { protocol: 'A' });
  const file = a.open(true);
  b.machine.faults(DISK).slowest = 3000;
  expect(a.write(file, 0, block(1))).toBe(0);
  expect(flush(world, a, file, 50)).toBe(0);
});

test('a server that leaves is not waited for: the other one has it, and a generation that tells them apart', () => {
  const { world, servers, client } = withClient(1, 2);
  const [stays, leaves] = servers;
  if (stays === undefined || leaves === undefined) throw new Error('no servers');
  const file = client.open(true);
  expect(client.write(file, 0, block(1))).toBe(0);
  leaves.machine.stop('power-lost');
  expect(flush(world, client, file)).toBe(0);
  expect(client.kernelLog()).toContain('sending new current UUID');
  const current = (host: TestHost): bigint =>
    (host.engine.minors.get(0)?.backing?.superblock.currentUuid ?? 0n) | 1n;
  expect(current(stays)).toBe(client.engine.minors.get(0)?.exposedUuid);
  expect(afterPowerLoss(stays)[0]).toBe(1);
});

test('while I/O is suspended a flush waits', () => {
  const { world, a } = twoInSync(1);
  const file = a.open(true);
  expect(a.write(file, 0, block(1))).toBe(0);
  a.must({ command: 'suspend-io', minor: 0 });
  let result: number | undefined;
  a.machine.input(() => file.flush({ onIoDone: (error) => (result = error) }));
  world.run(5000);
  expect(result).toBeUndefined();
  a.must({ command: 'resume-io', minor: 0 });
  expect(world.runUntil(() => result !== undefined, 1000, 1)).toBe(true);
  expect(result).toBe(0);
});

test('what a peer acknowledged before it was away while I/O was suspended is brought to it', () => {
  for (let seed = 1; seed <= seeds(6); seed++) {
    const { world, a, b } = twoInSync(seed);
    const file = a.open(true);
    const ways = [
      [a.address, b.address],
      [b.address, a.address],
    ] as const;
    let cut = false;
    const onIoDone = (): void => {
      // Its barrier does not arrive any more.
      for (const [from, to] of ways) world.network.blackhole(from, to);
      cut = true;
    };
    a.machine.input(() => file.write(0, block(1), false, { onIoDone }));
    expect(world.runUntil(() => cut, 1000, 0.05)).toBe(true);
    a.must({ command: 'suspend-io', minor: 0, flushToPeers: false });
    expect(world.runUntil(() => !a.inSyncWith(b), 60_000, 1)).toBe(true);
    for (const [from, to] of ways) world.network.heal(from, to);
    expect(world.runUntil(() => a.inSyncWith(b), 60_000, 1)).toBe(true);
    expect(a.kernelLog()).toContain('Began resync as SyncSource (will sync 4 KB [1 bits set]).');
    a.must({ command: 'resume-io', minor: 0 });
    expect(flush(world, a, file)).toBe(0);
    expect(afterPowerLoss(b)[0]).toBe(1);
  }
});

test('nothing owed: nothing awaited', () => {
  const { world, a, b } = twoInSync(1);
  const file = a.open(true);
  expect(a.write(file, 0, block(1))).toBe(0);
  world.run(5000);
  b.machine.faults(DISK).slowest = 3000;
  expect(flush(world, a, file, 50)).toBe(0);
});

describe.each([
  ['C', 'suspend-io'],
  ['C', 'io-error'],
  ['B', 'suspend-io'],
  ['B', 'io-error'],
  ['A', 'suspend-io'],
  ['A', 'io-error'],
])('a server loses its power and returns, protocol %s, without data %s', (protocol, policy) => {
  const net = { protocol };
  const resource = { 'on-no-data-accessible': policy };

  test('what it had acknowledged is written again', () => {
    for (let seed = 1; seed <= seeds(6); seed++) {
      const { world, servers, client } = withClient(seed, 1, net, resource);
      const [server] = servers;
      if (server === undefined) throw new Error('no server');
      const file = client.open(true);
      server.machine.faults(DISK).slowest = 20;
      for (let i = 0; i < 8; i++) expect(client.write(file, i * 4096, block(i + 1))).toBe(0);
      server.machine.stop('power-lost');
      world.run(20_000);
      comesBack(world, server, client, net, resource);
      // The application is not told of older blocks, not even for a moment.
      for (let i = 0; i < 8; i++) expect(client.read(file, i * 4096, 4096)[0]).toBe(i + 1);
      expect(flush(world, client, file)).toBe(0);
      const left = afterPowerLoss(server);
      for (let i = 0; i < 8; i++) expect(left[i * 4096]).toBe(i + 1);
    }
  });
});

test('what is kept is bounded: beyond that a write is answered when it is durable', () => {
  const { world, servers, client } = withClient(1, 1);
  const [server] = servers;
  if (server === undefined) throw new Error('no server');
  const file = client.open(true);
  const kept = (): number => client.engine.resources.get('r0')?.io.retained.held ?? -1;
  server.machine.faults(DISK).slowest = 20;
  let most = 0;
  let done = 0;
  const data = new Uint8Array(1 << 20);
  client.machine.input(() => {
    for (let i = 0; i < 128; i++)
      file.write((i % 16) << 20, data, false, {
        onIoDone: () => void ((most = Math.max(most, kept())), done++),
      });
  });
  expect(world.runUntil(() => done === 128, 60_000, 1)).toBe(true);
  expect(most).toBeGreaterThan(0);
  expect(most).toBeLessThanOrEqual(32 << 20);
  world.run(5000);
  expect(kept()).toBe(0);
});
