import { DiskState, ReplicationState } from '../../../src/contract/states';
import { decideAlone, peerOf } from './inside';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

/** Primary alpha has written without charlie, whose disk is Outdated and which stands alone. */
function withOutdatedDisk(): QuorumCluster {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  for (const { nodeId: peerNodeId } of [a, b])
    c.must({ command: 'disconnect', resource: 'r0', peerNodeId, force: false });
  cluster.write(a, 0, 1);
  cluster.settle();
  return cluster;
}
const asDaemon = (host: TestHost): void =>
  void Object.assign(host.engine.settings, { onViolation: 'isolate' });

test('a disk that becomes UpToDate without evidence fails a simulation', () => {
  const [a, , c] = withOutdatedDisk().named;
  expect(() => decideAlone(c, a, ({ device }) => void (device.next.disk = DiskState.UpToDate))).toThrow(
    'only on evidence',
  );
});

test('so does a write that an absent disk with our current UUID lacks', () => {
  const cluster = withOutdatedDisk();
  const [a, , c] = cluster.named;
  Object.assign(peerOf(a, c).device.backing?.superblock.peers[c.nodeId] ?? {}, { bitmapUuid: 0n });
  expect(() => cluster.write(a, 0, 2)).toThrow('an absent disk that lacks it');
});

test('in the daemon that resource stops and says so; the write completes when the operator resumes I/O', () => {
  const cluster = withOutdatedDisk();
  const [a, b, c] = cluster.named;
  asDaemon(a);
  Object.assign(peerOf(a, c).device.backing?.superblock.peers[c.nodeId] ?? {}, { bitmapUuid: 0n });
  const write = cluster.beginWrite(a, 0, 2);
  cluster.settle();
  expect([write.error, a.replication(b)]).toEqual([undefined, ReplicationState.Off]);
  expect(a.kernelLog()).toMatch(/alert drbd r0: Invariant violated: .* Suspending I\/O/);
  a.connect(b);
  cluster.settle();
  a.must({ command: 'resume-io', minor: 0 });
  cluster.expectDone(write);
});

test('a bitmap UUID that is cleared while the new current UUID is being stored is no violation: another one follows', () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, , c] = cluster.named;
  cluster.promote(a);
  cluster.kill(c);
  const write = cluster.beginWrite(a, 0, 1);
  cluster.untilLogged(a, 'new current UUID');
  const slot = peerOf(a, c).device.backing?.superblock.peers[c.nodeId];
  Object.assign(slot ?? {}, { bitmapUuid: 0n });
  cluster.settle();
  cluster.expectDone(write);
  expect(slot?.bitmapUuid).not.toBe(0n);
});
