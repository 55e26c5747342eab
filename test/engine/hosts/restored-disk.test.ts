/** A disk that was set back to a snapshot of an older UUID lacks blocks that no bitmap names. */
import { DiskState } from '../../../src/control/contract/states';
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
