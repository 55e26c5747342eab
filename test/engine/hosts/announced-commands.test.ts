/** Commands and connections that went wrong in DRBD before 9.3.4 and 9.3.5, according to their announcements. */
import { ErrorCode, isSuccess } from '../../../src/contract/codes';
import { type ControlRequest } from '../../../src/contract/requests';
import { ReplicationState } from '../../../src/contract/states';
import { sizesPacket } from '../../../src/engine/send/announce';
import { DeviceFlag } from '../../../src/metadata/superblock-flags';
import { applyActivityLog, readSuperblock } from '../../../src/simulation/metadata-tool';
import { DISK, placeOf } from './grown-disks';
import { peerOf } from './inside';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost, twoHosts, twoInSync } from './two-hosts';

const r0 = { resource: 'r0' };
const NO_QUORUM = { quorum: 'off' };
const DETACH = { command: 'detach', minor: 0, force: false, diskless: false } as const;
const to = ({ nodeId }: TestHost) => ({ ...r0, peerNodeId: nodeId });
const leave = (peer: TestHost): ControlRequest => ({ command: 'disconnect', ...to(peer), force: false });

describe('an open waits within auto-promote-timeout', () => {
  const resource = { 'auto-promote-timeout': 100 };

  test.each([true, false])('for the close on another node, which writes: %s', (writes) => {
    const cluster = new QuorumCluster({ disks: 3, resource });
    const [a, b] = cluster.named;
    b.must({
      command: 'resource-options',
      ...r0,
      setDefaults: false,
      options: { 'auto-promote-timeout': 2 },
    });
    const file = b.open(writes);
    cluster.world.later(9000, () => b.machine.input(() => file.close()));
    a.open(true);
    expect(cluster.isPrimary(a)).toBe(true);
  });

  test('for a peer that brings data', () => {
    const cluster = new QuorumCluster({ disks: 1, clients: 1, resource });
    const [a, b] = cluster.named;
    cluster.cut(a, b);
    cluster.settle();
    cluster.world.later(6000, () => cluster.heal());
    b.open(true);
    expect(cluster.isPrimary(b)).toBe(true);
  });
});

test('a disconnect is no network failure, and succeeds if the peer disconnects too', () => {
  const cluster = new QuorumCluster({ disks: 2, resource: NO_QUORUM });
  const [a, b] = cluster.named;
  for (const delay of [0, 0.1, 0.2, 0.4, 0.6, 0.9, 1.5, 100]) {
    const codes: number[] = [];
    for (const [host, peer] of [
      [a, b],
      [b, a],
    ] as const) {
      host.machine.input(() => host.sendOnly(leave(peer), ({ code }) => codes.push(code)));
      cluster.world.run(delay);
    }
    cluster.until(() => codes.length === 2);
    expect(codes.filter((code) => !isSuccess(code))).toEqual([]);
    a.connect(b);
    b.connect(a);
    cluster.expectHealthy();
  }
  expect(cluster.logs()).not.toMatch(/NetworkFailure|BrokenPipe|ProtocolError/);
});

test('a ping without an answer does not end the next connection', () => {
  const cluster = new QuorumCluster({ disks: 2, net: { 'ping-timeout': 50 } });
  const [a, b] = cluster.named;
  cluster.cut(a, b);
  cluster.world.run(2500);
  cluster.world.network.resetStreams(a.address, b.address);
  cluster.heal();
  cluster.expectHealthy();
  expect(a.kernelLog().match(/Handshake to peer/g)).toHaveLength(2);
});

test('a peer that closes while connecting can return', () => {
  const cluster = new QuorumCluster({ disks: 2 });
  const [a, b] = cluster.named;
  b.must(leave(a));
  b.connect(a);
  cluster.untilLogged(b, 'Handshake to peer');
  b.must(leave(a));
  b.connect(a);
  cluster.expectHealthy();
});

