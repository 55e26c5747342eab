/** A disk that was set back to a snapshot of an older UUID lacks blocks that no bitmap names. */
// Differences from the kernel module that are tested here:
// - A peer whose link to us is cut acknowledges writes under a later UUID, and is then set back to a snapshot. udrbd:
//   the same: these writes move the basis. Kernel module: full sync.
import { DiskState } from '../../../src/contract/states';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { DISK, placeOf } from './grown-disks';
import { QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

function snapshotOf({ machine }: TestHost): () => void {
  const medium = machine.medium(DISK);
  const bytes = medium.readNow(0, medium.size);
  return () => medium.writeNow(0, bytes);
}

test.each(['loses power', 'detaches'])(
  'it is synced in full, also if its node %s just after a resync',
  (how) => {
    const cluster = new QuorumCluster({ disks: 3 });
    const [a, b] = cluster.named;
    cluster.promote(a);
    cluster.write(a, 0, 1);
    b.must({ command: 'down', resource: 'r0' });
    cluster.kill(b);
    const restore = snapshotOf(b);
    cluster.write(a, 0, 2);
    cluster.start(b);
    cluster.until(() => b.disk === DiskState.UpToDate && a.inSyncWith(b));
    if (how === 'detaches') b.must({ command: 'detach', minor: 0, force: false, diskless: false });
    else cluster.powerOff(b);
    cluster.write(a, 1, 3);
    restore();
    applyActivityLog(placeOf(b));
    if (how === 'detaches') b.attach();
    else cluster.start(b);
    cluster.expectHealthy(2, 3);
    expect(a.kernelLog()).toContain('source-set-bitmap');
  },
);

/** Beyond what the activity log of the snapshot covers. */
const FAR_BLOCK = 3000;

/** Bravo's snapshot has the UUID before the one that alpha's outage brings. Charlie is the only other disk in the end. */
function setBackUnderClient(isLinkCut: boolean): QuorumCluster {
  const cluster = new QuorumCluster({ disks: 3, clients: 1, resource: { quorum: 'off' } });
  const [a, b, c, d] = cluster.named;
  cluster.promote(d);
  cluster.write(d, 0, 1);
  cluster.settle();
  const restore = snapshotOf(b);
  if (isLinkCut) cluster.cut(b, c);
  cluster.kill(a);
  cluster.write(d, 0, 1);
  cluster.write(d, FAR_BLOCK, 2);
  cluster.start(a);
  cluster.settle();
  cluster.demote(d);
  for (const host of [a, b]) cluster.kill(host);
  restore();
  applyActivityLog(placeOf(b));
  return cluster;
}

describe.each(['has gone on', 'was restarted'])('from a source that %s', (how) => {
  test.each(['saw', 'did not see'])(
    'it gets all that it lacks, if the source %s it take the later UUID',
    (sight) => {
      const cluster = setBackUnderClient(sight !== 'saw');
      const [, b, c] = cluster.named;
      if (how === 'was restarted') {
        cluster.powerOff(c);
        applyActivityLog(placeOf(c));
        cluster.start(c);
      }
      cluster.heal();
      cluster.start(b);
      cluster.until(() => b.disk === DiskState.UpToDate && c.inSyncWith(b));
      expect(c.kernelLog()).toContain('bravo: Setting and writing one bitmap slot');
      expect(b.machine.medium(DISK).readNow(FAR_BLOCK * 4096, 1)[0]).toBe(2);
    },
  );
});

test('an invalidate before the disk connects outlasts a power cut', () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 1);
  const restore = snapshotOf(b);
  cluster.write(a, FAR_BLOCK, 2);
  cluster.demote(a);
  for (const host of [a, b, c]) host.must({ command: 'down', resource: 'r0' });
  restore();
  applyActivityLog(placeOf(b));
  cluster.kill(b);
  cluster.start(b);
  b.must({ command: 'invalidate', minor: 0 });
  cluster.powerOff(b);
  for (const host of [a, c]) cluster.kill(host);
  for (const host of [a, b, c]) cluster.start(host);
  cluster.until(() => b.disk === DiskState.UpToDate && a.inSyncWith(b));
  expect(Buffer.compare(a.contents(), b.contents())).toBe(0);
});

test("a restored majority that has written since replaces the third disk only on the operator's word, and then in full", () => {
  const cluster = new QuorumCluster({ disks: 3 });
  const [a, b, c] = cluster.named;
  const restartC = (): void => {
    cluster.kill(c);
    cluster.write(a, 0, 1);
    cluster.start(c);
    cluster.until(() => c.disk === DiskState.UpToDate && a.inSyncWith(c));
    cluster.settle();
  };
  cluster.promote(a);
  restartC();
  restartC();
  const restores = [a, b].flatMap((host) => [snapshotOf(host), host.machine.votes.snapshot()]);
  restartC();
  cluster.write(a, FAR_BLOCK, 2);
  cluster.demote(a);
  cluster.settle();
  for (const host of [c, b, a]) host.must({ command: 'down', resource: 'r0' });
  for (const host of [a, b, c]) cluster.kill(host);
  for (const restore of restores) restore();
  for (const host of [a, b]) {
    applyActivityLog(placeOf(host));
    cluster.start(host);
  }
  cluster.settle();
  cluster.promote(a);
  cluster.write(a, 1, 3);
  const newest = c.contents();
  cluster.start(c);
  cluster.settle();
  expect(c.kernelLog()).toContain('Split-Brain detected but unresolved');
  expect(Buffer.compare(c.contents(), newest)).toBe(0);

  for (const peer of [a, b]) {
    for (const [one, two] of [
      [c, peer],
      [peer, c],
    ] as const)
      one.request({ command: 'disconnect', resource: 'r0', peerNodeId: two.nodeId, force: true });
    peer.connect(c);
    c.must({
      command: 'connect',
      resource: 'r0',
      peerNodeId: peer.nodeId,
      tentative: false,
      discardMyData: true,
    });
  }
  cluster.until(() => c.disk === DiskState.UpToDate && a.inSyncWith(c));
  expect(c.kernelLog()).toContain('[4096 bits set]');
  expect(Buffer.compare(a.contents(), c.contents())).toBe(0);
});
