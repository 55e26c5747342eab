/** Neither a node that returns nor a resync makes a Primary's I/O fail. */
// Differences from the kernel module that are tested here:
// - A Primary would lose quorum by connecting to a peer or attaching its disk, because that raises the number of copies
//   needed. udrbd: accepts, and has no quorum until the resync ends.
// - The device is opened for reading on a Primary that suspends I/O until a resync has brought back a copy. udrbd: the
//   open succeeds, and reads wait. `/dev/drbdN` cannot tell a mount from a reader before the first write. Kernel
//   module: ENODATA, as whenever quorum is missing.
// - A node returns to a Primary that went on without it, under `quorum-minimum-redundancy majority` or `all`. udrbd: it
//   rises when that disk is UpToDate, so I/O goes on during the resync. Kernel module: the number of copies needed
//   rises at once.
import { DiskState } from '../../../src/contract/states';
import { Errno } from '../../../src/engine/ports';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const ERRORS = { 'on-no-quorum': 'io-error', 'on-no-data-accessible': 'io-error' };

function shutDown(cluster: QuorumCluster, host: TestHost): void {
  host.must({ command: 'down', resource: 'r0' });
  cluster.kill(host);
  cluster.settle();
}

test.each([
  ['three disks', { disks: 3 }, 'majority', 0, [2, 1]],
  ['four disks', { disks: 4 }, 'majority', 0, [3, 2, 1]],
  ['all copies', { disks: 3 }, 'all', 0, [2]],
  ['two disks and a tiebreaker', { disks: 2, clients: 1 }, 'majority', 0, [1]],
  ['a diskless Primary', { disks: 3, clients: 1 }, 'majority', 3, [2, 1]],
])('%s: nodes that were shut down return', (_name, layout, copies, primaryId, leaving) => {
  const cluster = new QuorumCluster({
    ...layout,
    resource: { ...ERRORS, 'quorum-minimum-redundancy': copies },
  });
  const primary = cluster.hosts[primaryId] ?? cluster.named[0];
  const others = leaving.flatMap((id) => cluster.hosts[id] ?? []);
  cluster.promote(primary);
  for (const host of others) shutDown(cluster, host);
  cluster.write(primary, 0, 1);
  primary.log.length = 0;
  for (const host of others.toReversed()) cluster.start(host);
  cluster.expectHealthy(1);
  expect(primary.kernelLog()).not.toContain('quorum( yes -> no )');
});

test('a disk that has caught up counts again: its failure ends quorum', () => {
  const cluster = new QuorumCluster({
    disks: 3,
    resource: { ...ERRORS, 'quorum-minimum-redundancy': 'majority' },
  });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  for (const host of [c, b]) shutDown(cluster, host);
  cluster.write(a, 0, 1);
  cluster.start(b);
  cluster.until(() => a.inSyncWith(b));
  b.machine.faults('/dev/sda').writeError = 1;
  cluster.beginWrite(a, 0, 2);
  cluster.until(() => b.disk === DiskState.Diskless);
  cluster.settle();
  expect(cluster.hasQuorum(a)).toBe(false);
});

describe('a reader opens a Primary that has lost quorum', () => {
  function withTwoCopies() {
    const cluster = new QuorumCluster({ disks: 3, resource: { 'quorum-minimum-redundancy': 2 } });
    const [a, b, c] = cluster.named;
    a.primary();
    shutDown(cluster, c);
    return { cluster, a, b };
  }

  test('it waits while a resync brings back a copy', () => {
    const { cluster, a, b } = withTwoCopies();
    const toB = { resource: 'r0', peerNodeId: b.nodeId, volume: 0 };
    a.must({ command: 'pause-sync', ...toB });
    // The peer's disk counts as Consistent until it has answered.
    cluster.lag(b, a, 100);
    a.must({ command: 'invalidate-remote', ...toB, resetBitmap: false });
    expect(cluster.hasQuorum(a)).toBe(false);
    const opener = a.open(false);
    let result: number | undefined;
    a.machine.input(() =>
      opener.read(0, new Uint8Array(4096), { onIoDone: (error) => void (result = error) }),
    );
    cluster.settle();
    expect(result).toBeUndefined();
    a.must({ command: 'resume-sync', ...toB });
    cluster.until(() => result === 0);
  });

  test('it is refused if the peer is gone, so that a scan of all devices does not hang', () => {
    const { cluster, a, b } = withTwoCopies();
    cluster.kill(b);
    cluster.until(() => !cluster.hasQuorum(a));
    expect(() => a.open(false)).toThrow(`open failed with ${Errno.ENODATA}`);
  });
});

test("a Primary that has quorum by its peer's report may attach its old disk, though it then needs that as a copy", () => {
  const cluster = new QuorumCluster({ disks: 2, resource: { 'quorum-minimum-redundancy': 'majority' } });
  const [a, b] = cluster.named;
  cluster.promote(b);
  shutDown(cluster, a);
  cluster.write(b, 0, 1);
  cluster.demote(b);
  jest.spyOn(a, 'attach').mockImplementationOnce(() => undefined);
  cluster.start(a);
  cluster.settle();
  cluster.promote(a);
  a.attach();
  cluster.expectHealthy(1);
});
