/** A new current UUID under which no write has completed, and of which no peer has heard, is taken back. */
// Differences from the kernel module that are tested here:
// - A diskless Primary creates a new current UUID, and loses its last peer before that has it. udrbd: continues from
//   the UUID that the returning peer has, if no write has completed since. Kernel module: relabels the peer if it can
//   resend its writes.
// - A Primary stores a new current UUID and fails before a peer has it; the others go on. udrbd: the meta-data say that
//   no write has completed under it; the node goes back to the UUID before and is resynced. Kernel module: split brain,
//   or `Unrelated data`.
import { QuorumCluster } from './quorum-cluster';

describe('a diskless Primary loses its last peer just as it creates one', () => {
  function unsent(resource: object = {}): { cluster: QuorumCluster; write: { error?: number } } {
    const cluster = new QuorumCluster({ disks: 2, clients: 1, resource });
    const [a, b, c] = cluster.named;
    cluster.promote(c);
    cluster.write(c, 0, 1);
    cluster.kill(a);
    cluster.settle();
    const write = cluster.beginWrite(c, 1, 2);
    cluster.lag(c, b, 50);
    cluster.untilLogged(c, 'sending new current UUID');
    cluster.cut(c, b);
    cluster.world.network.resetStreams(c.address, b.address);
    cluster.settle();
    return { cluster, write };
  }
  test.each(['bravo', 'alpha'])('the write completes when %s returns first', (first) => {
    const { cluster, write } = unsent();
    const [a] = cluster.named;
    const returns = [() => cluster.heal(), () => cluster.start(a)];
    for (const step of first === 'bravo' ? returns : returns.reverse()) {
      step();
      cluster.settle();
    }
    cluster.expectDone(write);
    cluster.expectHealthy(1, 2);
  });
  test('it yields to a Primary that was promoted meanwhile', () => {
    const { cluster } = unsent();
    const [a, b, c] = cluster.named;
    cluster.cut(a, c);
    cluster.start(a);
    cluster.settle();
    cluster.promote(b);
    cluster.kill(a);
    cluster.start(a);
    cluster.write(b, 1, 3);
    cluster.demote(b);
    cluster.heal();
    cluster.expectHealthy(1, 3);
    expect(cluster.isPrimary(c)).toBe(false);
  });
  test('it connects again after its demotion', () => {
    const { cluster } = unsent({ 'on-no-quorum': 'io-error' });
    const [a, , c] = cluster.named;
    cluster.demote(c);
    cluster.heal();
    cluster.start(a);
    cluster.expectHealthy(1);
  });
});

describe('a Primary with a disk loses its power between storing one and sending it', () => {
  test.each(['bravo', 'charlie'])('it is resynced when it meets %s first', (first) => {
    const cluster = new QuorumCluster({ disks: 3 });
    const [a, b, c] = cluster.named;
    cluster.promote(a);
    cluster.write(a, 0, 1);
    cluster.kill(c);
    cluster.settle();
    cluster.lag(a, b, 50);
    cluster.beginWrite(a, 1, 2);
    cluster.untilLogged(a, 'new current UUID');
    cluster.cut(a, b);
    cluster.powerOff(a);
    cluster.start(c);
    cluster.settle();
    cluster.promote(b);
    cluster.write(b, 1, 3);
    cluster.world.network.resetStreams(a.address, b.address);
    cluster.heal();
    cluster.cut(a, first === 'bravo' ? c : b);
    cluster.start(a);
    cluster.settle();
    cluster.heal();
    cluster.expectHealthy(1, 3);
    expect(cluster.logs()).not.toMatch(/Split-Brain|set-bitmap/);
  });
});
