/** A Primary drops a peer whose disk hangs, and loses its quorum with it: the ways out for the writes that wait (engine.md 3.4, 6.3). */
// Differences from the kernel module that are tested here:
// - Retained writes are resent to a peer for which their bits are set. udrbd: the writes clear the bits
//   (MAY_SET_IN_SYNC), which avoids a resync. Kernel module: sent as plain writes.
import { Errno } from '../../../src/engine/ports';
import { World } from '../../../src/simulation/world/world';
import { startAll, TestHost } from './two-hosts';

const r0 = { resource: 'r0' };
const WRITES = 24;
const leave = (host: TestHost, peer: TestHost): void =>
  host.must({ command: 'disconnect', ...r0, peerNodeId: peer.nodeId, force: false });

/** Of four hosts `absent` is away, and `slow` is connected with the Primary alone. */
function threeOfFour() {
  // Delays of the slow disk are drawn at random: with this seed the first one outlasts the timeout.
  const world = new World(2);
  const host = (id: number): TestHost => new TestHost(world, id, { name: `host${id}` });
  const all = [host(0), host(1), host(2), host(3)] as const;
  const [primary, steady, absent, slow] = all;
  const others = (one: TestHost): TestHost[] => all.filter((other) => other !== one);
  startAll(all, { timeout: 20, 'ko-count': 1 }, { quorum: 'majority' });
  primary.primary(true);
  world.run(60_000);
  for (const peer of others(absent)) leave(absent, peer);
  for (const peer of [steady, absent]) leave(slow, peer);
  return { world, primary, absent, slow };
}
type Cluster = ReturnType<typeof threeOfFour>;

/** Returns the results of the writes, as they come. */
function suspend({ world, primary, slow }: Cluster): number[] {
  const results: number[] = [];
  const opener = primary.open(true);
  // The new current UUID is stored first. The writes below are in another extent, and hang in the activity log.
  expect(primary.write(opener, 8 << 20, new Uint8Array(4096))).toBe(0);
  world.run(1000);
  const onIoDone = (error: number): void => {
    if (results.push(error) === WRITES) opener.close();
  };
  const faults = slow.machine.faults('/dev/sda');
  const usual = faults.slowest;
  faults.slowest = 20_000;
  for (let block = 0; block < WRITES; block++)
    primary.machine.input(() =>
      opener.write(block * 4096, new Uint8Array(4096).fill(1), false, { onIoDone }),
    );
  const resource = primary.engine.resources.get('r0');
  expect(world.runUntil(() => resource?.now.suspQuorum === true, 6000)).toBe(true);
  faults.slowest = usual;
  expect(results).toEqual([]);
  return results;
}
function expectEqual({ world, primary }: Cluster, peer: TestHost): void {
  world.run(40_000);
  if (!peer.inSyncWith(primary)) throw new Error(`${primary.kernelLog()}\n---\n${peer.kernelLog()}`);
  expect(Buffer.from(peer.contents()).equals(primary.contents())).toBe(true);
}

const each = (result: number): number[] => new Array<number>(WRITES).fill(result);

test('the peer comes back: it gets the writes again, and needs no resync', () => {
  const cluster = threeOfFour();
  cluster.slow.log.length = 0;
  const results = suspend(cluster);
  expectEqual(cluster, cluster.slow);
  expect(results).toEqual(each(0));
  expect(cluster.slow.kernelLog()).not.toContain('Began resync');
});

test('another host brings quorum', () => {
  const cluster = threeOfFour();
  const { primary, absent, slow } = cluster;
  const results = suspend(cluster);
  leave(slow, primary);
  absent.connect(primary);
  expectEqual(cluster, absent);
  expect(results).toEqual(each(0));
});

test.each([
  [{ 'on-no-quorum': 'io-error' }, Errno.EIO],
  [{ quorum: 'off' }, 0],
] as const)('the operator sets %j', (options, result) => {
  const cluster = threeOfFour();
  const { world, primary, slow } = cluster;
  const results = suspend(cluster);
  leave(slow, primary);
  primary.must({ command: 'resource-options', ...r0, setDefaults: false, options });
  world.run(1000);
  expect(results).toEqual(each(result));
  primary.secondary();
  slow.connect(primary);
  expectEqual(cluster, slow);
});
