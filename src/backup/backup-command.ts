/** `udrbd backup`: a resource as it is at one moment, while it is in use. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { areBackupsExpected, recordBackup } from '../host-files/backup-records';
import { DiskState } from '../contract/states';
import { drbdadm } from '../diagnosis/commands';
import { errorCode, errorText } from '../program/system-error';
import { say } from '../program/write-line';
import { SetupError } from '../command/setup-error';
import { listChain } from './chain/list-command';
import { mountPoint } from './chain/mount-command';
import { NotOurTurn, isStartedByHand, sharedChainIn } from './chain/nightly';
import { type ChainOptions, ToChain } from './chain/to-chain';
import { ChainInUse } from './chain/writer-lock';
import { isHalfRestored, stateLine } from './describe-moment';
import { type Destination } from './destination';
import { doubtOf, isDamage } from './flaws';
import { fileSystemsToFreeze, whileFrozen } from './freeze';
import { Moment } from './moment';
import { checkBackup } from './restore/check-command';
import { type Subject, subjectOf } from '../command/subject';
import { ToFile } from './to-file';
import { type ProgramOptions, ToProgram } from './to-program';
import { ToOutput, ToPipe } from './to-stream';
import { takenDuringRestore } from '../diagnosis/unfinished-restore';
import { repositoryIn } from '../command/restic';
import { ToRestic } from './restic/to-restic';

interface BackupOptions extends ProgramOptions, ChainOptions {
  readonly archive?: boolean;
  readonly asIs?: boolean;
  readonly check?: boolean;
  readonly freeze?: boolean;
  readonly inconsistent?: boolean;
  readonly json?: boolean;
  readonly list?: boolean;
  readonly mount?: boolean;
  readonly pipe?: boolean;
  readonly scratch: string;
}

/** The options that only some destinations take. */
const TAKEN_BY = {
  'a file': [],
  'a chain': ['incremental', 'keep', 'newChain', 'nightly'],
  'a restic repository': ['keep', 'newChain', 'nightly'],
  'a stream': ['pipe', 'archive'],
  'a command that reads the export': ['incremental', 'since', 'consumer', 'unchecked'],
} as const satisfies Record<string, readonly (keyof BackupOptions)[]>;

function refuseOthers(kind: keyof typeof TAKEN_BY, options: BackupOptions): void {
  const own: readonly string[] = TAKEN_BY[kind];
  const other = Object.values(TAKEN_BY)
    .flat()
    .find((name) => options[name] !== undefined && !own.includes(name));
  if (other === 'keep' || other === 'newChain')
    throw new SetupError(`--${other === 'keep' ? other : 'new-chain'} is for a FOLDER with --incremental`);
  if (other !== undefined) throw new SetupError(`--${other} is not for ${kind}: see 'udrbd backup --help'`);
}

function destinationOf(subject: Subject, words: readonly string[], options: BackupOptions): Destination {
  // The parser drops the `--`.
  const dashes = process.argv.indexOf('--');
  const isCommand = dashes >= 0 && process.argv.length - dashes - 1 === words.length;
  const [first = ''] = words;
  const { pipe = false, archive = false, incremental = options.nightly === true } = options;
  if (first === '' || (!isCommand && (words.length > 1 || pipe)))
    throw new SetupError("give one FILE, - for standard output, or a command after '--'");
  if (isCommand ? pipe : first === '-') {
    refuseOthers('a stream', options);
    return isCommand ? new ToPipe(subject, words, archive) : new ToOutput(subject, archive);
  }
  const repository = isCommand ? undefined : repositoryIn(first);
  if (repository !== undefined) {
    refuseOthers('a restic repository', options);
    return new ToRestic(subject, first, repository, options);
  }
  refuseOthers(isCommand ? 'a command that reads the export' : incremental ? 'a chain' : 'a file', options);
  if (isCommand) return new ToProgram(subject, words, options);
  if (!incremental) return new ToFile(subject, first);
  return new ToChain(subject, options.nightly === true ? sharedChainIn(first, subject) : first, options);
}

