/** A node with a fresh disk joins two that are in sync. It needs one full sync, and no connection is dropped for it. */
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { receiveState } from '../../../src/engine/connection/receive-state';
import { superblockOf } from '../../../src/engine/model/meta-data';
import { type World } from '../../../src/simulation/world/world';
import { CONN, DISK, packState, ROLE } from '../../../src/wire/state-word';
import { peerOf } from './inside';
import { TestHost, twoHosts, upAll } from './two-hosts';
import { sendState } from '../../../src/engine/send/announce';

interface Pair {
  readonly world: World;
  readonly a: TestHost;
  readonly b: TestHost;
}

const skipSync = (host: TestHost): void =>
  host.must({ command: 'new-current-uuid', minor: 0, clearBitmap: true, forceResync: false });

const STARTS: Readonly<Record<string, (pair: Pair) => void>> = {
  'an initial sync': ({ a }) => a.primary(true),
  'a skipped initial sync': ({ a }) => skipSync(a),
  'a skipped initial sync that crossed a state of the peer': ({ world, a, b }) => {
    world.network.link(b.address, a.address).latency = 50;
    b.machine.input(() => sendState(peerOf(b, a)));
    skipSync(a);
  },
};

function pairInSync(start: (pair: Pair) => void): Pair {
  const pair = twoHosts();
  const { world, a, b } = pair;
  upAll([a, b]);
  start(pair);
  world.run(15_000);
  a.secondary();
  expect([a.inSyncWith(b), b.inSyncWith(a)]).toEqual([true, true]);
  return pair;
}

/** Its resync from alpha lasts about eight seconds. */
function freshNode({ world, a, b }: Pair): TestHost {
  const c = new TestHost(world, 2);
  c.start();
  c.up([a, b]);
  const options = { 'c-plan-ahead': 0, 'resync-rate': 2048 };
  const toAlpha = { resource: 'r0', peerNodeId: a.nodeId, volume: 0 };
  c.must({ command: 'peer-device-options', ...toAlpha, setDefaults: false, options });
  return c;
}

function addPeer(host: TestHost, peer: TestHost): void {
  host.addPeer(peer);
  host.connect(peer);
}

function expectOneFullSync({ world, a, b }: Pair, c: TestHost): void {
  expect(world.runUntil(() => c.disk === DiskState.UpToDate, 120_000)).toBe(true);
  world.run(60_000);
  expect(c.kernelLog()).not.toContain('disk( UpToDate ->');
  expect(c.kernelLog()).not.toContain('conn( Connected ->');
  for (const host of [a, b]) {
    expect([host.inSyncWith(c), c.inSyncWith(host)]).toEqual([true, true]);
    expect(Buffer.compare(host.contents(), c.contents())).toBe(0);
  }
}

describe.each(Object.entries(STARTS))('after %s', (_name, start) => {
  test('the first resync begins while the handler for the second source runs', () => {
    const pair = pairInSync(start);
    const { world, a, b } = pair;
    const c = freshNode(pair);
    c.machine.helperScript = ({ command }) =>
      command === 'before-resync-target' ? { exitCode: 0, takes: 15_000 } : undefined;
    addPeer(a, c);
    expect(world.runUntil(() => c.replication(a) === ReplicationState.WFBitMapT, 60_000, 1)).toBe(true);
    addPeer(b, c);
    expect(world.runUntil(() => c.replication(a) === ReplicationState.SyncTarget, 60_000, 1)).toBe(true);
    expect(c.replication(b)).toBe(ReplicationState.WFBitMapT);
    expectOneFullSync(pair, c);
  });

  test('the second source connects during the first resync', () => {
    const pair = pairInSync(start);
    const { world, a, b } = pair;
    const c = freshNode(pair);
    addPeer(a, c);
    expect(world.runUntil(() => c.replication(a) === ReplicationState.SyncTarget, 60_000, 1)).toBe(true);
    addPeer(b, c);
    expect(world.runUntil(() => c.replication(b) === ReplicationState.PausedSyncT, 60_000, 1)).toBe(true);
    expectOneFullSync(pair, c);
  });
});

test('after a skipped initial sync, a peer that becomes Inconsistent is believed', () => {
  const { world, a, b } = pairInSync((pair) => skipSync(pair.a));
  // As when it begins a full sync from a third node, and loses that node.
  for (const conn of [CONN.PausedSyncT, CONN.Established]) {
    const state = packState({ role: ROLE.Secondary, conn, disk: DISK.Inconsistent });
    a.machine.input(() => receiveState(peerOf(a, b), { type: 'P_STATE', volume: 0, state }));
    world.run(1);
  }
  expect(peerOf(a, b).now.pdsk).toBe(DiskState.Inconsistent);
});

test('a new node with UUIDs that only the Primary knows meets a Secondary first', () => {
  const pair = pairInSync(({ a }) => a.primary(true));
  const { world, a, b } = pair;
  a.primary();
  const c = freshNode(pair);
  addPeer(a, c);
  expect(world.runUntil(() => c.replication(a) === ReplicationState.SyncTarget, 60_000, 1)).toBe(true);
  c.must({ command: 'disconnect', resource: 'r0', peerNodeId: a.nodeId, force: true });
  superblockOf(peerOf(c, a).device).historyUuids[0] = 0x3f4c816a03844c62n;
  for (const slot of superblockOf(peerOf(b, a).device).peers) slot.bitmapUuid &&= 0xe875c5c30d3b7f34n;
  superblockOf(peerOf(b, a).device).historyUuids.fill(0n);
  addPeer(b, c);
  world.run(30_000);
  expect(b.kernelLog()).toContain('uuid_compare()=unrelated-data');
  expect(b.kernelLog()).not.toContain('Unrelated data, aborting');
  c.connect(a);
  expect(world.runUntil(() => a.inSyncWith(c) && b.inSyncWith(c), 120_000)).toBe(true);
});
