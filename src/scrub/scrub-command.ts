/** `udrbd scrub`: compares all disks of a resource that is in use, says which one is wrong, and repairs it. */
import fs from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { sameHost } from '../config/host-names';
import { ControlError } from '../program/control-error';
import { listed, peerName } from '../diagnosis/finding';
import { repairSteps } from '../diagnosis/repair-steps';
import { type Damage, unpacked } from '../host-files/scrub/findings';
import { scrubFolderOf } from '../host-files/scrub/records';
import { say } from '../program/write-line';
import { parseSize } from '../lab/size-text';
import { type Subject, subjectOf } from '../command/subject';
import { wholeNumber } from '../command/whole-number';
import { SetupError } from '../command/setup-error';
import { settleVerify } from './after-verify';
import { Ledger } from './ledger';
import { isInCharge, parseRanges, planScrub, type Task } from './plan';
import { exitCodeOf, type Report, reportLines, resultOf } from './report';
import { SavedBlocks } from './saved-blocks';
import { VolumeScrub } from './volume-scrub';

interface ScrubOptions {
  readonly repair?: boolean;
  readonly keep?: readonly string[];
  readonly zeroLost?: boolean;
  readonly only?: readonly string[];
  readonly save?: string;
  readonly rate?: string;
  readonly restart?: boolean;
  readonly every?: string;
  readonly json?: boolean;
}

const HOUR = 3_600_000;

const collect = (value: string, before: readonly string[] = []): string[] => [...before, value];

function keptHost(
  { host, resource }: Subject,
  { keep: named = [], repair }: ScrubOptions,
): string | undefined {
  const [keep, other] = new Set(named);
  if (other !== undefined)
    throw new SetupError(`--keep takes one host, not both ${keep} and ${other}: use --only for each`);
  if (keep === undefined) return undefined;
  if (repair !== true) throw new SetupError('--keep needs --repair');
  const hosts = [
    ...(resource.devices.every(({ info }) => info.intentionalDiskless) ? [] : [host]),
    ...resource.connections
      .filter(({ peerDevices }) => !peerDevices.every(({ info }) => info.intentionalDiskless))
      .map(peerName),
  ];
  const found = hosts.find((one) => one === keep) ?? hosts.find((one) => sameHost(one, keep));
  if (found !== undefined) return found;
  throw new SetupError(`--keep: '${keep}' has no disk of ${resource.name}; ${listed(hosts)} do`);
}

function rateOf(text: string | undefined): number | undefined {
  const rate = text === undefined ? undefined : (parseSize(text) ?? 0);
  if (rate === undefined || rate >= 1024 * 64) return rate;
  throw new SetupError(`--rate takes bytes a second from 64K on, such as 50M, not '${text}'`);
}

function saveFolder({ directory }: Subject, given: string | undefined): string {
  if (given === undefined) return scrubFolderOf(directory);
  if (!fs.existsSync(given)) throw new SetupError(`--save: ${given} does not exist. Give a folder that does`);
  if (fs.statSync(given).isDirectory()) return path.resolve(given);
  throw new SetupError(`--save: ${given} is not a folder`);
}

function tasksOf({ resource, devices }: Subject, ledger: Ledger, options: ScrubOptions): readonly Task[] {
  const only = options.only === undefined ? undefined : parseRanges(options.only.join());
  if (only !== undefined && devices.length > 1)
    throw new SetupError(`--only needs one volume, such as ${resource.name}/${devices[0]?.volume}`);
  // Half a day less: a daily timer comes a little earlier or later each time.
  const every =
    options.every === undefined
      ? undefined
      : (24 * wholeNumber('--every', options.every, 1, 3650) - 12) * HOUR;
  const wishes = { only, every, restart: options.restart };
  const tasks = planScrub(resource, devices, (volume) => ledger.of(volume), wishes, Date.now());
  if (only !== undefined && tasks[0]?.ranges.length === 0)
    throw new SetupError(`--only: the volume ends at byte ${tasks[0].size}`);
  if (every !== undefined && only === undefined && tasks.every(({ pass }) => pass === undefined))
    say(2, `${resource.name}: ${isInCharge(resource) ? 'no scrub is due' : 'another node scrubs it'}.`);
  return tasks;
}

/** Resolves with the name of a signal that asks the command to end. */
const interruption = (): Promise<string> =>
  new Promise((resolve) => ['SIGINT', 'SIGTERM', 'SIGHUP'].forEach((name) => process.once(name, resolve)));

/** Why it has not come to the end; undefined if it has. */
async function failureOf(work: () => Promise<void>): Promise<string | undefined> {
  try {
    return await Promise.race([
      interruption().then(() => 'it was interrupted'),
      work().then(() => undefined),
    ]);
  } catch (error) {
    if (error instanceof SetupError || error instanceof ControlError) return error.message;
    throw error;
  }
}