/** Without a time, only the attempt: a backup that never succeeds has an age, too. */
function record({ directory, resource, devices }: Subject, { nightly }: BackupOptions, time?: number): void {
  // A copy somewhere else must not hide that those fail.
  if (nightly !== true && areBackupsExpected(directory, resource.name)) return;
  try {
    for (const { volume, disk } of devices)
      if (disk !== undefined) recordBackup(directory, resource.name, volume, time);
  } catch (error) {
    if (time !== undefined) say(2, `Warning: the metrics will not show this backup: ${errorText(error)}.`);
  }
}

/** The exit code of a nightly job that has left the backup to another node. */
const LEFT_TO_ANOTHER = 3;

function refuseFlaws(
  { resource }: Subject,
  flaws: readonly string[],
  { asIs, inconsistent }: BackupOptions,
): void {
  if (flaws.length === 0 || asIs === true || inconsistent === true) return;
  const cure = flaws.some(isDamage) ? 'Repair the disk' : 'Connect this node';
  throw new SetupError(
    `${[...new Set(flaws)].join(' ')} ${cure} (see '${drbdadm('why', resource.name)}'), or take the backup on another node. To save these data on purpose, give --as-is`,
  );
}

async function take(subject: Subject, destination: Destination, options: BackupOptions) {
  const [moment] = await Promise.all([Moment.prepare(subject, options.scratch), destination.prepare?.()]);
  const mounts = options.freeze === true ? await fileSystemsToFreeze(subject) : [];
  await whileFrozen(mounts, () => moment.begin(options.inconsistent === true, destination.wishes));
  for (const image of moment.images) say(2, stateLine(subject, image));
  await moment.lookForFlaws();
  const flaws = [...new Set([...moment.flaws.values()].flat())];
  refuseFlaws(subject, flaws, options);
  let isOfNoUse = false;
  const look = async (): Promise<void> => {
    for (const image of moment.images) isOfNoUse ||= await isHalfRestored(subject, image);
  };
  const read = (): Promise<void> => destination.read(moment);
  // Our own look at the images is not to count as the command's.
  await moment.confirm(destination.wishes?.watchesReads === true ? read().then(look) : look().then(read));
  await destination.commit(moment);
  return { flaws, isOfNoUse, time: moment.time.getTime() };
}

async function backupTo(
  destination: Destination,
  subject: Subject,
  given: string,
  options: BackupOptions,
): Promise<void> {
  const { flaws, isOfNoUse, time } = await take(subject, destination, options).catch(
    async (error: unknown) => {
      const left = await destination.abort();
      if (!(error instanceof SetupError) && errorCode(error) === '') throw error;
      throw new SetupError(`the backup of ${given} FAILED: ${errorText(error)}. ${left}.`);
    },
  );
  const isSound = flaws.length === 0 && !isOfNoUse;
  await destination.afterwards?.(isSound);
  if (isSound) record(subject, options, time);
  for (const sentence of flaws) say(2, `Warning: ${sentence}`);
  // It is kept: it may be all that is left of the former data.
  if (isOfNoUse)
    throw new SetupError(
      `${takenDuringRestore(`the backup of ${given} to ${destination.name} was written, but`)}. Repeat the restore`,
    );
  const doubt = isSound ? '' : `, but may be ${flaws.some(isDamage) ? 'DAMAGED' : 'OLD'}`;
  say(2, `The backup of ${given} to ${destination.name} is complete${doubt}.`);
}

async function backup(given: string, words: readonly string[], options: BackupOptions): Promise<void> {
  const subject = await subjectOf(given);
  record(subject, options);
  // Early too: a node that is cut off must not take a chain away from the one that is writing to it.
  const whole = subject.devices.filter(({ info }) => info.disk > DiskState.Inconsistent);
  refuseFlaws(
    subject,
    whole.flatMap(({ volume, info }) => doubtOf(subject.resource, volume, info.disk) ?? []),
    options,
  );
  let destination: Destination | undefined;
  try {
    await backupTo((destination = destinationOf(subject, words, options)), subject, given, options);
  } catch (error) {
    const isBusy = error instanceof ChainInUse && options.nightly === true && !isStartedByHand();
    if (!(error instanceof NotOurTurn) && !isBusy) throw error;
    if (error instanceof NotOurTurn) record(subject, options, error.time);
    say(2, `No backup is taken on ${subject.host}: ${error.message}.`);
    process.exitCode = LEFT_TO_ANOTHER;
  } finally {
    await destination?.close?.();
  }
}

