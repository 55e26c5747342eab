/** A host that two others want to sync, one of them with data that the other has left behind (engine.md 4.7, 12.6). */
// Differences from the kernel module that are tested here:
// - A node is asked to compare UUIDs (RESYNC) after becoming the sync target of a third node. udrbd: uses the UUIDs
//   that it last announced. Kernel module: uses its source's UUIDs, which the peer may not know.
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { UUID_FLAG } from '../../../src/wire/uuids110';
import { placeOf } from './grown-disks';
import { marks, peerOf } from './inside';
import { allInSync, type TestHost, threeInSync } from './two-hosts';
import { sendUuids } from '../../../src/engine/send/announce';
import { sourceRunOf } from '../../../src/engine/model/resync-run';

const fill = (value: number): Uint8Array => new Uint8Array(4096).fill(value);
const contents = (host: TestHost): Buffer => Buffer.from(host.contents());

test('data of a crashed Primary that its successor has gone on from is not synced any more', () => {
  const { world, a, b, c } = threeInSync();
  const before = a.open(true);
  c.must({ command: 'down', resource: 'r0' });
  expect(a.write(before, 0, fill(1))).toBe(0);
  world.run(1000);
  a.machine.stop('power-lost');
  world.run(20_000);
  b.primary();
  const after = b.open(true);
  expect(b.write(after, 0, fill(2))).toBe(0);
  world.network.blackhole(a.address, b.address);
  world.network.blackhole(b.address, a.address);

  a.start();
  a.up([b, c]);
  applyActivityLog(placeOf(c));
  c.up([a, b]);
  const on = (peer: TestHost) => ({ resource: 'r0', volume: 0, peerNodeId: peer.nodeId });
  for (const peer of [a, b]) c.must({ command: 'pause-sync', ...on(peer) });
  const waits = (peer: TestHost) => (): boolean => c.replication(peer) === ReplicationState.PausedSyncT;
  expect(world.runUntil(() => waits(a)() && waits(b)(), 60_000)).toBe(true);
  c.must({ command: 'resume-sync', ...on(b) });
  expect(world.runUntil(() => c.disk === DiskState.UpToDate, 60_000)).toBe(true);
  expect(c.replication(a)).toBe(ReplicationState.Established);
  c.must({ command: 'resume-sync', ...on(a) });
  world.run(20_000);
  expect(contents(c).equals(contents(b))).toBe(true);
});

test('who is asked to compare as it is synced comes to the same result as the host that asks', () => {
  const { world, a, b, c } = threeInSync(2, { 'max-buffers': 32 });
  for (const peer of [b, c])
    a.must({ command: 'disconnect', resource: 'r0', peerNodeId: peer.nodeId, force: false });
  const opener = a.open(true);
  for (let block = 0; block < 16; block++)
    expect(a.write(opener, block * 65_536, new Uint8Array(65_536).fill(1))).toBe(0);
  a.connect(c);
  expect(world.runUntil(() => c.replication(a) === ReplicationState.SyncTarget, 60_000, 0.1)).toBe(true);
  // What it was told of `c` is from before.
  b.machine.input(() => {
    const peerDevice = b.engine.minors.get(0)?.peerDeviceOf(c.nodeId);
    if (peerDevice) sendUuids(peerDevice, UUID_FLAG.RESYNC);
  });
  world.run(10);
  expect(c.replication(a)).toBe(ReplicationState.SyncTarget);
  expect([b.replication(c), c.replication(b)]).toEqual([
    ReplicationState.Established,
    ReplicationState.Established,
  ]);
  a.connect(b);
  const all = [a, b, c];
  expect(world.runUntil(() => allInSync(all), 60_000)).toBe(true);
  expect(contents(b).equals(contents(a))).toBe(true);
});

test('a source that waits for its turn hears what another one replaces', () => {
  const { world, a, b, c } = threeInSync(2);
  c.must({ command: 'down', resource: 'r0' });
  expect(a.write(a.open(true), 0, fill(1))).toBe(0);
  applyActivityLog(placeOf(c));
  c.up([a, b]);
  const on = (peer: TestHost) => ({ resource: 'r0', volume: 0, peerNodeId: peer.nodeId });
  for (const peer of [a, b]) c.must({ command: 'pause-sync', ...on(peer) });
  const waits = (peer: TestHost) => (): boolean => c.replication(peer) === ReplicationState.PausedSyncT;
  expect(world.runUntil(() => waits(a)() && waits(b)(), 60_000)).toBe(true);

  const marks = (host: TestHost, peer: TestHost): number => {
    const device = host.engine.minors.get(0);
    return device?.backing?.bitmap.count(device.peerDeviceOf(peer.nodeId)?.bitmapSlot ?? -1) ?? -1;
  };
  const before = marks(a, c);
  // As if `b` had something of its own there.
  c.machine.input(() => {
    const device = c.engine.minors.get(0);
    device?.backing?.bitmap.setRange(device.peerDeviceOf(b.nodeId)?.bitmapSlot ?? -1, 16384, 64);
  });
  c.must({ command: 'resume-sync', ...on(b) });
  expect(world.runUntil(() => marks(a, c) === before + 8, 1000, 1)).toBe(true);
  c.must({ command: 'resume-sync', ...on(a) });
  expect(world.runUntil(() => c.inSyncWith(a) && a.inSyncWith(c), 60_000)).toBe(true);
  expect(marks(a, c)).toBe(0);
});

test('a paused source that hears of the end before the new UUID still resyncs what it has left', () => {
  const { world, a, b, c } = threeInSync(2);
  c.must({ command: 'down', resource: 'r0' });
  const file = a.open(true);
  expect(a.write(file, 0, fill(1))).toBe(0);
  file.close();
  world.run(1000);
  a.secondary();
  applyActivityLog(placeOf(c));
  c.up([a, b]);
  const on = (peer: TestHost) => ({ resource: 'r0', volume: 0, peerNodeId: peer.nodeId });
  for (const peer of [a, b]) c.must({ command: 'pause-sync', ...on(peer) });
  const waits = (peer: TestHost): boolean => peer.replication(c) === ReplicationState.PausedSyncS;
  expect(world.runUntil(() => waits(a) && waits(b), 60_000)).toBe(true);
  // As if it had sent that block before it got newer data itself: no third node's word clears the bit.
  sourceRunOf(peerOf(a, c))?.noteOutdatedReply({ sector: 0, sectors: 8 });
  world.network.link(c.address, a.address).lag.data = 200;
  // The UUIDs are the next packet after the state. A narrow link delivers them later.
  const { ports } = c.engine;
  const { link } = peerOf(c, a).connection;
  const send = link.sendData.bind(link);
  const late = jest.spyOn(link, 'sendData').mockImplementation((packet) => {
    if (packet.type === 'P_UUIDS110') ports.scheduler.after(50, { onTimer: () => send(packet) });
    else send(packet);
  });
  c.must({ command: 'resume-sync', ...on(b) });
  expect(world.runUntil(() => c.disk === DiskState.UpToDate, 60_000)).toBe(true);
  late.mockRestore();
  c.must({ command: 'resume-sync', ...on(a) });
  world.run(30_000);
  expect([marks(a, c), a.inSyncWith(c)]).toEqual([0, true]);
});
