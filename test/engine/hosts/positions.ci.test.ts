/** A disk that is restored from a snapshot must not be treated as current. */
import { DiskState } from '../../../src/contract/states';
import { encodeSuperblock09 } from '../../../src/metadata/superblock-09';
import {
  applyActivityLog,
  createMetadata,
  layoutFor,
  readSuperblock,
} from '../../../src/simulation/metadata-tool';
import { placeOf } from './grown-disks';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const resource = 'r0';

function snapshotOfDisk(host: TestHost): () => void {
  const { medium } = placeOf(host);
  const bytes = medium.readNow(0, medium.size);
  return () => medium.writeNow(0, bytes);
}
/** As of a virtual machine: its votes go back too. */
function snapshotOf(host: TestHost): () => void {
  const parts = [snapshotOfDisk(host), host.machine.votes.snapshot()];
  return () => parts.forEach((restore) => restore());
}

/** The first host is Primary. Block 0 is 1 in the snapshots, and 2 afterwards. */
function writtenAfter(
  take: (cluster: QuorumCluster) => (() => void)[],
  layout = { disks: 3, clients: 0 },
  more = {},
) {
  const cluster = new QuorumCluster({
    ...layout,
    net: { 'verify-alg': 'crc32c' },
    ...more,
  });
  const [a] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 1);
  cluster.settle();
  const snapshots = take(cluster);
  cluster.write(a, 0, 2);
  cluster.settle();
  return { cluster, restore: () => snapshots.forEach((restore) => restore()) };
}
const TIEBREAKER = { disks: 2, clients: 1 };

test('a Secondary that is restored gets all later writes, and only the blocks that differ', () => {
  const { cluster, restore } = writtenAfter(({ named }) => [snapshotOf(named[1])]);
  const [a, b] = cluster.named;
  cluster.powerOff(b);
  cluster.write(a, 1, 3);
  restore();
  cluster.start(b);
  cluster.expectHealthy(2, 3);
  expect(b.kernelLog()).toMatch(/had equal checksums/);
});

test.each([
  ['three disks', { disks: 3, clients: 0 }, {}],
  ['two disks and a tiebreaker', TIEBREAKER, {}],
  ['two disks without quorum', { disks: 2, clients: 0 }, { resource: { quorum: 'off' } }],
])('with %s, a Primary that is restored after a power cut overwrites nothing', (_name, layout, more) => {
  const { cluster, restore } = writtenAfter(({ named }) => [snapshotOf(named[0])], layout, more);
  for (const host of cluster.hosts) cluster.powerOff(host);
  restore();
  for (const host of cluster.hosts) cluster.start(host);
  cluster.expectHealthy(2);
});

test('a disk that is restored while it is detached is resynced at the attach', () => {
  const { cluster, restore } = writtenAfter(({ named }) => [snapshotOfDisk(named[1])]);
  const [, b] = cluster.named;
  b.must({ command: 'detach', minor: 0, force: false, diskless: false });
  restore();
  applyActivityLog(placeOf(b));
  b.attach();
  cluster.expectHealthy(2);
});

test('a write just before a crash counts, if the disk was quiet before', () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 1);
  cluster.settle();
  const restore = snapshotOf(b);
  cluster.write(a, 0, 2);
  cluster.world.run(50);
  cluster.powerOff(b);
  restore();
  cluster.start(b);
  cluster.expectHealthy(2);
});

test('beside the tiebreaker a restored disk is not UpToDate, and stays unchanged until the other disk returns', () => {
  const { cluster, restore } = writtenAfter(({ named }) => [snapshotOf(named[1])], TIEBREAKER);
  const [a, b, c] = cluster.named;
  for (const host of cluster.hosts) cluster.powerOff(host);
  restore();
  for (const host of [b, c]) cluster.start(host);
  cluster.settle();
  expect([cluster.sees(b, c), cluster.hasQuorum(b), b.disk]).toEqual([true, false, DiskState.Consistent]);
  cluster.start(a);
  cluster.expectHealthy(2);
});

