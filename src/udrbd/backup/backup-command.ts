/** `udrbd backup`: a resource as it is at one moment, while it is in use. */
import { Command } from 'commander';
import { type ImageFacts } from '../../control/channel/backup-line';
import { DiskState, diskStateName, Role, roleName } from '../../control/contract/states';
import { isConnected, listed, peerName } from '../../control/diagnosis/finding';
import { errorCode, errorText } from '../../control/program/system-error';
import { say } from '../../lab/say';
import { SetupError } from '../setup-error';
import { roughSize } from '../sparse-files';
import { type Destination } from './destination';
import { whileFrozen } from './freeze';
import { Moment } from './moment';
import { mountPointsOf } from './mounts';
import { type Subject, subjectOf } from './subject';
import { ToFile } from './to-file';
import { ToProgram } from './to-program';
import { ToOutput, ToPipe } from './to-stream';

interface BackupOptions {
  readonly freeze?: boolean;
  readonly pipe?: boolean;
  readonly inconsistent?: boolean;
  readonly scratch: string;
}

function destinationOf(subject: Subject, words: readonly string[], { pipe }: BackupOptions): Destination {
  // The parser drops the `--`.
  const dashes = process.argv.indexOf('--');
  const isCommand = dashes >= 0 && process.argv.length - dashes - 1 === words.length;
  const [first = ''] = words;
  if (first === '' || (!isCommand && (words.length > 1 || pipe === true)))
    throw new SetupError("give one FILE, - for standard output, or a command after '--'");
  if (isCommand) return pipe === true ? new ToPipe(subject, words) : new ToProgram(subject, words);
  return first === '-' ? new ToOutput(subject) : new ToFile(subject, first);
}

function pointsToFreeze({ directory, devices, resource, host }: Subject): readonly string[] {
  const points = mountPointsOf(
    directory,
    devices.map(({ minor }) => minor),
  );
  if (points.length > 0) return points;
  throw new SetupError(
    `--freeze finds no file system of ${resource.name} mounted on ${host}. Run it where that is mounted, or leave --freeze out`,
  );
}

const DOUBTS: Readonly<Partial<Record<DiskState, string>>> = {
  [DiskState.Inconsistent]:
    'The disk may be a mixture of old and new blocks: check the file system in the image.',
  [DiskState.Outdated]: 'Another node may have newer data.',
  [DiskState.Consistent]: 'Another node may have newer data.',
};

function describe(
  { resource, host }: Subject,
  { volume, size, role, disk, currentUuid }: ImageFacts,
): string {
  const away = listed(resource.connections.filter((peer) => !isConnected(peer)).map(peerName));
  const link = away === '' ? '' : `, not connected to ${away}`;
  const follows = resource.connections.some((peer) => peer.info.role === Role.Primary);
  const doubt = DOUBTS[disk] ?? (away === '' || follows ? undefined : `${away} may have other data.`);
  const facts = `${roleName(role)}, ${diskStateName(disk)}${link}, ${roughSize(size)}, current UUID ${currentUuid}`;
  return `${resource.name}/${volume} on ${host}: ${facts}.${doubt === undefined ? '' : ` ${doubt}`}`;
}

async function backup(given: string, words: readonly string[], options: BackupOptions): Promise<void> {
  const subject = await subjectOf(given);
  const points = options.freeze === true ? pointsToFreeze(subject) : [];
  const destination = destinationOf(subject, words, options);
  try {
    const moment = await Moment.prepare(subject, options.scratch);
    await whileFrozen(points, () => moment.begin(options.inconsistent === true));
    for (const image of moment.images) say(2, describe(subject, image));
    await moment.confirm(destination.read(moment));
    await destination.commit(moment);
  } catch (error) {
    const left = await destination.abort();
    if (!(error instanceof SetupError) && errorCode(error) === '') throw error;
    throw new SetupError(`the backup of ${given} FAILED: ${errorText(error)}. ${left}.`);
  }
  say(2, `The backup of ${given} to ${destination.name} is complete.`);
}

export const backupCommand = (): Command =>
  new Command('backup')
    .description('save a resource as it is at one moment, while it is in use; best on a Secondary')
    .usage('[options] RESOURCE[/VOLUME] FILE | - | -- COMMAND...')
    .argument('<resource>', 'all of its volumes, or RESOURCE/VOLUME')
    .argument(
      '<destination...>',
      "a new sparse file (a folder, for several volumes); - for standard output; or after '--' a command, in which {} or {VOLUME} becomes the URI of a read-only NBD export",
    )
    .option('--pipe', 'give the image to the command on its standard input, and end it if the backup fails')
    .option(
      '--freeze',
      'on the Primary: freeze the mounted file systems for the moment, so that they are clean',
    )
    .option('--scratch <folder>', 'where blocks are kept that are overwritten meanwhile', '/var/tmp')
    .option('--inconsistent', 'also read a disk that is Inconsistent')
    .action(backup);