async function run(given: string, words: readonly string[], options: BackupOptions): Promise<void> {
  const { check = false, list = false, json = false, mount = false } = options;
  const [target] = words;
  if (json && !list) throw new SetupError('--json is for --list');
  if (mount && (target === undefined || words.length > 1))
    throw new SetupError('--mount takes a chain or one of its points, and the folder to mount it on');
  if (list && target !== undefined)
    throw new SetupError('--list takes the folder of a chain, and no resource');
  if (check && target !== undefined)
    throw new SetupError('--check takes one file or folder, or - for standard input, and no resource');
  if ((check || list || mount) && repositoryIn(given) !== undefined)
    throw new SetupError(
      "use restic itself for that: 'restic snapshots', 'restic check --read-data', or 'restic dump SNAPSHOT /udrbd.tar'",
    );
  if (mount) await mountPoint(given, target ?? '', options);
  else if (list) listChain(given, json);
  else await (check ? checkBackup(given) : backup(given, words, options));
}

/** One that works on a stored backup, and takes none. */
function storedOption(name: 'check' | 'list' | 'mount', description: string): Option {
  const others = ['check', 'list', 'mount', 'freeze', 'asIs', ...Object.values(TAKEN_BY).flat()];
  return new Option(`--${name}`, description).conflicts(
    others.filter((other) => other !== name && !(name === 'mount' && other === 'unchecked')),
  );
}

function countOf(text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new InvalidArgumentError('Give a whole number, 1 or more.');
  return Number(text);
}

export const backupCommand = (): Command =>
  new Command('backup')
    .description('save a resource as it is at one moment, while it is in use; best on a Secondary')
    .usage(
      '[options] RESOURCE[/VOLUME] FILE | - | restic:REPOSITORY | -- COMMAND...\n       udrbd backup --check FILE | FOLDER | -\n       udrbd backup --list [--json] FOLDER\n       udrbd backup --mount FOLDER | POINT.json DIRECTORY',
    )
    .argument('<resource>', 'all of its volumes, or RESOURCE/VOLUME')
    .argument(
      '[destination...]',
      "a new sparse file (a folder, for several volumes); - for standard output; restic:REPOSITORY; or after '--' a command, in which {} or {VOLUME} becomes the URI of a read-only NBD export",
    )
    .option(
      '--incremental',
      'add what has changed to the chain of qcow2 files in a folder; for a command, make a checkpoint',
    )
    .option(
      '--keep <count>',
      'with --incremental or restic: give up the oldest backups, so that so many are left',
      countOf,
    )
    .option(
      '--new-chain',
      "with --incremental: begin a new chain, although the last one in that folder is gone, or is another resource's",
    )
    .option(
      '--nightly',
      'run on every node: one adds to the chain FOLDER/RESOURCE/all-nodes, the others exit with 3',
    )
    .option(
      '--consumer <name>',
      'for a command: whose last good backup its dirty bitmap counts from (default: that of the same command line)',
    )
    .option('--since <checkpoint>', "for a command: the export's dirty bitmap counts from there")
    .option('--as-is', 'save the data even if they may be old, or are known to be damaged')
    .option('--archive', 'make the stream a tar archive with all volumes, their description and checksums')
    .option('--pipe', 'give the image to the command on its standard input, and end it if the backup fails')
    .option(
      '--freeze',
      'on the Primary: freeze the mounted file systems for the moment, so that they are clean',
    )
    .option('--scratch <folder>', 'where blocks are kept that are overwritten meanwhile', '/var/tmp')
    .option('--inconsistent', 'as --as-is, and also read a disk that is Inconsistent')
    .option(
      '--unchecked',
      'the command need not read all data of the export; with --mount: do not read the point first',
    )
    .addOption(storedOption('check', 'read a stored backup, and compare it with its checksums'))
    .addOption(storedOption('list', 'show the points of a chain, without reading their data'))
    .option('--json', 'with --list: print JSON')
    .addOption(storedOption('mount', "mount a point's file system read-only, until you unmount it"))
    .action(run);
