/**
 * Reads of a Primary without a disk, under way when the last data or quorum are lost: the policies say whether they wait or fail
 * (engine.md 10.2, 10.10).
 */
// Differences from the kernel module that are tested here:
// - Quorum and all data are lost together, with `on-no-quorum suspend-io` and `on-no-data-accessible io-error` (both
//   defaults). udrbd: I/O waits: `on-no-quorum` takes precedence. Kernel module: I/O fails.
import { DiskState } from '../../../src/contract/states';
import { type Opener } from '../../../src/engine/application-io';
import { Errno } from '../../../src/engine/ports';
import { type World } from '../../../src/simulation/world/world';
import { expectClient, setLink, upClient } from './clients';
import { TestHost, threeInSync, twoHosts } from './two-hosts';

const block = new Uint8Array(4096).fill(7);
const DETACH = { command: 'detach', minor: 0, force: true, diskless: false } as const;

interface Client {
  readonly world: World;
  readonly a: TestHost;
  readonly b: TestHost;
  /** Primary without a disk. */
  readonly c: TestHost;
  readonly opener: Opener;
}
/** Two hosts in sync, and a third that writes and reads without a disk. Its `peers`: 1 or both. */
function client(resource: object, peers = 2): Client {
  const { world, a, b } = twoHosts();
  const c = new TestHost(world, 2);
  c.start();
  const servers = peers === 2 ? [a, b] : [a];
  for (const host of servers) host.up([...servers.filter((other) => other !== host), c], {}, resource);
  for (const server of servers) expectClient(server, c);
  upClient(c, servers, resource);
  world.run(15_000);
  a.primary(true);
  if (!world.runUntil(() => servers.every(({ disk }) => disk === DiskState.UpToDate), 60_000))
    throw new Error('not in sync');
  a.secondary();
  c.primary();
  const opener = c.open(true);
  expect(c.write(opener, 0, block)).toBe(0);
  return { world, a, b, c, opener };
}
/** A read that is under way. */
class Read {
  readonly bytes = new Uint8Array(4096);
  error: number | undefined;
  constructor({ c, opener }: Client) {
    c.machine.input(() => opener.read(0, this.bytes, { onIoDone: (error) => (this.error = error) }));
  }
}
const SUSPEND = { 'on-no-data-accessible': 'suspend-io' };
const QUORUM = { quorum: 'majority', 'on-no-quorum': 'suspend-io' };

test.each([
  ['the last data', SUSPEND, 1],
  ['the last data, one host after the other', SUSPEND, 2],
  ['quorum, and all data with it', QUORUM, 2],
])('they wait when %s is lost, and are served', (_, resource, peers) => {
  const all = client(resource, peers);
  const { world, a, b, c } = all;
  setLink(world, a, c, false);
  const first = new Read(all);
  world.run(4000);
  setLink(world, b, c, false);
  const second = new Read(all);
  world.run(60_000);
  const third = new Read(all);
  world.run(1000);
  expect([first.error, second.error, third.error].slice(peers - 1)).toEqual(
    [undefined, undefined, undefined].slice(peers - 1),
  );
  setLink(world, a, c, true);
  setLink(world, b, c, true);
  world.run(30_000);
  for (const read of [first, second, third]) {
    expect(read.error).toBe(0);
    expect(read.bytes).toEqual(block);
  }
});

test('a host that was lost and has come back is asked again when the other one is lost', () => {
  const all = client({});
  const { world, a, b, c } = all;
  const disk = (host: TestHost): { slowest: number } => host.machine.faults('/dev/sda');
  disk(a).slowest = 1000;
  disk(b).slowest = 1e9;
  const read = new Read(all);
  world.run(5);
  world.network.resetStreams(a.address, c.address);
  world.run(1);
  // What bravo reads takes for ever, what comes later does not.
  disk(a).slowest = disk(b).slowest = 0.4;
  world.run(5000);
  expect(read.error).toBeUndefined();
  world.network.resetStreams(b.address, c.address);
  world.run(5000);
  expect(read.error).toBe(0);
});

test.each([
  ['wait for it to be attached again', SUSPEND, 0],
  ['fail if that is the policy', {}, Errno.EIO],
])('when the last disk fails, they %s', (_, resource, expected) => {
  const all = client(resource, 1);
  const { world, a, c } = all;
  Object.assign(a.machine.faults('/dev/sda'), { readError: 1, writeError: 1 });
  const read = new Read(all);
  world.run(1000);
  expect(read.error).toBe(expected === 0 ? undefined : expected);
  Object.assign(a.machine.faults('/dev/sda'), { readError: 0, writeError: 0 });
  if (a.disk !== DiskState.Diskless) a.must(DETACH);
  a.reattach();
  // To a Primary it matters whom it loses: it stands alone.
  c.request({ command: 'connect', resource: 'r0', peerNodeId: 0, tentative: false, discardMyData: false });
  world.run(5000);
  expect(read.error).toBe(expected);
});

test('after resume-io without data what waits fails, writes as well as reads', () => {
  const all = client(SUSPEND, 1);
  const { world, a, c, opener } = all;
  world.network.blackhole(a.address, c.address);
  world.run(60_000);
  const read = new Read(all);
  let written: number | undefined;
  c.machine.input(() => opener.write(0, block, false, { onIoDone: (error) => (written = error) }));
  world.run(1000);
  expect([read.error, written]).toEqual([undefined, undefined]);
  c.must({ command: 'resume-io', minor: 0 });
  world.run(1000);
  expect([read.error, written]).toEqual([Errno.EIO, Errno.EIO]);
});

test.each([1, 2, 3, 4])(
  'they still wait if the disk that came back fails before I/O goes on (seed %d)',
  (seed) => {
    const { world, a, b, c } = threeInSync(seed, {}, SUSPEND);
    // What charlie does, alpha learns from others: that takes a moment before I/O goes on.
    setLink(world, a, c, false);
    world.run(30_000);
    const opener = a.open(true);
    for (const host of [b, c]) host.must(DETACH);
    const faults = a.machine.faults('/dev/sda');
    faults.writeError = 1;
    let written: number | undefined;
    a.machine.input(() => opener.write(0, block, false, { onIoDone: (error) => (written = error) }));
    world.run(1000);
    faults.writeError = 0;
    expect([a.disk, written]).toEqual([DiskState.Diskless, undefined]);
    a.reattach();
    faults.flushError = faults.writeError = 1;
    world.run(5000);
    expect([a.disk, written]).toEqual([DiskState.Diskless, undefined]);
    faults.flushError = faults.writeError = 0;
    a.reattach();
    world.run(5000);
    expect(written).toBe(0);
  },
);
