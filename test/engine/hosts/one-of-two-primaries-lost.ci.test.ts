/** One of two Primaries is lost for good. The remaining disks compare how far they got in its writes, whichever of them notices first. */
import { DiskState } from '../../../src/contract/states';
import { hasReconcileHold } from '../../../src/engine/facts/data-trust';
import { QuorumCluster } from './quorum-cluster';
import { allInSync, type TestHost } from './two-hosts';

/** The last writes get no peer ack, so the loss sets out-of-sync bits. */
const options = { net: { 'allow-two-primaries': true }, resource: { 'peer-ack-delay': 10_000 } };

const awaitsReport = ({ engine }: TestHost): boolean => [...engine.minors.values()].some(hasReconcileHold);

function afterLoss(disks: number, before: (cluster: QuorumCluster) => void): void {
  const cluster = new QuorumCluster({ disks, ...options });
  const [a, lost] = cluster.named;
  cluster.promote(a);
  cluster.promote(lost);
  cluster.write(a, 0, 1);
  before(cluster);
  cluster.powerOff(lost);
  cluster.settle();

  const left = cluster.hosts.filter((host) => host !== lost);
  cluster.until(() => allInSync(left) && left.every(({ disk }) => disk === DiskState.UpToDate));
  expect(left.filter(awaitsReport).map(({ name }) => name)).toEqual([]);
  expect(left.map((host) => [host.contents()[0], host.contents()[4096]])).toEqual(left.map(() => [1, 2]));
  cluster.write(a, 2, 3);
}

describe.each([3, 4])('%i disks get in sync, and none goes on waiting for a report', (disks) => {
  test.each([
    [0, 0],
    [5, 0],
    [300, 0],
    [0, 5],
    [0, 300],
  ])(
    'its packets were %i ms late at the other Primary, and %i ms at a Secondary',
    (atPrimary, atSecondary) => {
      expect.hasAssertions();
      afterLoss(disks, (cluster) => {
        const [a, lost, c] = cluster.named;
        cluster.lag(lost, a, atPrimary);
        cluster.lag(lost, c, atSecondary);
        cluster.write(lost, 1, 2);
      });
    },
  );

  test.each([100, 1400, 1600, 6000])('a Secondary was cut from it %i ms before', (pause) => {
    expect.hasAssertions();
    afterLoss(disks, (cluster) => {
      const [, lost, c] = cluster.named;
      cluster.write(lost, 1, 2);
      cluster.cut(lost, c);
      cluster.world.run(pause);
    });
  });
});