/** Why `--keep` has left damage. */
function choiceLines(keep: string | undefined, left: readonly Damage[]): string[] {
  if (keep === undefined) return [];
  return [
    left.some(({ wrong, kept }) => kept === undefined && wrong.includes(keep)) &&
      `where the other disks outvote ${keep}, nothing was changed: a disk that --keep names is never overwritten`,
    left.some(({ kept }) => kept === keep) &&
      `the data of ${keep} were not copied everywhere: only a node that is the one Primary, or can become it, writes the disks of others`,
    left.some(({ copiedFrom }) => copiedFrom?.includes(keep) === false) &&
      `what ${keep} had in some blocks has been overwritten since they were found, and cannot be kept`,
  ].filter((line) => line !== false);
}

async function namedSubject(given: string): Promise<Subject> {
  return subjectOf(given).catch((error: unknown) => {
    if (given !== 'all' || !(error instanceof SetupError)) throw error;
    throw new SetupError("a scrub takes one resource, not 'all': 'drbdadm sh-resources' lists them");
  });
}

/** With `--json` also a scrub that cannot begin has a result. */
async function scrubOrTell(given: string, options: ScrubOptions): Promise<void> {
  await scrub(given, options).catch((error: unknown) => {
    if (options.json === true && (error instanceof SetupError || error instanceof ControlError)) {
      const resource = given.replace(/\/\d+$/, '');
      const report: Report = { resource, result: 'failed', error: error.message, volumes: [] };
      say(1, JSON.stringify(report, undefined, 2));
    }
    throw error;
  });
}

async function scrub(given: string, options: ScrubOptions): Promise<void> {
  const subject = await namedSubject(given);
  const { name } = subject.resource;
  const wishes = {
    repair: options.repair === true,
    keep: keptHost(subject, options),
    zeroLost: options.zeroLost,
    rate: rateOf(options.rate),
  };
  if (wishes.zeroLost === true && (!wishes.repair || wishes.keep !== undefined))
    throw new SetupError('--zero-lost needs --repair, and does not go with --keep');
  const saved = new SavedBlocks(saveFolder(subject, options.save), name);
  const ledger = await Ledger.open(subject.directory, name, subject.host);
  const scrubs = tasksOf(subject, ledger, options).map(
    (task) => new VolumeScrub(subject, task, ledger, saved),
  );
  const error = await failureOf(async () => {
    for (const one of scrubs) await one.run(wishes);
    for (const { report } of scrubs) await settleVerify(subject, report);
  });
  ledger.store();
  await ledger.shared;
  ledger.dropReplacedRecord(subject.resource.devices);
  // Roles may have changed meanwhile.
  const now = error === undefined ? await subjectOf(given).catch(() => subject) : subject;
  const volumes = scrubs.map(({ report }) => ({
    ...report,
    repaired: report.repaired.flatMap(unpacked),
    damaged: report.damaged.flatMap(unpacked),
    commands: repairSteps(now, report.volume, report.damaged),
  }));
  const report: Report = {
    resource: name,
    host: subject.host,
    ...(error === undefined ? { result: resultOf(volumes) } : { result: 'failed', error }),
    ...(saved.file !== undefined && { saved: saved.file }),
    volumes,
  };
  for (const line of options.json === true
    ? [JSON.stringify(report, undefined, 2)]
    : reportLines(subject, report))
    say(1, line);
  for (const line of choiceLines(
    wishes.keep,
    volumes.flatMap(({ damaged }) => damaged),
  ))
    say(2, `${name}: ${line}.`);
  const goesOn = volumes.some(({ volume }) => (ledger.of(volume).unfinished?.position ?? 0) > 0);
  if (error !== undefined)
    say(
      2,
      `udrbd: the scrub of ${given} is not complete: ${error}.${goesOn ? ' The next one here goes on from there.' : ''}`,
    );
  process.exitCode = exitCodeOf(report);
}

export const scrubCommand = (): Command =>
  new Command('scrub')
    .description(
      'compare all disks of a resource that is in use, and say which one is damaged; best on the Primary',
    )
    .argument('<resource>', 'all of its volumes, or RESOURCE/VOLUME')
    .option('--repair', 'rewrite damaged blocks from the majority, and save their old data in a file')
    .option(
      '--keep <host>',
      "with --repair: where there is no majority, this host's data are right; it is never overwritten",
      collect,
    )
    .option('--zero-lost', 'with --repair: write zeros to the blocks that no disk can read')
    .option('--save <folder>', 'where that file goes (default: /var/lib/drbd/scrub)')
    .option('--only <ranges>', 'only these bytes of one volume, such as 8192+4096,1G+64M', collect)
    .option('--rate <bytes>', 'at most so many a second, such as 50M; it always gives way to the application')
    .option('--restart', 'begin anew, and not where the last scrub was interrupted')
    .option(
      '--every <days>',
      'for a timer on all nodes: scrub on only one of them, and only after so many days',
    )
    .option('--json', 'print the result as JSON')
    .addHelpText(
      'after',
      '\nExit code: 0 no damage is left, 1 it has not come to the end, 2 damage is left, 3 a disk was missing.',
    )
    .action(scrubOrTell);
