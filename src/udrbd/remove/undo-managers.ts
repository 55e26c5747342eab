/** Undoes what join/pacemaker.ts and join/reactor.ts have made. */
import fs from 'node:fs';
import path from 'node:path';
import { say } from '../../lab/say';
import { besides, type Cluster } from '../cluster';
import { AUTHKEY, awaitPacemaker, COROSYNC, isMadeByJoin } from '../join/pacemaker';
import { ask, run } from '../join/programs';
import { readIfThere, removeFiles } from '../join/put-file';
import { mountUnitFile, promoterFile } from '../join/reactor';
import { installedFile } from '../read-cluster';
import { resourceTarget } from '../systemd-names';

const CIB_FOLDER = '/var/lib/pacemaker/cib';

export function stopPromoter(cluster: Cluster): void {
  if (cluster.manager !== 'reactor' || !fs.existsSync(mountUnitFile(cluster))) return;
  removeFiles(promoterFile(cluster));
  run('systemctl', 'try-reload-or-restart', 'drbd-reactor');
  run('systemctl', 'stop', resourceTarget(cluster.name).replace('drbd@', 'drbd-services@'));
  removeFiles(mountUnitFile(cluster));
  run('systemctl', 'daemon-reload');
}

/** The other resources of `join` that Pacemaker runs on this node. */
export function otherResources({ name, manager }: Cluster): string[] {
  if (manager !== 'pacemaker') return [];
  const files = fs.readdirSync(path.dirname(installedFile(name))).filter((file) => file.endsWith('.crm'));
  return files.map((file) => path.basename(file, '.crm')).filter((other) => other !== name);
}

/** The CIB has them for all nodes. crm also deletes the constraints that name them. */
export function deleteResources({ name, manager }: Cluster): void {
  const cib = manager === 'pacemaker' ? ask('cibadmin', '--query', '--scope=resources') : undefined;
  if (cib === undefined) return;
  const text = readIfThere(besides(installedFile(name), '.crm'))?.toString() ?? '';
  const present = (kinds: string): string[] =>
    [...text.matchAll(new RegExp(`^(?:${kinds}) (\\S+)`, 'gm'))]
      .map(([, id = '']) => id)
      .filter((id) => cib.includes(` id="${id}"`));
  const [sets, primitives] = [present('group|clone'), present('primitive')];
  if (sets.length > 0) run('crm', '--wait', 'resource', 'stop', ...sets);
  // Without --force it refuses what still runs.
  if (primitives.length > 0) run('crm', '--wait', 'configure', 'delete', ...sets, ...primitives);
}

/** Stops and forgets a cluster that `join` has made, when this node leaves it or it has only fence devices left. */
export function dismantleCluster(cluster: Cluster, isLeaving: boolean): void {
  if (cluster.manager !== 'pacemaker') return;
  const isRunning = ask('systemctl', 'is-active', 'pacemaker') !== undefined;
  if (isRunning && isLeaving) awaitPacemaker();
  if (!isMadeByJoin(COROSYNC)) return;
  const hasWork =
    isRunning && ask('cibadmin', '--query', '--xpath=//primitive[@class!="stonith"]') !== undefined;
  if (otherResources(cluster).length > 0 || (hasWork && !isLeaving))
    return say(1, "# Pacemaker goes on, as it has other resources: 'crm status' lists them");
  run('systemctl', 'disable', '--now', 'pacemaker', 'corosync');
  const cib = fs.existsSync(CIB_FOLDER) ? fs.readdirSync(CIB_FOLDER) : [];
  if (cib.length > 0) say(1, `# empty ${CIB_FOLDER}`);
  for (const file of cib) fs.rmSync(path.join(CIB_FOLDER, file), { force: true });
  for (const file of [AUTHKEY, COROSYNC]) {
    const former = `${file}.old`;
    if (fs.existsSync(former) && !isMadeByJoin(former)) run('mv', former, file);
    else removeFiles(file);
  }
}
