/** Hosts have decided by news that crossed on the way, or that one of them never got. Nobody waits for ever, and no data go back. */
// Differences from the kernel module that are tested here:
// - A node connects with the UUID that a Primary is about to replace, having lost a peer with writes in flight. udrbd:
//   the connection is retried until the next UUID exists. Kernel module: the node adopts the next UUID, and lacks these
//   writes.
// - A node connects to a suspended Primary that retains writes for another peer; a third node has resynced it to the
//   same current UUID. udrbd: the node is resynced. Kernel module: treated as in sync, and never receives those writes.
// - A Primary attaches the disk that it had detached by force, while a new UUID is pending and the peers are absent.
//   udrbd: treated as a crashed Primary, if the disk has the exposed UUID. Kernel module: not treated as a crashed
//   Primary.
// - A disk is still Inconsistent after its last source is lost, or no source was stable, beside an UpToDate disk with
//   the same current UUID. udrbd: is resynced a second later. Kernel module: waits until some node connects.
// - A node loses a Primary that its peers still see, or see again. udrbd: the peers offer a resync, in case that
//   Primary still had to resync the node. Kernel module: the peers do nothing.
// - A resync between two other nodes would cost a Primary its quorum (`quorum-minimum-redundancy`). udrbd: the Primary
//   refuses the two-phase commit. Kernel module: the Primary drops the connection when it learns of the resync.
// - Both nodes decide to receive the bitmap, or both to send it. udrbd: they reconnect. Kernel module: they wait
//   forever.
// - `StartingSyncS` from a slow source arrives after another source has resynced the target. udrbd: ignored. Kernel
//   module: treated as a new request: the former target becomes source.
// - A node lost a Primary that its peer was never connected to. udrbd: the peer asks for a new UUID comparison. Kernel
//   module: stays Consistent, waiting for the peer's stream position.
// - A Primary attaches a disk whose meta-data has a higher dagtag than its own. udrbd: peers are told at once. Kernel
//   module: peers learn the dagtag with the next write, and a resync that depends on it waits until then.
// - After an attach, one side decides on a resync and the other does not. udrbd: they reconnect after 3 s. Kernel
//   module: the first waits for a bitmap forever.
import { ConnectionState, DiskState, ReplicationState } from '../../../src/contract/states';
import { receiveState } from '../../../src/engine/connection/receive-state';
import { onPeerDagtag } from '../../../src/engine/handshake/lost-primary';
import { raiseDisk } from '../../../src/engine/state/raise-disk';
import { setBitmapUuid } from '../../../src/engine/uuid/stored-uuids';
import { CONN, DISK, packState, ROLE } from '../../../src/wire/state-word';
import { UUID_FLAG } from '../../../src/wire/uuids110';
import { setLink } from './clients';
import { decideAlone, peerOf, threeSecondaries } from './inside';
import { type TestHost, threeInSync, twoInSync } from './two-hosts';
import { sendState } from '../../../src/engine/send/announce';

const { Established, WFBitMapS, WFBitMapT } = ReplicationState;
const BLOCK = new Uint8Array(4096).fill(7);
const tellState = (from: TestHost, to: TestHost): void =>
  from.machine.input(() => sendState(peerOf(from, to)));
const cutOff = (host: TestHost, peer: TestHost): void =>
  host.must({ command: 'disconnect', resource: 'r0', peerNodeId: peer.nodeId, force: true });

test('one sends a bitmap that the other one does not expect: they connect again', () => {
  const { world, a, b } = threeSecondaries();
  decideAlone(a, b, ({ next }) => (next.repl = WFBitMapS));
  tellState(a, b);
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 30_000)).toBe(true);
});

test('both wait for the bitmap of the other one: they connect again', () => {
  const { world, a, b } = threeSecondaries();
  decideAlone(a, b, ({ next }) => (next.repl = WFBitMapT));
  decideAlone(b, a, ({ next }) => (next.repl = WFBitMapT));
  const areEstablished = (): boolean => a.replication(b) === Established && b.replication(a) === Established;
  expect(world.runUntil(areEstablished, 30_000)).toBe(true);
});

test('the start of a full sync is told when it is over here: nothing is compared again', () => {
  const { a, c } = threeSecondaries();

  decideAlone(c, a, ({ next }) => (next.repl = ReplicationState.StartingSyncT));
  // bravo was faster.
  decideAlone(c, a, ({ next, device }) => {
    for (const peer of device.peerDevices) peer.next.repl = Established;
    next.pdsk = DiskState.UpToDate;
    raiseDisk(device, 'resync');
  });
  const since = c.log.length;
  const state = packState({ role: ROLE.Secondary, conn: CONN.StartingSyncS, disk: DISK.UpToDate });
  c.machine.input(() => receiveState(peerOf(c, a), { type: 'P_STATE', volume: 0, state }));
  expect(c.log.slice(since).join('\n')).not.toContain('uuid_compare');
  expect(c.replication(a)).toBe(Established);
});

