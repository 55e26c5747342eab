/** `udrbd join`: makes this machine a node of the resource. Everything is checked before anything is changed. */
import { Command, Option } from 'commander';
import { ControlError } from '../../control/channel/control-error';
import { DiskState } from '../../control/contract/states';
import { say } from '../../lab/say';
import { listed } from '../cluster';
import { wholeNumber } from '../init/arguments';
import { checksumOf, isEdited } from '../join-notes';
import { SetupError } from '../setup-error';
import { type Absence, absentPeers, checkOwnAddress } from './check-peers';
import { isUnused } from './file-system';
import {
  areAllDisksEmpty,
  backgroundLog,
  beginUse,
  beginUseInBackground,
  canBeginUse,
  hasPrimary,
  PATIENCE,
} from './first-use';
import { install, planInstallation } from './install-resource';
import { deviceOf, type Joining, joiningOf } from './joining';
import { planDisk } from './plan-disk';
import { prepareDisk } from './prepare-disk';
import { ask, run } from './programs';
import { pause, resourceState, type ResourceState, stateWhen } from './resource-state';
import { isMountedHere, planServices } from './services';

interface JoinOptions {
  readonly dataOn?: string;
  readonly wait?: string;
  readonly background?: boolean;
}

async function setUpThisNode(joining: Joining): Promise<void> {
  const { cluster, me } = joining;
  const before = await resourceState(cluster.name);
  const installation = planInstallation(joining);
  if (before === undefined) await checkOwnAddress(joining);
  const disk = planDisk(joining, before, installation.hasThisDisk);
  const startServices = planServices(joining);

  install(installation);
  prepareDisk(joining, disk);
  run('drbdadm', 'adjust', cluster.name);
  // Until then a removed node keeps its vote and its bitmap.
  for (const { id } of me.disk === undefined ? [] : cluster.removed)
    if (!cluster.nodes.some((node) => node.id === id)) run('drbdsetup', 'forget-peer', cluster.name, `${id}`);
  startServices();
}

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
async function goOn(joining: Joining, state: ResourceState, wasUnused: boolean): Promise<boolean> {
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
  const isLeft = me === leader && (!state.hasGoodData || cluster.mount !== undefined);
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
  if (manager === 'pacemaker')
    return `Pacemaker mounts ${name} on ${mount} of one node; 'crm status' shows which.`;
  if (manager === 'reactor')
    return `drbd-reactor mounts ${name} on ${mount} of one node; 'drbdadm status' shows which.`;
  if (!state.mayWrite) return `${name} can be used when more disks are connected and UpToDate.`;
  const device = deviceOf(me);
  const mkfs = isUnused(joining, state) ? `mkfs.ext4 ${device} once, then ` : '';
  return mount === undefined
    ? `${name} is ready as ${device}, for one node at a time: ${mkfs}mount -o _netdev ${device} FOLDER`
    : `${name} is ready: mount -o _netdev ${device} ${mount}`;
}

function report(joining: Joining, state: ResourceState, absent: readonly Absence[], isLeft: boolean): void {
  const { cluster, leader } = joining;
  say(1, `\n${ask('drbdadm', 'status', cluster.name) ?? ''}\n`);
  for (const { text, isFault } of absent) if (!isFault) say(1, text);
  if (absent.some(({ isFault }) => isFault)) return;
  if (!state.hasGoodData) {
    const names = listed(absent.map(({ node }) => node.name));
    say(1, `Next: join on ${names}. ${leader.name} then finishes the setup by itself.`);
  } else say(1, whatIsNext(joining, state));
  if (isLeft) say(1, `This node does the rest in the background; its log is ${backgroundLog(cluster.name)}.`);
}

async function stillUp(name: string): Promise<ResourceState> {
  const state = await resourceState(name);
  if (state === undefined) throw new SetupError(`${name} was taken down meanwhile`);
  return state;
}

async function join(file: string, options: JoinOptions): Promise<void> {
  const seconds = options.wait === undefined ? undefined : wholeNumber('--wait', options.wait, 0, 86400);
  const joining = joiningOf(file, options.dataOn);
  const { name } = joining.cluster;
  if (options.background === true) return void (await beginUse(joining, Infinity));
  if (isEdited(joining.text))
    say(
      2,
      `udrbd: this file differs from the one that 'udrbd init' wrote. Every node needs the same edits: join must print the checksum ${checksumOf(joining.text)} on each.`,
    );
  const wasUnused = (await resourceState(name))?.hasGoodData !== true;
  await setUpThisNode(joining);
  if (seconds !== undefined)
    await stateWhen(
      name,
      ({ peers }) => peers.every((peer) => peer.isConnected || peer.isStandAlone),
      seconds * 1000,
    );
  const absent = (await absentPeers(joining)).map((one) => ({
    ...one,
    isFault: one.isFault || seconds !== undefined,
  }));
  const isLeft = await goOn(joining, await stillUp(name), wasUnused);
  report(joining, await stillUp(name), absent, isLeft);
  const faults = absent.filter(({ isFault }) => isFault).map(({ text }) => text);
  if (faults.length > 0)
    throw new SetupError(`${faults.join('\nudrbd: ')}\nThis node is set up, and stays so.`);
}

export function joinCommand(): Command {
  return new Command('join')
    .description("set this machine up as a node of the resource that 'udrbd init' wrote; can be repeated")
    .argument('<file>', 'the resource file, or - for standard input')
    .option(
      '--data-on <host>',
      "the node whose disk has the data to keep; the other nodes' disks are overwritten",
    )
    .option('--wait <seconds>', 'wait this long for all other nodes, and fail if one is missing')
    .addOption(new Option('--background').hideHelp())
    .action((file: string, options: JoinOptions) =>
      join(file, options).catch((error: unknown) => {
        throw error instanceof ControlError ? new SetupError(error.message) : error;
      }),
    );
}
