/** A resync without a limit does not pause: whatever its plan wants, something is on its way or being written. */
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { twoInSync } from './two-hosts';
import { targetRunOf } from '../../../src/engine/model/resync-run';

test('between the first request and the last block nobody is idle for long', () => {
  const { world, a, b } = twoInSync(1, { 'max-buffers': 64 });
  const on = { resource: 'r0', volume: 0, peerNodeId: a.nodeId };
  b.must({
    command: 'peer-device-options',
    ...on,
    setDefaults: false,
    options: { 'c-max-rate': 0, 'resync-rate': 4_000_000 },
  });
  b.must({ command: 'invalidate', minor: 0, resetBitmap: true });
  const source = b.engine.minors.get(0)?.peerDeviceOf(a.nodeId);
  const run = () => source && targetRunOf(source);
  const isSyncing = (): boolean => b.replication(a) === ReplicationState.SyncTarget;
  expect(world.runUntil(() => isSyncing() && (run()?.inFlight ?? 0) > 0, 60_000, 0.1)).toBe(true);
  let [idle, looks] = [0, 0];
  const isThrough = (): boolean => {
    const { nextBit = 0, inFlight = 0, writing = 0 } = run() ?? {};
    if (!isSyncing() || nextBit >= 4000) return true;
    looks++;
    if (inFlight === 0 && writing === 0) idle++;
    return false;
  };
  expect(world.runUntil(isThrough, 60_000, 0.1)).toBe(true);
  expect(looks).toBeGreaterThan(10);
  expect(idle / looks).toBeLessThan(0.3);
  expect(world.runUntil(() => b.disk === DiskState.UpToDate, 60_000)).toBe(true);
});

test.each([500, 4000, 20_000])('c-max-rate %i holds, however much may be under way', (rate) => {
  const { world, a, b } = twoInSync(1);
  const on = { resource: 'r0', volume: 0, peerNodeId: a.nodeId };
  const options = { 'c-max-rate': rate, 'c-fill-target': 20_480, 'resync-rate': 4_000_000 };
  b.must({ command: 'peer-device-options', ...on, setDefaults: false, options });
  b.must({ command: 'invalidate', minor: 0, resetBitmap: true });
  const left = (): number => b.engine.minors.get(0)?.backing?.bitmap.count(0) ?? 0;
  const isSyncing = (): boolean => b.replication(a) === ReplicationState.SyncTarget;
  expect(world.runUntil(() => isSyncing() && left() > 0, 60_000, 0.1)).toBe(true);
  const [began, before] = [world.now(), left()];
  expect(world.runUntil(() => left() < before / 4 || !isSyncing(), 600_000, 1)).toBe(true);
  // What a tick asks for arrives at its beginning.
  const measured = ((before - left()) * 4) / ((world.now() - began + 100) / 1000);
  expect(measured / rate).toBeGreaterThan(0.8);
  expect(measured / rate).toBeLessThan(1.1);
});
