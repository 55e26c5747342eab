// Differences from the kernel module that are tested here:
// - A Primary loses a disk and keeps quorum only by a tiebreaker or by a peer's report. udrbd: writes wait for a two-
//   phase commit before the new current UUID, and for one after it. Kernel module: writes go on at once.
// - A peer's failed disk costs the Primary its quorum or its last access to data. udrbd: the Primary accepts the report
//   and stays connected.
import { DiskState } from '../../../src/contract/states';
import { QuorumCluster } from './quorum-cluster';

/** Three disks, of which charlie is away, and the diskless Primary delta. */
function twoOfThreeDisks(resource: object = {}): QuorumCluster {
  const cluster = new QuorumCluster({ disks: 3, clients: 1, resource });
  const [, , c, d] = cluster.named;
  cluster.promote(d);
  cluster.kill(c);
  cluster.write(d, 0, 1);
  return cluster;
}

describe('a diskless Primary that is left with one disk of three', () => {
  test('loses quorum when that node reports that it has none', () => {
    const cluster = twoOfThreeDisks();
    const [a, b, , d] = cluster.named;
    cluster.lag(a, d, 150);
    cluster.kill(b);
    cluster.settle();
    expect(cluster.hasQuorum(d)).toBe(false);
    expect(cluster.sees(d, a)).toBe(true);
  });
  test.each(['suspend-io', 'io-error'])('completes no write before that node has noticed (%s)', (policy) => {
    const cluster = twoOfThreeDisks({ 'on-no-quorum': policy });
    const [a, b, , d] = cluster.named;
    cluster.cut(a, b);
    cluster.kill(b);
    cluster.until(() => !cluster.sees(d, b));
    const write = cluster.beginWrite(d, 0, 2);
    cluster.settle();
    expect(write.error).not.toBe(0);
  });
  test('goes on if only its own link to the second disk is cut', () => {
    const cluster = twoOfThreeDisks({ 'on-no-quorum': 'io-error' });
    const [, b, , d] = cluster.named;
    cluster.cut(b, d);
    cluster.write(d, 0, 2);
    cluster.settle();
    expect(b.disk).toBe(DiskState.Outdated);
  });
});

test('a Primary that loses quorum by the failure of a disk stays connected to that node', () => {
  const cluster = new QuorumCluster({ disks: 3, resource: { 'quorum-minimum-redundancy': 2 } });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  cluster.kill(c);
  cluster.write(a, 0, 1);
  b.machine.faults('/dev/sda').writeError = 1;
  const write = cluster.beginWrite(a, 1, 2);
  cluster.settle();
  expect([cluster.hasQuorum(a), cluster.sees(a, b), write.error]).toEqual([false, true, undefined]);
  b.machine.faults('/dev/sda').writeError = 0;
  b.reattach();
  cluster.expectDone(write);
  cluster.start(c);
  cluster.expectHealthy(1, 2);
});
