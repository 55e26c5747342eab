/** Commands that meet another command, a slow handler, a failing disk or a connected peer. */
import { ErrorCode, isSuccess, StateCode } from '../../../src/contract/codes';
import { type ControlReply, type ControlRequest } from '../../../src/contract/requests';
import { sendProtocol } from '../../../src/engine/connection/agree';
import { onPeerDagtag } from '../../../src/engine/handshake/lost-primary';
import { takeDown } from '../../../src/engine/restart/leave-cluster';
import { recordOf } from '../../../src/engine/restart/resource-record';
import { INDEX_INTERNAL } from '../../../src/metadata/layout';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { NO_VOLUME } from '../../../src/wire/features';
import { DISK, placeOf } from './grown-disks';
import { peerOf } from './inside';
import { type TestHost, threeInSync, twoInSync } from './two-hosts';

const r0 = { resource: 'r0' };
const to = ({ nodeId }: TestHost) => ({ ...r0, peerNodeId: nodeId });
const block = (fill: number): Uint8Array => new Uint8Array(4096).fill(fill);
const DETACH = { command: 'detach', minor: 0, force: false, diskless: false } as const;

/** The replies are added to the result as they come. */
function send(host: TestHost, ...requests: ControlRequest[]): ControlReply[] {
  const replies: ControlReply[] = [];
  host.machine.input(() => requests.forEach((one) => host.sendOnly(one, (reply) => replies.push(reply))));
  return replies;
}
const destroyed = ({ events }: TestHost, what: string): number =>
  events.filter((event) => event.kind === what && 'action' in event && event.action === 'destroy').length;

test.each([
  ['', 'sha1'],
  ['sha1', ''],
  ['sha1', 'md5'],
])('data-integrity-alg goes from "%s" to "%s" on one node after the other', (from, algorithm) => {
  const { a, b } = twoInSync(1, { 'data-integrity-alg': from });
  const options = { 'data-integrity-alg': algorithm };
  a.must(DETACH);
  const file = a.open(true);
  for (const [host, peer] of [
    [a, b],
    [b, a],
  ] as const) {
    host.must({ command: 'net-options', ...to(peer), setDefaults: false, options });
    expect(a.write(file, 0, block(host.nodeId + 1))).toBe(0);
    expect(a.read(file, 0, 4096)).toEqual(block(host.nodeId + 1));
  }
  expect([...a.peerFaults, ...b.peerFaults]).toEqual([]);
});

test('a peer that changes to an unknown data-integrity-alg is dropped before it sends data', () => {
  const { world, a, b } = twoInSync();
  const { connection } = peerOf(a, b);
  jest.spyOn(b.engine.ports.digests, 'hash').mockReturnValue(undefined);
  connection.options = { ...connection.options, dataIntegrityAlg: 'sha1' };
  a.machine.input(() => sendProtocol(connection, true));
  world.run(100);
  jest.restoreAllMocks();
  expect(b.kernelLog()).toContain('peer data-integrity-alg sha1 not supported');
  expect(b.inSyncWith(a)).toBe(false);
});

test('down does not wait for a slow disconnected handler: a shutdown has to end', () => {
  const { world, a } = twoInSync();
  a.machine.helperScript = ({ command }) =>
    command === 'disconnected' ? { exitCode: 0, takes: 100_000 } : undefined;
  const replies = send(a, { command: 'down', ...r0 });
  world.run(3000);
  expect(replies.map(({ code }) => code)).toEqual([ErrorCode.NoError]);
  world.run(110_000);
  expect(destroyed(a, 'connection')).toBe(1);
});

test('a reload does not wait for that handler', () => {
  const { world, a, b } = twoInSync();
  const { resource } = peerOf(a, b);
  const refusals: (string | undefined)[] = [];
  a.machine.helperScript = () => ({ exitCode: 0, takes: 100_000 });
  a.machine.input(() => takeDown(a.engine, resource, recordOf(resource), (_, text) => refusals.push(text)));
  world.run(3000);
  expect([refusals, a.engine.resources.size]).toEqual([[undefined], 0]);
});

test('down gives up a disk that hangs with writes of the peer', () => {
  const { world, a, b } = twoInSync();
  const file = a.open(true);
  b.machine.medium(DISK).hanging = [];
  a.machine.input(() => file.write(0, block(1), false, { onIoDone: () => undefined }));
  world.run(100);
  expect(b.request({ command: 'down', ...r0 }, 15_000).code).toBe(ErrorCode.NoError);
});

test.each(['del-peer', 'down'] as const)('del-peer beside %s deletes the connection once', (command) => {
  const { world, a, b } = twoInSync();
  a.secondary();
  const request = { ...to(b), force: false };
  const replies = send(a, { command: 'del-peer', ...request }, { command, ...request });
  world.run(5000);
  expect(replies.map(({ code }) => isSuccess(code))).toEqual([true, true]);
  expect(destroyed(a, 'connection')).toBe(1);
});

test('two del-minor delete the device once', () => {
  const { world, a, b } = twoInSync();
  b.must(DETACH);
  send(b, { command: 'del-minor', minor: 0 }, { command: 'del-minor', minor: 0 });
  world.run(5000);
  expect([destroyed(a, 'device'), destroyed(b, 'device')]).toEqual([0, 1]);
});

test.each(['', 'a b/c', 'all'])('rename-resource refuses "%s", as new-resource does', (newName) => {
  const { a } = twoInSync();
  expect(a.request({ command: 'rename-resource', ...r0, newName }).code).toBe(ErrorCode.InvalidRequest);
  expect([...a.engine.resources.keys()]).toEqual(['r0']);
});

test('suspend-io fails if the disk cannot be flushed', () => {
  const { a } = twoInSync();
  a.write(a.open(true), 0, block(1));
  a.machine.faults(DISK).flushError = 1;
  expect(a.request({ command: 'suspend-io', minor: 0 }).code).toBe(ErrorCode.MetaIo);
});

test('no bitmap slot is freed while the bitmap is being loaded', () => {
  const { world, a, b } = twoInSync();
  b.must({ command: 'disconnect', ...to(a), force: false });
  b.must(DETACH);
  applyActivityLog(placeOf(b));
  const disks = { backingDevice: DISK, metaDevice: DISK, metaIndex: INDEX_INTERNAL };
  send(b, { command: 'attach', minor: 0, ...disks, options: {} });
  const { device } = peerOf(b, a);
  world.runUntil(() => device.backing !== undefined, 5000, 0.001);
  expect(device.attaching).toBeTruthy();
  const change = { ...to(a), volume: 0, setDefaults: false, options: { bitmap: false } };
  expect(b.request({ command: 'peer-device-options', ...change }).code).toBe(StateCode.InTransientState);
});

test("a Primary's late answer to a ping ends no pause of a later connection", () => {
  const { world, a, b, c } = threeInSync();
  const { connection } = peerOf(b, c);
  const packet = { type: 'P_PEER_DAGTAG', volume: NO_VOLUME, nodeId: a.nodeId, dagtag: 0 } as const;
  b.machine.input(() => onPeerDagtag(connection, packet));
  const answer = peerOf(b, a).connection.link.pingWaiters.pop();
  b.must({ command: 'disconnect', ...to(c), force: true });
  b.connect(c);
  expect(world.runUntil(() => b.inSyncWith(c), 60_000)).toBe(true);
  connection.link.pauseData();
  b.machine.input(() => answer?.());
  expect([typeof answer, connection.link.dataPaused]).toEqual(['function', true]);
});
