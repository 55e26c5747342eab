/** What a host makes of the generations of two others. It is a; they are b and c. */
// Differences from the kernel module that are tested here:
// - A Primary loses its disk, then the last peer that had adopted its UUID. udrbd: keeps its UUID. Kernel module: takes
//   the UUID that the other peers last reported.
// - A sync target is lost when all the blocks it needed were in flight. udrbd: the next write creates a new current
//   UUID. Kernel module: the Primary keeps its UUID, and the target may become UpToDate with it.
// - UUID rotation (4.3) when an absent node's bitmap UUID differs only in the lowest bit. udrbd: the UUIDs count as
//   equal, and a new one is created. Kernel module: the node counts as older, and the Primary writes without a new
//   UUID.
// - A diskless Primary loses a peer that another node was resyncing. udrbd: creates a new current UUID. Kernel module:
//   keeps a UUID that this peer may have reached since.
// - A resync under one current UUID, whose source has bits set for a third node. udrbd: the slot and its bits stay
//   unchanged. Kernel module: the target's bitmap UUID for that node becomes the current UUID, and the next peer clears
//   it.
// - Two Secondaries have the same current UUID. The first has an older bitmap UUID for the second, which third nodes
//   resynced and which has bits set (unless only the first has stayed up). udrbd: the out-of-sync bits decide. Kernel
//   module: treated as a missed end of resync: the first is the source.
// - A Primary with an Outdated disk is demoted beside UpToDate peers with the same current UUID, and nothing is out of
//   sync. udrbd: becomes UpToDate. Kernel module: stays Outdated.
// - An invalidated disk loses its source and takes older data from another node. udrbd: its bitmap UUIDs do not name
//   that generation. Kernel module: its bitmap UUIDs name the generation that it left, so the next resync may go the
//   wrong way.
// - A Primary creates a new UUID while a node has several sync sources, or is asking for one. udrbd: the UUID is
//   remembered for each source that follows the Primary. Kernel module: the UUID is remembered for the first source.
// - The superblock write is torn during a UUID change, and only the history names the former UUID. udrbd: the former
//   UUID is stored first. Kernel module: the former UUID is forgotten, which causes a split brain with nodes that have
//   it.
// - Full sync as source (5.9 step 12): the bitmap UUID becomes the target's current UUID. udrbd: the former bitmap UUID
//   goes into the history. Kernel module: the former bitmap UUID is forgotten; a third node that still has it finds a
//   split brain.
// - An Inconsistent disk from the other side of a split brain is attached beside a Primary. udrbd: the disk is
//   resynced. Kernel module: `Ignoring split-brain during attach`: the disk counts as UpToDate.
// - An Inconsistent disk has adopted a Primary's new UUID, then receives all data of the former generation from another
//   node. udrbd: the newer UUID stays out of the history. Kernel module: the newer UUID goes into its history, so the
//   older data may be treated as newer.
// - An Outdated node loses its only Primary. udrbd: only if both have the same current UUID. Kernel module: becomes
//   UpToDate when its connected peer is.
// - Resync from a node that follows a Primary we cannot see, while another node without a Primary waits to be our
//   source. udrbd: not stable if the other node has another current UUID. Kernel module: the source counts as stable.
// - A diskless Primary creates a new UUID: which UUID it assumes for a weak peer with a disk. udrbd: the UUID that the
//   peer keeps. Kernel module: the new UUID.
// - A diskless node sees two UpToDate peers, one with newer data than the other. udrbd: only the newer one counts,
//   because they may not see each other. Kernel module: both count for quorum.
// - A disk becomes Inconsistent between its announcement to a peer and the comparison. udrbd: the handshake is
//   repeated. Kernel module: compared in its new state; the peer may wait for a bitmap that never comes.
import { ConnectionState, DiskState, ReplicationState, Role } from '../../../src/contract/states';
import { prepareBitmap } from '../../../src/engine/handshake/bitmap-effects';
import { syncHandshake } from '../../../src/engine/handshake/sync-handshake';
import { nodeBit, NO_NODES } from '../../../src/engine/node-mask';
import { type PeerDevice } from '../../../src/engine/model/objects';
import { computeQuorum } from '../../../src/engine/facts/quorum-view';
import { hasStableSource } from '../../../src/engine/facts/stable-source';
import { committedDevice } from '../../../src/engine/model/state-change';
import { changeState } from '../../../src/engine/state/transaction';
import { detectFinishedResyncs } from '../../../src/engine/uuid/detect-finished-resyncs';
import { setBitmapUuid } from '../../../src/engine/uuid/stored-uuids';
import { lineageOf, relationTo, sameUuid } from '../../../src/engine/model/lineage';
import { newCurrentUuid } from '../../../src/engine/uuid/new-current-uuid';
import { type PeerUuids } from '../../../src/engine/model/peer-uuids';
import { receiveNewCurrent } from '../../../src/engine/uuid/receive-new-current';
import { receiveUuids } from '../../../src/engine/uuid/receive-uuids';
import { finishResyncAsTarget } from '../../../src/engine/uuid/resync-uuids';
import { takeBackForPeer } from '../../../src/engine/uuid/unused-uuids';
import { needsNewCurrentUuid } from '../../../src/engine/facts/node-data';
import { UUID_FLAG, UUID_NOT_IN_SYNC } from '../../../src/wire/uuids110';
import {
  attachBacking,
  buildResource,
  firstDevice,
  peerDeviceNamed,
  peerUuids,
  place,
  type Shape,
  setBits,
  World,
} from '../state/world';

