/** A command that exits with 0 has done its work, and a power cut right afterwards does not undo it. */
import { ErrorCode, isSuccess, StateCode } from '../../../src/contract/codes';
import { type ControlReply, type ControlRequest } from '../../../src/contract/requests';
import { DiskState } from '../../../src/contract/states';
import { INDEX_INTERNAL } from '../../../src/metadata/layout';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { type World } from '../../../src/simulation/world/world';
import { DISK, placeOf } from './grown-disks';
import { marks, peerOf } from './inside';
import { type TestHost, threeInSync, twoHosts, twoInSync, upAll } from './two-hosts';

const MIB = 1 << 20;
const block = (value: number): Uint8Array => new Uint8Array(4096).fill(value);
const to = ({ nodeId }: TestHost) => ({ resource: 'r0', peerNodeId: nodeId });
const DOWN = { command: 'down', resource: 'r0' } as const;
const DETACH = { command: 'detach', minor: 0, force: false, diskless: false } as const;
const INVALIDATE = { command: 'invalidate', minor: 0 } as const;
const ATTACH = {
  command: 'attach',
  minor: 0,
  backingDevice: DISK,
  metaDevice: DISK,
  metaIndex: INDEX_INTERNAL,
  options: {},
} as const;

function cutPowerAndStart(host: TestHost): void {
  host.machine.medium(DISK).loseCache();
  host.machine.stop('power-lost');
  host.start();
}
function send(host: TestHost, request: ControlRequest): { reply?: ControlReply } {
  const sent: { reply?: ControlReply } = {};
  host.machine.input(() => host.sendOnly(request, (reply) => (sent.reply = reply)));
  return sent;
}
/** Returns the moment that it is answered. */
function runUntilAnswered(world: World, host: TestHost, request: ControlRequest): void {
  const sent = send(host, request);
  world.runUntil(() => sent.reply !== undefined, 5000, 0.01);
  expect(isSuccess(sent.reply?.code ?? 0)).toBe(true);
}
function expectEqual(world: World, one: TestHost, two: TestHost): void {
  expect(world.runUntil(() => one.inSyncWith(two) && two.inSyncWith(one), 60_000)).toBe(true);
  expect(Buffer.compare(one.contents(), two.contents())).toBe(0);
}
const damage = ({ machine }: TestHost): void => machine.medium(DISK).writeNow(4 * MIB, block(7));

test.each(['off', 'off and on again'])(
  'a write after al-updates went %s is resynced after a crash',
  (how) => {
    const { world, a, b } = twoInSync();
    const device = a.open(true);
    const setUpdates = (on: boolean): void =>
      a.must({ command: 'disk-options', minor: 0, setDefaults: false, options: { 'al-updates': on } });
    b.must(DOWN);
    a.write(device, 0, block(1));
    setUpdates(false);
    if (how !== 'off') {
      a.write(device, 8 * MIB, block(2));
      setUpdates(true);
    }
    expect([a.write(device, 8 * MIB + 4096, block(3)), a.flush(device)]).toEqual([0, 0]);
    cutPowerAndStart(a);
    a.up([b]);
    applyActivityLog(placeOf(b));
    b.up([a]);
    expectEqual(world, a, b);
  },
);

test('invalidate passes over a peer without a disk, and invalidate-remote refuses one', () => {
  const { world, a, b, c } = threeInSync();
  a.secondary();
  a.must(DETACH);
  world.run(3000);
  damage(b);
  expect(b.request({ command: 'invalidate-remote', ...to(a), volume: 0 }).code).toBe(StateCode.NoRemoteDisk);
  b.must(INVALIDATE);
  expectEqual(world, b, c);
});

test('invalidate from a node that is not connected leaves a diskless Primary its only disk', () => {
  const { a, b } = twoInSync();
  a.must(DETACH);
  expect(b.request({ ...INVALIDATE, syncFromPeerNodeId: 5 }).code).toBe(StateCode.NoUpToDateDisk);
  expect(b.disk).toBe(DiskState.UpToDate);
});

