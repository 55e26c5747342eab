/** `udrbd move`, `drain`, `undrain` and `spread`, and the two commands that they run on other nodes. */
import fs from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { sameHost } from '../config/host-names';
import { runDirectoryPath } from '../host-files/run-directory';
import { listed } from '../diagnosis/finding';
import { askHost } from '../drbdadm/why/ask-host';
import { type ClusterAnswers } from '../health/answers';
import { mountHolders } from '../health/mount-holders';
import { deviceNumbers } from '../health/read-duties';
import { drainedFile } from '../health/state-files';
import { type LabChoice } from '../lab/places';
import { say } from '../program/write-line';
import { withLabOptions } from '../status/status-command';
import { ClusterError, labOf, ownName, survey } from '../status/survey';
import { planSpread, whyNotTo } from './choose-nodes';
import { drainNode, undrainNode } from './drain-node';
import { lacking, moveResource } from './move-resource';
import { NodeShell } from './node-shell';

interface Options extends LabChoice {
  readonly dryRun?: boolean;
}

/** As the configuration spells it. It has to answer. */
function nodeNamed(cluster: readonly ClusterAnswers[], given: string): string {
  const silent = cluster.flatMap((answers) => answers.silent);
  const answering = [...new Set(cluster.flatMap(({ hosts }) => hosts.map(({ host }) => host)))];
  const node = answering.find((name) => sameHost(name, given));
  if (node !== undefined) return node;
  const problem = silent.find(({ host }) => sameHost(host, given))?.problem;
  const all = listed([...new Set([...answering, ...silent.map(({ host }) => host)])]);
  throw new ClusterError(
    problem === undefined
      ? `there is no node '${given}', only ${all}`
      : `${given} could not be asked: ${problem}`,
  );
}

async function move(name: string, given: string, options: Options): Promise<void> {
  const shell = new NodeShell(labOf(options));
  const cluster = await survey(shell.lab, [name]);
  const to = nodeNamed(cluster, given);
  for (const answers of cluster) {
    if (lacking(answers, to).length === 0) return say(1, `${name} runs on ${to} already.`);
    const obstacle = whyNotTo(answers, to);
    if (obstacle !== undefined) throw new ClusterError(`${name} cannot move to ${to}: ${obstacle}`);
    await moveResource(shell, { answers, to });
  }
}

async function drain(given: string, options: Options): Promise<void> {
  const shell = new NodeShell(labOf(options));
  const cluster = await survey(shell.lab);
  await drainNode(shell, cluster, nodeNamed(cluster, given), options.dryRun === true);
}

async function undrain(given: string, options: Options): Promise<void> {
  const shell = new NodeShell(labOf(options));
  const cluster = await survey(shell.lab);
  await undrainNode(shell, cluster, nodeNamed(cluster, given));
}

async function spread(options: Options): Promise<void> {
  const shell = new NodeShell(labOf(options));
  const moves = planSpread(await survey(shell.lab));
  if (moves.length === 0) say(1, 'No move would spread the resources more evenly.');
  for (const one of moves)
    if (options.dryRun === true) say(1, `${one.answers.name} would move to ${one.to}.`);
    else await moveResource(shell, one);
}

const DRY_RUN = ['--dry-run', 'only say what would move'] as const;

export const placementCommands = (): Command[] =>
  [
    new Command('move')
      .description('move a resource and its services to another node')
      .arguments('<resource> <node>')
      .action(move),
    new Command('drain')
      .description('move everything off a node, and say whether it can be switched off safely')
      .argument('<node>')
      .option(...DRY_RUN)
      .action(drain),
    new Command('undrain')
      .description('let a drained node take resources again')
      .argument('<node>')
      .action(undrain),
    new Command('spread')
      .description('move resources until each node is Primary of about as many')
      .option(...DRY_RUN)
      .action(spread),
  ].map(withLabOptions);

export const placementHelpers = (): Command[] => [
  new Command('mark-drained').argument('<yes|no>').action((value: string) => {
    const file = drainedFile(runDirectoryPath(process.env));
    if (value !== 'yes') return fs.rmSync(file, { force: true });
    fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
    fs.writeFileSync(file, '', { flush: true });
  }),
  new Command('holders').argument('<resource>').action(async (name: string) => {
    const states = await askHost({ name: ownName(), env: process.env }, [name]);
    for (const line of mountHolders(states.flatMap(deviceNumbers))) say(1, line);
  }),
];
