import { type Position } from '../model/write-history';
import { type Cluster } from './cluster';
import { compareMedia, holdsAll, judgeMedium, judgeMetadata } from './judge-disks';
import { Violation } from './violation';
import { describe, waitFor } from './wait-for';

export function judgeAtRest(cluster: Cluster): void {
  // Nobody shall overlook how often the judge looked away.
  if (cluster.positions.diverged)
    cluster.histogram.count('contents only compared: the operator gave data up');
  // Applications never stop reading: counters are looked at between two reads.
  const hasRead = (): boolean => cluster.nodes.every(({ application }) => !application.isReading);
  if (!hasRead()) waitFor(cluster, 'the last reads', hasRead);
  const uuids = new Set<string>();
  for (const node of cluster.nodes) {
    for (const peer of cluster.peersOf(node)) {
      if (!node.seesInSync(peer)) throw new Violation(`does not stay at rest: ${describe(cluster, node)}`);
      const underWay = node.viewOf(peer)?.mostUnderWay ?? 0;
      if (underWay > 0)
        throw new Violation(`${node.name} counts ${underWay} under way with ${peer.name} at rest`);
    }
  }
  const sizes = new Set(cluster.nodes.map((node) => node.exportedDevice?.size));
  if (sizes.size > 1) throw new Violation(`sizes of the devices differ at rest: ${[...sizes].join(', ')}`);
  const withDisks = cluster.nodes.filter((node) => !node.isDiskless);
  for (const node of withDisks) {
    judgeMetadata(node, 'at rest');
    judgeMedium(cluster, node, cluster.positions.current(node.name), 'at rest');
    const holds = (promised: Position): boolean => holdsAll(cluster, node, promised);
    if (
      !cluster.positions.diverged &&
      cluster.flushed.isBrokenAt(cluster.positions.current(node.name), holds)
    )
      throw new Violation(`${node.name} lacks at rest what was flushed on two disks`);
    for (const peer of cluster.peersOf(node)) {
      const bits = node.viewOf(peer)?.outOfSyncBits ?? 0;
      if (bits > 0) throw new Violation(`${bits} bits are set on ${node.name} for ${peer.name} at rest`);
    }
    uuids.add(node.currentUuid ?? `none on ${node.name}`);
  }
  if (uuids.size > 1) throw new Violation(`current UUIDs differ at rest: ${[...uuids].join(', ')}`);
  for (const [i, one] of withDisks.entries()) {
    for (const two of withDisks.slice(i + 1)) compareMedia(cluster, one, two);
  }
}
