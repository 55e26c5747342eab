/** An operator has forced an isolated node, so that both sides have flushed writes. Only the operator may give up either. */
import { DiskState } from '../../../src/contract/states';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const firstByte = (host: TestHost, block: number): number | undefined =>
  host.machine.medium('/dev/sda').readNow(block * 4096, 1)[0];

/** c writes 2 to block 1, which b gets. The isolated a writes 3 to block 2. */
function diverge(cluster: QuorumCluster): void {
  const [a, b, c] = cluster.named;
  cluster.promote(c);
  cluster.write(c, 0, 1);
  for (const host of [b, c]) cluster.cut(a, host);
  cluster.settle();
  cluster.write(c, 1, 2);
  cluster.promote(a, true);
  cluster.write(a, 2, 3);
}

test('with `quorum 1` a disk does not lose its writes because it is Outdated', () => {
  const cluster = new QuorumCluster({ disks: 3, resource: { quorum: 1 } });
  const [a, b, c] = cluster.named;
  diverge(cluster);
  b.request({ command: 'disconnect', resource: 'r0', peerNodeId: c.nodeId, force: false });
  cluster.kill(c);
  expect(b.disk).toBe(DiskState.Outdated);
  cluster.heal();
  cluster.settle();
  expect([firstByte(b, 1), firstByte(a, 2)]).toEqual([2, 3]);
  expect(cluster.sees(a, b)).toBe(false);
});

test.each(['majority', 1] as const)(
  '--discard-my-data works beside a diskless Primary, quorum %s',
  (quorum) => {
    const cluster = new QuorumCluster({ disks: 2, clients: 1, resource: { quorum } });
    const [a, b, c] = cluster.named;
    diverge(cluster);
    cluster.demote(a);
    cluster.heal();
    cluster.settle();
    const connect = { command: 'connect', resource: 'r0', tentative: false } as const;
    for (const { nodeId: peerNodeId } of [b, c])
      a.request({ command: 'disconnect', resource: 'r0', peerNodeId, force: false });
    for (const { nodeId: peerNodeId } of [b, c]) a.must({ ...connect, peerNodeId, discardMyData: true });
    for (const host of [b, c]) host.request({ ...connect, peerNodeId: a.nodeId, discardMyData: false });
    cluster.settle();
    cluster.settle();
    expect([a.disk, firstByte(a, 1), firstByte(a, 2)]).toEqual([DiskState.UpToDate, 2, 0]);
  },
);
