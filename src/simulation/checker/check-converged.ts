import { Violation } from '../cluster/violation';
import { checkMedium, checkMetadata } from './check-disks';
import { type CheckedCluster } from './checked-cluster';
import { compareDisks, throwViolation } from './compare-disks';
import { isHealthy } from './health';

function checkAgreed(what: string, values: readonly unknown[]): void {
  if (new Set(values).size > 1) throw new Violation(`${what} differ after convergence: ${values.join(', ')}`);
}

export function checkConverged(cluster: CheckedCluster): void {
  const { nodes, nodesWithDisks: disks, ledger } = cluster;
  if (cluster.positions.diverged) {
    // Counted, so that it shows how often contents were not checked against the model.
    cluster.histogram.count('contents only compared: the operator gave data up');
    ledger.forgetFlushes();
  }
  // Applications never stop reading: counters are looked at between two reads.
  const hasRead = (): boolean => nodes.every(({ application }) => !application.isReading);
  if (!hasRead()) cluster.waitFor('the last reads', hasRead);
  for (const node of nodes)
    for (const peer of node.peers) {
      const [underWay, bits] = [node.viewOf(peer)?.mostUnderWay ?? 0, node.outOfSyncBits(peer)];
      if (underWay > 0)
        throw new Violation(`${node.name} counts ${underWay} under way with ${peer.name} after convergence`);
      if (bits > 0)
        throw new Violation(`${bits} bits are set on ${node.name} for ${peer.name} after convergence`);
    }
  if (!isHealthy(cluster))
    throw new Violation(`does not stay in sync: ${nodes.map((node) => node.describe()).join('; ')}`);
  for (const node of disks) {
    checkMetadata(node, 'after convergence');
    checkMedium(node, node.position, 'after convergence');
  }
  const sizes = disks.map(({ disk: { superblock } }) =>
    'defect' in superblock ? 0 : superblock.effectiveSize,
  );
  const [sectors = 0] = sizes;
  checkAgreed(
    'sizes of the devices',
    nodes.map((node) => node.exports[0]?.size),
  );
  checkAgreed('sizes in the meta-data', sizes);
  checkAgreed(
    'current UUIDs',
    disks.map(({ disk }) => disk.currentUuid),
  );
  if (sectors < cluster.settings.dataSectors)
    throw new Violation(`only ${sectors} sectors after convergence`);
  compareDisks(cluster, [ledger], throwViolation);
}
