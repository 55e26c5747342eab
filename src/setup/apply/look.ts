/** What `apply` has to know of a node before it can tell what to send there. */
import fs from 'node:fs';
import { sameHost } from '../../config/host-names';
import { type Cluster } from '../cluster';
import { withAddresses } from '../corosync-nodes';
import { COROSYNC, forCorosync, membership } from '../join/pacemaker';
import { checkSafe, readIfThere } from '../join/put-file';
import { installedFile, loadFile, mainConfigFile, readCluster, thisNodeName } from '../read-cluster';
import { stableName } from '../stable-names';
import { type Look } from './node-messages';
import { takenNumbers } from '../init/free-numbers';

const ownDisk = ({ nodes }: Cluster): string | undefined =>
  nodes.find(({ name }) => sameHost(name, thisNodeName()))?.disk;

export function look(cluster: Cluster): Look {
  const { tls, manager } = cluster;
  const isOwn = manager === 'pacemaker' && membership(cluster) === 'ours';
  const file = installedFile(cluster.name);
  checkSafe(file);
  const corosync = isOwn ? readIfThere(COROSYNC)?.toString() : undefined;
  const installed = fs.existsSync(file) ? readCluster(file) : undefined;
  const disk = ownDisk(cluster);
  const { resources } = loadFile(mainConfigFile()).config;
  return {
    installed: installed?.text,
    stableDisk: installed !== undefined && ownDisk(installed.cluster) === disk ? undefined : stableName(disk),
    resources: resources.map(({ name }) => name),
    taken: takenNumbers(resources.filter(({ name }) => name !== cluster.name)),
    authority: tls && readIfThere(tls.authority)?.toString(),
    certificate: tls && readIfThere(tls.key) && readIfThere(tls.certificate)?.toString(),
    corosync: corosync && withAddresses(corosync, forCorosync(cluster, corosync)),
  };
}