test.each([
  ['three disks', { disks: 3, clients: 0 }],
  ['two disks and a tiebreaker', TIEBREAKER],
])('%s are rolled back together, as by LINSTOR, and need no resync', (_name, layout) => {
  const { cluster, restore } = writtenAfter(({ hosts, named: [a], world }) => {
    // A step for this write is still due when the snapshots are taken, one after the other.
    expect(a.write(a.open(true), 4096, new Uint8Array(4096).fill(5))).toBe(0);
    for (const host of hosts) host.must({ command: 'suspend-io', minor: 0 });
    const snapshots = hosts.slice(0, layout.disks).map((host) => (world.run(3000), snapshotOfDisk(host)));
    for (const host of hosts) host.must({ command: 'resume-io', minor: 0 });
    return snapshots;
  }, layout);
  for (const host of cluster.hosts) cluster.powerOff(host);
  restore();
  for (const host of cluster.hosts) cluster.start(host);
  cluster.expectHealthy(1, 5);
  expect(cluster.logs()).not.toMatch(/All its blocks will be resynced/);
});

describe('a disk that was restored and then written to', () => {
  function diverged(): QuorumCluster {
    const layout = { disks: 2, clients: 0 };
    const { cluster, restore } = writtenAfter(({ named }) => [snapshotOf(named[1])], layout, {
      resource: { quorum: 'off' },
    });
    const [a, b] = cluster.named;
    cluster.demote(a);
    for (const host of [a, b]) cluster.powerOff(host);
    restore();
    cluster.start(b);
    cluster.promote(b);
    cluster.write(b, 1, 3);
    cluster.demote(b);
    cluster.start(a);
    cluster.settle();
    expect(cluster.sees(a, b)).toBe(false);
    return cluster;
  }

  test.each([
    ['its own', 1, [2, 0]],
    ["the other disk's", 0, [1, 3]],
  ])('stays apart until invalidate gives up %s writes', (_name, index, values) => {
    const cluster = diverged();
    const [loser, winner] = [cluster.named[index], cluster.named[1 - index]];
    loser?.must({ command: 'disconnect', resource, peerNodeId: 1 - index, force: false });
    loser?.must({ command: 'invalidate', minor: 0 });
    if (winner) loser?.connect(winner);
    cluster.expectHealthy(...values);
  });

  test.each([
    ['its own', 1, [2, 0]],
    ["the other disk's", 0, [1, 3]],
  ])('or until --discard-my-data gives up %s', (_name, index, values) => {
    const cluster = diverged();
    const peer = { resource, peerNodeId: 1 - index };
    cluster.named[index]?.must({ command: 'disconnect', ...peer, force: false });
    cluster.named[index]?.must({ command: 'connect', ...peer, discardMyData: true, tentative: false });
    cluster.expectHealthy(...values);
  });
});

test('a disk whose record a kernel module has erased is not taken for restored', () => {
  const { cluster } = writtenAfter(() => []);
  const [, b] = cluster.named;
  b.must({ command: 'down', resource });
  cluster.kill(b);
  const { medium, index } = placeOf(b);
  const found = readSuperblock({ medium, index });
  if ('defect' in found) throw new Error(found.defect);
  expect(found.diskRecord?.timeline[0]?.confirmed).toBeGreaterThan(1);
  medium.writeNow(
    layoutFor(medium.size, index, found).superblockByte,
    encodeSuperblock09({ ...found, diskRecord: undefined }),
  );
  cluster.start(b);
  cluster.expectHealthy(2);
  expect(cluster.logs()).not.toMatch(/restored from/);
});

test('the disk of another resource is refused as unrelated, and is not taken for a restored one', () => {
  const { cluster } = writtenAfter(() => []);
  const [, b] = cluster.named;
  cluster.powerOff(b);
  const { medium, index } = placeOf(b);
  const found = readSuperblock({ medium, index });
  if ('defect' in found) throw new Error(found.defect);
  const foreign = {
    currentUuid: 0x1234n,
    historyUuids: found.historyUuids.map(() => 0n),
    peers: found.peers.map((slot) => ({ ...slot, bitmapUuid: 0n })),
    diskRecord: found.diskRecord && {
      ...found.diskRecord,
      identity: 5,
      timeline: [{ uuid: 0x1234n, reached: 1, confirmed: 1 }],
    },
  };
  medium.writeNow(
    layoutFor(medium.size, index, found).superblockByte,
    encodeSuperblock09({ ...found, ...foreign }),
  );
  b.machine.votes.clear();
  cluster.start(b);
  cluster.settle();
  expect(b.kernelLog()).toMatch(/Unrelated data/);
  expect(b.kernelLog()).not.toMatch(/restored from/);
});