const { Diskless, Negotiating, Inconsistent, Outdated, Consistent, DUnknown, UpToDate } = DiskState;
const { Off, Established, SyncSource, SyncTarget, PausedSyncT, WFBitMapT } = ReplicationState;
const [DAY_ZERO, FIRST, SECOND, THIRD] = [0xd0n, 0x100n, 0x200n, 0x300n];

function host(disk: DiskState, generation: bigint, role: Role = Role.Secondary, shape: Shape = {}) {
  const world = new World();
  const resource = buildResource(world, { peers: ['b', 'c'], ...shape });
  const device = firstDevice(resource);
  const { superblock } = attachBacking(device, disk, generation);
  for (let node = 3; node < 32; node++) setBitmapUuid(device, node, DAY_ZERO);
  if (disk === Diskless) device.backing = undefined;
  resource.now.role = resource.next.role = role;
  const [b, c] = [peerDeviceNamed(resource, 'b'), peerDeviceNamed(resource, 'c')];
  const relation = (uuid: bigint): string => relationTo(lineageOf(superblock), uuid);
  return { world, resource, device, superblock, b, c, relation };
}
function sees(
  peer: PeerDevice,
  repl: ReplicationState,
  pdsk: DiskState,
  generation: bigint,
  flags = 0n,
): PeerUuids {
  place(peer, repl === Off ? ConnectionState.Connecting : ConnectionState.Connected, repl, pdsk);
  peer.session.uuidsReceived = true;
  return (peer.uuids = peerUuids(generation, flags));
}

describe('a Primary with a disk', () => {
  test('goes on from an absent host whose slot has its generation with the other lowest bit', () => {
    const { world, device, b, c, relation } = host(UpToDate, SECOND, Role.Primary);
    sees(b, Established, UpToDate, SECOND).bitmapUuids[c.peerNodeId] = SECOND | 1n;
    setBitmapUuid(device, c.peerNodeId, SECOND | 1n);
    setBits(c, 1);
    newCurrentUuid(device, false);
    world.settle();
    expect(relation(SECOND)).toBe('former');
  });

  test('goes on from a target that was lost with its last block on the way', () => {
    const { world, resource, device, b, c, relation } = host(UpToDate, SECOND, Role.Primary);
    for (const peer of [b, c]) {
      setBitmapUuid(device, peer.peerNodeId, FIRST);
      setBits(peer, 1);
    }
    sees(c, SyncSource, Inconsistent, FIRST);
    c.io.repliesOut.sectors = 8;
    changeState(resource, { hard: true }, () => (c.connection.next.cstate = ConnectionState.BrokenPipe));
    newCurrentUuid(device, false);
    world.settle();
    expect(relation(SECOND)).toBe('former');
  });

  test('stores in its history what no slot will name, and only then the next generation', () => {
    const { world, device, superblock, c } = host(UpToDate, SECOND, Role.Primary);
    device.known.mayBeOnCurrent = nodeBit(c.peerNodeId);
    newCurrentUuid(device, false);
    expect(world.calls.at(-1)).toBe('syncMetadata(r0/0 drbd0)');
    expect([superblock.currentUuid, superblock.historyUuids[0]]).toEqual([SECOND, SECOND]);
    world.settle();
    expect(sameUuid(superblock.currentUuid, SECOND)).toBe(false);
  });

  test('creates another UUID after it has withdrawn the one that left an absent disk behind', () => {
    const { world, device, superblock, b, c } = host(UpToDate, SECOND, Role.Primary);
    sees(b, Established, UpToDate, SECOND).bitmapUuids[c.peerNodeId] = FIRST;
    setBitmapUuid(device, c.peerNodeId, FIRST);
    setBits(c, 1);
    device.known.mayBeOnCurrent = nodeBit(c.peerNodeId);
    newCurrentUuid(device, false);
    world.settle();
    setBitmapUuid(device, device.resource.nodeId, (superblock.currentUuid ^ SECOND) & ~1n);
    takeBackForPeer(device, true);
    expect([sameUuid(superblock.currentUuid, SECOND), needsNewCurrentUuid(device)]).toEqual([true, true]);
  });

  test('remembers what a slot counted from before a full sync', () => {
    const { device, c, relation } = host(UpToDate, THIRD, Role.Primary);
    setBitmapUuid(device, c.peerNodeId, FIRST);
    prepareBitmap(c, { kind: 'source', how: 'set-bitmap' }, { self: THIRD, peer: SECOND });
    expect([relation(FIRST), relation(SECOND)]).toEqual(['former', 'former']);
  });
});

