import { type Position } from '../model/write-history';
import { type CheckedCluster } from './checked-cluster';
import { compareMedia, holdsAll, checkMedium, checkMetadata } from './check-disks';
import { Violation } from '../cluster/violation';

export function checkConverged(cluster: CheckedCluster): void {
  // Counted, so that it shows how often contents were not checked against the model.
  if (cluster.positions.diverged)
    cluster.histogram.count('contents only compared: the operator gave data up');
  // Applications never stop reading: counters are looked at between two reads.
  const hasRead = (): boolean => cluster.nodes.every(({ application }) => !application.isReading);
  if (!hasRead()) cluster.waitFor('the last reads', hasRead);
  const uuids = new Set<bigint | string>();
  for (const node of cluster.nodes) {
    for (const peer of node.peers) {
      if (!node.seesInSync(peer)) throw new Violation(`does not stay in sync: ${node.describe()}`);
      const underWay = node.viewOf(peer)?.mostUnderWay ?? 0;
      if (underWay > 0)
        throw new Violation(`${node.name} counts ${underWay} under way with ${peer.name} after convergence`);
    }
  }
  const sizes = new Set(cluster.nodes.map((node) => node.exports[0]?.size));
  if (sizes.size > 1)
    throw new Violation(`sizes of the devices differ after convergence: ${[...sizes].join(', ')}`);
  const withDisks = cluster.nodesWithDisks;
  for (const node of withDisks) {
    checkMetadata(node, 'after convergence');
    checkMedium(node, node.position, 'after convergence');
    const holds = (promised: Position): boolean => holdsAll(node, promised);
    if (!cluster.positions.diverged && cluster.flushed.isBrokenAt(node.position, holds))
      throw new Violation(`${node.name} lacks after convergence what was flushed on two disks`);
    for (const peer of node.peers) {
      const bits = node.outOfSyncBits(peer);
      if (bits > 0)
        throw new Violation(`${bits} bits are set on ${node.name} for ${peer.name} after convergence`);
    }
    uuids.add(node.disk.currentUuid ?? `none on ${node.name}`);
  }
  if (uuids.size > 1) throw new Violation(`current UUIDs differ after convergence: ${[...uuids].join(', ')}`);
  for (const [i, one] of withDisks.entries())
    for (const two of withDisks.slice(i + 1)) compareMedia(one, two);
}
