/** drbd-reactor on this node: the mount unit and the promoter file. */
import path from 'node:path';
import { besides, type Cluster } from '../cluster';
import { mountUnit } from '../systemd-names';
import { companion, installedFile } from './install-resource';
import { type Joining } from './joining';
import { enableAndStart, run } from './programs';
import { putFile } from './put-file';

/** The copy next to the resource file, which drbd-reactor does not read. */
const keptPromoter = ({ name }: Cluster): string => besides(installedFile(name), '.toml');

export function startReactor(joining: Joining): void {
  const { cluster } = joining;
  const promoter = companion(joining, '.toml', keptPromoter(cluster));
  if (putFile(`/etc/drbd-reactor.d/${cluster.name}.toml`, promoter, 0o644))
    run('systemctl', 'reload-or-restart', 'drbd-reactor');
  enableAndStart('drbd-reactor');
}

/** Changes nothing; the function that it returns does. */
export function planReactor(joining: Joining): () => void {
  const { cluster, me, leader } = joining;
  const unit = path.join('/etc/systemd/system', mountUnit(cluster.mount ?? ''));
  const mount = companion(joining, '.mount', unit);
  const promoter = companion(joining, '.toml', keptPromoter(cluster));
  return () => {
    if (putFile(unit, mount, 0o644)) run('systemctl', 'daemon-reload');
    putFile(keptPromoter(cluster), promoter);
    // The leader starts it after mkfs: when a mount fails, drbd-reactor demotes its node by force.
    if (me !== leader) startReactor(joining);
  };
}
