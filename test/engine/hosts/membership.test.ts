/** The stored membership must never keep an operator from the documented ways out, nor outlive its resource. */
import { isByConfiguration, newestSet } from '../../../src/contract/membership';
import { DiskState } from '../../../src/contract/states';
import { nodesIn } from '../../../src/engine/node-mask';
import { createMetadata } from '../../../src/simulation/metadata-tool';
import { placeOf } from './grown-disks';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const resource = 'r0';

function disksOf({ machine }: TestHost): number[] | 'configured' {
  const voters = newestSet(machine.votes.recall(resource, 0).membership);
  return isByConfiguration(voters) ? 'configured' : nodesIn(voters.disks);
}
function forget(host: TestHost, { nodeId: peerNodeId }: TestHost): void {
  host.must({ command: 'del-peer', resource, peerNodeId, force: false });
  host.must({ command: 'forget-peer', resource, peerNodeId });
}
function setQuorum(host: TestHost, quorum: 'off' | 'majority'): void {
  host.must({ command: 'resource-options', resource, options: { quorum }, setDefaults: false });
}

/** Three disks, of which only the first is left. It has block 0. */
function withDeadMajority(): QuorumCluster {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 1);
  cluster.demote(a);
  for (const host of [b, c]) cluster.powerOff(host);
  cluster.settle();
  expect([cluster.hasQuorum(a), disksOf(a)]).toEqual([false, [0, 1, 2]]);
  return cluster;
}

test('a forgotten node stays a voter until every connected disk has forgotten it', () => {
  const cluster = new QuorumCluster({ disks: 4 });
  const [a, b, c, d] = cluster.named;
  cluster.powerOff(d);
  cluster.settle();
  for (const host of [a, b]) forget(host, d);
  cluster.settle();
  expect(disksOf(a)).toEqual([0, 1, 2, 3]);
  forget(c, d);
  cluster.settle();
  expect([a, b, c].map(disksOf)).toEqual([a, b, c].map(() => [0, 1, 2]));
});

describe('the majority is dead', () => {
  test('forget-peer gives the survivor quorum', () => {
    const cluster = withDeadMajority();
    const [a, b, c] = cluster.named;
    for (const dead of [b, c]) forget(a, dead);
    cluster.promote(a);
    cluster.write(a, 0, 2);
    expect(disksOf(a)).toEqual([0]);
  });

  test('forgotten nodes that return with their old disks and votes take nothing from the survivor', () => {
    const cluster = withDeadMajority();
    const [a, b, c] = cluster.named;
    for (const dead of [b, c]) forget(a, dead);
    cluster.promote(a);
    cluster.write(a, 0, 2);
    for (const host of [b, c]) {
      a.addPeer(host, { 'rr-conflict': 'retry-connect' });
      a.connect(host);
    }
    cluster.settle();
    expect([cluster.hasQuorum(a), disksOf(a)]).toEqual([true, [0]]);
    for (const host of [b, c]) cluster.start(host);
    cluster.expectHealthy(2);
    cluster.until(() => [a, b, c].every((host) => String(disksOf(host)) === '0,1,2'));
  });

  test('primary --force works', () => {
    const cluster = withDeadMajority();
    const [a] = cluster.named;
    cluster.promote(a, true);
    cluster.write(a, 0, 2);
    expect(cluster.read(a, 0)).toBe(2);
  });

  test('quorum off drops the membership, and it begins anew with the nodes of that time', () => {
    const cluster = withDeadMajority();
    const [a, b, c] = cluster.named;
    setQuorum(a, 'off');
    cluster.promote(a);
    cluster.write(a, 0, 2);
    expect(disksOf(a)).toBe('configured');
    forget(a, c);
    cluster.start(b);
    cluster.until(() => b.disk === DiskState.UpToDate && a.inSyncWith(b));
    forget(b, c);
    setQuorum(a, 'majority');
    cluster.settle();
    expect([a, b].map(disksOf)).toEqual([a, b].map(() => [0, 1]));
  });
});

test('in a cluster with a kernel module every node counts by its drbd.conf, until udrbd has replaced the module', () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b, c] = cluster.named;
  for (const [extensions, expected] of [
    [0n, 'configured'],
    [undefined, [0, 1, 2]],
  ] as const) {
    cluster.powerOff(c);
    c.extensions = extensions;
    cluster.start(c);
    cluster.settle();
    cluster.expectHealthy();
    expect([a, b].map(disksOf)).toEqual([expected, expected]);
  }
});

test('a resource that is made anew on two of five hosts does not wait for the other three', () => {
  const cluster = new QuorumCluster({ disks: 5, slots: 7 });
  const [a, b] = cluster.named;
  cluster.settle();
  for (const host of cluster.hosts) cluster.powerOff(host);
  expect(disksOf(a)).toEqual([0, 1, 2, 3, 4]);
  cluster.hosts.length = 2;
  for (const host of [a, b]) {
    createMetadata(placeOf(host), 7);
    cluster.start(host);
  }
  cluster.until(() => cluster.sees(a, b) && cluster.sees(b, a));
  a.must({ command: 'new-current-uuid', minor: 0, clearBitmap: true, forceResync: false });
  cluster.settle();
  cluster.promote(a);
  cluster.write(a, 0, 1);
  expect([a, b].map(disksOf)).toEqual([a, b].map(() => [0, 1]));
});

test('a host with the membership of an earlier resource joins the new one as a learner', () => {
  const cluster = new QuorumCluster({ disks: 5, slots: 7 });
  const [a, b, c] = cluster.named;
  cluster.settle();
  for (const host of cluster.hosts) cluster.powerOff(host);
  cluster.hosts.length = 2;
  for (const host of [a, b, c]) createMetadata(placeOf(host), 7);
  for (const host of [a, b]) {
    host.machine.votes.clear();
    cluster.start(host);
  }
  cluster.until(() => cluster.sees(a, b) && cluster.sees(b, a));
  a.must({ command: 'new-current-uuid', minor: 0, clearBitmap: true, forceResync: false });
  cluster.promote(a);
  cluster.write(a, 0, 1);
  cluster.hosts.push(c);
  for (const host of [a, b]) {
    host.addPeer(c, { 'rr-conflict': 'retry-connect' });
    host.connect(c);
  }
  cluster.start(c);
  cluster.expectHealthy(1);
  cluster.settle();
  expect([a, b, c].map(disksOf)).toEqual([a, b, c].map(() => [0, 1, 2]));
});
