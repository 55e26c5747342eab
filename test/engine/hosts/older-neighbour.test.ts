/** A sync target works on its peers' disks as a diskless node does, and holds together two that may not see each other. */
// Differences from the kernel module that are tested here:
// - An Inconsistent or Outdated node sees two UpToDate peers, and one has newer data than the other. udrbd: the older
//   one counts as Outdated, for reads and for quorum.
import { DiskState } from '../../../src/contract/states';
import { raiseDisk } from '../../../src/engine/state/raise-disk';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { setLink } from './clients';
import { placeOf } from './grown-disks';
import { decideAlone, peerOf } from './inside';
import { type Pending, QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const detach = (host: TestHost): void =>
  host.must({ command: 'detach', minor: 0, force: true, diskless: false });
function attach(host: TestHost): void {
  applyActivityLog(placeOf(host));
  host.attach();
}

test('a sync target does not read from a peer that its source has left behind, whatever that peer says of itself', () => {
  const cluster = new QuorumCluster({ disks: 3, resource: { quorum: 'off' } });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 1);
  detach(a);
  detach(b);
  cluster.cut(b, c);
  cluster.settle();
  cluster.write(a, 0, 2);
  attach(b);
  cluster.settle();
  cluster.demote(a);
  c.must({ command: 'pause-sync', resource: 'r0', peerNodeId: a.nodeId, volume: 0 });
  attach(a);
  cluster.world.run(100);
  // As when a late two-phase commit of b finds no Primary.
  decideAlone(b, a, ({ device }) => void raiseDisk(device, 'operator'));
  cluster.world.run(100);
  expect([a.disk, b.disk]).toEqual([DiskState.Inconsistent, DiskState.UpToDate]);
  expect(peerOf(a, b).now.pdsk).toBeLessThan(DiskState.UpToDate);
  cluster.promote(a);
  // Each makes b send its state again.
  for (const command of ['pause-sync', 'resume-sync'] as const)
    b.must({ command, resource: 'r0', peerNodeId: a.nodeId, volume: 0 });
  cluster.world.run(100);
  expect([cluster.read(a, 0), cluster.read(a, 0), cluster.read(a, 0)]).toEqual([2, 2, 2]);
  c.must({ command: 'resume-sync', resource: 'r0', peerNodeId: a.nodeId, volume: 0 });
  cluster.heal();
  cluster.expectHealthy(2);
});

