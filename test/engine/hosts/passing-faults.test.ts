// Only a command or a decision about the data makes a node StandAlone. After anything else it connects by itself once the cause is gone.
import { ConnectionState } from '../../../src/contract/states';
import { retryPause } from '../../../src/engine/connection/retry-pause';
import { World } from '../../../src/simulation/world/world';
import { NO_VOLUME } from '../../../src/wire/features';
import { startAll, TestHost, twoHosts, waitInSync } from './two-hosts';

const SECRET = { 'cram-hmac-alg': 'sha1', 'shared-secret': 'one' };
function connectionOf(host: TestHost) {
  const [connection] = host.engine.resources.get('r0')?.connections ?? [];
  if (connection === undefined) throw new Error(`${host.name} has no connection`);
  return connection;
}
const refusalOf = (host: TestHost) => host.engine.facts('r0')[0]?.connections[0]?.refusal;
const count = (host: TestHost, text: string) => host.log.filter((line) => line.includes(text)).length;

function expectToConnect(world: World, hosts: readonly TestHost[]) {
  const isConnected = (host: TestHost) => connectionOf(host).now.cstate === ConnectionState.Connected;
  expect(world.runUntil(() => hosts.every(isConnected), 30_000)).toBe(true);
  for (const host of hosts) {
    expect(refusalOf(host)).toBeUndefined();
    expect(count(host, '-> StandAlone')).toBe(0);
  }
}

test('the pause grows up to connect-int', () => {
  const pauses = [0, 1, 3, 4, 5, 6, 7, 5000].map((failures) => retryPause(failures, 10));
  expect(pauses).toEqual([1000, 1000, 1000, 2000, 4000, 8000, 10_000, 10_000]);
});

test.each([
  ['shared-secret', SECRET, { ...SECRET, 'shared-secret': 'two' }, 'wrong-secret'],
  ['cram-hmac-alg', SECRET, {}, 'authentication-setup'],
  ['protocol', {}, { protocol: 'A' }, 'setting'],
  ['allow-two-primaries', {}, { 'allow-two-primaries': true }, 'setting'],
  ['after-sb-0pri', {}, { 'after-sb-0pri': 'discard-zero-changes' }, 'setting'],
  ['data-integrity-alg', {}, { 'data-integrity-alg': 'sha1' }, 'setting'],
  ['csums-alg', {}, { 'csums-alg': 'sha1' }, 'setting'],
])('another %s is reported and retried, until one node is adjusted', (_, right, wrong, kind) => {
  const { world, a, b } = twoHosts();
  a.up([b], right);
  b.up([a], wrong);
  world.run(300_000);
  expect([a, b].map((host) => refusalOf(host)?.kind)).toContain(kind);
  expect(count(a, '-> Connecting')).toBeGreaterThan(5);
  expect(count(a, '-> Connecting')).toBeLessThan(40);
  b.must({ command: 'net-options', resource: 'r0', peerNodeId: 0, options: right, setDefaults: true });
  expectToConnect(world, [a, b]);
});

test('a port that is in use is reported, and taken when it is free', () => {
  const { world, a, b } = twoHosts();
  const other = { local: { family: 'ipv4', host: a.address, port: 7788 }, life: { alive: false } } as never;
  world.network.addListener(other);
  a.up([b]);
  world.run(60_000);
  expect(refusalOf(a)).toEqual({
    kind: 'cannot-listen',
    text: expect.stringContaining('the port is in use'),
  });
  expect(count(a, 'Failed to initiate connection')).toBe(1);
  world.network.removeListener(other);
  world.run(11_000);
  expect(refusalOf(a)).toBeUndefined();
  b.up([a]);
  expectToConnect(world, [a, b]);
});

test('a packet before the features, as a kernel module may send, costs one attempt', () => {
  const { world, a, b } = twoHosts();
  a.up([b]);
  b.up([a]);
  const { link } = connectionOf(b);
  const sendData = link.sendData.bind(link);
  jest.spyOn(link, 'sendData').mockImplementationOnce((features) => {
    sendData({ type: 'P_FLUSH_REQUESTS_ACK', volume: NO_VOLUME, flushSequence: 1, primaryNodeId: 0 });
    sendData(features);
  });
  expectToConnect(world, [a, b]);
  expect(count(a, 'P_FLUSH_REQUESTS_ACK')).toBe(1);
});

test('a tentative connect that is refused does not become a real one', () => {
  const { world, a, b } = twoHosts();
  a.up([b], { protocol: 'A' });
  a.must({ command: 'disconnect', resource: 'r0', peerNodeId: 1, force: true });
  a.must({ command: 'connect', resource: 'r0', peerNodeId: 1, tentative: true, discardMyData: false });
  b.up([a]);
  world.run(60_000);
  expect(connectionOf(a).now.cstate).toBe(ConnectionState.StandAlone);
});

test('a challenge that any connection of this node has sent gets no answer', () => {
  const world = new World(1);
  const [a, b] = [new TestHost(world, 0), new TestHost(world, 1)];
  // To a, b then looks like somebody who passes on the challenges of a's other connections.
  a.challengeMark = b.challengeMark = new Uint8Array(16).fill(7);
  startAll([a, b], SECRET);
  world.run(30_000);
  expect(count(a, 'Peer presented the same challenge')).toBeGreaterThan(0);
  expect(count(a, 'Peer authenticated') + count(b, 'Peer authenticated')).toBe(0);
  b.challengeMark = new Uint8Array(16).fill(8);
  b.machine.stop('process-killed');
  b.start();
  b.up([a], SECRET);
  a.primary(true);
  waitInSync(world, [a, b]);
});
