/** `udrbd restore`: writes images through the Primary's devices, so that every node gets them. */
import fs from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { Role } from '../../control/contract/states';
import { drbdadm } from '../../control/diagnosis/commands';
import { listed, peerName } from '../../control/diagnosis/finding';
import { say } from '../../lab/say';
import { confirmPlan, type PlanOptions } from '../apply/ask-all';
import { pause } from '../join/resource-state';
import { SetupError } from '../setup-error';
import { ImageSource } from './image-source';
import { VolumeRestore } from './restore-volume';
import { imageName, type Subject, subjectOf } from './subject';

/** Milliseconds: the daemon notices an unmount a little later. */
const OPENERS_LEAVE = 1500;

async function mustBeFree({ control, resource: { name }, devices, host }: Subject): Promise<void> {
  const [resource] = await control.dump(name);
  if (resource?.info.role !== Role.Primary)
    throw new SetupError(
      `${name} is not Primary on ${host}. Restore on the Primary, or run '${drbdadm('primary', name)}'`,
    );
  const rival = resource.connections.find(({ info }) => info.role === Role.Primary);
  if (rival !== undefined)
    throw new SetupError(
      `${name} may be in use on ${peerName(rival)}, which is Primary, too. Demote that first`,
    );
  for (const deadline = Date.now() + OPENERS_LEAVE; ; await pause(100)) {
    const openers = (await control.openers()).filter((opener) =>
      devices.some(({ minor }) => minor === opener.minor),
    );
    if (openers.length === 0) return;
    const names = listed(openers.map(({ command, pid }) => `${command} (pid ${pid})`));
    if (Date.now() > deadline)
      throw new SetupError(`${name} is in use on ${host} by ${names}. Stop that, or unmount`);
  }
}

async function prepare(subject: Subject, given: string): Promise<readonly VolumeRestore[]> {
  const { devices, resource } = subject;
  const isFolder = given !== '-' && fs.statSync(given, { throwIfNoEntry: false })?.isDirectory() === true;
  if (!isFolder && devices.length > 1)
    throw new SetupError(
      `${resource.name} has ${devices.length} volumes. Name one as ${resource.name}/VOLUME, or give the folder of a backup`,
    );
  const volumes: VolumeRestore[] = [];
  for (const device of devices) {
    const source = await ImageSource.open(isFolder ? path.join(given, imageName(device.volume)) : given);
    volumes.push(await VolumeRestore.prepare(subject, device, source));
  }
  return volumes;
}

async function restore(name: string, given: string, options: PlanOptions): Promise<void> {
  if (given === '-' && options.yes !== true && options.dryRun !== true)
    throw new SetupError(
      'standard input holds the image, so nobody can be asked: look with --dry-run, then give --yes',
    );
  const subject = await subjectOf(name);
  await mustBeFree(subject);
  const volumes = await prepare(subject, given);
  const peers = subject.resource.connections.map(peerName);
  const lines = [];
  for (const volume of volumes)
    lines.push([subject.host, { text: await volume.describe(), destroysData: true }] as const);
  const warnings =
    peers.length === 0 ? [] : [`this is replicated to ${listed(peers)}: no node keeps the present data.`];
  if (!(await confirmPlan(lines, warnings, options))) return;
  await mustBeFree(subject);
  try {
    for (const volume of volumes) await volume.writeHead('zeros');
    for (const volume of volumes) await volume.writeBody();
    await mustBeFree(subject);
    for (const volume of volumes) await volume.writeHead('image');
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    throw new SetupError(
      `the restore FAILED: ${error.message}. ${name} is partly overwritten, and of no use until a restore succeeds.`,
    );
  }
  say(1, `${name} is restored.`);
}

export const restoreCommand = (): Command =>
  new Command('restore')
    .description('on the Primary: overwrite a resource that is not in use with a backup')
    .argument('<resource>', 'all of its volumes, or RESOURCE/VOLUME')
    .argument('<image>', 'a raw image, the folder of a backup of several volumes, or - for standard input')
    .option('--dry-run', 'only check the image and show what would be overwritten')
    .option('--yes', 'do not ask')
    .action(restore);
