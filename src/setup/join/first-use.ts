/**
 * The steps that concern all nodes: skip the first sync, make the file system, mount it or tell the manager. Only the
 * leader takes them, under a lock, since two nodes that each created the first UUID would have unrelated data. Nodes
 * join in any order: if the leader is not the last, it leaves a process behind that waits for the others.
 */
import fs from 'node:fs';
import path from 'node:path';
import { lockNow } from '../../host-files/file-lock';
import { runDirectoryPath } from '../../host-files/run-directory';
import { DiskState } from '../../contract/states';
import { printMarkCommand, restoreToRepeat, showsMark } from '../../diagnosis/unfinished-restore';
import { startDetached } from '../../program/run-to-end';
import { mountOptions } from '../../health/duties';
import { programDirectory } from '../../lab/lab-host';
import { say } from '../../program/write-line';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { installedFile } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { makeFileSystemIfNone } from './file-system';
import { deviceOf, type Joining } from './joining';
import { mountPointActions } from './mount-point';
import { loadResources } from './pacemaker-resources';
import { ask, insist, run } from '../../command/programs';
import { startReactor } from './reactor';
import { type PeerState, type ResourceState, stateWhen } from './resource-state';
import { isMountedHere } from './services';
import { emptyStamp } from './stamps';

/** Milliseconds for what takes a moment when all is well. */
export const PATIENCE = 120_000;

const inRunDirectory = (name: string, suffix: string): string =>
  path.join(runDirectoryPath(process.env), `join-${name}.${suffix}`);
export const backgroundLog = (name: string): string => inRunDirectory(name, 'log');

/** A disk that is Inconsistent may hold data: only the stamp of its own `join` proves it empty. */
export function areAllDisksEmpty({ cluster, me }: Joining, state: ResourceState): boolean {
  const isEmpty = ({ id, isConnected, disk, uuids }: PeerState): boolean =>
    isConnected &&
    disk === DiskState.Inconsistent &&
    uuids?.[0] === UUID_JUST_CREATED &&
    uuids[1] === emptyStamp(cluster, id);
  return (
    state.isJustCreated &&
    state.historyUuids.includes(emptyStamp(cluster, me.id)) &&
    state.peers.every((peer) => !peer.isDiskful || isEmpty(peer))
  );
}

/** Without quorum the administrator can vouch for an absent peer: by --data-on, or by leaving it out of `apply`. */
export const mayWrite = ({ isByHand, dataOn, me }: Joining, state: ResourceState): boolean =>
  state.mayWrite || (!state.usesQuorum && (dataOn === me || isByHand !== true));
export const isUsable = (joining: Joining, state: ResourceState): boolean =>
  state.disk === DiskState.UpToDate && mayWrite(joining, state);
export const canBeginUse = (joining: Joining, state: ResourceState): boolean =>
  areAllDisksEmpty(joining, state) || isUsable(joining, state);
export const hasPrimary = (state: ResourceState): boolean =>
  state.isPrimary || state.peers.some((peer) => peer.isPrimary);

function mountHere({ cluster, me }: Joining, folder: string): void {
  try {
    run('mount', '-o', mountOptions(cluster.filesystem, cluster.thin), deviceOf(me), folder);
  } catch (error) {
    const isUnfinished = showsMark(ask(...printMarkCommand(deviceOf(me))));
    throw isUnfinished ? new SetupError(restoreToRepeat(cluster.name)) : error;
  }
}

async function takeSteps(joining: Joining, patience: number): Promise<void> {
  const { cluster } = joining;
  const { name, mount, manager } = cluster;
  let state = await stateWhen(name, (now) => canBeginUse(joining, now), patience);
  if (state !== undefined && areAllDisksEmpty(joining, state)) {
    say(1, '# all disks are empty: there is nothing to copy');
    await insist('drbdadm', 'new-current-uuid', '--clear-bitmap', `${name}/0`);
    state = await stateWhen(name, (now) => isUsable(joining, now), patience);
  }
  if (state === undefined || !isUsable(joining, state))
    throw new SetupError(
      `${name} ${state === undefined ? 'was taken down' : `cannot be used; 'drbdadm why ${name}' says why`}`,
    );
  if (mount !== undefined) for (const action of mountPointActions(cluster)) action.run();
  const isInUse = manager === undefined && hasPrimary(state) && !state.isPrimary;
  if (mount !== undefined && !isInUse && !isMountedHere(joining)) {
    await makeFileSystemIfNone(joining, mount, state);
    if (manager === undefined) mountHere(joining, mount);
  }
  if (manager === 'pacemaker') await loadResources(joining, patience);
  if (manager === 'reactor') for (const action of startReactor(joining)) action.run();
}

/** False if another process on this node has the lock, and so takes these steps. */
export async function beginUse(joining: Joining, patience: number): Promise<boolean> {
  const lock = fs.openSync(inRunDirectory(joining.cluster.name, 'lock'), 'w', 0o600);
  try {
    const outcome = lockNow(lock);
    if (outcome === 'held') return false;
    if (outcome === 'failed')
      throw new SetupError('cannot take a lock in the run directory; repeat this command');
    await takeSteps(joining, patience);
    return true;
  } finally {
    fs.closeSync(lock);
  }
}

/** It ends when it is done, or when the resource is taken down. */
export function beginUseInBackground({ cluster: { name }, me }: Joining): void {
  const udrbd = [process.execPath, path.join(programDirectory(), 'udrbd')];
  const words = ['join', '--background', '--data-on', me.name, installedFile(name)];
  void startDetached([...udrbd, ...words], backgroundLog(name)).then(({ error }) => {
    if (error !== undefined) throw error;
  });
}