describe('a host without a disk', () => {
  test('as Primary goes on from a lost peer that another one was syncing', () => {
    const { device, b, c } = host(Diskless, SECOND, Role.Primary);
    sees(b, Established, UpToDate, SECOND).bitmapUuids.fill(FIRST);
    sees(c, Off, DUnknown, SECOND, UUID_FLAG.SYNC_TARGET);
    newCurrentUuid(device, false);
    expect(sameUuid(device.exposedUuid, SECOND)).toBe(false);
  });

  test('as Primary knows that an Outdated peer does not follow', () => {
    const { device, b, c } = host(Diskless, SECOND, Role.Primary);
    const [follower, weak] = [sees(b, Established, UpToDate, SECOND), sees(c, Established, Outdated, FIRST)];
    newCurrentUuid(device, false);
    expect([follower.currentUuid, weak.currentUuid]).toEqual([device.exposedUuid, FIRST]);
  });

  test('as Primary keeps its generation when the last peer that has it is lost', () => {
    const { resource, device, b, c } = host(Diskless, SECOND, Role.Primary);
    sees(b, Established, UpToDate, SECOND);
    sees(c, Established, UpToDate, FIRST);
    changeState(resource, { hard: true }, () => (b.connection.next.cstate = ConnectionState.BrokenPipe));
    expect(device.exposedUuid).toBe(SECOND);
  });

  test.each([
    [SECOND, true],
    [FIRST, false],
  ])('has quorum by the word of a peer at generation %s: %s', (generation, has) => {
    const shape = { resource: { quorum: 'majority', 'quorum-minimum-redundancy': 2 } } as const;
    const { device, b, c } = host(Diskless, SECOND, Role.Secondary, shape);
    sees(b, Established, UpToDate, SECOND).historyUuids[0] = FIRST;
    sees(c, Established, UpToDate, generation);
    c.session.peerQuorate = true;
    expect(computeQuorum(committedDevice(device), 'new').have).toBe(has);
  });
});