test('invalidate-remote of an absent, Outdated peer', () => {
  const net = { fencing: 'resource-only' };
  const { world, a, b } = twoInSync(1, net);
  b.must({ command: 'disconnect', ...to(a), force: false });
  damage(b);
  world.run(6000);
  runUntilAnswered(world, a, { command: 'invalidate-remote', ...to(b), volume: 0 });
  cutPowerAndStart(a);
  a.up([b], net);
  b.connect(a);
  expectEqual(world, a, b);
});

test('invalidate while the disk is being attached', () => {
  const { world, a, b } = twoInSync();
  a.secondary();
  b.must(DETACH);
  b.must({ command: 'disconnect', ...to(a), force: true });
  applyActivityLog(placeOf(b));
  damage(b);
  send(b, ATTACH);
  expect(world.runUntil(() => b.disk === DiskState.Attaching, 500, 0.01)).toBe(true);
  b.must(INVALIDATE);
  b.connect(a);
  expectEqual(world, a, b);
});

test('invalidate-remote while the disk is being attached', () => {
  const { world, a, b } = twoInSync();
  a.must(DETACH);
  applyActivityLog(placeOf(a));
  damage(b);
  send(a, ATTACH);
  expect(world.runUntil(() => a.disk === DiskState.Attaching, 500, 0.01)).toBe(true);
  send(a, { command: 'disconnect', ...to(b), force: true });
  a.must({ command: 'invalidate-remote', ...to(b), volume: 0 });
  a.connect(b);
  expect(world.runUntil(() => marks(a, b) === 0, 60_000)).toBe(true);
  expectEqual(world, a, b);
});

test('outdate', () => {
  const { world, a, b } = twoInSync();
  b.must({ command: 'disconnect', ...to(a), force: true });
  world.run(8000);
  runUntilAnswered(world, b, { command: 'outdate', minor: 0 });
  cutPowerAndStart(b);
  b.up([]);
  expect(b.disk).toBe(DiskState.Outdated);
});

test('resize', () => {
  const { world, a, b } = twoInSync();
  b.must(DOWN);
  world.run(6000);
  a.machine.medium(DISK).grow(16 * MIB);
  runUntilAnswered(world, a, { command: 'resize', minor: 0, assumePeerHasSpace: true, assumeClean: false });
  const { size } = peerOf(a, b).device;
  cutPowerAndStart(a);
  a.up([b]);
  expect(peerOf(a, b).device.size).toBe(size);
});

test('the bits of a slot that a peer gives up', () => {
  const { world, a, b } = twoInSync();
  a.secondary();
  b.must(DOWN);
  world.run(8000);
  const allow = (bitmap: boolean): void =>
    runUntilAnswered(world, a, {
      command: 'peer-device-options',
      ...to(b),
      volume: 0,
      setDefaults: true,
      options: { bitmap },
    });
  allow(false);
  cutPowerAndStart(a);
  a.up([b]);
  expect(marks(a, b)).toBeGreaterThan(0);
});

test('new-current-uuid fails with the disk, and makes nothing UpToDate', () => {
  const { a, b } = twoHosts();
  upAll([a, b]);
  a.machine.faults(DISK).writeError = 1;
  const reply = a.request({ command: 'new-current-uuid', minor: 0, clearBitmap: true, forceResync: false });
  expect(reply.code).toBe(ErrorCode.MetaIo);
  expect(a.kernelLog()).not.toContain('-> UpToDate');
});

test('detach --force ends an attach that is still opening the disk', () => {
  const { world, b } = twoInSync();
  b.must(DETACH);
  applyActivityLog(placeOf(b));
  const attach = send(b, ATTACH);
  b.must({ ...DETACH, force: true });
  world.run(10_000);
  expect([attach.reply?.code, b.disk]).toEqual([StateCode.IsDiskless, DiskState.Diskless]);
});

test('outdate of a disk that is stored as Outdated does not wait for that disk', () => {
  const { a, b } = twoInSync();
  b.must({ command: 'disconnect', ...to(a), force: true });
  b.must({ command: 'outdate', minor: 0 });
  b.machine.medium(DISK).hanging = [];
  expect(b.request({ command: 'outdate', minor: 0 }).code).toBe(StateCode.NothingToDo);
});
