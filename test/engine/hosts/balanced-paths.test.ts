/** load-balance-paths: one connection over several paths at once. */
import { ConnectionState } from '../../../src/contract/states';
import { type World } from '../../../src/simulation/world/world';
import { peerOf } from './inside';
import { secondAddress, type TestHost, twoHosts, twoInSync } from './two-hosts';

const MIB = 1 << 20;
const BALANCED = { 'load-balance-paths': true };

function changeSecondPath(command: 'new-path' | 'del-path', host: TestHost, peer: TestHost): void {
  host.must({
    command,
    resource: 'r0',
    peerNodeId: peer.nodeId,
    local: { family: 'ipv4', host: secondAddress(host.address), port: 7788 },
    remote: { family: 'ipv4', host: secondAddress(peer.address), port: 7788 },
  });
}
const pathsUp = (host: TestHost, peer: TestHost): number =>
  peerOf(host, peer).connection.paths.filter(({ established }) => established).length;
function addSecondPath(world: World, a: TestHost, b: TestHost): void {
  changeSecondPath('new-path', a, b);
  changeSecondPath('new-path', b, a);
  expect(world.runUntil(() => pathsUp(a, b) === 2 && pathsUp(b, a) === 2, 30_000)).toBe(true);
}
/** Milliseconds that it took. */
function writeFourMiB(world: World, host: TestHost, fill: number): number {
  const file = host.open(true);
  const began = world.now();
  const bytes = new Uint8Array(MIB).map((_, i) => fill + (i >> 12));
  for (let i = 0; i < 4; i++) expect(host.write(file, i * MIB, bytes)).toBe(0);
  file.close();
  return world.now() - began;
}
const areEqual = (a: TestHost, b: TestHost): boolean => Buffer.compare(a.contents(), b.contents()) === 0;

test('a path that is added to a running connection doubles its speed, and can be deleted again', () => {
  const { world, a, b } = twoInSync(1, BALANCED);
  world.network.link(a.address, b.address).rate = 2500;
  Object.assign(world.network.link(secondAddress(a.address), secondAddress(b.address)), {
    rate: 2500,
    latency: 3,
  });
  const alone = writeFourMiB(world, a, 1);
  addSecondPath(world, a, b);
  expect(writeFourMiB(world, a, 2)).toBeLessThan(0.6 * alone);
  expect(areEqual(a, b)).toBe(true);
  changeSecondPath('del-path', a, b);
  expect(writeFourMiB(world, a, 3)).toBeGreaterThan(0.9 * alone);
  expect(areEqual(a, b)).toBe(true);
  expect(a.kernelLog()).not.toContain('Connected ->');
});

test('a path that goes silent ends the connection, which comes back on the other path', () => {
  const { world, a, b } = twoInSync(2, BALANCED);
  addSecondPath(world, a, b);
  world.network.blackhole(secondAddress(a.address), secondAddress(b.address));
  world.network.blackhole(secondAddress(b.address), secondAddress(a.address));
  expect(writeFourMiB(world, a, 1)).toBeLessThan(25_000);
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
  expect([pathsUp(a, b), areEqual(a, b)]).toEqual([1, true]);
});

test('after each reconnect over both paths exactly one node breaks ties', () => {
  const { world, a, b } = twoInSync(3, BALANCED);
  addSecondPath(world, a, b);
  for (let round = 0; round < 10; round++) {
    a.must({ command: 'disconnect', resource: 'r0', peerNodeId: b.nodeId, force: false });
    a.connect(b);
    expect(world.runUntil(() => a.inSyncWith(b) && pathsUp(a, b) + pathsUp(b, a) === 4, 60_000)).toBe(true);
    expect(peerOf(a, b).connection.resolveConflicts).toBe(!peerOf(b, a).connection.resolveConflicts);
  }
  expect(b.kernelLog()).not.toMatch(/Connected -> (BrokenPipe|NetworkFailure)/);
});

test('a peer without the option is refused, and both say why', () => {
  const { world, a, b } = twoHosts();
  a.up([b], BALANCED);
  b.up([a]);
  world.run(60_000);
  for (const { connection } of [peerOf(a, b), peerOf(b, a)]) {
    expect(connection.now.cstate).toBe(ConnectionState.Connecting);
    expect(connection.refusal).toEqual({ kind: 'setting', option: 'load-balance-paths' });
  }
});

test('nobody listens on a path that is deleted, or after a disconnect', () => {
  const { world, a, b } = twoInSync(1, BALANCED);
  const [added, removed] = [
    jest.spyOn(world.network, 'addListener'),
    jest.spyOn(world.network, 'removeListener'),
  ];
  for (const end of [
    () => changeSecondPath('del-path', a, b),
    () => a.must({ command: 'disconnect', resource: 'r0', peerNodeId: b.nodeId, force: false }),
  ]) {
    added.mockClear();
    changeSecondPath('new-path', a, b);
    world.run(1000);
    const [listener] = added.mock.calls[0] ?? [];
    end();
    expect(removed.mock.calls.some(([one]) => one === listener)).toBe(true);
  }
});
