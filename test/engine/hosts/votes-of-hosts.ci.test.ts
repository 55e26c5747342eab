/**
 * Quorum counts hosts, not copies of the data (engine.md 3.1, 3.2): as DRBD does it, and as docs/internals/known-issues.md says.
 */
import { DiskState } from '../../../src/contract/states';
import { expectClient, upClient } from './clients';
import { DISK, placeOf } from './grown-disks';
import { QuorumCluster } from './quorum-cluster';
import { TestHost, threeInSync, twoHosts } from './two-hosts';
import { createMetadata } from '../../../src/simulation/metadata-tool';
import { World } from '../../../src/simulation/world/world';

const block = (byte: number): Uint8Array => new Uint8Array(4096).fill(byte);
const DETACH = { command: 'detach', minor: 0, force: true, diskless: false } as const;

test('a host that has voted without its disk gives no vote to an older disk after a restart', () => {
  const { world, a, b, c } = threeInSync(1, {}, { quorum: 'majority' });
  const first = a.open(true);
  expect(a.write(first, 0, block(1))).toBe(0);
  a.machine.input(() => first.close());
  world.run(100);
  a.secondary();
  for (const peerNodeId of [a.nodeId, b.nodeId])
    c.must({ command: 'disconnect', resource: 'r0', peerNodeId, force: false });
  a.primary();
  a.must(DETACH);
  const second = a.open(true);
  expect([a.write(second, 0, block(2)), a.flush(second)]).toEqual([0, 0]);
  // Two of three hosts, one disk.
  expect(a.engine.minors.get(0)?.now.haveQuorum).toBe(true);

  b.machine.stop('power-lost');
  a.machine.stop('power-lost');
  a.start();
  a.up([b, c], {}, { quorum: 'majority' });
  c.connect(a);
  world.run(30_000);
  expect(() => c.primary()).toThrow('-25');
  b.start();
  b.up([a, c], {}, { quorum: 'majority' });
  c.connect(b);
  world.run(60_000);
  c.primary();
  expect(c.read(c.open(false), 0, 4096)).toEqual(block(2));
});

test('a tiebreaker keeps quorum whatever quorum-minimum-redundancy says', () => {
  const options = { quorum: 'majority', 'quorum-minimum-redundancy': 'majority' } as const;
  const { world, a, b } = twoHosts(2);
  const c = new TestHost(world, 2);
  c.start();
  a.up([b, c]);
  b.up([a, c]);
  for (const server of [a, b]) expectClient(server, c);
  upClient(c, [a, b], {});
  world.run(15_000);
  a.primary(true);
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
  for (const host of [a, b, c])
    host.must({ command: 'resource-options', resource: 'r0', options, setDefaults: false });
  const opener = a.open(true);
  b.machine.stop('power-lost');
  world.run(30_000);
  expect(a.disk).toBe(DiskState.UpToDate);
  expect(a.kernelLog()).toContain('using tiebreaker logic to keep');
  expect(a.write(opener, 0, block(1))).toBe(0);
});

test('a new resource gets its first UpToDate disks while the third host is missing', () => {
  const world = new World(1);
  const hosts = ['alpha', 'bravo', 'charlie'].map((name, id) => new TestHost(world, id, { name }));
  const present = hosts.slice(0, 2);
  for (const host of present) {
    host.start();
    host.up(
      hosts.filter((peer) => peer !== host),
      {},
      { quorum: 'majority' },
    );
  }
  world.run(3000);
  present[0]?.must({ command: 'new-current-uuid', minor: 0, clearBitmap: false, forceResync: true });
  world.run(8000);
  expect(present.map(({ disk }) => disk)).toEqual([DiskState.UpToDate, DiskState.UpToDate]);
});

test.each([0, 1, 2, 3, 4])(
  'votes hold up nobody when %i of four disks are blank, and the rest set back',
  (blank) => {
    const cluster = new QuorumCluster({ disks: 4 });
    const [a, , , d] = cluster.named;
    const media = cluster.hosts.map(({ machine }) => machine.medium(DISK));
    const restart = (meanwhile: () => void): void => {
      for (const host of cluster.hosts) cluster.powerOff(host);
      meanwhile();
      for (const host of cluster.hosts) cluster.start(host);
    };
    let snapshots: Uint8Array[] = [];
    restart(() => (snapshots = media.map((medium) => medium.readNow(0, medium.size))));
    cluster.expectHealthy();
    cluster.kill(d);
    cluster.settle();
    cluster.promote(a);
    cluster.write(a, 0, 1);
    cluster.demote(a);
    cluster.start(d);
    cluster.expectHealthy(1);

    restart(() => {
      snapshots.forEach((bytes, index) => media[index]?.writeNow(0, bytes));
      for (const host of cluster.hosts.slice(0, blank)) createMetadata(placeOf(host), 3);
    });
    cluster.settle();
    if (blank === 4) a.must({ command: 'new-current-uuid', minor: 0, clearBitmap: true, forceResync: false });
    cluster.expectHealthy();
    cluster.promote(a);
    cluster.write(a, 0, 2);
  },
);

test('forget-peer warns if the forgotten disk may have the last writes', () => {
  const cluster = new QuorumCluster({ disks: 2, clients: 1 });
  const [a, b, c] = cluster.named;
  const forget = (host: TestHost, { nodeId: peerNodeId }: TestHost): string => {
    host.must({ command: 'del-peer', resource: 'r0', peerNodeId, force: false });
    const { code, infoTexts } = host.request({ command: 'forget-peer', resource: 'r0', peerNodeId });
    expect(code).toBe(101);
    return infoTexts.join();
  };
  cluster.promote(a);
  cluster.powerOff(b);
  cluster.settle();
  cluster.write(a, 0, 1);
  expect(forget(a, b)).toBe('');
  cluster.powerOff(a);
  cluster.start(b);
  cluster.settle();
  // Once the disk has forgotten it, the tiebreaker follows and has nothing left to give up.
  for (const host of [c, b]) expect(forget(host, a)).toContain('may have newer writes');
});
