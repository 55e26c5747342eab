/** `udrbd remove`: undoes on all nodes what `join` has made. */
import { Command } from 'commander';
import { sameHost } from '../../config/host-names';
import { shellWord } from '../../program/shell';
import { say } from '../../program/write-line';
import { aboutLeftOut, askAll, chosenNodes, isLeftOut, withPlanOptions } from '../apply/ask-all';
import { confirmPlan, type PlanOptions } from '../../command/confirm-plan';
import { withClusterLock } from '../apply/cluster-lock';
import { type NodeStep, type Request, type Survey } from '../apply/node-messages';
import { askNode, tellNode } from '../apply/reach-node';
import { listed } from '../cluster';
import { type ParsedFile, readEach, thisNodeName } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { findHere, findNodes } from './find-nodes';

interface RemoveOptions extends PlanOptions {
  readonly deleteData?: boolean;
  readonly here?: boolean;
}

interface Removal {
  readonly name: string;
  /** As it was typed. */
  readonly command: string;
  /** By node: a resource file that names it. */
  readonly texts: ReadonlyMap<string, string>;
  readonly chosen: readonly string[];
}

/** False if there is nothing to do, or for a dry run. */
async function confirmRemoval(
  surveys: ReadonlyMap<string, Survey>,
  options: RemoveOptions,
): Promise<boolean> {
  // Every node that Pacemaker runs on says the same of it.
  const said = options.here === true ? [] : [...surveys.values()].flatMap((one) => one.ofManager ?? []);
  const ofManager = said.find(({ hold }) => hold === undefined) ?? said[0];
  if (ofManager?.hold !== undefined)
    throw new SetupError(
      `${ofManager.hold.reason}, so it would not stop the services, and nothing was changed. First run: ${ofManager.hold.command}`,
    );
  const lines = [
    ...(ofManager?.texts ?? []).map((one) => ['all', { text: one }] as const),
    ...[...surveys].flatMap(([node, { changes }]) => changes.map((change) => [node, change] as const)),
  ];
  const warnings = [
    ...[...surveys].flatMap(([node, survey]) => survey.warnings.map((warning) => `${node}: ${warning}`)),
    ...(ofManager?.warnings ?? []),
    ...aboutLeftOut(
      surveys.values(),
      options,
      'It loses these peers, and with them its quorum or its other copies.',
    ),
  ];
  return (await confirmPlan(lines, warnings, options)) && lines.length > 0;
}

async function checkRemoved(surveys: readonly Request[], command: string): Promise<void> {
  const faultOf = async (request: Request): Promise<string[]> => {
    const { survey, error = 'it still has the resource' } = await askNode(request);
    return survey?.isInstalled === false ? [] : [`  ${request.node}: ${error}`];
  };
  const faults = (await Promise.all(surveys.map(faultOf))).flat();
  if (faults.length > 0)
    throw new SetupError(`all steps of '${command}' are done, but:\n${faults.join('\n')}`);
}

async function removeFrom(
  { name, command, texts, chosen }: Removal,
  options: RemoveOptions,
  holder = '',
): Promise<void> {
  const { deleteData = false, here = false } = options;
  const request = (node: string, step: NodeStep): Request => ({
    node,
    step,
    text: texts.get(node) ?? '',
    deleteData,
    isAlone: here,
    holder,
  });
  const surveys = await askAll(
    chosen.map((node) => request(node, 'survey-removal')),
    'survey',
  );
  if (!(await confirmRemoval(surveys, options))) return;

  const present = [...surveys].filter(([, { isInstalled }]) => isInstalled);
  // The Primary is stopped last, so that no other node is promoted in its place.
  const nodes = present
    .toSorted(([, a], [, b]) => Number(a.isPrimary) - Number(b.isPrimary))
    .map(([node]) => node);
  const erases = (node: string): boolean =>
    surveys.get(node)?.changes.some(({ destroysData }) => destroysData) === true;
  const tell = (node: string, step: NodeStep): Promise<void> =>
    tellNode({ ...request(node, step), deleteData: erases(node) }, command);
  for (const node of nodes) {
    await tell(node, here ? 'leave' : 'unmanage');
    await tell(node, 'release');
  }
  // This node keeps the file to the end, for a repetition.
  const isHere = (node: string): number => Number(sameHost(node, thisNodeName()));
  for (const node of nodes.toSorted((a, b) => isHere(a) - isHere(b))) await tell(node, 'remove');
  await checkRemoved(
    nodes.map((node) => request(node, 'survey-removal')),
    command,
  );
  say(1, `${name} is removed from ${listed(nodes.toSorted())}.${deleteData ? '' : ' The data are kept.'}`);
  const left = [...texts.keys()].filter((node) => !chosen.includes(node));
  if (left.length > 0) say(1, `Left out: ${listed(left)}. There, run 'udrbd remove --here ${name}'.`);
}

async function remove(given: string, file: ParsedFile, options: RemoveOptions): Promise<void> {
  const { deleteData = false, here = false, without = [] } = options;
  const flags = [
    ...(deleteData ? ['--delete-data'] : []),
    ...(here ? ['--here'] : []),
    ...without.flatMap((host) => ['--without', host]),
  ];
  const command = ['udrbd', 'remove', ...flags, given].map(shellWord).join(' ');
  const texts = here ? await findHere(file) : await findNodes(file, (node) => !isLeftOut(node, options));
  const chosen = here ? [...texts.keys()] : chosenNodes(file.cluster, [...texts.keys()], options);
  const work = (holder?: string): Promise<void> =>
    removeFrom({ name: file.cluster.name, command, texts, chosen }, options, holder);
  await (options.dryRun === true ? work() : withClusterLock(command, chosen, work));
}

export function removeCommand(): Command {
  const command = new Command('remove')
    .description("undo on all nodes what 'apply' or 'join' has made, over ssh; the data are kept")
    .argument('<resource...>', 'names of resources that are installed here, or their files')
    .option('--delete-data', 'also delete disk files, and wipe the signatures of block devices')
    .option('--here', 'on this node only');
  return withPlanOptions(command).action(async (all: readonly string[], options: RemoveOptions) => {
    for (const { given, read } of readEach(all)) await remove(given, read, options);
  });
}
