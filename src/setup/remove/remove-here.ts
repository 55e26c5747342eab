/** Takes a resource of `join` off this node. Each step can be repeated, and the resource file goes last. */
import fs from 'node:fs';
import path from 'node:path';
import { sameHost } from '../../config/host-names';
import { knownDisksFolderOf, lastKnownDiskFile } from '../../host-files/last-known-disk';
import { runDirectoryPath } from '../../host-files/run-directory';
import { DiskState } from '../../contract/states';
import { scrubFileOf, SET_ASIDE, SHARED } from '../../host-files/scrub/records';
import { encryptedPeerPaths } from '../../host-files/votes/encrypted-peers';
import { voteFilesOf, votesFolderOf } from '../../host-files/votes/vote-files';
import { type Survey } from '../apply/node-messages';
import { type Change } from '../../command/confirm-plan';
import { besides, type Cluster, type ClusterNode, listed } from '../cluster';
import { isHandEdited } from '../file-history';
import { isFromInit } from '../join-notes';
import { contentsOf } from '../join/disk-contents';
import { backgroundLog } from '../join/first-use';
import { includeLine } from '../join/install-resource';
import { deviceOf, hasUnits, mountsOf } from '../join/joining';
import { APPLIED } from '../join/kept-files';
import { releaseMountPoint } from '../join/mount-point';
import { notifyActions } from '../join/notify-timer';
import { membership, stopOwnCluster } from '../join/pacemaker';
import { claim } from '../claim/claim';
import { isSameFile } from '../claim/same-storage';
import { eraseDisk } from '../join/prepare-disk';
import { ask, run } from '../../command/programs';
import { checkSafe, putFile, readIfThere, removeFiles } from '../join/put-file';
import { connectedPeers, resourceState, type ResourceState } from '../join/resource-state';
import { deviceStamp, isSameResource } from '../join/stamps';
import { disableBackupTimer } from '../join/backup-timer';
import { disableScrubTimer } from '../join/services';
import { UNFINISHED } from '../join/set-up';
import { type ClusterFile, installedFile, mainConfigFile, readCluster, thisNodeName } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { resourceTarget } from '../../health/systemd-names';
import {
  deleteResources,
  describeDeletion,
  dismantleCluster,
  endsCluster,
  otherResources,
  stopPromoter,
} from './undo-managers';

interface Installed extends ClusterFile {
  readonly file: string;
  /** Undefined if the file does not name this machine. */
  readonly me: ClusterNode | undefined;
}

/** Undefined if this node does not have the resource; one of the same name from another run of `init` is not it. */
function installedAs(wanted: Cluster): Installed | undefined {
  const file = installedFile(wanted.name);
  if (!fs.existsSync(file)) return undefined;
  checkSafe(file);
  const { cluster, text } = readCluster(file);
  if (!isSameResource(cluster, wanted)) return undefined;
  if (!isFromInit(text)) throw new SetupError(`${file} was not written by 'udrbd init'. Use drbdadm for it.`);
  return { file, cluster, text, me: cluster.nodes.find((node) => sameHost(node.name, thisNodeName())) };
}

const isNamedIn = ({ nodes }: Cluster): boolean => nodes.some(({ name }) => sameHost(name, thisNodeName()));

/** The installed file may have an edit that was never applied: it must not lead to another device or disk. */
function refuseOtherThanRunning(
  { file, cluster: { name }, me }: Installed,
  state: ResourceState,
  deleteData: boolean,
): void {
  const refuse = (what: string): never => {
    throw new SetupError(
      `${name} runs with ${what}, and ${file} says otherwise. Undo that edit, or copy another node's file over it.`,
    );
  };
  if (me !== undefined && (state.minor ?? me.minor) !== me.minor) refuse(`minor ${state.minor} here`);
  if (deleteData && state.isAttached && !isSameFile(state.backingDevice, me?.disk ?? ''))
    refuse(`the disk ${state.backingDevice}`);
}

