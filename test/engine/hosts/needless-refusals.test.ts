/** Where the rules of votes and of Outdated disks must not get in the way. */
import { QuorumCluster } from './quorum-cluster';

const r0 = { resource: 'r0' };

test('two sync targets of four disks stay connected, beside a Primary and after its demotion', () => {
  const cluster = new QuorumCluster({ disks: 4 });
  const [a, b, c, d] = cluster.named;
  cluster.promote(a);
  for (const target of [c, d]) {
    target.must({ command: 'down', ...r0 });
    cluster.kill(target);
    cluster.write(a, 1, 2);
    for (const source of [a, b])
      source.must({ command: 'pause-sync', ...r0, peerNodeId: target.nodeId, volume: 0 });
  }
  for (const target of [c, d]) {
    cluster.start(target);
    cluster.settle();
  }
  expect(cluster.sees(c, d)).toBe(true);
  cluster.demote(a);
  cluster.settle();
  expect(cluster.sees(c, d)).toBe(true);
});

test('a disconnect ends that asks a detached disk to become Outdated', () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b] = cluster.named;
  cluster.promote(a);
  b.must({ command: 'detach', minor: 0, force: false, diskless: false });
  cluster.world.run(500);
  const toB = { ...r0, peerNodeId: b.nodeId };
  // With this option it asks as the kernel module and earlier releases do.
  a.must({
    command: 'peer-device-options',
    ...toB,
    volume: 0,
    setDefaults: false,
    options: { bitmap: false },
  });
  a.must({ command: 'disconnect', ...toB, force: false });
  expect(cluster.sees(a, b)).toBe(false);
});
