/** What has to be true of a healthy cluster in which nothing is on its way, beside its data. */
import { type Cluster } from '../cluster/cluster';
import { Violation } from '../cluster/violation';
import { replicas } from './health';

function checkAgreed(what: string, values: readonly unknown[]): void {
  if (new Set(values).size > 1)
    throw new Violation(`${what} differ in a healthy cluster: ${values.join(', ')}`);
}

export const hasRequestsUnderWay = ({ nodes }: Cluster): boolean =>
  nodes.some((node) => node.peers.some((peer) => node.viewOf(peer)?.underWay.some((one) => one !== 0)));

export function checkSettled(cluster: Cluster): void {
  const disks = replicas(cluster);
  for (const node of cluster.nodes)
    for (const peer of node.peers) {
      const count = node.viewOf(peer)?.underWay.find((one) => one !== 0);
      if (count !== undefined)
        throw new Violation(`${node.name} counts ${count} under way with ${peer.name}`);
    }
  const sizes = disks.map(({ name, disk: { superblock } }) => {
    if ('defect' in superblock) throw new Violation(`meta-data of ${name}: ${superblock.defect}`);
    return superblock.effectiveSize;
  });
  checkAgreed('sizes in the meta-data', sizes);
  const members = cluster.nodes.filter((node) =>
    disks.some((one) => one === node || one.peers.includes(node)),
  );
  checkAgreed(
    'sizes of the devices',
    members.map((node) => node.exports[0]?.size),
  );
  checkAgreed(
    'current UUIDs',
    disks.map(({ disk }) => disk.currentUuid),
  );
}
