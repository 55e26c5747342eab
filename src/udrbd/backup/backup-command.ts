/** `udrbd backup`: a resource as it is at one moment, while it is in use. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { recordBackup } from '../../control/channel/backup-records';
import { drbdadm } from '../../control/diagnosis/commands';
import { errorCode, errorText } from '../../control/program/system-error';
import { say } from '../../lab/say';
import { SetupError } from '../setup-error';
import { ToChain } from './chain/to-chain';
import { isHalfRestored, knownDamageOf, stateLine } from './describe-moment';
import { type Destination } from './destination';
import { fileSystemsToFreeze, whileFrozen } from './freeze';
import { Moment } from './moment';
import { checkBackup } from './restore/check-command';
import { type Subject, subjectOf } from './subject';
import { ToFile } from './to-file';
import { type ProgramOptions, ToProgram } from './to-program';
import { ToOutput, ToPipe } from './to-stream';
import { takenDuringRestore } from './unfinished-restore';

interface BackupOptions extends ProgramOptions {
  readonly archive?: boolean;
  readonly check?: boolean;
  readonly freeze?: boolean;
  readonly inconsistent?: boolean;
  readonly keep?: number;
  readonly pipe?: boolean;
  readonly scratch: string;
}

/** The options that only some destinations take. */
const TAKEN_BY = {
  'a file': [],
  'a chain': ['incremental', 'keep'],
  'a stream': ['pipe', 'archive'],
  'a command that reads the export': ['incremental', 'since', 'unchecked'],
} as const satisfies Record<string, readonly (keyof BackupOptions)[]>;

function refuseOthers(kind: keyof typeof TAKEN_BY, options: BackupOptions): void {
  const own: readonly string[] = TAKEN_BY[kind];
  const other = Object.values(TAKEN_BY)
    .flat()
    .find((name) => options[name] !== undefined && !own.includes(name));
  if (other === 'keep') throw new SetupError('--keep is for a FOLDER with --incremental');
  if (other !== undefined) throw new SetupError(`--${other} is not for ${kind}: see 'udrbd backup --help'`);
}

function destinationOf(subject: Subject, words: readonly string[], options: BackupOptions): Destination {
  // The parser drops the `--`.
  const dashes = process.argv.indexOf('--');
  const isCommand = dashes >= 0 && process.argv.length - dashes - 1 === words.length;
  const [first = ''] = words;
  const { pipe = false, archive = false, incremental = false } = options;
  if (first === '' || (!isCommand && (words.length > 1 || pipe)))
    throw new SetupError("give one FILE, - for standard output, or a command after '--'");
  if (isCommand ? pipe : first === '-') {
    refuseOthers('a stream', options);
    return isCommand ? new ToPipe(subject, words, archive) : new ToOutput(subject, archive);
  }
  refuseOthers(isCommand ? 'a command that reads the export' : incremental ? 'a chain' : 'a file', options);
  if (isCommand) return new ToProgram(subject, words, options);
  return incremental ? new ToChain(subject, first, options.keep) : new ToFile(subject, first);
}

/** Without a time, only the attempt: a backup that never succeeds has an age, too. */
function record({ directory, resource, devices }: Subject, time?: number): void {
  try {
    for (const { volume, disk } of devices)
      if (disk !== undefined) recordBackup(directory, resource.name, volume, time);
  } catch (error) {
    if (time !== undefined) say(2, `Warning: the metrics will not show this backup: ${errorText(error)}.`);
  }
}

