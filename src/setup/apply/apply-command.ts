/** `udrbd apply`: does on all nodes what `join` does on one. */
import fs from 'node:fs';
import { Command } from 'commander';
import { shellWord } from '../../program/shell';
import { errorText } from '../../program/system-error';
import { say } from '../../program/write-line';
import { besides, type Cluster, listed } from '../cluster';
import { readIfThere, replaceFile, whyUnsafe } from '../join/put-file';
import { type ClusterFile, installedFile, type ParsedFile, readCluster, readEach } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { aboutLeftOut, askAll, chosenNodes, withPlanOptions } from './ask-all';
import { confirmPlan, type PlanLines, planText, type PlanOptions } from '../../command/confirm-plan';
import { checkFile } from './check-edits';
import { withClusterLock } from './cluster-lock';
import { type EditedFile } from './companions';
import { type Survey } from './node-messages';
import { type ApplyPlan, planApply, type PlannedStep } from './plan-apply';
import { tellNode } from './reach-node';
import { corosyncOf, lostAlongWith, removedNames, requestFor, type Subject, subjectOf } from './subject';

interface ApplyOptions extends PlanOptions {
  readonly dataOn?: string;
}

interface Job {
  readonly subject: Subject;
  readonly plan: ApplyPlan;
  readonly surveys: readonly Survey[];
  /** Another resource of this run makes new nodes members of the Pacemaker cluster. */
  readonly hasCluster: boolean;
}

async function jobOf(subject: Subject, hasCluster: boolean): Promise<Job> {
  const requests = [
    ...[...subject.looks.keys()].map((node) => requestFor(subject, node, 'survey')),
    ...subject.removed.map((node) => requestFor(subject, node, 'survey-removal')),
  ];
  const surveys = await askAll(
    requests.map((one) => ({ ...one, hasCluster })),
    'survey',
  );
  return { subject, plan: planApply(subject.cluster, surveys), surveys: [...surveys.values()], hasCluster };
}

/** Undefined if another resource than the one that was named cannot be brought back: that is a warning. */
async function unlessRefused<T>(
  file: string,
  warnings: string[],
  make: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await make();
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    warnings.push(`a node lacks ${file}, too, which is left out: ${error.message}`);
    return undefined;
  }
}

/** In the order of their set-up. The resource that Pacemaker's cluster was made for is the last: Pacemaker then finds all. */
async function jobsOf(named: Subject, others: readonly Subject[], warnings: string[]): Promise<Job[]> {
  const ownsCluster = (subject: Subject): number => Number(corosyncOf(subject) !== undefined);
  const jobs: Job[] = [];
  for (const subject of [named, ...others].toSorted((a, b) => ownsCluster(b) - ownsCluster(a))) {
    const make = (): Promise<Job> =>
      jobOf(
        subject,
        jobs.some((job) => ownsCluster(job.subject) === 1),
      );
    const job = await (subject === named ? make() : unlessRefused(subject.file, warnings, make));
    if (job !== undefined) jobs.unshift(job);
  }
  return jobs;
}

/** An installed file gets its new version by the set-up. */
const isOwnCopy = (file: string, installed: string): boolean =>
  fs.statSync(file, { throwIfNoEntry: false })?.isFile() === true &&
  !file.startsWith('/dev/') &&
  fs.realpathSync(file) !== installed;

const isWrittenBack = ({ isEdited, file, cluster }: Subject): boolean =>
  isEdited && isOwnCopy(file, installedFile(cluster.name));

const companionsWrittenBack = ({ companions, cluster }: Subject): EditedFile[] =>
  companions.edited.filter(({ file, suffix }) =>
    isOwnCopy(file, besides(installedFile(cluster.name), suffix)),
  );

/** So that the next edit of each file is known to come after this one. */
function writeBack(subject: Subject, read: ClusterFile): void {
  const [own, companions] = [isWrittenBack(subject) ? [subject] : [], companionsWrittenBack(subject)];
  const changed =
    own.find(({ file }) => readCluster(file).text !== read.text) ??
    companions.find((one) => readIfThere(one.file)?.toString() !== one.read);
  if (changed !== undefined)
    throw new SetupError(
      `${changed.file} has changed since the plan was made, and nothing was changed. Apply it again.`,
    );
  for (const { file, text } of [...own, ...companions]) rewrite(file, text, subject.cluster);
}

function rewrite(file: string, text: string, cluster: Cluster): void {
  try {
    const real = fs.realpathSync(file);
    const { mode, uid, gid } = fs.statSync(real);
    const reason = whyUnsafe(`${real}.new`);
    if (reason !== undefined) throw new Error(reason);
    replaceFile(real, text, mode & 0o777);
    if (process.geteuid?.() === 0) fs.chownSync(real, uid, gid);
  } catch (error) {
    say(
      1,
      `Warning: cannot write ${file}: ${errorText(error)}. Begin the next change with 'udrbd init --from ${cluster.name}'.`,
    );
  }
}

