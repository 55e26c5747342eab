// A write to a thin disk waits while its file system is full. Only a Primary gives up its disk, for a peer that takes writes.
import { DiskState } from '../../../src/contract/states';
import { QuorumCluster } from './quorum-cluster';
import { DISK, type TestHost } from './two-hosts';

const mediumOf = (host: TestHost) => host.machine.medium(DISK);
const runFull = (host: TestHost) => Object.assign(mediumOf(host), { hanging: [], isOutOfRoom: true });

function writing(net: object, diskTimeout = 60) {
  const cluster = new QuorumCluster({ disks: 3, net });
  const [a] = cluster.named;
  a.must({ command: 'disk-options', minor: 0, options: { 'disk-timeout': diskTimeout }, setDefaults: false });
  cluster.promote(a);
  cluster.write(a, 0, 1);
  return cluster;
}

test.each([
  ['are dropped and return', { 'ko-count': 1, timeout: 40 }],
  ['outlast disk-timeout', { 'ko-count': 7, timeout: 60 }],
])('no disk is given up while all are full and the peers %s', (_, net) => {
  const cluster = writing(net);
  const [a, b, c] = cluster.named;
  const media = [b, c, a].map(runFull);
  const pending = cluster.beginWrite(a, 0, 2);
  cluster.world.run(20_000);
  // The Primary is the last to notice the room.
  for (const medium of media.slice(0, 2)) medium.stopHanging();
  cluster.world.run(4000);
  mediumOf(a).stopHanging();
  cluster.expectDone(pending);
  expect(a.log.join('\n')).not.toMatch(/-> Failed/);
  cluster.expectHealthy(2);
});

test('a Primary that alone is full goes on with the disks of its peers', () => {
  const cluster = writing({});
  const [a] = cluster.named;
  runFull(a);
  cluster.expectDone(cluster.beginWrite(a, 0, 2));
  expect(a.disk).toBeLessThanOrEqual(DiskState.Failed);
});

test('without a disk-timeout it does so after half a minute, and says why', () => {
  const cluster = writing({}, 0);
  const [a] = cluster.named;
  runFull(a);
  const pending = cluster.beginWrite(a, 0, 2);
  cluster.world.run(25_000);
  expect(a.disk).toBe(DiskState.UpToDate);
  cluster.world.run(10_000);
  expect(a.engine.facts('r0')[0]?.volumes[0]?.refusal?.kind).toBe('disk-full');
  cluster.expectDone(pending);
});

test('without a disk-timeout it keeps a disk that it needs for quorum', () => {
  const cluster = writing({}, 0);
  const [a, , c] = cluster.named;
  c.machine.stop('process-killed');
  cluster.world.run(30_000);
  cluster.write(a, 0, 2);
  runFull(a);
  const pending = cluster.beginWrite(a, 0, 3);
  cluster.world.run(100_000);
  mediumOf(a).stopHanging();
  cluster.expectDone(pending);
  expect(a.disk).toBe(DiskState.UpToDate);
});
