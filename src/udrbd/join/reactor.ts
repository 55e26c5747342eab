/** drbd-reactor on this node: the mount unit and the promoter file. */
import path from 'node:path';
import { besides, type Cluster } from '../cluster';
import { installedFile } from '../read-cluster';
import { SetupError } from '../setup-error';
import { mountUnit } from '../systemd-names';
import { companion } from './install-resource';
import { type Joining } from './joining';
import { ask, enableAndStart, run } from './programs';
import { putFile } from './put-file';

/** The copy next to the resource file, which drbd-reactor does not read. */
const keptPromoter = ({ name }: Cluster): string => besides(installedFile(name), '.toml');

export const promoterFile = ({ name }: Cluster): string => `/etc/drbd-reactor.d/${name}.toml`;
export const mountUnitFile = ({ mount = '' }: Cluster): string =>
  path.join('/etc/systemd/system', mountUnit(mount));

/** Earlier versions do not know `adjust-resource-on-start`, and wait for ever for a disk that is a file. */
export function checkReactorVersion(said = ''): void {
  const [version = 'of an unknown version', major = 0, minor = 0] = /(\d+)\.(\d+)\S*/.exec(said) ?? [];
  if (Number(major) > 1 || (Number(major) === 1 && Number(minor) >= 11)) return;
  throw new SetupError(`drbd-reactor is ${version} on this node, and its promoter file needs 1.11 or newer`);
}

export function startReactor(joining: Joining): void {
  const { cluster } = joining;
  const promoter = companion(joining, '.toml', keptPromoter(cluster));
  if (putFile(promoterFile(cluster), promoter, 0o644)) run('systemctl', 'reload-or-restart', 'drbd-reactor');
  enableAndStart('drbd-reactor');
}

/** Changes nothing; the function that it returns does. */
export function planReactor(joining: Joining): () => void {
  const { cluster, me, leader } = joining;
  const unit = mountUnitFile(cluster);
  checkReactorVersion(ask('drbd-reactor', '--version'));
  const mount = companion(joining, '.mount', unit);
  const promoter = companion(joining, '.toml', keptPromoter(cluster));
  return () => {
    if (putFile(unit, mount, 0o644)) run('systemctl', 'daemon-reload');
    putFile(keptPromoter(cluster), promoter);
    // The leader starts it after mkfs: when a mount fails, drbd-reactor demotes its node by force.
    if (me !== leader) startReactor(joining);
  };
}