function linesOf({ subject, plan }: Job): PlanLines {
  const { file, cluster, companions } = subject;
  const texts = [
    isWrittenBack(subject) && `note in ${file} that its edits are revision ${cluster.revision}`,
    ...companionsWrittenBack(subject).map((one) => `note its edits in the first line of ${one.file}`),
    companions.areIssued && 'make a new authority and certificates: a node has none that the others accept',
  ];
  return [...texts.flatMap((text) => (text === false ? [] : [['here', { text }] as const])), ...plan.lines];
}

const warningsOf = ({ subject: { silent, cluster }, plan, surveys }: Job, options: PlanOptions): string[] => [
  ...plan.warnings,
  ...aboutLeftOut(surveys, options, 'It keeps its present settings, which may not fit those of the others.'),
  ...(plan.lines.length === 0 ? [] : silent).map(
    (node) => `${node} does not answer. Should it return with ${cluster.name}, apply again.`,
  ),
];

async function carryOut(jobs: readonly Job[], holder: string, command: string): Promise<void> {
  const tell = async (
    { subject, plan, hasCluster }: Job,
    steps: readonly PlannedStep[],
    authority?: string,
  ): Promise<void> => {
    for (const { node, step, ...details } of steps) {
      const request = requestFor(subject, node, step, authority);
      const { leader, hasSource = false } = plan;
      await tellNode({ ...request, ...details, leader, hasSource, hasCluster, holder }, command);
    }
  };
  const trusting = ({ subject: { companions, looks }, plan }: Job): PlannedStep[] =>
    companions.allAuthorities === undefined || plan.lines.length === 0
      ? []
      : [...looks.keys()].map((node) => ({ node, step: 'trust' }));
  for (const job of jobs) {
    await tell(job, [...trusting(job), ...job.plan.setUp], job.subject.companions.allAuthorities);
    await tell(job, trusting(job));
  }
  for (const job of jobs) await tell(job, job.plan.finish);
}

async function checkResult({ subject, plan }: Job, command: string): Promise<void> {
  if (plan.lines.length === 0) return;
  const { unmet } = (await jobOf(subject, false)).plan;
  if (unmet.length > 0)
    throw new SetupError(
      `all steps are done, but ${subject.cluster.name} is not yet as its file says. What is left:\n${planText(unmet)}\n` +
        `'drbdadm why --cluster ${subject.cluster.name}' may say why; then run '${command}' again.`,
    );
}

async function apply(given: string, file: string, read: ParsedFile, options: ApplyOptions): Promise<void> {
  const [command, { without = [] }] = [`udrbd apply ${shellWord(given)}`, options];
  const all = read.cluster.nodes.map(({ name }) => name);
  const chosen = chosenNodes(read.cluster, [...all, ...removedNames(read.cluster)], options);
  const named = { ...(await subjectOf(file, read, without)), dataOn: options.dataOn };
  const [others, warnings]: [Subject[], string[]] = [[], []];
  for (const other of lostAlongWith(named)) {
    const subject = await unlessRefused(other, warnings, () => subjectOf(other, readCluster(other), without));
    if (subject !== undefined) others.push(subject);
  }
  const work = async (holder = ''): Promise<void> => {
    const jobs = await jobsOf(named, others, warnings);
    const label = ({ subject }: Job, node: string): string =>
      jobs.length > 1 ? `${subject.cluster.name} ${node}` : node;
    const lines = jobs.flatMap((job) =>
      linesOf(job).map(([node, change]) => [label(job, node), change] as const),
    );
    if (
      !(await confirmPlan(lines, [...jobs.flatMap((job) => warningsOf(job, options)), ...warnings], options))
    )
      return;
    writeBack(named, read);
    await carryOut(jobs, holder, command);
    for (const job of jobs) await checkResult(job, command);
    const left = all.filter((node) => !chosen.includes(node));
    if (left.length > 0)
      say(1, `Left out: ${listed(left)}. Run 'udrbd apply' again when all nodes are back.`);
  };
  const nodes = [named, ...others].flatMap(({ looks, removed }) => [...looks.keys(), ...removed]);
  await (options.dryRun === true ? work() : withClusterLock(command, nodes, work));
}

/** One after the other, each with its own plan. A mistake in any file is found before the first change. */
async function applyEach(all: readonly string[], options: ApplyOptions): Promise<void> {
  const files = readEach(all);
  for (const { file, read } of files) checkFile(read, file);
  for (const { given, file, read } of files) {
    if (files.length > 1) say(1, `== ${read.cluster.name}`);
    await apply(given, file, read, options);
  }
}

export function applyCommand(): Command {
  const command = new Command('apply')
    .description("set up or change all nodes as the file of 'udrbd init' says, over ssh; can be repeated")
    .argument('<file...>', 'resource files, or names of resources that are installed here')
    .option(
      '--data-on <host>',
      'the node whose disk has the data to keep; new disks of other nodes are overwritten',
    );
  return withPlanOptions(command).action(applyEach);
}
