/** Undoes what join/pacemaker.ts and join/reactor.ts have made. */
import fs from 'node:fs';
import path from 'node:path';
import { below, type CibElement, idOf, namedBy, parseCib, whyUnmanaged } from '../../diagnosis/cib';
import { say } from '../../program/write-line';
import { type Survey } from '../apply/node-messages';
import { besides, type Cluster, listed } from '../cluster';
import { constraintsNaming, deleteCommand, deleteObjects, hasCrmsh, objectsAmong } from '../join/change-cib';
import { lastApplied } from '../join/kept-files';
import {
  AUTHKEY,
  awaitPacemaker,
  COROSYNC,
  isMadeByJoin,
  PACEMAKER_IS_STOPPED,
  readCib,
} from '../join/pacemaker';
import { crmStatements } from '../join/pacemaker-resources';
import { ask, run } from '../../command/programs';
import { removeDropIn, removeFiles } from '../join/put-file';
import { mountUnitFile, promoterFile, watchFile } from '../join/reactor';
import { installedFile } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { servicesTarget } from '../../health/systemd-names';

const CIB_FOLDER = '/var/lib/pacemaker/cib';

export function stopPromoter(cluster: Cluster): void {
  const last =
    cluster.mount === undefined ? besides(installedFile(cluster.name), '.toml') : mountUnitFile(cluster);
  if (cluster.manager !== 'reactor' || !fs.existsSync(last)) return;
  removeFiles(promoterFile(cluster));
  run('systemctl', 'try-reload-or-restart', 'drbd-reactor');
  run('systemctl', 'stop', servicesTarget(cluster.name));
  removeDropIn(watchFile(cluster));
  if (cluster.mount !== undefined) removeFiles(mountUnitFile(cluster));
  run('systemctl', 'daemon-reload');
}

/** The other resources of `join` that Pacemaker runs on this node. */
export function otherResources({ name, manager }: Cluster): string[] {
  if (manager !== 'pacemaker') return [];
  const files = fs.readdirSync(path.dirname(installedFile(name))).filter((file) => file.endsWith('.crm'));
  return files.map((file) => path.basename(file, '.crm')).filter((other) => other !== name);
}

const ownIds = ({ name }: Cluster): string[] => [
  ...crmStatements(lastApplied(besides(installedFile(name), '.crm'))?.toString() ?? '').keys(),
];

const removal = (id: string): string =>
  `${hasCrmsh() ? `crm resource stop ${id}; ` : ''}${deleteCommand(id)}`;

/** What goes with the resource in Pacemaker's configuration, and what depends on it and stays. */
export function deletionIn(cib: CibElement, own: readonly string[]): NonNullable<Survey['ofManager']> {
  const objects = objectsAmong(cib, own);
  const foreign = constraintsNaming(cib, own).filter((one) => !objects.includes(one));
  const members = objects.flatMap((one) => below(one, 'primitive')).map(idOf);
  const stranger = members.find((id) => !own.includes(id));
  if (stranger !== undefined && !hasCrmsh())
    throw new SetupError(
      `${stranger} would be deleted with its group. Take it out first: pcs resource group remove GROUP ${stranger}`,
    );
  const dependents = new Set([...foreign.flatMap(namedBy), ...members].filter((id) => !own.includes(id)));
  return {
    hold: whyUnmanaged(cib, objects),
    texts: [
      ...(objects.length === 0 ? [] : [`stop and delete ${listed(objects.map(idOf))} in Pacemaker`]),
      ...foreign.map((one) => `delete the constraint ${idOf(one)}, which ties ${listed(namedBy(one))}`),
    ],
    warnings: [...dependents].map(
      (id) =>
        `${id} is tied to this resource, and Pacemaker will run it on its own. To remove it: ${removal(id)}`,
    ),
  };
}

/** What a stopped Pacemaker would start with. */
function storedCib(): CibElement {
  const file = path.join(CIB_FOLDER, 'cib.xml');
  return parseCib(fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '');
}

/** A cluster that `join` has made ends when this node leaves it, or when it has only fence devices left. */
export function endsCluster(cluster: Cluster, isLeaving: boolean): boolean {
  if (cluster.manager !== 'pacemaker' || !isMadeByJoin(COROSYNC) || otherResources(cluster).length > 0)
    return false;
  const own = ownIds(cluster);
  return (
    isLeaving ||
    below(readCib() ?? storedCib(), 'primitive').every(
      (one) => one.attributes.class === 'stonith' || own.includes(idOf(one)),
    )
  );
}

export function describeDeletion(cluster: Cluster): Survey['ofManager'] {
  if (cluster.manager !== 'pacemaker') return undefined;
  const [cib, own] = [readCib(), ownIds(cluster)];
  if (cib !== undefined) return deletionIn(cib, own);
  if (endsCluster(cluster, false) || objectsAmong(storedCib(), own).length === 0) return undefined;
  // It would come back with the objects of a resource that is gone.
  return { hold: PACEMAKER_IS_STOPPED, texts: [], warnings: [] };
}

/** The CIB has them for all nodes. */
export function deleteResources(cluster: Cluster): void {
  const cib = cluster.manager === 'pacemaker' ? readCib() : undefined;
  if (cib !== undefined) deleteObjects(cib, ownIds(cluster));
}

export function dismantleCluster(cluster: Cluster, isLeaving: boolean): void {
  if (cluster.manager !== 'pacemaker') return;
  const isRunning = ask('systemctl', 'is-active', 'pacemaker') !== undefined;
  if (isRunning && isLeaving) awaitPacemaker();
  if (!isMadeByJoin(COROSYNC)) return;
  if (!endsCluster(cluster, isLeaving))
    return say(
      1,
      isRunning
        ? "# Pacemaker goes on, as it has other resources: 'crm_mon -1' lists them"
        : `# Pacemaker has other resources, and is stopped here. To start it: ${PACEMAKER_IS_STOPPED.command}`,
    );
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
