/** What `apply` has to know of a node before it can tell what to send there. */
import fs from 'node:fs';
import { type Cluster } from '../cluster';
import { withAddresses } from '../corosync-nodes';
import { COROSYNC, forCorosync, membership } from '../join/pacemaker';
import { checkSafe, readIfThere } from '../join/put-file';
import { installedFile, loadFile, mainConfigFile, readCluster } from '../read-cluster';
import { type Look } from './node-messages';

export function look(cluster: Cluster): Look {
  const { tls, manager } = cluster;
  const isOwn = manager === 'pacemaker' && membership(cluster) === 'ours';
  const file = installedFile(cluster.name);
  checkSafe(file);
  const corosync = isOwn ? readIfThere(COROSYNC)?.toString() : undefined;
  return {
    installed: fs.existsSync(file) ? readCluster(file).text : undefined,
    resources: loadFile(mainConfigFile()).config.resources.map(({ name }) => name),
    authority: tls && readIfThere(tls.authority)?.toString(),
    certificate: tls && readIfThere(tls.key) && readIfThere(tls.certificate)?.toString(),
    corosync: corosync && withAddresses(corosync, forCorosync(cluster, corosync)),
  };
}
