/** drbd-reactor on this node: the mount unit and the promoter file. Once installed, they are the administrator's. */
import fs from 'node:fs';
import path from 'node:path';
import { besides, type Cluster } from '../cluster';
import { saysTheSame } from '../manager-history';
import { installedFile } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { mountUnit, servicesTarget } from '../../health/systemd-names';
import { type Action, actionIf } from './action';
import { companion } from './install-resource';
import { type Joining } from './joining';
import { keeping, lastApplied } from './kept-files';
import { ask, isEnabled, run } from '../../command/programs';
import { hasContent, putFile } from './put-file';

const kept = ({ name }: Cluster, suffix: string): string => besides(installedFile(name), suffix);

function hasChanged(copy: string, wanted: string | Buffer): boolean {
  return !saysTheSame(lastApplied(copy) ?? wanted, wanted);
}

export const promoterFile = ({ name }: Cluster): string => `/etc/drbd-reactor.d/${name}.toml`;
export const mountUnitFile = ({ mount = '' }: Cluster): string =>
  path.join('/etc/systemd/system', mountUnit(mount));
export const watchFile = ({ name }: Cluster): string =>
  `/etc/systemd/system/${servicesTarget(name)}.d/udrbd.conf`;

/** Earlier versions do not know `adjust-resource-on-start`, and wait for ever for a disk that is a file. */
export function checkReactorVersion(said = ''): void {
  const [version = 'of an unknown version', major = 0, minor = 0] = /(\d+)\.(\d+)\S*/.exec(said) ?? [];
  if (Number(major) > 1 || (Number(major) === 1 && Number(minor) >= 11)) return;
  throw new SetupError(`drbd-reactor is ${version} on this node, and its promoter file needs 1.11 or newer`);
}

/** Nothing if it has the file, also one that `drbd-reactorctl disable` has set aside. */
export function startReactor(joining: Joining): Action[] {
  const { cluster } = joining;
  const file = promoterFile(cluster);
  const isMissing = !fs.existsSync(file) && !fs.existsSync(`${file}.disabled`);
  return actionIf(isMissing, `write ${file}, and enable and start drbd-reactor`, () => {
    if (!isEnabled('drbd-reactor')) run('systemctl', 'enable', 'drbd-reactor');
    putFile(file, companion(joining, '.toml', kept(cluster, '.toml')), 0o644);
    run('systemctl', 'reload-or-restart', 'drbd-reactor');
  });
}

function mountUnitActions(joining: Joining): Action[] {
  const { cluster } = joining;
  if (cluster.mount === undefined) return [];
  const [unit, keptMount] = [mountUnitFile(cluster), kept(cluster, '.mount')];
  // Earlier releases kept no copy of the unit.
  const mount = companion(joining, '.mount', fs.existsSync(keptMount) ? keptMount : unit);
  const isUnitNew = !fs.existsSync(unit) || hasChanged(keptMount, mount);
  return [
    ...actionIf(isUnitNew, `write ${unit}`, () => {
      putFile(unit, mount, 0o644);
      run('systemctl', 'daemon-reload');
    }),
    ...keeping(joining, keptMount, mount),
  ];
}

/**
 * drbd-reactor does not notice that a service has ended, and keeps its node Primary. Its own `target-as = "BindsTo"` would
 * also stop everything when a service is added.
 */
function watchActions({ cluster }: Joining): Action[] {
  const units = [...(cluster.mount === undefined ? [] : [mountUnit(cluster.mount)]), ...cluster.services];
  const text = `# Written by udrbd. If one of these units ends, the node is demoted, and drbd-reactor starts all anew.
[Unit]
StopPropagatedFrom=${units.join(' ')}
`;
  const file = watchFile(cluster);
  return actionIf(!hasContent(file, text), `write ${file}`, () => {
    putFile(file, text, 0o644);
    run('systemctl', 'daemon-reload');
  });
}

export function planReactor(joining: Joining): Action[] {
  const { cluster, me, leader } = joining;
  const [file, keptPromoter] = [promoterFile(cluster), kept(cluster, '.toml')];
  checkReactorVersion(ask('drbd-reactor', '--version'));
  const promoter = companion(joining, '.toml', keptPromoter);
  return [
    ...mountUnitActions(joining),
    ...watchActions(joining),
    ...actionIf(
      fs.existsSync(file) && hasChanged(keptPromoter, promoter),
      `replace ${file}, and reload drbd-reactor`,
      () => {
        putFile(file, promoter, 0o644);
        run('systemctl', 'try-reload-or-restart', 'drbd-reactor');
      },
    ),
    ...keeping(joining, keptPromoter, promoter),
    // The leader starts it after mkfs: when a mount fails, drbd-reactor demotes its node by force.
    ...startReactor(joining).map((action) => (me === leader ? { ...action, run: () => undefined } : action)),
  ];
}