test('a disk that is left Inconsistent beside UpToDate ones of its generation asks for a resync', () => {
  const { world, a, c } = threeSecondaries();
  decideAlone(c, a, ({ device }) => (device.next.disk = DiskState.Inconsistent));
  expect(world.runUntil(() => c.disk === DiskState.UpToDate, 5000)).toBe(true);
});

test.each([
  ['it never saw as such', true],
  ['it still sees', false],
])('who hears of the loss of a Primary that %s offers a comparison', (_, isGone) => {
  const { world, a, b, c } = threeSecondaries();
  if (isGone) a.must({ command: 'down', resource: 'r0' });
  world.run(1000);
  const { connection, announced } = peerOf(c, b);
  c.machine.input(() =>
    onPeerDagtag(connection, { type: 'P_PEER_DAGTAG', volume: 0, nodeId: a.nodeId, dagtag: 0 }),
  );
  expect(world.runUntil(() => peerOf(c, b).announced !== announced, 100, 0.01)).toBe(true);
  expect(peerOf(c, b).announced.uuidFlags & UUID_FLAG.GOT_STABLE).not.toBe(0n);
});

test('a Primary attaches a disk that had come further in its stream of writes: peers are told', () => {
  const { world, a, b } = twoInSync();
  a.machine.input(() => setBitmapUuid(peerOf(a, b).device, 2, 0x1230n, 8000));
  a.must({ command: 'detach', minor: 0, force: false, diskless: false });
  a.reattach();
  world.run(1000);
  expect(peerOf(b, a).connection.lastDagtag).toBe(8000);
});

test('a resync between two others is refused by the Primary that would lack copies', () => {
  const { world, a, b, c } = threeInSync();
  const options = { quorum: 'majority', 'quorum-minimum-redundancy': 'all' } as const;
  a.must({ command: 'resource-options', resource: 'r0', options, setDefaults: false });
  const reply = b.request({
    command: 'invalidate-remote',
    resource: 'r0',
    volume: 0,
    peerNodeId: c.nodeId,
    resetBitmap: false,
  });
  world.run(1000);
  expect(reply.code).toBeLessThan(0);
  expect(a.inSyncWith(c)).toBe(true);
});

describe('a write is under way to bravo, and charlie, which was not sent it, connects', () => {
  function withWriteUnderWay(): ReturnType<typeof threeInSync> {
    const hosts = threeInSync(1, { 'connect-int': 1, 'ko-count': 0, 'ping-timeout': 20 });
    const { world, a, b, c } = hosts;
    const opener = a.open(true);
    cutOff(a, c);
    a.write(opener, 0, BLOCK);
    world.run(1000);
    b.machine.faults('/dev/sda').slowest = 1e6;
    a.machine.input(() => opener.write(4096, BLOCK, false, { onIoDone: () => undefined }));
    world.run(10);
    return hosts;
  }

  test('to a suspended Primary: that says that it has more than its identifiers tell', () => {
    const { world, a, b, c } = withWriteUnderWay();
    a.machine.input(() => a.sendOnly({ command: 'suspend-io', minor: 0 }, () => undefined));
    setLink(world, a, b, false);
    world.run(30_000);
    a.connect(c);
    expect(world.runUntil(() => peerOf(a, c).inHandshake, 30_000, 0.05)).toBe(true);
    const { RECONNECT, PRIMARY_LOST_QUORUM } = UUID_FLAG;
    expect(peerOf(a, c).announced.uuidFlags & (RECONNECT | PRIMARY_LOST_QUORUM)).toBe(PRIMARY_LOST_QUORUM);
  });

  test('not before the generation that is owed has begun', () => {
    const { world, a, b, c } = withWriteUnderWay();
    const { device, connection } = peerOf(a, c);
    device.newUuid.need();
    a.connect(c);
    const isConnected = (): boolean => connection.now.cstate === ConnectionState.Connected;
    expect(world.runUntil(isConnected, 5000)).toBe(false);
    b.machine.stop('process-killed');
    expect(world.runUntil(isConnected, 30_000)).toBe(true);
  });
});

test('a Primary without quorum takes back the disk that it gave up by force: that has last writes of its own', () => {
  const { world, a, b } = twoInSync();
  a.must({
    command: 'resource-options',
    resource: 'r0',
    options: { quorum: 'majority' },
    setDefaults: false,
  });
  a.write(a.open(true), 0, BLOCK);
  cutOff(a, b);
  a.must({ command: 'detach', minor: 0, force: true, diskless: false });
  world.run(1000);
  a.reattach();
  a.connect(b);
  expect(world.runUntil(() => peerOf(a, b).inHandshake, 30_000, 0.05)).toBe(true);
  expect(peerOf(a, b).announced.uuidFlags & UUID_FLAG.CRASHED_PRIMARY).not.toBe(0n);
});