test('a connection without volumes stays', () => {
  const cluster = new QuorumCluster({ disks: 2, resource: NO_QUORUM });
  const [a, b] = cluster.named;
  a.must(leave(b));
  for (const host of [a, b]) {
    host.must(DETACH);
    host.must({ command: 'del-minor', minor: 0 });
  }
  a.connect(b);
  cluster.world.run(60_000);
  expect([cluster.sees(a, b), a.kernelLog().match(/Handshake to peer/g)?.length]).toEqual([true, 2]);
});

test('down does not wait for connect-int with load-balance-paths', () => {
  const { world, a, b } = twoHosts();
  a.up([b], { 'load-balance-paths': true });
  world.run(1000);
  expect(isSuccess(a.request({ command: 'down', ...r0 }, 500).code)).toBe(true);
});

test('different verify algorithms refuse the verify, not the connection', () => {
  const { world, a, b } = twoHosts();
  a.up([b], { 'verify-alg': 'md5' });
  b.up([a], { 'verify-alg': 'sha1' });
  a.primary(true);
  expect(world.runUntil(() => a.inSyncWith(b), 60_000)).toBe(true);
  expect(a.request({ command: 'verify', ...to(b), volume: 0 }).code).toBe(ErrorCode.VerifyAlgorithm);
});

test('the target of a verify can detach and attach afterwards', () => {
  const cluster = new QuorumCluster({ disks: 2, net: { 'verify-alg': 'md5' } });
  const [a, b] = cluster.named;
  a.must({ command: 'verify', ...to(b), volume: 0, stop: 256 });
  cluster.untilLogged(b, 'VerifyT -> Established');
  b.must(DETACH);
  b.reattach();
  cluster.expectHealthy();
});

test('del-peer of the Primary, with writes that a third node lacks', () => {
  const cluster = new QuorumCluster({ disks: 3, resource: NO_QUORUM });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  c.must(leave(a));
  cluster.write(a, 0, 7);
  b.must({ command: 'del-peer', ...to(a), force: true });
  cluster.until(() => c.inSyncWith(b));
  expect(c.contents()[0]).toBe(7);
});

test('a Secondary that loses a third node with out-of-sync news pending can go down', () => {
  const cluster = new QuorumCluster({ disks: 3, resource: NO_QUORUM });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  c.must(leave(a));
  cluster.cut(b, c);
  cluster.write(a, 0, 7);
  cluster.settle();
  expect(isSuccess(b.request({ command: 'down', ...r0 }, 1000).code)).toBe(true);
});

test('a disk that a diskless Primary has left behind is not promoted beside it', () => {
  const cluster = new QuorumCluster({
    disks: 2,
    clients: 1,
    resource: NO_QUORUM,
    net: { 'allow-two-primaries': true },
  });
  const [a, b, client] = cluster.named;
  cluster.promote(client);
  cluster.powerOff(b);
  cluster.write(client, 0, 7);
  cluster.powerOff(a);
  cluster.start(b);
  cluster.settle();
  expect(cluster.read(client, 0)).toBeUndefined();
  expect(isSuccess(b.request({ command: 'primary', ...r0, force: false }).code)).toBe(false);
});

test('a crashed Primary keeps its activity log on during its resync', () => {
  const cluster = new QuorumCluster({ disks: 2, resource: NO_QUORUM });
  const [a, b] = cluster.named;
  cluster.promote(a);
  for (const block of [0, 1024, 2048, 3072]) cluster.write(a, block, 7);
  for (const host of [a, b]) cluster.powerOff(host);
  for (const host of [a, b]) cluster.start(host);
  cluster.until(() => a.replication(b) === ReplicationState.SyncSource);
  expect(a.engine.minors.get(0)?.backing?.activityLog.updatesDisabled).toBe(false);
});

test('al-updates no is stored by the attach', () => {
  const { b } = twoInSync();
  b.must(DETACH);
  applyActivityLog(placeOf(b));
  const disks = { backingDevice: DISK, metaDevice: DISK, metaIndex: placeOf(b).index };
  b.must({ command: 'attach', minor: 0, ...disks, options: { 'al-updates': false } });
  const stored = readSuperblock(placeOf(b));
  expect('flags' in stored && stored.flags & DeviceFlag.AL_DISABLED).toBe(DeviceFlag.AL_DISABLED);
});

