/** Peers and disks that stop answering (engine.md 6.3, 10.12). */
import { ErrorCode } from '../../../src/contract/codes';
import { ConnectionState, DiskState } from '../../../src/contract/states';
import { parseHistory } from '../../../src/simulation/history/parse-history';
import { playHistory } from '../../../src/simulation/history/play-history';
import { type TestHost, twoInSync } from './two-hosts';

const DISK = '/dev/sda';
const bytes = new Uint8Array(4096).fill(7);

const connectionOf = (host: TestHost) => host.engine.resources.get('r0')?.connections[0];
const hangs = (host: TestHost, hang: boolean): void => {
  host.machine.faults(DISK).slowest = hang ? 1e9 : 0.4;
};
/** Begins I/O and returns its result, undefined as long as there is none. */
function began(host: TestHost, start: (done: (error: number) => void) => void): () => number | undefined {
  let result: number | undefined;
  host.machine.input(() => start((error) => (result = error)));
  return () => result;
}

test('a peer that does not finish a write within ko-count * timeout is dropped', () => {
  const { world, a, b } = twoInSync(1, { 'ko-count': 3, timeout: 10, 'ping-timeout': 5 });
  const file = a.open(true);
  world.run(5000);
  hangs(b, true);
  const result = began(a, (done) => file.write(0, bytes, false, { onIoDone: done }));
  world.run(2800);
  expect(result()).toBeUndefined();
  expect(connectionOf(a)?.now.cstate).toBe(ConnectionState.Connected);
  expect(world.runUntil(() => result() !== undefined, 1500)).toBe(true);
  expect(result()).toBe(0);
  expect(a.kernelLog()).toContain(
    'Remote failed to finish a request within 3000ms > ko-count (3) * timeout (10 * 0.1s)',
  );
  expect(a.kernelLog()).toContain('conn( Connected -> Timeout ) peer( Secondary -> Unknown ) [timeout]');
});

test('so is one that has the last write and hangs at its flush, although no further write follows', () => {
  const { world, a, b } = twoInSync(1, { 'ko-count': 3, timeout: 10, 'ping-timeout': 5 });
  const file = a.open(true);
  world.run(5000);
  const written = began(a, (done) => file.write(0, bytes, false, { onIoDone: done }));
  expect(world.runUntil(() => written() === 0, 100, 0.1)).toBe(true);
  hangs(b, true);
  const flushed = began(a, (done) => file.flush({ onIoDone: done }));
  world.run(2800);
  expect(flushed()).toBeUndefined();
  world.run(1000);
  expect(flushed()).toBe(0);
  expect(a.kernelLog()).toContain('Remote failed to answer a P_BARRIER');
});

test('a peer that does not store a new current UUID within that time ends in Timeout too', () => {
  const history = `hosts 3; primary a; write a 1; slow-disk b 100000; cut a c
    write a 2, 40000 ms; wait, until a: has not confirmed the new current UUID
    expect a connection b Timeout; mend b`;
  expect(playHistory(parseHistory(history))).toBeUndefined();
});

test('with ko-count 0 the peer may take as long as it likes', () => {
  const { world, a, b } = twoInSync(2, { 'ko-count': 0, timeout: 10, 'ping-timeout': 5 });
  const file = a.open(true);
  hangs(b, true);
  const result = began(a, (done) => file.write(0, bytes, false, { onIoDone: done }));
  world.run(60_000);
  expect(result()).toBeUndefined();
  expect(connectionOf(a)?.now.cstate).toBe(ConnectionState.Connected);
});