test('an idle disk gets no writes for its position', () => {
  const { cluster } = writtenAfter(() => [], TIEBREAKER);
  const versions = () => cluster.hosts.map((host) => placeOf(host).medium.version);
  cluster.settle();
  const before = versions();
  cluster.world.run(60_000);
  expect(versions()).toEqual(before);
});

describe.each([
  ['a blank disk', false],
  ['a new machine', true],
])('%s replaces one of two disks beside a tiebreaker', (_name, losesVotes) => {
  function replaced(missesWrite: boolean): QuorumCluster {
    const cluster = new QuorumCluster({ ...TIEBREAKER });
    const [a, b, c] = cluster.named;
    cluster.promote(a);
    cluster.write(a, 0, 1);
    cluster.settle();
    if (missesWrite) cluster.powerOff(b);
    cluster.write(a, 0, 2);
    cluster.settle();
    for (const host of missesWrite ? [a, c] : [a, b, c]) cluster.powerOff(host);
    createMetadata(placeOf(a), 3);
    if (losesVotes) a.machine.votes.clear();
    for (const host of [b, a]) cluster.start(host);
    cluster.settle();
    cluster.start(c);
    cluster.settle();
    return cluster;
  }

  test('the other disk, which has missed a write, is used only by force', () => {
    const cluster = replaced(true);
    const [a, b] = cluster.named;
    expect([cluster.hasQuorum(b), a.disk]).toEqual([false, DiskState.Inconsistent]);
    cluster.promote(b, true);
    cluster.expectHealthy(1);
  });

  test('the other disk, which is current, is used at once', () => {
    replaced(false).expectHealthy(2);
  });
});

test('steps of the position do not flush what the application has left in the cache', () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 1);
  cluster.settle();
  expect(a.write(cluster.openerOf(a), 0, new Uint8Array(4096).fill(2))).toBe(0);
  cluster.world.run(3000);
  const stable = new Uint8Array(512);
  a.machine.medium('/dev/sda').readStable(0, stable);
  expect(stable[0]).toBe(1);
});

describe('a connected peer that adds the volume later', () => {
  function addedOnOneHost() {
    const layout = { disks: 2, clients: 0 };
    const { cluster, restore } = writtenAfter(({ named }) => [snapshotOfDisk(named[1])], layout);
    const [a, b] = cluster.named;
    const addVolume = (host: TestHost): void => {
      host.must({ command: 'new-minor', resource, minor: 0, volume: 0, options: {} });
      cluster.settle();
    };
    cluster.demote(a);
    for (const host of [a, b]) host.must({ command: 'detach', minor: 0, force: false, diskless: false });
    for (const host of [a, b]) host.must({ command: 'del-minor', minor: 0 });
    b.log.length = 0;
    addVolume(a);
    a.reattach();
    cluster.settle();
    return { cluster, a, b, restore, addVolume };
  }

  test('skips our position and stays connected', () => {
    const { b } = addedOnOneHost();
    expect(b.kernelLog()).toContain('P_POSITION packet received for volume 0');
    expect(b.kernelLog()).not.toContain('conn(');
  });

  test('is told again what it has skipped', () => {
    const { a, b, addVolume } = addedOnOneHost();
    addVolume(b);
    const [ofA, ofB] = [a, b].map(({ engine }) => engine.minors.get(0)?.peerDevices[0]);
    expect(ofA?.session.toldPosition).toBeDefined();
    expect(ofA?.session.toldVoters).toBeDefined();
    expect([ofB?.session.reportedPosition?.disk, ofB?.votersReport]).toEqual([
      ofA?.session.toldPosition?.disk,
      ofA?.session.toldVoters,
    ]);
  });

  test('finds out that its disk is restored', () => {
    const { cluster, b, restore, addVolume } = addedOnOneHost();
    restore();
    addVolume(b);
    b.reattach();
    cluster.expectHealthy(2);
  });
});

test('a step that was due when a peer was lost is made after the new current UUID, and so are later ones', () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b, c] = cluster.named;
  const confirmed = (): number => {
    const stored = readSuperblock(placeOf(b));
    return 'defect' in stored ? 0 : (stored.diskRecord?.timeline[0]?.confirmed ?? 0);
  };
  cluster.promote(a);
  cluster.write(a, 0, 1);
  cluster.write(a, 0, 2);
  cluster.kill(c);
  cluster.settle();
  for (const value of [3, 4]) {
    const before = confirmed();
    cluster.write(a, 0, value);
    cluster.world.run(2000);
    expect(confirmed()).toBeGreaterThan(before);
    cluster.settle();
  }
});
