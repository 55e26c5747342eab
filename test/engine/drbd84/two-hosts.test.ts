/** What the engine decides when its peer speaks the protocol of DRBD 8.4. */
import { ErrorCode, StateCode } from '../../../src/contract/codes';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../../src/contract/states';
import { DP } from '../../../src/wire/packets';
import { mark, marks, peerOf } from '../hosts/inside';
import { type TestHost } from '../hosts/two-hosts';
import { block, currentUuid, Pair } from './pair';

const r0 = { resource: 'r0' };
const resyncs = (host: TestHost): string[] =>
  host.kernelLog().match(/Began resync as \w+ \(will sync \d+ KB/g) ?? [];

test.each([86, 88, 94, 97, 100, 101])('protocol %i replicates and resyncs', (protocol) => {
  const pair = new Pair(protocol).ready();
  const { ours, old } = pair;
  const opener = ours.open(true);
  expect(ours.write(opener, 0, new Uint8Array(1 << 20).fill(1))).toBe(0);
  pair.world.run(100);
  pair.disconnect();
  expect(ours.write(opener, 1 << 20, new Uint8Array(1 << 18).fill(2))).toBe(0);
  pair.connect();
  pair.inSync();
  expect(resyncs(old)).toEqual(['Began resync as SyncTarget (will sync 256 KB']);
  expect(old.kernelLog()).toContain(`Agreed network protocol version ${protocol}`);
  expect([...ours.peerFaults, ...old.peerFaults]).toEqual([]);
  pair.expectEqualDisks();
});

test('a connected Primary keeps the current UUID, which the peer would not follow', () => {
  const pair = new Pair().ready();
  const before = currentUuid(pair.old);
  pair.write(pair.ours, 1, 1);
  expect([currentUuid(pair.ours), currentUuid(pair.old)]).toEqual([before, before]);
});

test('a Primary that has detached writes only under a UUID that its disk does not have', () => {
  const pair = new Pair().ready();
  const { ours, old } = pair;
  const before = currentUuid(ours);
  const opener = ours.open(true);
  ours.must({ command: 'detach', minor: 0, force: true, diskless: false });
  expect(ours.write(opener, 0, block(3))).toBe(0);
  expect(currentUuid(old)).not.toBe(before);
  pair.until(() => ours.disk === DiskState.Diskless);
  ours.reattach();
  pair.inSync();
  expect(ours.contents()[0]).toBe(3);
  pair.expectEqualDisks();
});

test('of two promotions at the same moment one succeeds', () => {
  const pair = new Pair().ready();
  const codes: number[] = [];
  for (const host of [pair.ours, pair.old])
    host.machine.input(() =>
      host.sendOnly({ command: 'primary', ...r0, force: false }, ({ code }) => codes.push(code)),
    );
  pair.until(() => codes.length === 2);
  expect(codes.filter((code) => code === StateCode.TwoPrimaries)).toHaveLength(1);
  expect([pair.ours, pair.old].map((host) => host.engine.resources.get('r0')?.now.role).sort()).toEqual([
    Role.Primary,
    Role.Secondary,
  ]);
});

test.each(['Primary', 'Secondary'])('a %s resyncs what a verify has found at the next connect', (role) => {
  const pair = new Pair().ready();
  if (role === 'Primary') pair.ours.primary();
  mark(pair.ours, pair.old, 5);
  pair.disconnect();
  pair.connect();
  pair.until(() => resyncs(pair.old).length > 0);
  pair.inSync();
  expect(resyncs(pair.old)).toEqual(['Began resync as SyncTarget (will sync 4 KB']);
  expect(marks(pair.ours, pair.old)).toBe(0);
});

test('an Outdated disk with out-of-sync bits is resynced although the UUIDs are equal', () => {
  const pair = new Pair().ready();
  pair.disconnect();
  pair.ours.must({ command: 'outdate', minor: 0 });
  mark(pair.ours, pair.old, 5);
  pair.connect();
  pair.until(() => resyncs(pair.ours).length > 0);
  pair.inSync();
  expect(resyncs(pair.ours)).toEqual(['Began resync as SyncTarget (will sync 4 KB']);
});

test('a target that is lost at the very end of a resync needs no full sync', () => {
  const pair = new Pair().ready();
  const { ours, old, world } = pair;
  pair.disconnect();
  ours.primary();
  pair.write(ours, 1, 1);
  const { link } = peerOf(old, ours).connection;
  const sendData = link.sendData.bind(link);
  link.sendData = (packet): void => {
    if (packet.type !== 'P_STATE' || resyncs(old).length === 0) sendData(packet);
  };
  pair.connect();
  pair.until(() => old.kernelLog().includes('Resync done'));
  world.run(10);
  link.sendData = sendData;
  pair.disconnect();
  pair.write(ours, 2, 2);
  expect(currentUuid(ours)).not.toBe(currentUuid(old));
  pair.connect();
  pair.inSync();
  expect(resyncs(old)).toEqual(Array(2).fill('Began resync as SyncTarget (will sync 4 KB'));
  pair.expectEqualDisks();
});

test('a Primary that loses its disk just after a resync works on through its target', () => {
  const pair = new Pair().ready();
  const { ours, old } = pair;
  const opener = ours.open(true);
  ours.must({ command: 'invalidate-remote', ...r0, peerNodeId: old.nodeId, volume: 0 });
  pair.until(() => marks(ours, old) < 1000);
  // As for a write whose barrier ack is still missing.
  mark(ours, old, 0);
  pair.until(() => old.disk === DiskState.UpToDate);
  pair.world.run(100);
  ours.must({ command: 'detach', minor: 0, force: true, diskless: false });
  pair.world.run(100);
  expect(ours.write(opener, 0, block(3))).toBe(0);
});

test('discard-younger-primary keeps the data of the node that was Primary before the split', () => {
  const pair = new Pair().ready({ 'after-sb-0pri': 'discard-younger-primary' });
  const { ours, old } = pair;
  ours.primary();
  pair.disconnect();
  pair.write(ours, 1, 1);
  for (const number of [2, 3]) pair.write(old, number, 2);
  ours.secondary();
  pair.connect();
  pair.inSync();
  expect(resyncs(old)).toEqual(['Began resync as SyncTarget (will sync 12 KB']);
  pair.expectEqualDisks();
});

test('neither a verify nor a resync starts from an Inconsistent disk, which DRBD 8.4 would call UpToDate', () => {
  const pair = new Pair();
  const { ours, old } = pair;
  ours.up([old], { 'verify-alg': 'crc32c' });
  old.up([ours], { 'verify-alg': 'crc32c' });
  pair.until(() => ours.replication(old) === ReplicationState.Established);
  const on = { ...r0, peerNodeId: old.nodeId, volume: 0 };
  expect(ours.request({ command: 'verify', ...on }).code).toBe(StateCode.NoUpToDateDisk);
  expect(ours.request({ command: 'invalidate-remote', ...on }).code).toBe(StateCode.NoUpToDateDisk);
  expect([ours.disk, old.disk]).toEqual([DiskState.Inconsistent, DiskState.Inconsistent]);
});

test('P_WSAME is written as a whole range', () => {
  const pair = new Pair().ready();
  pair.old.primary();
  const data = new Uint8Array(512).fill(7);
  pair.send(pair.old, {
    type: 'P_WSAME',
    volume: 0,
    sector: 8,
    idHigh: 1,
    idLow: 1,
    sequence: 1,
    flags: DP.WSAME,
    size: 2 << 20,
    data,
  });
  const written = pair.ours.contents();
  expect([4095, 4096, (2 << 20) + 4095, (2 << 20) + 4096].map((at) => written[at])).toEqual([0, 7, 7, 0]);
});

test('a flush without data is acknowledged', () => {
  const pair = new Pair().ready();
  pair.old.primary();
  const flags = DP.FLUSH | DP.SEND_WRITE_ACK;
  pair.send(pair.old, {
    type: 'P_DATA',
    volume: 0,
    sector: 0,
    idHigh: 1,
    idLow: 0x77,
    sequence: 1,
    flags,
    data: new Uint8Array(0),
  });
  // Its engine has sent no such write.
  expect(pair.old.peerFaults).toEqual(['unknown-request: failed to find request 0x77, sector 0s']);
  expect(pair.ours.peerFaults).toEqual([]);
});

describe('what DRBD 8.4 cannot do', () => {
  function refusalOf(up: (pair: Pair) => void): unknown {
    const pair = new Pair();
    up(pair);
    pair.old.up([pair.ours]);
    const { connection } = peerOf(pair.ours, pair.old);
    pair.until(() => connection.refusal !== undefined);
    expect(connection.now.cstate).not.toBe(ConnectionState.Connected);
    return connection.refusal;
  }

  test('quorum ends the connection', () => {
    expect(refusalOf(({ ours, old }) => ours.up([old], {}, { quorum: 'majority' }))).toMatchObject({
      kind: 'drbd84',
      text: expect.stringContaining('no quorum'),
    });
  });

  test('so does a second peer', () => {
    const up = ({ ours, old }: Pair): void => {
      ours.up([old]);
      ours.must({ command: 'new-peer', ...r0, peerNodeId: 2, options: { _name: 'charlie' } });
    };
    expect(refusalOf(up)).toMatchObject({ kind: 'drbd84', text: expect.stringContaining('no third node') });
  });

  test('neither can be added while connected', () => {
    const { ours } = new Pair().ready();
    expect(
      ours.request({ command: 'new-peer', ...r0, peerNodeId: 2, options: { _name: 'charlie' } }),
    ).toMatchObject({
      code: ErrorCode.InvalidRequest,
      infoTexts: [expect.stringContaining('no third node')],
    });
    expect(
      ours.request({
        command: 'resource-options',
        ...r0,
        setDefaults: false,
        options: { quorum: 'majority' },
      }),
    ).toMatchObject({
      code: ErrorCode.InvalidRequest,
      infoTexts: [expect.stringContaining('no quorum')],
    });
  });
});