/** Of a disk that is not attached. One that was replaced with drbdadm has no stamp. */
function hasOurMetaData(disk: string, installed: Installed): boolean {
  const found = contentsOf(disk)?.metaData ?? [];
  return found.some(
    ({ record }) => record.deviceUuid === deviceStamp(installed.cluster) || !isHandEdited(installed),
  );
}

function diskChanges(installed: Installed, state: ResourceState | undefined, deleteData: boolean): Change[] {
  const disk = state?.isAttached === true ? state.backingDevice : installed.me?.disk;
  if (disk === undefined || !fs.existsSync(disk)) return [];
  if (!deleteData) return [{ text: `keep the data on ${disk}` }];
  const isAttached = state?.isAttached === true;
  if (isAttached || hasOurMetaData(disk, installed)) {
    claim(installed.cluster.name, { disk, isAttached });
    return [{ text: `erase ${disk}`, destroysData: true }];
  }
  return [{ text: `keep ${disk}, which is not attached and has no meta-data of ${installed.cluster.name}` }];
}

function pacemakerChanges(cluster: Cluster, isLeaving: boolean): string[] {
  if (endsCluster(cluster, isLeaving))
    return ['stop and disable Pacemaker and Corosync, and delete their configuration here'];
  const isStopped = isLeaving && cluster.manager === 'pacemaker' && membership(cluster) === 'ours';
  return isStopped
    ? [`stop Pacemaker and Corosync here, and with them ${listed(otherResources(cluster))}`]
    : [];
}

function removalChanges(
  { file, cluster, me }: Installed,
  state: ResourceState | undefined,
  isLeaving: boolean,
): Change[] {
  const { name, manager, services } = cluster;
  const folders = me === undefined || state === undefined ? [] : mountsOf(me).map(({ folder }) => folder);
  const texts = [
    ...(folders.length > 0 && services.length > 0
      ? [`stop ${services.join(', ')}, and leave it disabled`]
      : []),
    ...folders.map((folder) => `unmount ${folder}`),
    ...(manager === undefined ? [] : [`end fail-over by ${manager}`]),
    ...pacemakerChanges(cluster, isLeaving),
    `take ${name} down, and delete ${file} and what belongs to it`,
  ];
  return texts.map((text) => ({ text }));
}

/** Changes nothing. `wanted` may be a later revision, which no longer has this node. */
export async function surveyRemoval(wanted: Cluster, deleteData: boolean, isAlone = false): Promise<Survey> {
  const installed = installedAs(wanted);
  const state = await resourceState(wanted.name);
  if (state !== undefined && !fs.existsSync(installedFile(wanted.name)))
    throw new SetupError(
      `${wanted.name} runs here, but has no resource file. Run 'udrbd apply ${wanted.name}' on another node first, or 'drbdsetup down ${wanted.name}' here.`,
    );
  if (installed === undefined)
    return { isInstalled: false, isUp: false, isPrimary: false, changes: [], warnings: [] };
  const { file, cluster, me } = installed;
  if (!isNamedIn(wanted) && cluster.revision > wanted.revision)
    throw new SetupError(
      `${file} is newer (revision ${cluster.revision}) than this file. Make your change again with 'udrbd init --from ${cluster.name}' on this node.`,
    );
  const others = otherResources(cluster);
  if (!isNamedIn(wanted) && membership(cluster) === 'ours' && others.length > 0)
    throw new SetupError(
      `this node would leave the Pacemaker cluster: remove it from ${others.join(', ')} first`,
    );
  if (state !== undefined) refuseOtherThanRunning(installed, state, deleteData);
  const unknown =
    state?.peers.filter(({ id }) => ![...cluster.nodes, ...cluster.removed].some((node) => node.id === id)) ??
    [];
  return {
    isInstalled: true,
    isUp: state !== undefined,
    isPrimary: state?.isPrimary === true,
    isUpToDate: state?.disk === DiskState.UpToDate,
    hasData: me?.disk !== undefined,
    changes: [
      ...removalChanges(installed, state, isAlone || !isNamedIn(wanted)),
      ...diskChanges(installed, state, deleteData),
    ],
    connected: connectedPeers(state),
    warnings: unknown.map(
      ({ name }) =>
        `${cluster.name} is also on ${name}, which ${file} does not know. There, run 'udrbd remove --here ${cluster.name}'.`,
    ),
    ofManager: describeDeletion(cluster),
  };
}

