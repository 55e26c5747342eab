/** `udrbd join`: makes this machine a node of the resource. */
import fs from 'node:fs';
import { Command, Option } from 'commander';
import { ControlError } from '../../program/control-error';
import { say } from '../../program/write-line';
import { wholeNumber } from '../../command/whole-number';
import { checksumOf, isEdited } from '../join-notes';
import { SetupError } from '../../command/setup-error';
import { stableName } from '../stable-names';
import { absentPeers } from './check-peers';
import { goOn, stillUp, whatIsLeft } from './finish';
import { firewallWarnings } from './firewall';
import { beginUse } from './first-use';
import { type Joining, joiningOf } from './joining';
import { whyFilesDoNotFit } from './files-to-copy';
import { bytesToCopy, whyUnprotected } from './mount-point';
import { roomOf } from './plan-disk';
import { lockChange, lockStep } from './node-locks';
import { resourceState, stateWhen } from './resource-state';
import { planSetUp, type SetUp } from './set-up';

interface JoinOptions {
  readonly dataOn?: string;
  readonly wait?: string;
  readonly background?: boolean;
}

/** `join` cannot put a stable name in by itself: the file has to be the same on all nodes. */
function warningsOfNode({ cluster, me }: Joining): string[] {
  if (me.disk === undefined) return [];
  const stable = stableName(me.disk);
  const naming =
    stable &&
    `${me.disk} may be another disk after a boot. To prevent that: udrbd init --from ${cluster.name} --disk ${me.name}=${stable}`;
  return [whyUnprotected(cluster), naming].filter((warning) => warning !== undefined);
}

function checkFilesFit(joining: Joining, { installation, disk }: SetUp): void {
  const { cluster, me, leader } = joining;
  if (me !== leader || installation.installed !== undefined || !disk.steps.includes('stamp-empty')) return;
  const obstacle = whyFilesDoNotFit(cluster, bytesToCopy(cluster), roomOf(joining, disk)?.grown ?? 0);
  if (obstacle !== undefined) throw new SetupError(`${obstacle} Nothing was changed.`);
}

async function join(file: string, options: JoinOptions): Promise<void> {
  const seconds = options.wait === undefined ? undefined : wholeNumber('--wait', options.wait, 0, 86400);
  const joining = joiningOf(file, options.dataOn);
  const { name } = joining.cluster;
  // There --data-on only names the leader.
  if (options.background === true) return void (await beginUse({ ...joining, dataOn: undefined }, Infinity));
  if (isEdited(joining.text))
    say(
      2,
      `udrbd: this file differs from the one that 'udrbd init' wrote. Every node needs the same edits: join must print the checksum ${checksumOf(joining.text)} on each.`,
    );
  const wasUnused = (await resourceState(name))?.hasGoodData !== true;
  const locks = [await lockChange(`'udrbd join' (process ${process.pid})`), await lockStep()];
  const setUp = await planSetUp(joining);
  checkFilesFit(joining, setUp);
  setUp.carryOut();
  for (const lock of locks) fs.closeSync(lock);
  for (const warning of warningsOfNode(joining)) say(1, `Warning: ${warning}`);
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
  for (const warning of absent.length === 0 ? [] : firewallWarnings(joining)) say(1, `Warning: ${warning}`);
  const isLeft = await goOn(joining, await stillUp(name), wasUnused);
  say(1, whatIsLeft(joining, await stillUp(name), absent, isLeft));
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