/** Resolves with sentences on known damage. */
async function take(subject: Subject, destination: Destination, options: BackupOptions) {
  const [moment] = await Promise.all([Moment.prepare(subject, options.scratch), destination.prepare?.()]);
  const mounts = options.freeze === true ? await fileSystemsToFreeze(subject) : [];
  await whileFrozen(mounts, () => moment.begin(options.inconsistent === true, destination.wishes));
  for (const image of moment.images) say(2, stateLine(subject, image));
  const damage: string[] = [];
  let isOfNoUse = false;
  const look = async (): Promise<void> => {
    for (const image of moment.images) {
      damage.push(...(await knownDamageOf(subject, image)));
      isOfNoUse ||= await isHalfRestored(subject, image);
    }
  };
  const read = (): Promise<void> => destination.read(moment);
  // Our own look at the images is not to count as the command's.
  await moment.confirm(destination.wishes?.watchesReads === true ? read().then(look) : look().then(read));
  await destination.commit(moment);
  return { damage, isOfNoUse, time: moment.time.getTime() };
}

async function backup(given: string, words: readonly string[], options: BackupOptions): Promise<void> {
  const subject = await subjectOf(given);
  record(subject);
  const destination = destinationOf(subject, words, options);
  const { damage, isOfNoUse, time } = await take(subject, destination, options).catch(
    async (error: unknown) => {
      const left = await destination.abort();
      if (!(error instanceof SetupError) && errorCode(error) === '') throw error;
      throw new SetupError(`the backup of ${given} FAILED: ${errorText(error)}. ${left}.`);
    },
  );
  await destination.afterwards?.(damage.length === 0);
  if (damage.length === 0) record(subject, time);
  for (const sentence of damage) say(2, `Warning: ${sentence}`);
  // It is kept: it may be all that is left of the former data.
  if (isOfNoUse)
    throw new SetupError(
      takenDuringRestore(`the backup of ${given} to ${destination.name} was written, but`),
    );
  const doubt =
    damage.length === 0
      ? ''
      : `, but may be DAMAGED: see '${drbdadm('why', subject.resource.name)}', and take another`;
  say(2, `The backup of ${given} to ${destination.name} is complete${doubt}.`);
}

function run(given: string, words: readonly string[], options: BackupOptions): Promise<void> {
  if (options.check !== true) return backup(given, words, options);
  if (words.length > 0)
    throw new SetupError('--check takes one file or folder, or - for standard input, and no resource');
  return checkBackup(given);
}

function countOf(text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new InvalidArgumentError('Give a whole number, 1 or more.');
  return Number(text);
}

export const backupCommand = (): Command =>
  new Command('backup')
    .description('save a resource as it is at one moment, while it is in use; best on a Secondary')
    .usage(
      '[options] RESOURCE[/VOLUME] FILE | - | -- COMMAND...\n       udrbd backup --check FILE | FOLDER | -',
    )
    .argument('<resource>', 'all of its volumes, or RESOURCE/VOLUME')
    .argument(
      '[destination...]',
      "a new sparse file (a folder, for several volumes); - for standard output; or after '--' a command, in which {} or {VOLUME} becomes the URI of a read-only NBD export",
    )
    .option(
      '--incremental',
      'add what has changed to the chain of qcow2 files in a folder; for a command, make a checkpoint',
    )
    .option(
      '--keep <count>',
      'with --incremental: merge the oldest points, so that so many are left',
      countOf,
    )
    .option(
      '--since <checkpoint>',
      "for a command: the export's dirty bitmap counts from there, not from the latest",
    )
    .option('--archive', 'make the stream a tar archive with all volumes, their description and checksums')
    .option('--pipe', 'give the image to the command on its standard input, and end it if the backup fails')
    .option(
      '--freeze',
      'on the Primary: freeze the mounted file systems for the moment, so that they are clean',
    )
    .option('--scratch <folder>', 'where blocks are kept that are overwritten meanwhile', '/var/tmp')
    .option('--inconsistent', 'also read a disk that is Inconsistent')
    .option('--unchecked', 'the command need not read all data of the export')
    .addOption(
      new Option('--check', 'read a stored backup, and compare it with its checksums').conflicts([
        'freeze',
        ...Object.values(TAKEN_BY).flat(),
      ]),
    )
    .action(run);