describe('of five disks, only b got the last UUID of a diskless Primary, and the others went on', () => {
  /** Of the three disks with the newer data only d is left, and it is Outdated. */
  function split(cluster: QuorumCluster, primary: TestHost): Pending {
    const [a, b, c, d] = cluster.named;
    const majority = cluster.hosts.slice(2, 5);
    cluster.write(primary, 0, 1);
    cluster.powerOff(c);
    cluster.settle();
    for (const host of majority) cluster.lag(primary, host, 50);
    const late = cluster.beginWrite(primary, 1, 3);
    cluster.untilLogged(b, 'received new current UUID');
    for (const host of majority) for (const lost of [a, b, primary]) cluster.cut(lost, host);
    cluster.settle();
    cluster.start(c);
    cluster.settle();
    cluster.promote(c);
    cluster.write(c, 0, 2);
    cluster.demote(c);
    for (const host of majority) if (host !== d) cluster.powerOff(host);
    cluster.settle();
    d.must({ command: 'outdate', minor: 0 });
    return late;
  }
  function join(cluster: QuorumCluster, one: TestHost, two: TestHost): void {
    setLink(cluster.world, one, two, true);
    cluster.settle();
  }

  test('that Primary does not resume with the vote of d when it attaches its disk', () => {
    const cluster = new QuorumCluster({ disks: 5, slots: 4 });
    const [a, , , d] = cluster.named;
    cluster.promote(a);
    detach(a);
    const late = split(cluster, a);
    join(cluster, a, d);
    attach(a);
    cluster.settle();
    expect([cluster.read(a, 0), late.error]).toEqual([undefined, undefined]);

    cluster.heal();
    for (const host of cluster.hosts.slice(2)) if (host !== d) cluster.start(host);
    cluster.expectHealthy(2);
  });

  test('nor when its old disk meets d while b is away', () => {
    const cluster = new QuorumCluster({ disks: 5, slots: 4 });
    const [a, b, , d] = cluster.named;
    cluster.promote(a);
    detach(a);
    const late = split(cluster, a);
    for (const { nodeId } of [b, d])
      a.must({ command: 'pause-sync', resource: 'r0', peerNodeId: nodeId, volume: 0 });
    attach(a);
    cluster.settle();
    cluster.cut(a, b);
    cluster.settle();
    join(cluster, a, d);
    join(cluster, a, b);
    expect([cluster.read(a, 0), late.error]).toEqual([undefined, undefined]);
  });

  test('a sync target of d does not keep its vote when b has resynced it', () => {
    const cluster = new QuorumCluster({ disks: 5, clients: 1, slots: 5 });
    const [a, b, , d] = cluster.named;
    const client = cluster.hosts[5] as TestHost;
    cluster.promote(client);
    cluster.powerOff(a);
    split(cluster, client);
    cluster.powerOff(client);
    cluster.cut(a, b);
    cluster.start(a);
    a.must({ command: 'pause-sync', resource: 'r0', peerNodeId: d.nodeId, volume: 0 });
    join(cluster, a, d);
    join(cluster, a, b);
    expect(() => cluster.promote(a)).toThrow('primary: -25');
    expect(d.machine.medium('/dev/sda').readNow(0, 512)[0]).toBe(2);
  });
});

test.each(['the same UUID', 'a UUID that only a got'])(
  'a client that left with %s is not promoted on a, while it reaches Outdated disks with newer data',
  (uuid) => {
    const cluster = new QuorumCluster({ disks: 3, clients: 1 });
    const [a, b, c, client] = cluster.named;
    cluster.promote(client);
    cluster.write(client, 0, 1);
    cluster.powerOff(c);
    cluster.settle();
    if (uuid !== 'the same UUID') {
      cluster.lag(client, b, 50);
      cluster.beginWrite(client, 1, 3);
      cluster.untilLogged(a, 'received new current UUID');
    }
    for (const host of [b, c]) for (const lost of [a, client]) cluster.cut(lost, host);
    cluster.powerOff(client);
    cluster.settle();
    cluster.start(c);
    cluster.settle();
    cluster.promote(c);
    cluster.write(c, 0, 2);
    cluster.demote(c);
    cluster.cut(b, c);
    cluster.settle();
    for (const host of [b, c]) host.must({ command: 'outdate', minor: 0 });
    for (const host of [b, c]) setLink(cluster.world, client, host, true);
    cluster.start(client);
    cluster.settle();
    expect(() => cluster.promote(client)).toThrow('primary: -25');
  },
);

test('a disk that a third node invalidates is no copy for the Primary', () => {
  const cluster = new QuorumCluster({ disks: 3, resource: { 'quorum-minimum-redundancy': 2 } });
  const [a, b, c] = cluster.named;
  const ofB = { resource: 'r0', peerNodeId: b.nodeId, volume: 0 };
  cluster.promote(a);
  for (const host of [a, c]) host.must({ command: 'pause-sync', ...ofB });
  c.must({ command: 'invalidate-remote', ...ofB });
  cluster.settle();
  cluster.powerOff(c);
  const write = cluster.beginWrite(a, 0, 1);
  cluster.settle();
  expect([b.disk, write.error]).toEqual([DiskState.Inconsistent, undefined]);

  a.must({ command: 'resume-sync', ...ofB });
  cluster.expectDone(write);
  cluster.start(c);
  cluster.expectHealthy(1);
});
