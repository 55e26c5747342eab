/**
 * The steps that concern all nodes: skip the first sync, make the file system, mount it or tell the manager. Only the
 * leader takes them, under a lock, since two nodes that each created the first UUID would have unrelated data. Nodes
 * join in any order: if the leader is not the last, it leaves a process behind that waits for the others.
 */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { lockNow } from '../../control/channel/file-lock';
import { runDirectoryPath } from '../../control/channel/run-directory';
import { DiskState } from '../../control/contract/states';
import { programDirectory } from '../../lab/lab-host';
import { say } from '../../lab/say';
import { SetupError } from '../setup-error';
import { looksUnused } from './disk-contents';
import { installedFile } from './install-resource';
import { deviceOf, type Joining } from './joining';
import { loadResources } from './pacemaker';
import { run } from './programs';
import { pause, resourceState, type ResourceState, stateWhen } from './resource-state';
import { isMountedHere } from './services';

/** Milliseconds for what takes a moment when all is well. */
export const PATIENCE = 120_000;
const ATTEMPTS = 20;

const inRunDirectory = (name: string, suffix: string): string =>
  path.join(runDirectoryPath(process.env), `join-${name}.${suffix}`);
export const backgroundLog = (name: string): string => inRunDirectory(name, 'log');

export const areAllDisksNew = ({ isJustCreated, peers }: ResourceState): boolean =>
  isJustCreated &&
  peers.every((peer) => !peer.isDiskful || (peer.isConnected && peer.disk === DiskState.Inconsistent));

const isUsable = ({ disk, mayWrite }: ResourceState): boolean => disk === DiskState.UpToDate && mayWrite;
export const canBeginUse = (state: ResourceState): boolean => areAllDisksNew(state) || isUsable(state);
export const hasPrimary = (state: ResourceState): boolean =>
  state.isPrimary || state.peers.some((peer) => peer.isPrimary);

/** For what is refused while another node connects, or tries to promote. */
async function insist(step: () => void): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return step();
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
      await pause(500);
    }
  }
}

/** The new file system begins as a copy of the folder that it will hide. */
function makeFileSystem(device: string, folder: string): void {
  if (!fs.existsSync(device))
    throw new SetupError(
      `there is no ${device}: block devices take root, FUSE and loop devices; drbdd.log says which is missing`,
    );
  const { uid, gid, mode } = fs.statSync(folder);
  const owner = uid + gid === 0 ? '' : `,root_owner=${uid}:${gid}`;
  const copy = fs.readdirSync(folder).length === 0 ? [] : ['-d', folder];
  run('mkfs.ext4', '-q', '-E', `nodiscard${owner}`, ...copy, device);
  if ((mode & 0o7777) !== 0o755)
    run('debugfs', '-w', '-R', `set_inode_field / mode 0${mode.toString(8)}`, device);
}

async function makeFileSystemIfNone(
  { cluster, me }: Joining,
  folder: string,
  { bytes }: ResourceState,
): Promise<void> {
  const hasNone = (): boolean => looksUnused(me.disk ?? '', bytes);
  if (!hasNone()) return;
  await insist(() => run('drbdadm', 'primary', cluster.name));
  try {
    // Only now can nobody else write.
    if (hasNone()) makeFileSystem(deviceOf(me), folder);
  } finally {
    await insist(() => run('drbdadm', 'secondary', cluster.name));
  }
}

async function takeSteps(joining: Joining, patience: number): Promise<void> {
  const { cluster, me } = joining;
  const { name, mount, manager } = cluster;
  let state = await stateWhen(name, canBeginUse, patience);
  if (state !== undefined && areAllDisksNew(state)) {
    say(1, '# all disks are empty: there is nothing to copy');
    await insist(() => run('drbdadm', 'new-current-uuid', '--clear-bitmap', `${name}/0`));
    state = await stateWhen(name, isUsable, patience);
  }
  if (state === undefined || !isUsable(state))
    throw new SetupError(
      `${name} ${state === undefined ? 'was taken down' : `cannot be used; 'drbdadm why ${name}' says why`}`,
    );
  if (mount === undefined) return;
  const isInUse = manager === undefined && hasPrimary(state) && !state.isPrimary;
  if (!isInUse && !isMountedHere(joining)) {
    await makeFileSystemIfNone(joining, mount, state);
    if (manager === undefined) run('mount', '-o', '_netdev', deviceOf(me), mount);
  }
  if (manager === 'pacemaker') await loadResources(cluster, patience);
  // It waits 20 seconds after a start that has failed, as one does before there is a file system.
  if (manager === 'reactor' && !hasPrimary((await resourceState(name)) ?? state))
    run('systemctl', 'restart', 'drbd-reactor');
}

/** False if another process on this node has the lock, and so takes these steps. */
export async function beginUse(joining: Joining, patience: number): Promise<boolean> {
  const lock = fs.openSync(inRunDirectory(joining.cluster.name, 'lock'), 'w', 0o600);
  try {
    const outcome = lockNow(lock);
    if (outcome === 'held') return false;
    if (outcome === 'failed') throw new SetupError('cannot take a lock in the run directory; join again');
    await takeSteps(joining, patience);
    return true;
  } finally {
    fs.closeSync(lock);
  }
}

/** It ends when it is done, or when the resource is taken down. */
export function beginUseInBackground({ cluster: { name }, me }: Joining): void {
  const log = fs.openSync(backgroundLog(name), 'a', 0o600);
  const words = [
    path.join(programDirectory(), 'udrbd'),
    'join',
    '--background',
    '--data-on',
    me.name,
    installedFile(name),
  ];
  spawn(process.execPath, words, { detached: true, cwd: '/', stdio: ['ignore', log, log] }).unref();
  fs.closeSync(log);
}
