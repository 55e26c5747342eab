/** Two disks differ in a block, and nobody knows which is right. Both versions stay until the block is written or somebody chooses. */
import { ReplicationState } from '../../../src/contract/states';
import { QuorumCluster } from './quorum-cluster';
import { DISK, type TestHost } from './two-hosts';

const BLOCK = 4096;
const [DISPUTED, OTHER] = [5, 6];
const valueOn = (host: TestHost, block: number): number | undefined => host.contents()[block * BLOCK];

/** The Primary has 1 in a block where the other disk has 66, in an extent of the activity log. A verify has found that. */
function verified() {
  const cluster = new QuorumCluster({ disks: 2, clients: 1, net: { 'verify-alg': 'crc32c' } });
  const [a, b] = cluster.named;
  cluster.promote(a);
  cluster.write(a, DISPUTED, 1);
  cluster.settle();
  b.machine.medium(DISK).writeNow(DISPUTED * BLOCK, new Uint8Array(BLOCK).fill(66));
  a.must({ command: 'verify', resource: 'r0', peerNodeId: b.nodeId, volume: 0 });
  cluster.until(() => a.replication(b) === ReplicationState.Established, 120_000);
  cluster.settle();
  const versions = (): (number | undefined)[] => {
    cluster.settle();
    cluster.until(() => a.inSyncWith(b) && b.inSyncWith(a));
    return [valueOn(a, DISPUTED), valueOn(b, DISPUTED)];
  };
  const powerCycle = (host: TestHost): void => {
    cluster.powerOff(host);
    cluster.settle();
    cluster.start(host);
  };
  return { cluster, a, b, versions, powerCycle };
}

test('a lost link is no choice', () => {
  const { cluster, a, b, versions } = verified();
  cluster.cut(a, b);
  cluster.write(a, OTHER, 2);
  cluster.heal();
  expect(versions()).toEqual([1, 66]);
  expect(valueOn(b, OTHER)).toBe(2);
});

test('a reboot of the Secondary is no choice', () => {
  const { cluster, b, versions } = verified();
  b.must({ command: 'down', resource: 'r0' });
  cluster.kill(b);
  cluster.start(b);
  expect(versions()).toEqual([1, 66]);
});

test('the resync after a crash of the Primary leaves the block out, and covers the rest of its extent', () => {
  const { cluster, a, b, versions, powerCycle } = verified();
  cluster.hold(a, b);
  cluster.beginWrite(a, OTHER, 2);
  cluster.world.run(100);
  powerCycle(a);
  cluster.heal();
  expect(versions()).toEqual([1, 66]);
  expect(valueOn(a, OTHER)).toBe(valueOn(b, OTHER));
});

test('a write that the other disk has missed reaches it, also after a crash', () => {
  const { cluster, a, b, versions, powerCycle } = verified();
  cluster.cut(a, b);
  cluster.write(a, DISPUTED, 2);
  powerCycle(a);
  cluster.heal();
  expect(versions()).toEqual([2, 2]);
});

test('a write begins only when the stored list no longer has its block', () => {
  const { cluster, a, b } = verified();
  a.machine.medium(DISK).hanging = [];
  cluster.beginWrite(a, DISPUTED, 2);
  cluster.world.run(200);
  expect(valueOn(b, DISPUTED)).toBe(66);
});