/** This node goes, or changes its address, and the others go on. */
export function leave(wanted: Cluster): void {
  const { cluster } = installedAs(wanted) ?? {};
  if (cluster === undefined) return;
  stopPromoter(cluster);
  // In a cluster that is not this resource's, Pacemaker would bring it up again.
  if (cluster.manager !== 'pacemaker' || stopOwnCluster(cluster)) run('drbdadm', 'down', cluster.name);
}

/** On all nodes at once, for Pacemaker. */
export function unmanage(wanted: Cluster): void {
  const { cluster } = installedAs(wanted) ?? {};
  if (cluster === undefined) return;
  stopPromoter(cluster);
  deleteResources(cluster);
}

/** Fails, before any node has lost its files, if something still uses the device. */
export async function release(wanted: Cluster): Promise<void> {
  const { cluster, me } = installedAs(wanted) ?? {};
  if (cluster === undefined || me === undefined) return;
  // Else its minor may be another resource's.
  if ((await resourceState(cluster.name)) === undefined) return;
  try {
    for (const { folder } of mountsOf(me).toReversed()) run('umount', folder);
    if ((await resourceState(cluster.name))?.isPrimary === true) run('drbdadm', 'secondary', cluster.name);
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    throw new SetupError(
      `${error.message}\nEnd the programs that use it: 'fuser -vm ${deviceOf(me)}' lists them.`,
    );
  }
}

function uninstall({ file, cluster: { name, tls }, me }: Installed): void {
  removeFiles(
    ...(tls === undefined ? [] : [tls.authority, tls.certificate, tls.key]),
    ...['.crm', '.corosync.conf', '.toml', '.mount'].flatMap((suffix) => [
      besides(file, suffix),
      besides(file, suffix + APPLIED),
    ]),
    ...['.mkfs-begun', '.copy-begun', UNFINISHED].map((suffix) => besides(file, suffix)),
    ...(me === undefined ? [] : [lastKnownDiskFile(runDirectoryPath(process.env), me.minor)]),
    backgroundLog(name),
    ...encryptedPeerPaths(votesFolderOf(process.env), name),
    ...voteFilesOf(votesFolderOf(process.env), name),
    ...voteFilesOf(knownDisksFolderOf(runDirectoryPath(process.env)), name),
    ...['.json', '.lock', SET_ASIDE, SHARED].map((suffix) =>
      scrubFileOf(runDirectoryPath(process.env), name, suffix),
    ),
  );
  const main = mainConfigFile();
  const [before, line] = [
    readIfThere(main)?.toString('latin1'),
    Buffer.from(includeLine(main, file)).toString('latin1'),
  ];
  if (before?.includes(line) === true)
    putFile(main, Buffer.from(before.replace(line, ''), 'latin1'), fs.statSync(main).mode & 0o777);
  removeFiles(path.resolve(file));
}

export function removeHere(wanted: Cluster, deleteData: boolean, isAlone = false): void {
  const installed = installedAs(wanted);
  if (installed === undefined) return;
  const { cluster, me } = installed;
  dismantleCluster(cluster, isAlone || !isNamedIn(wanted));
  disableScrubTimer(cluster.name);
  disableBackupTimer(cluster.name);
  for (const action of notifyActions({ name: cluster.name })) action.run();
  const unit = resourceTarget(cluster.name);
  if (hasUnits() && ask('systemctl', 'is-enabled', unit) === 'enabled') run('systemctl', 'disable', unit);
  if (hasUnits() && ask('systemctl', 'is-active', unit) !== undefined)
    run('systemctl', 'stop', unit, unit.replace(/target$/, 'service'));
  run('drbdsetup', 'down', cluster.name);
  if (deleteData && me?.disk !== undefined) eraseDisk(cluster.name, me.disk);
  releaseMountPoint(cluster.name, deleteData && !isAlone && isNamedIn(wanted));
  uninstall(installed);
}