test('a data stream that takes nothing is given up after ko-count looks', () => {
  const { world, a, b } = twoInSync(3, { 'ko-count': 3, timeout: 10, 'ping-timeout': 5, protocol: 'A' });
  const file = a.open(true);
  world.run(3000);
  b.machine.input(() => connectionOf(b)?.link.pauseData());
  for (let i = 0; i < 64; i++) {
    const piece = new Uint8Array(256 * 1024).fill(i);
    began(a, (done) => file.write(i * 256 * 1024, piece, false, { onIoDone: done }));
  }
  expect(world.runUntil(() => a.kernelLog().includes('Connected -> Timeout'), 20_000)).toBe(true);
  const looks = a.log.filter((line) => line.includes('sending time expired'));
  expect(looks.map((line) => line.replace(/.*\[/, '['))).toEqual([
    '[drbd_s_r0/0] sending time expired, ko = 2',
    '[drbd_s_r0/0] sending time expired, ko = 1',
  ]);
});

test('a disk that does not answer within disk-timeout is given up; the application goes on with the peer', () => {
  const { world, a } = twoInSync(4, {});
  const options = { 'disk-timeout': 20 };
  a.must({ command: 'disk-options', minor: 0, setDefaults: false, options });
  const file = a.open(true);
  a.write(file, 0, bytes);
  world.run(5000);
  hangs(a, true);
  const into = new Uint8Array(4096);
  const read = began(a, (done) => file.read(0, into, { onIoDone: done }));
  const written = began(a, (done) => file.write(4096, bytes, false, { onIoDone: done }));
  world.run(1500);
  expect([read(), written()]).toEqual([undefined, undefined]);
  expect(world.runUntil(() => read() !== undefined && written() !== undefined, 2500)).toBe(true);
  expect([read(), written()]).toEqual([0, 0]);
  expect(into).toEqual(bytes);
  expect(a.disk).toBe(DiskState.Diskless);
  expect(a.kernelLog()).toContain('Local backing device failed to meet the disk-timeout');
  expect(a.kernelLog()).toContain('Local IO failed in request_timer_fn. Detaching...');
  expect(a.read(file, 4096, 4096)).toEqual(bytes);
});

test('a flush of the meta-data that misses the disk-timeout detaches the disk', () => {
  const { world, a, b } = twoInSync();
  a.secondary();
  world.run(10_000);
  a.must({ command: 'disk-options', minor: 0, setDefaults: false, options: { 'disk-timeout': 5 } });
  a.machine.faults(DISK).slowest = 100_000;
  const asked = world.now();
  a.primary();
  expect(world.now() - asked).toBeLessThan(2000);
  expect(a.disk).toBe(DiskState.Diskless);
  expect(a.write(a.open(true), 0, bytes)).toBe(0);
  expect(b.contents()[0]).toBe(7);
});

test('disk-timeout covers the writes of a peer, and the Primary goes on', () => {
  const { world, a, b } = twoInSync();
  b.must({ command: 'disk-options', minor: 0, setDefaults: false, options: { 'disk-timeout': 10 } });
  const file = a.open(true);
  a.write(file, 0, bytes);
  world.run(10_000);
  hangs(b, true);
  expect(a.write(file, 4096, bytes)).toBe(0);
  expect(b.disk).toBe(DiskState.Diskless);
  expect(connectionOf(a)?.now.cstate).toBe(ConnectionState.Connected);
});

test('a forced detach ends while the disk hangs, and the disk stays claimed until its requests have ended', () => {
  const { world, a, b } = twoInSync();
  const file = a.open(true);
  a.write(file, 0, bytes);
  a.machine.faults(DISK).slowest = 1_000_000;
  const written = began(a, (done) => file.write(4096, bytes, false, { onIoDone: done }));
  world.run(500);
  a.must({ command: 'detach', minor: 0, force: true, diskless: false });
  expect(world.runUntil(() => a.disk === DiskState.Diskless && written() === 0, 3000)).toBe(true);
  hangs(a, false);
  expect(() => a.attach()).toThrow(`attach: ${ErrorCode.BackingDeviceClaimed}`);
  world.run(10_000_000);
  a.reattach();
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
  expect(Buffer.from(a.contents()).equals(b.contents())).toBe(true);
});

test('down waits for a disk that works through a long queue', () => {
  const { world, a, b } = twoInSync(1, { 'ko-count': 0 });
  const file = a.open(true);
  a.write(file, 0, bytes);
  b.machine.faults(DISK).slowest = 20_000;
  const writes = Array.from({ length: 16 }, (_, block) =>
    began(a, (done) => file.write(block * 4096, bytes, false, { onIoDone: done })),
  );
  expect(world.runUntil(() => writes.some((result) => result() === 0), 60_000)).toBe(true);
  hangs(b, false);
  const asked = world.now();
  b.must({ command: 'down', resource: 'r0' });
  expect(world.now() - asked).toBeGreaterThan(10_000);
  expect(b.kernelLog()).not.toContain('has not answered');
});

test.each(['Primary', 'Secondary'])('down ends on a %s whose disk hangs', (role) => {
  const { world, a, b } = twoInSync();
  const host = role === 'Primary' ? a : b;
  hangs(host, true);
  const asked = world.now();
  host.must({ command: 'down', resource: 'r0' });
  expect(world.now() - asked).toBeLessThan(10_000);
  expect(host.engine.resources.size).toBe(0);
  expect(host.kernelLog()).toContain('Local backing device has not answered for 8 s');
});
