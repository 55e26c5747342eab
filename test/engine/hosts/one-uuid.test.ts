/** Everybody who goes on with a Primary does so under one name (engine.md 4.4, 4.6). */
// Differences from the kernel module that are tested here:
// - A diskless Primary creates a new UUID while a node is a sync target. udrbd: the target adopts it at the end of the
//   resync. Kernel module: the target ignores it, and its old UUID later causes a split brain with the other nodes.
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { applyActivityLog, readSuperblock } from '../../../src/simulation/metadata-tool';
import { World } from '../../../src/simulation/world/world';
import { placeOf } from './grown-disks';
import { startAll, TestHost, threeInSync, UnattachedHost, waitInSync } from './two-hosts';

const bytes = (value: number): Uint8Array => new Uint8Array(4096).fill(value);
const announced = (host: TestHost): string[] =>
  [...host.kernelLog().matchAll(/new current UUID: ([0-9A-F]{16})/g)].map(([, uuid]) => uuid ?? '');

const uuidOf = (host: TestHost): bigint =>
  (host.engine.minors.get(0)?.backing?.superblock.currentUuid ?? 0n) & ~1n;

const disksOf = (world: World): [TestHost, TestHost, TestHost] => [
  new TestHost(world, 0),
  new TestHost(world, 1),
  new TestHost(world, 2),
];
/** Three hosts with disks and a Primary without one. */
function withClient(seed: number): { world: World; disks: [TestHost, TestHost, TestHost]; client: TestHost } {
  const world = new World(seed);
  const disks = disksOf(world);
  const client = new UnattachedHost(world, 3);
  const all = [...disks, client];
  startAll(all);
  disks[0].primary(true);
  waitInSync(world, disks);
  disks[0].secondary();
  client.primary();
  return { world, disks, client };
}

test('resume-io during the write of an owed generation does not begin another one', () => {
  const { world, a, b, c } = threeInSync(1);
  const opener = a.open(true);
  expect(a.write(opener, 0, bytes(1))).toBe(0);
  const before = announced(a).length;
  const old = uuidOf(a);
  b.machine.stop('power-lost');
  a.machine.faults('/dev/sda').slowest = 500;
  a.machine.input(() => opener.write(4096, bytes(2), false, { onIoDone: () => undefined }));
  expect(world.runUntil(() => uuidOf(a) !== old, 60_000, 0.1)).toBe(true);
  a.machine.input(() => a.sendOnly({ command: 'resume-io', minor: 0 }, () => undefined));
  expect(world.runUntil(() => announced(a).length > before, 60_000, 0.1)).toBe(true);
  const superblock = readSuperblock(placeOf(a));
  if ('defect' in superblock) throw new Error(superblock.defect);
  expect(announced(a).slice(before)).toEqual([
    superblock.currentUuid.toString(16).toUpperCase().padStart(16, '0'),
  ]);
  world.run(5000);
  expect(announced(a).length).toBe(before + 1);
  expect(uuidOf(c)).toBe(uuidOf(a));
});

/** `host` hears of what `peer` sends by the data stream only when it is called. */
function holdBack(host: TestHost, peer: TestHost): () => void {
  const connection = host.engine.resources.get('r0')?.connectionTo(peer.nodeId);
  if (connection === undefined) throw new Error('no connection');
  connection.link.pauseData();
  return () => host.machine.input(() => connection.resource.host.actions.resumeReading(connection));
}

test('a target follows a Primary without a disk into a generation that its source has not heard of', () => {
  const { world, disks, client } = withClient(4);
  const [a, b, c] = disks;
  const opener = client.open(true);
  expect(client.write(opener, 0, bytes(1))).toBe(0);
  b.must({ command: 'down', resource: 'r0' });
  expect(client.write(opener, 4096, bytes(2))).toBe(0);
  applyActivityLog(placeOf(b));
  b.up([a, c, client]);
  b.machine.faults('/dev/sda').slowest = 1000;
  const sources = (): TestHost[] =>
    [a, c].filter((host) => b.replication(host) === ReplicationState.SyncTarget);
  const isEnding = (): boolean =>
    sources().some((host) => {
      const run = b.engine.minors.get(0)?.peerDeviceOf(host.nodeId)?.io.resync;
      return run?.side === 'target' && run.stage.kind === 'finishing';
    });
  expect(world.runUntil(isEnding, 60_000, 0.1)).toBe(true);
  const [source = a] = sources();
  const release = holdBack(source, client);
  (source === a ? c : a).machine.stop('process-killed');
  client.machine.input(() => opener.write(8192, bytes(3), false, { onIoDone: () => undefined }));
  expect(world.runUntil(() => b.disk === DiskState.UpToDate, 60_000, 1)).toBe(true);
  const begun = (client.engine.minors.get(0)?.exposedUuid ?? 0n) & ~1n;
  expect(uuidOf(source)).not.toBe(begun);
  expect(uuidOf(b)).toBe(begun);
  release();
  expect(world.runUntil(() => uuidOf(source) === begun, 60_000, 1)).toBe(true);
  waitInSync(world, [source, b]);
});

test('a host that loses a Primary which the others still see is synced by them', () => {
  const { world, a, b, c } = threeInSync(3, { 'ping-int': 60 });
  a.secondary();
  for (const peerNodeId of [a.nodeId, b.nodeId])
    c.must({ command: 'disconnect', resource: 'r0', peerNodeId, force: false });
  c.primary();
  expect(c.write(c.open(true), 0, bytes(1))).toBe(0);
  // It waits for the Primary to sync it, and does not see that this one stops and is back.
  a.must({ command: 'pause-sync', resource: 'r0', volume: 0, peerNodeId: c.nodeId });
  c.connect(a);
  expect(world.runUntil(() => a.replication(c) === ReplicationState.PausedSyncT, 60_000, 1)).toBe(true);
  world.network.blackhole(a.address, c.address);
  world.network.blackhole(c.address, a.address);
  c.machine.stop('power-lost');
  applyActivityLog(placeOf(c));
  c.start();
  c.up([b]);
  waitInSync(world, [b, c]);
  expect([a.replication(b), a.replication(c)]).toEqual([
    ReplicationState.Established,
    ReplicationState.PausedSyncT,
  ]);
  waitInSync(world, [a, b]);
  expect(a.contents()[0]).toBe(1);
});
