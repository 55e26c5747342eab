/** What is left when this node is set up: the leader's steps, or the wait for them, and what to tell the user. */
import { setTimeout as pause } from 'node:timers/promises';
import { DiskState } from '../../contract/states';
import { managementOf } from '../../diagnosis/cib';
import { listed } from '../cluster';
import { SetupError } from '../../command/setup-error';
import { type Absence } from './check-peers';
import { isUnused } from './file-system';
import {
  areAllDisksEmpty,
  backgroundLog,
  beginUse,
  beginUseInBackground,
  canBeginUse,
  hasPrimary,
  mayWrite,
  PATIENCE,
} from './first-use';
import { deviceOf, type Joining } from './joining';
import { readCib } from './pacemaker';
import { ask } from '../../command/programs';
import { resourceState, type ResourceState, stateWhen } from './resource-state';
import { isMountedHere } from './services';

/** Until the leader's mount has promoted it and its writes have ended: nothing else tells when it is done. */
async function waitForMount({ cluster: { name } }: Joining): Promise<void> {
  const progress = (state: ResourceState | undefined): string => JSON.stringify(state?.peers);
  for (let round = 0; round < 30; round++) {
    const before = await stateWhen(name, hasPrimary, PATIENCE / 4);
    if (before === undefined || !hasPrimary(before)) return;
    await pause(1000);
    if (progress(await resourceState(name)) === progress(before)) return;
  }
}

/** All disks are connected and new: the leader is about to begin. */
async function waitForLeader(joining: Joining): Promise<void> {
  const { cluster, leader } = joining;
  const state = await stateWhen(cluster.name, ({ hasGoodData }) => hasGoodData, PATIENCE / 4);
  if (state?.hasGoodData !== true)
    throw new SetupError(
      `all disks are connected, but none is UpToDate. Join again on ${leader.name}; ${backgroundLog(cluster.name)} there may say why the setup stopped.`,
    );
  if (cluster.mount !== undefined && cluster.manager === undefined) await waitForMount(joining);
}

/** True if something is left for the leader to do later. */
export async function goOn(joining: Joining, state: ResourceState, wasUnused: boolean): Promise<boolean> {
  const { cluster, me, leader } = joining;
  if (me === leader && canBeginUse(joining, state) && (await beginUse(joining, PATIENCE))) return false;
  const areDisksThere = state.peers.every((peer) => peer.isConnected || !peer.isDiskful);
  const areInSync = [state, ...state.peers].every(({ disk }) => disk !== DiskState.Inconsistent);
  if (
    wasUnused &&
    areDisksThere &&
    (!state.hasGoodData || areInSync) &&
    (me !== leader || areAllDisksEmpty(joining, state))
  ) {
    await waitForLeader(joining);
    return false;
  }
  if (me === leader && areDisksThere && !state.hasGoodData)
    throw new SetupError(
      'no disk is UpToDate, and not all are known to be empty. Join again with --data-on HOST on the node whose data you want to keep; ' +
        `if that node has been in use, see 'drbdadm why ${cluster.name}' there.`,
    );
  const isLeft = me === leader && (!state.hasGoodData || (cluster.mount ?? cluster.manager) !== undefined);
  if (isLeft) beginUseInBackground(joining);
  return isLeft;
}

function whatIsNext(joining: Joining, state: ResourceState): string {
  const { cluster, me } = joining;
  const { name, mount, manager } = cluster;
  const primary = cluster.nodes.find(({ id }) =>
    state.peers.some((peer) => peer.id === id && peer.isPrimary),
  );
  if (isMountedHere(joining)) return `${name} is mounted on ${mount} here.`;
  if (primary !== undefined && manager === undefined) return `${name} is in use on ${primary.name}.`;
  const cib = manager === 'pacemaker' ? readCib() : undefined;
  const hold = cib && managementOf(cib, name, me.name)?.servicesStopped;
  if (hold !== undefined) return `${hold.reason}, which stays so.`;
  const use = mount === undefined ? `promotes ${name} on` : `mounts ${name} on ${mount} of`;
  if (manager !== undefined)
    return `${manager === 'pacemaker' ? 'Pacemaker' : 'drbd-reactor'} ${use} one node; 'udrbd status' shows which.`;
  if (!mayWrite(joining, state))
    return state.usesQuorum
      ? `${name} can be used when more disks are connected and UpToDate.`
      : `${name} may be in use on a node that is not connected. Use it here only if that node is off.`;
  const device = deviceOf(me);
  const mkfs = isUnused(joining, state) ? `mkfs.ext4 ${device} once if it holds no data yet, then ` : '';
  return mount === undefined
    ? `${name} is ready as ${device}, for one node at a time: ${mkfs}mount -o _netdev ${device} FOLDER`
    : `${name} is ready: mount -o _netdev ${device} ${mount}`;
}

export function whatIsLeft(
  joining: Joining,
  state: ResourceState,
  absent: readonly Absence[],
  isLeft: boolean,
): string {
  const { cluster, leader } = joining;
  const lines = [
    `\n${ask('drbdadm', 'status', cluster.name) ?? ''}\n`,
    ...absent.flatMap(({ text, isFault }) => (isFault ? [] : text)),
  ];
  if (absent.some(({ isFault }) => isFault)) return lines.join('\n');
  const names = listed(absent.map(({ node }) => node.name)) || 'the other nodes';
  lines.push(
    state.hasGoodData
      ? whatIsNext(joining, state)
      : `Next: join on ${names}. ${leader.name} then finishes the setup by itself.`,
  );
  if (isLeft)
    lines.push(`This node does the rest in the background; its log is ${backgroundLog(cluster.name)}.`);
  return lines.join('\n');
}

export async function stillUp(name: string): Promise<ResourceState> {
  const state = await resourceState(name);
  if (state === undefined) throw new SetupError(`${name} was taken down meanwhile`);
  return state;
}
