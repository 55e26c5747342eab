/** A volume is added to hosts that are connected (engine.md 5.6). */
// Differences from the kernel module that are tested here:
// - A peer with some Outdated volumes returns while it is being fenced. udrbd: the Outdated volumes do; otherwise they
//   would become UpToDate without the next write. Kernel module: no volume gets a new UUID.
import { type ControlRequest } from '../../../src/contract/requests';
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { INDEX_INTERNAL } from '../../../src/metadata/layout';
import { createMetadata, diskSizeFor } from '../../../src/simulation/metadata-tool';
import { setLink } from './clients';
import { grow, resizeTo } from './grown-disks';
import { DATA_SECTORS, type TestHost, threeInSync, twoInSync } from './two-hosts';

const DISK = '/dev/sdb';
const { Diskless, UpToDate } = DiskState;
const newMinor: ControlRequest = { command: 'new-minor', resource: 'r0', minor: 1, volume: 1, options: {} };
const attach: ControlRequest = {
  command: 'attach',
  minor: 1,
  backingDevice: DISK,
  metaDevice: DISK,
  metaIndex: INDEX_INTERNAL,
  options: {},
};
const firstData: ControlRequest = {
  command: 'new-current-uuid',
  minor: 1,
  clearBitmap: false,
  forceResync: true,
};
const seeds = [1, 2, 5];

/** As drbdadm adjust, which waits for no other host. */
function adjust(host: TestHost): void {
  host.machine.addDisk(DISK, diskSizeFor(2048, 3));
  createMetadata({ medium: host.machine.medium(DISK), index: INDEX_INTERNAL }, 3, 4096);
  host.machine.input(() => host.sendOnly(newMinor, () => host.sendOnly(attach, () => undefined)));
}
const peerDisks = (host: TestHost) =>
  host.engine.minors
    .get(1)
    ?.peerDevices.map(({ now }) => now.repl === ReplicationState.Established && now.pdsk);

test('both see each other before they have disks', () => {
  const { world, a, b } = twoInSync();
  for (const host of [a, b]) {
    host.must(newMinor);
    world.run(1000);
  }
  expect([a, b].map(peerDisks)).toEqual([[Diskless], [Diskless]]);
});

test.each(seeds)('all add it at about the same time (seed %d)', (seed) => {
  const { world, a, b, c } = threeInSync(seed);
  for (const host of [a, b, c]) {
    adjust(host);
    world.run((seed % 16) * 0.3);
  }
  world.run(5000);
  a.must(firstData);
  world.run(30_000);
  for (const host of [a, b, c]) {
    expect(host.kernelLog()).not.toContain('conn( Connected ->');
    expect(peerDisks(host)).toEqual([UpToDate, UpToDate]);
  }
});

test.each(seeds)('who adds it late gets what was written, with a disk or without (seed %d)', (seed) => {
  const { world, a, b, c } = threeInSync(seed);
  const bytes = new Uint8Array(4096).fill(7);
  adjust(a);
  world.run(1000);
  a.must(firstData);
  const file = a.open(true);
  a.write(file, 0, bytes);
  adjust(b);
  c.must(newMinor);
  for (let i = 1; i < 20; i++) a.write(file, i * 4096, bytes);
  world.run(30_000);
  for (const host of [a, b, c]) expect(host.kernelLog()).not.toContain('conn( Connected ->');
  expect(peerDisks(c)).toEqual([UpToDate, UpToDate]);
  expect(c.device?.size).toBe(a.device?.size);
  expect(new Set(b.machine.medium(DISK).readNow(0, 20 * 4096))).toEqual(new Set([7]));
});

test('a peer that returns while it is being fenced, with one volume Outdated, lacks no write of that one', () => {
  const { world, a, b } = twoInSync(1, { fencing: 'resource-and-stonith', 'connect-int': 1 });
  const file = a.open(true);
  for (const host of [a, b]) adjust(host);
  world.run(5000);
  a.must(firstData);
  world.run(30_000);
  a.machine.helperScript = ({ command }) =>
    command === 'fence-peer' ? { exitCode: 4, takes: 60_000 } : undefined;
  setLink(world, a, b, false);
  world.network.resetStreams(a.address, b.address);
  world.run(1000);
  b.must({ command: 'outdate', minor: 0 });
  setLink(world, a, b, true);
  expect(a.write(file, 0, new Uint8Array(4096).fill(7))).toBe(0);
  world.run(20_000);
  expect([b.disk, b.contents()[0]]).toEqual([UpToDate, 7]);
});

function twoVolumes(net: object = {}) {
  const { world, a, b } = twoInSync(1, net);
  const first = a.open(true);
  for (const host of [a, b]) adjust(host);
  world.run(5000);
  a.must(firstData);
  world.run(30_000);
  return { world, a, b, files: [first, a.open(true)] };
}

test('each volume grows by what its own disks allow', () => {
  const { world, a, b } = twoVolumes();
  grow([a, b], 1 << 20);
  a.machine.medium(DISK).size += 1 << 20;
  for (const minor of [0, 1]) a.must(resizeTo({ minor }));
  world.run(10_000);
  for (const { engine } of [a, b])
    expect([0, 1].map((minor) => engine.minors.get(minor)?.size)).toEqual([DATA_SECTORS + 2048, 2048]);
});

test('one volume replicates while the other resyncs without replication', () => {
  const { world, a, b, files } = twoVolumes({ protocol: 'A' });
  const toA = { resource: 'r0', peerNodeId: a.nodeId };
  const options = { 'resync-without-replication': true, 'c-max-rate': 16_384, 'c-min-rate': 0 };
  b.must({ command: 'peer-device-options', ...toA, volume: 0, options, setDefaults: false });
  a.log.length = 0;
  a.must({ command: 'invalidate-remote', resource: 'r0', peerNodeId: b.nodeId, volume: 0 });
  for (let round = 0; round < 100; round++) {
    for (const file of files) expect(a.write(file, 0, new Uint8Array(4096).fill(round))).toBe(0);
    world.run(20);
  }
  expect(world.runUntil(() => b.inSyncWith(a), 30_000)).toBe(true);
  expect(a.kernelLog()).toContain('replication( no -> yes )');
  expect(a.kernelLog()).not.toContain('conn(');
  expect([b.contents()[0], b.machine.medium(DISK).readNow(0, 512)[0]]).toEqual([99, 99]);
});