describe('the target of a resync', () => {
  test('expects a new generation of every source that follows the Primary', () => {
    const { resource, b, c } = host(Inconsistent, FIRST, Role.Secondary, { peers: ['b', 'c', 'primary'] });
    const sources = [sees(b, SyncTarget, UpToDate, SECOND), sees(c, PausedSyncT, UpToDate, SECOND)];
    receiveNewCurrent(peerDeviceNamed(resource, 'primary'), THIRD, NO_NODES);
    expect(sources.map(({ currentUuid }) => currentUuid)).toEqual([THIRD, THIRD]);
  });

  test.each([
    [THIRD, true],
    [SECOND, false],
  ])(
    'may rely on a stable source at generation %s while the other one follows a Primary: %s',
    (generation, may) => {
      const { device, b, c } = host(Inconsistent, FIRST);
      sees(b, SyncTarget, UpToDate, THIRD);
      sees(c, PausedSyncT, UpToDate, generation, UUID_FLAG.STABLE);
      const node = committedDevice(device);
      expect(node.peers.some((peer) => peer.peerDevice === b && hasStableSource(node, peer, 'new'))).toBe(
        may,
      );
    },
  );

  test('leaves nobody behind within its generation', () => {
    const { superblock, b, c } = host(Inconsistent, SECOND);
    sees(b, SyncTarget, UpToDate, SECOND).bitmapUuids[c.peerNodeId] = UUID_NOT_IN_SYNC;
    b.known.rsStartUuid = SECOND;
    expect(finishResyncAsTarget(b)).toBe(NO_NODES);
    expect(superblock.peers[c.peerNodeId]?.bitmapUuid).toBe(0n);
  });

  test.each([
    ['no slot', 0n],
    ['a slot', SECOND],
  ])('that takes older data forgets the later generation, which %s named', (_, inSlot) => {
    const { device, superblock, b, c, relation } = host(Inconsistent, SECOND);
    superblock.historyUuids[0] = FIRST;
    setBitmapUuid(device, c.peerNodeId, inSlot);
    sees(b, SyncTarget, UpToDate, FIRST).bitmapUuids[c.peerNodeId] = DAY_ZERO;
    b.known.rsStartUuid = SECOND;
    finishResyncAsTarget(b);
    expect([relation(FIRST), relation(SECOND)]).toEqual(['same', 'unknown']);
  });
});

describe('an Outdated disk', () => {
  test.each([
    [FIRST, UpToDate],
    [SECOND, Outdated],
  ])('whose peer becomes stable at generation %s', (generation, disk) => {
    const { device, b } = host(Outdated, FIRST);
    sees(b, Established, UpToDate, generation);
    receiveUuids(b, peerUuids(generation, UUID_FLAG.STABLE | UUID_FLAG.GOT_STABLE));
    expect(device.now.disk).toBe(disk);
  });

  test('does not rise on UUIDs alone, since the state that follows them may say Outdated', () => {
    const { device, b } = host(Outdated, FIRST);
    sees(b, Established, UpToDate, FIRST);
    receiveUuids(b, peerUuids(FIRST, UUID_FLAG.STABLE));
    expect(device.now.disk).toBe(Outdated);
  });
});

describe('in a handshake', () => {
  test.each([
    ['nothing marked has missed nothing, but we the end of its resync', 0, true],
    ['marks of its own was synced by others', 1, false],
  ])('a Secondary of our generation with %s', (_, marks, isMissedEnd) => {
    const { device, b } = host(UpToDate, SECOND);
    setBitmapUuid(device, b.peerNodeId, FIRST);
    setBits(b, 1);
    sees(b, Off, DUnknown, SECOND).dirtyBits = marks;
    detectFinishedResyncs(b);
    expect(b.session.missedEnd === 'we').toBe(isMissedEnd);
  });

  test('an Inconsistent disk of another branch that is attached beside a Primary becomes its target', () => {
    const { device, b } = host(Negotiating, SECOND);
    setBitmapUuid(device, b.peerNodeId, FIRST);
    sees(b, Established, UpToDate, THIRD, UUID_FLAG.STABLE).bitmapUuids[0] = FIRST;
    b.announced = { ...b.announced, uuidFlags: UUID_FLAG.INCONSISTENT };
    expect(syncHandshake(b, UpToDate, Role.Primary, true)).toBe(WFBitMapT);
  });

  test.each([
    [Consistent, ReplicationState.Established],
    [Inconsistent, 'retry'],
  ])('a disk that was announced while it was attached, and has state %s now: %s', (disk, result) => {
    const { b } = host(disk, FIRST);
    sees(b, Off, DUnknown, FIRST);
    b.session.initialStateSent = true;
    b.announced = { ...b.announced, currentUuid: FIRST, disk: Negotiating };
    expect(syncHandshake(b, Inconsistent, Role.Secondary)).toBe(result);
  });
});

test('at the end of a resync a third node gets our new UUIDs before our state', () => {
  const { world, resource, device, b, c } = host(Inconsistent, SECOND);
  sees(b, SyncTarget, UpToDate, SECOND);
  sees(c, Established, Inconsistent, FIRST);
  changeState(resource, { hard: true }, () => {
    b.next.repl = Established;
    device.next.disk = UpToDate;
  });
  world.settle();
  const toThird = world.calls.filter((call) => /^P_\w+\(r0 c\)/.test(call));
  expect(toThird.slice(0, 2)).toEqual(['P_UUIDS110(r0 c)', 'P_STATE(r0 c)']);
});