describe('after a split brain', () => {
  /** alpha has written one block and is Primary; bravo has written two. */
  function diverge(net: object = {}): QuorumCluster {
    const cluster = new QuorumCluster({ disks: 2, resource: NO_QUORUM, net });
    const [a, b] = cluster.named;
    a.must(leave(b));
    for (const host of [a, b]) cluster.promote(host);
    cluster.write(a, 0, 1);
    for (const block of [0, 1]) cluster.write(b, block, 2);
    cluster.close(a);
    cluster.demote(b);
    return cluster;
  }

  test('call-pri-lost-after-sb demotes the Primary that loses', () => {
    const cluster = diverge({
      'after-sb-0pri': 'discard-least-changes',
      'after-sb-1pri': 'call-pri-lost-after-sb',
    });
    const [a, b] = cluster.named;
    a.connect(b);
    cluster.expectHealthy(2, 2);
    expect(cluster.isPrimary(a)).toBe(false);
  });

  test('handshakes that keep failing do not hold up a demotion', () => {
    const cluster = diverge({ 'after-sb-0pri': 'discard-least-changes', 'after-sb-1pri': 'violently-as0p' });
    const [a, b] = cluster.named;
    a.connect(b);
    for (let round = 0; round < 3; round++) cluster.untilLogged(a, 'but I am primary');
    expect(isSuccess(a.request({ command: 'secondary', ...r0, force: false }, 2000).code)).toBe(true);
    cluster.expectHealthy(2, 2);
  });

  test('the commands advised in place of attach --discard-my-data resolve it', () => {
    const cluster = diverge();
    const [a, b] = cluster.named;
    a.secondary();
    a.must(DETACH);
    a.reattach();
    a.must({ command: 'connect', ...to(b), tentative: false, discardMyData: true });
    cluster.expectHealthy(2, 2);
  });
});

test.each([0, 3, 2 ** 31])(
  'a peer that announces sectors of %i bytes disturbs nothing',
  (logicalBlockSize) => {
    const cluster = new QuorumCluster({ disks: 1, clients: 1 });
    const [a, client] = cluster.named;
    const peer = peerOf(a, client);
    const packet = sizesPacket(peer, 0);
    const limits = packet.limits && {
      ...packet.limits,
      logicalBlockSize,
      physicalBlockSize: logicalBlockSize,
    };
    a.machine.input(() => peer.connection.link.sendData({ ...packet, limits }));
    cluster.promote(client);
    cluster.write(client, 0, 7);
    expect(cluster.read(client, 0)).toBe(7);
  },
);

test('a late yes to a state change that has timed out does not answer the next one', () => {
  const resource = { ...NO_QUORUM, 'twopc-timeout': 50, 'auto-promote-timeout': 0 };
  const cluster = new QuorumCluster({
    disks: 2,
    resource,
    net: { 'ping-timeout': 300, 'ping-int': 100, 'socket-check-timeout': 1 },
  });
  const [a, b] = cluster.named;
  const codes: number[] = [];
  a.machine.input(() =>
    a.sendOnly({ command: 'primary', ...r0, force: false }, ({ code }) => codes.push(code)),
  );
  cluster.untilLogged(a, 'Preparing cluster-wide');
  cluster.hold(b, a);
  cluster.untilLogged(a, 'Aborting cluster-wide');
  cluster.world.run(1);
  b.open(false);
  cluster.untilLogged(a, 'Preparing cluster-wide');
  cluster.heal();
  cluster.until(() => codes.length > 0);
  expect(cluster.isPrimary(a)).toBe(false);
});

test('transport rdma2 is refused by name', () => {
  const { a } = twoInSync();
  const options = { _name: 'far', transport: 'rdma2' };
  expect(a.request({ command: 'new-peer', ...r0, peerNodeId: 2, options })).toEqual({
    code: ErrorCode.CreateTransport,
    infoTexts: ['transport rdma2 is not supported: udrbd has only tcp'],
  });
});
