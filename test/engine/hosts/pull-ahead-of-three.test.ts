/** Pull-ahead with three nodes: what the two Secondaries think of each other while one or both are Behind. */
// Differences from the kernel module that are tested here:
// - P_PEER_ACK arrives after a resync has written to this disk, as under pull-ahead with a slow third node. udrbd: the
//   bits stay, because the blocks may hold newer data by now. Kernel module: the bits of that write are cleared for the
//   nodes that have it.
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { decideAlone, peerOf } from './inside';
import { type TestHost, threeInSync } from './two-hosts';

const NET = { protocol: 'A', 'on-congestion': 'pull-ahead', 'congestion-fill': 128 } as const;
/** As much as `congestion-fill`. */
const large = (fill: number): Uint8Array => new Uint8Array(65_536).fill(fill);
const small = (fill: number): Uint8Array => new Uint8Array(4096).fill(fill);
const toPeer = ({ nodeId }: TestHost) => ({ resource: 'r0', volume: 0, peerNodeId: nodeId });

/** Charlie is Behind and stays so; all still have the same current UUID. */
function charlieBehind(primary: 'a' | 'b' = 'a') {
  const { world, c, ...hosts } = threeInSync(1, NET);
  const [a, b] = primary === 'a' ? [hosts.a, hosts.b] : [hosts.b, hosts.a];
  b.secondary();
  a.primary();
  const options = { 'on-congestion': 'block' } as const;
  a.must({ command: 'net-options', resource: 'r0', peerNodeId: b.nodeId, options, setDefaults: false });
  a.must({ command: 'pause-sync', ...toPeer(c) });
  const file = a.open(true);
  expect(a.write(file, 0, large(1))).toBe(0);
  world.run(2000);
  expect(c.replication(a)).toBe(ReplicationState.Behind);
  return { world, a, b, c, file };
}

test.each(['a', 'b'] as const)(
  'a disk that is Behind stays Outdated when its neighbour loses the Primary, %s',
  (primary) => {
    const { world, a, b, c } = charlieBehind(primary);
    world.network.resetStreams(a.address, b.address);
    world.run(5000);
    expect([c.replication(a), c.disk]).toEqual([ReplicationState.Behind, DiskState.Outdated]);
  },
);

test('a Secondary that was taken for left behind is UpToDate again when it reports the new current UUID', () => {
  const { world, a, b, c, file } = charlieBehind();
  // As when the Primary's UUIDs name bravo's as its bitmap UUID, for a resync whose end it has not yet heard of.
  decideAlone(c, b, ({ next }) => (next.pdsk = DiskState.Outdated));
  expect(a.write(file, 0, small(2))).toBe(0);
  world.run(1000);
  expect(peerOf(c, b).now.pdsk).toBe(DiskState.UpToDate);
});

test('a peer ack that comes after a resync does not clear the bits of newer data', () => {
  const { world, a, b, c } = threeInSync(1, NET);
  a.must({ command: 'pause-sync', ...toPeer(c) });
  world.network.link(a.address, c.address).lag.data = 5000;
  const file = a.open(true);
  // Both get the first write. Its peer ack waits for charlie, while bravo gets the second by a resync.
  expect(a.write(file, 0, large(1))).toBe(0);
  world.run(100);
  expect(a.write(file, 0, small(2))).toBe(0);
  expect(world.runUntil(() => b.contents()[0] === 2, 4000)).toBe(true);
  world.run(15_000);
  expect(c.contents()[0]).toBe(1);

  a.machine.stop('power-lost');
  expect(world.runUntil(() => c.inSyncWith(b) && b.inSyncWith(c), 60_000)).toBe(true);
  expect(Buffer.compare(b.contents(), c.contents())).toBe(0);
});
