/** bravo tells alpha that it holds the same as charlie: which of alpha's marks for charlie go? */
// Differences from the kernel module that are tested here:
// - Bitmap UUID announced for a connected third node that has the same current UUID and out-of-sync bits. udrbd: all
//   ones: not in sync. Kernel module: 0: in sync.
// - Two nodes connected while both were sync targets, and are UpToDate now. udrbd: the blocks are resynced. Kernel
//   module: the earlier bits between them stay set.
// - A third node reports two nodes as in sync (P_PEERS_IN_SYNC, P_PEER_ACK, or a bitmap UUID of 0). udrbd: bits that
//   are also set for the third node stay, because it does not know those blocks. Kernel module: all bits between the
//   two are cleared.
// - P_PEERS_IN_SYNC names a node that has since received newer data than the sender, and is about to be our source.
//   udrbd: the bits stay. Kernel module: the bits for that node are cleared, and its new blocks never arrive.
// - A peer has no bitmap UUID for a third node that is connected here and has a newer current UUID. udrbd: the bits
//   stay. Kernel module: the bits for the third node are cleared.
// - P_PEERS_IN_SYNC reports a target as in sync with us, but the target took our block just before we received a newer
//   one. udrbd: the bit stays. Kernel module: clears the bit.
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { peersInSync } from '../../../src/engine/out-of-sync/peers-in-sync';
import { nodeBit } from '../../../src/engine/node-mask';
import { setBitmapUuid } from '../../../src/engine/uuid/stored-uuids';
import { UUID_NOT_IN_SYNC } from '../../../src/wire/uuids110';
import { decideAlone, mark, marks, peerOf, threeSecondaries } from './inside';
import { DATA_SECTORS, type TestHost } from './two-hosts';
import { sendUuids } from '../../../src/engine/send/announce';

type Hosts = ReturnType<typeof threeSecondaries>;
const [FORMER, LATER] = [0x1230n, 0x4560n];
const on = (peer: TestHost) => ({ resource: 'r0', volume: 0, peerNodeId: peer.nodeId });

function byPacket({ a, b, c }: Hosts): void {
  a.machine.input(() =>
    peersInSync(peerOf(a, b), nodeBit(c.nodeId), { sector: 0, sectors: DATA_SECTORS }, 0),
  );
}
function byUuids({ world, a, b, c }: Hosts): void {
  a.machine.input(() => setBitmapUuid(peerOf(a, c).device, c.nodeId, FORMER));
  b.machine.input(() => sendUuids(peerOf(b, a), 0n));
  world.run(100);
}
function goesOn({ a, c }: Hosts): void {
  const { uuids } = peerOf(a, c);
  if (uuids !== undefined) uuids.currentUuid = LATER;
}
/** What is marked, in a resync that is paused from its start. */
function beginResync({ world }: Hosts, source: TestHost, target: TestHost): void {
  source.must({ command: 'pause-sync', ...on(target) });
  source.must({ command: 'invalidate-remote', ...on(target), resetBitmap: false });
  world.run(100);
}

test.each([
  ['P_PEERS_IN_SYNC', byPacket],
  ['its identifiers', byUuids],
])('by %s: all but those that are marked for bravo, too', (_, tell) => {
  const hosts = threeSecondaries();
  const { a, b, c } = hosts;
  for (const block of [1, 2, 3]) mark(a, c, block);
  mark(a, b, 2);
  tell(hosts);
  expect(marks(a, c)).toBe(1);
});

test('none, if charlie has gone on to a generation that bravo does not know', () => {
  const hosts = threeSecondaries();
  const { a, c } = hosts;
  mark(a, c, 1);
  goesOn(hosts);
  byUuids(hosts);
  expect(marks(a, c)).toBe(1);
});

test.each<[string, (hosts: Hosts) => void]>([
  ['bravo has crashed as Primary', ({ a, b }) => (peerOf(b, a).device.crashedPrimary = true)],
  [
    'bravo is Inconsistent',
    ({ a, b }) => decideAlone(b, a, ({ device }) => (device.next.disk = DiskState.Inconsistent)),
  ],
])('none by its identifiers, if %s', (_, happen) => {
  const hosts = threeSecondaries();
  mark(hosts.a, hosts.c, 1);
  happen(hosts);
  byUuids(hosts);
  expect(marks(hosts.a, hosts.c)).toBe(1);
});

test('none, if charlie is away and may lack the last writes of a lost Primary', () => {
  const hosts = threeSecondaries();
  const { a, c } = hosts;
  c.must({ command: 'down', resource: 'r0' });
  mark(a, c, 1);
  peerOf(a, c).data.hasWritesInDoubt = true;
  byPacket(hosts);
  expect(marks(a, c)).toBe(1);
});

test('none, if charlie is about to bring that generation here', () => {
  const hosts = threeSecondaries();
  const { a, c } = hosts;
  beginResync(hosts, c, a);
  mark(a, c, 1);
  goesOn(hosts);
  byPacket(hosts);
  expect(marks(a, c)).toBe(1);
});

test('not that of a block which charlie took from alpha just before alpha got a newer one', () => {
  const hosts = threeSecondaries();
  const { world, a, b, c } = hosts;
  mark(a, c, 1);
  beginResync(hosts, a, c);
  a.must({ command: 'resume-sync', ...on(c) });
  expect(world.runUntil(() => peerOf(a, c).io.repliesOut.size > 0, 1000, 0.01)).toBe(true);
  // bravo becomes the source of that block while charlie writes it, and has brought it when the ack is here.
  const source = peerOf(a, b);
  mark(a, b, 1);
  source.now.repl = source.next.repl = ReplicationState.WFBitMapT;
  expect(world.runUntil(() => peerOf(a, c).io.repliesOut.size === 0, 1000, 0.01)).toBe(true);
  source.device.backing?.bitmap.clearAll(source.bitmapSlot);
  byPacket(hosts);
  expect(marks(a, c)).toBe(1);
});

test('bravo does not say so while it has blocks marked for charlie', () => {
  const hosts = threeSecondaries();
  const { a, b, c } = hosts;
  mark(a, c, 1);
  mark(b, c, 1);
  byUuids(hosts);
  expect(peerOf(a, b).uuids?.bitmapUuids[c.nodeId]).toBe(UUID_NOT_IN_SYNC);
  expect(marks(a, c)).toBe(1);
});

test('without any word, what is marked for a host that somebody else has synced is brought to it', () => {
  const { world, a, b, c } = threeSecondaries();
  b.must({ command: 'down', resource: 'r0' });
  decideAlone(a, c, ({ next }) => (next.pdsk = DiskState.Inconsistent));
  mark(a, c, 1);
  decideAlone(a, c, ({ next }) => (next.pdsk = DiskState.UpToDate));
  world.run(5000);
  expect(marks(a, c)).toBe(0);
  expect(c.kernelLog()).toContain('Began resync as SyncTarget (will sync 4 KB');
});
