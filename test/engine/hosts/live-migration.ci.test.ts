/** Two Primaries for a while, as a hypervisor has them while it moves a guest. */
// Differences from the kernel module that are tested here:
// - A Secondary is connected to only one of two Primaries. udrbd: stays Outdated or Inconsistent until it reaches both,
//   or one is demoted. Kernel module: becomes UpToDate by a resync from that one.
// - Two Primaries lose only the link between them, and both keep quorum. udrbd: the one with the higher node id loses
//   quorum until both have connected again or it is demoted; not with `fencing resource-and-stonith`. Kernel module:
//   both go on, and each reads old data.
import { DiskState } from '../../../src/contract/states';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const net = { 'allow-two-primaries': true, 'verify-alg': 'crc32c' };
const r0 = { resource: 'r0' };

function migrating(disks: number, clients: number, source: number, target: number): QuorumCluster {
  const cluster = new QuorumCluster({ disks, clients, net });
  for (const host of cluster.hosts) if ([source, target].includes(host.nodeId)) cluster.promote(host);
  for (const host of cluster.hosts) if (host.nodeId === source) cluster.write(host, 0, 1);
  return cluster;
}

describe.each([
  ['three disks', 3, 0, 1],
  ['two disks and a tiebreaker', 2, 1, 1],
  ['two disks and a diskless Primary', 2, 1, 2],
])('the link between both Primaries is cut: %s', (_, disks, clients, second) => {
  test('the lower node id goes on; the other one neither reads nor writes, and is resynced', () => {
    const cluster = migrating(disks, clients, 0, second);
    const [a, b, c] = cluster.named;
    const other = second === 1 ? b : c;
    cluster.cut(a, other);
    const refused = cluster.beginWrite(other, 5, 9);
    cluster.write(a, 0, 2);
    expect(cluster.read(other, 0)).toBeUndefined();
    cluster.write(a, 1, 3);
    cluster.demote(a);
    cluster.settle();
    expect([cluster.read(other, 0), refused.error]).toEqual([undefined, undefined]);
    cluster.heal();
    cluster.expectHealthy(2, 3);
  });
  test('both go on if nothing was written meanwhile', () => {
    const cluster = migrating(disks, clients, 0, second);
    const [a, b, c] = cluster.named;
    const other = second === 1 ? b : c;
    cluster.cut(a, other);
    cluster.settle();
    cluster.heal();
    cluster.expectHealthy(1);
    cluster.write(other, 1, 2);
    expect(cluster.read(a, 1)).toBe(2);
  });
});

test.each([0, 1])('Primary %d goes on when the other one dies', (survivor) => {
  const cluster = migrating(3, 0, 0, 1);
  const [a, b] = cluster.named;
  const [alive, dead] = survivor === 0 ? [a, b] : [b, a];
  cluster.powerOff(dead);
  cluster.write(alive, 1, 2);
  cluster.start(dead);
  cluster.expectHealthy(1, 2);
});

describe.each([
  ['with a disk', 3, 0],
  ['diskless', 2, 1],
])('the second Primary is %s; on the Secondary', (_, disks, clients) => {
  test.each([0, 2])('a restart, after which it reaches node %d first', (first) => {
    const cluster = migrating(disks, clients, 0, 2);
    const [a, b, c] = cluster.named;
    cluster.kill(b);
    cluster.write(a, 0, 2);
    cluster.write(c, 1, 3);
    cluster.cut(b, first === 0 ? c : a);
    cluster.start(b);
    cluster.settle();
    cluster.write(c, 2, 4);
    cluster.write(a, 3, 5);
    cluster.heal();
    cluster.expectHealthy(2, 3, 4, 5);
  });
  const commands: Record<string, (b: TestHost, a: TestHost, between: () => void) => void> = {
    'down and up': (b, _a, between) => {
      b.must({ command: 'down', ...r0 });
      between();
    },
    'disconnect and connect': (b, a, between) => {
      b.must({ command: 'disconnect', ...r0, peerNodeId: a.nodeId, force: false });
      between();
      b.connect(a);
    },
    'detach and attach': (b, _a, between) => {
      b.must({ command: 'detach', minor: 0, force: false, diskless: false });
      between();
      b.reattach();
    },
    invalidate: (b, _a, between) => {
      b.must({ command: 'invalidate', minor: 0, resetBitmap: true });
      between();
    },
    verify: (b, a, between) => {
      b.must({ command: 'verify', ...r0, peerNodeId: a.nodeId, volume: 0 });
      between();
    },
  };
  test.each(Object.entries(commands))('%s', (name, command) => {
    const cluster = migrating(disks, clients, 0, 2);
    const [a, b, c] = cluster.named;
    command(b, a, () => {
      cluster.write(a, 0, 2);
      cluster.write(c, 1, 3);
    });
    if (name === 'down and up') {
      cluster.kill(b);
      cluster.start(b);
    }
    cluster.expectHealthy(2, 3);
    expect([cluster.read(c, 0), cluster.read(a, 1), b.disk]).toEqual([2, 3, DiskState.UpToDate]);
  });
});

test('the target opens its device for reading first, as an NBD client does', () => {
  const cluster = migrating(2, 0, 0, 0);
  const [, b] = cluster.named;
  expect(b.read(b.open(false), 0, 4096)[0]).toBe(1);
});
