/** A disk is lost for good, and a blank one is added. It is a learner until the members have agreed on it. */
import { DiskState } from '../../../src/contract/states';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const SLOTS = 7;

interface Degraded {
  readonly cluster: QuorumCluster;
  readonly primary: TestHost;
  readonly running: readonly TestHost[];
  readonly lost: readonly TestHost[];
}

/** As many disks are lost as quorum allows, and lack the write of 1 to block 0. */
function degrade(disks: number, clients: number, primaryId: number): Degraded {
  const cluster = new QuorumCluster({ disks, clients, slots: SLOTS });
  const lost = cluster.hosts.slice(Math.ceil(disks / 2), disks);
  const primary = cluster.hosts[primaryId] ?? cluster.named[0];
  cluster.promote(primary);
  for (const host of lost) {
    cluster.powerOff(host);
    cluster.settle();
  }
  cluster.write(primary, 0, 1);
  return { cluster, primary, lost, running: cluster.hosts.filter((host) => !lost.includes(host)) };
}

describe.each([
  ['two disks and a tiebreaker', 2, 1],
  ['three disks', 3, 0],
  ['three disks and a client', 3, 1],
  ['four disks and a tiebreaker', 4, 1],
])('%s, without a Primary', (_, disks, clients) => {
  test('a node can be promoted once the new disk is connected', () => {
    const { cluster, primary, running } = degrade(disks, clients, 0);
    cluster.demote(primary);
    const added = cluster.addDisk(running);
    cluster.start(added);
    cluster.until(() => added.disk === DiskState.UpToDate);
    cluster.promote(added);
    expect(cluster.read(added, 0)).toBe(1);
  });

  test('the new disk gives no quorum to the disks that were lost', () => {
    const { cluster, primary, running, lost } = degrade(disks, clients, 0);
    cluster.demote(primary);
    const added = cluster.addDisk(running);
    for (const host of running) cluster.powerOff(host);
    for (const host of [added, ...lost]) cluster.start(host);
    cluster.settle();
    expect(lost.filter((host) => cluster.hasQuorum(host))).toEqual([]);
  });
});

test.each([
  [2, 1, 2],
  [3, 0, 0],
  [3, 1, 3],
  [4, 1, 4],
])(
  'with %i disks and %i diskless, Primary %i goes on once the new disk is connected',
  (disks, clients, primaryId) => {
    const { cluster, primary, running, lost } = degrade(disks, clients, primaryId);
    const added = cluster.addDisk(running);
    const pending = cluster.beginWrite(primary, 1, 2);
    cluster.settle();
    cluster.start(added);
    cluster.expectDone(pending);
    for (const host of lost) cluster.start(host);
    cluster.expectHealthy(1, 2);
  },
);

test('a new disk that one member has not met gives no quorum to the disks that were lost', () => {
  const { cluster, primary, running, lost } = degrade(4, 1, 0);
  cluster.demote(primary);
  const added = cluster.addDisk(running);
  for (const other of [added, ...lost]) cluster.cut(primary, other);
  cluster.start(added);
  cluster.until(() => added.disk === DiskState.UpToDate);
  for (const other of [added, ...lost]) for (const host of running) cluster.cut(host, other);
  for (const host of lost) cluster.start(host);
  cluster.settle();
  expect([added, ...lost].filter((host) => cluster.hasQuorum(host))).toEqual([]);
  expect(running.filter((host) => !cluster.hasQuorum(host))).toEqual([]);
});
