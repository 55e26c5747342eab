/** `udrbd remove`: undoes on all nodes what `join` has made. */
import { Command } from 'commander';
import { sameHost } from '../../config/host-names';
import { say } from '../../lab/say';
import { askAll, chosenNodes, confirmPlan, type PlanOptions, withPlanOptions } from '../apply/ask-all';
import { withClusterLock } from '../apply/cluster-lock';
import { type NodeStep, type Request } from '../apply/node-messages';
import { tellNode } from '../apply/reach-node';
import { listed } from '../cluster';
import { type ClusterFile, fileOrInstalled, readCluster, thisNodeName } from '../read-cluster';

interface RemoveOptions extends PlanOptions {
  readonly deleteData?: boolean;
  readonly here?: boolean;
}

async function removeFrom(
  chosen: readonly string[],
  file: ClusterFile,
  options: RemoveOptions,
  holder = '',
): Promise<void> {
  const { cluster, text } = file;
  const { deleteData = false, here = false } = options;
  const all = cluster.nodes.map(({ name }) => name);
  const request = (node: string, step: NodeStep): Request => ({ node, step, text, deleteData, holder });
  const surveys = [
    ...(await askAll(
      chosen.map((node) => request(node, 'survey-removal')),
      'survey',
    )),
  ];
  // Every node that Pacemaker runs on says the same of it.
  const ofManager = here ? undefined : surveys.find(([, survey]) => survey.ofManager)?.[1].ofManager;
  const lines = [
    ...(ofManager?.texts ?? []).map((one) => ['all', { text: one }] as const),
    ...surveys.flatMap(([node, { changes }]) => changes.map((change) => [node, change] as const)),
  ];
  const warnings = [
    ...surveys.flatMap(([node, survey]) => survey.warnings.map((warning) => `${node}: ${warning}`)),
    ...(ofManager?.warnings ?? []),
  ];
  if (!(await confirmPlan(lines, warnings, options)) || lines.length === 0) return;

  const present = surveys.filter(([, { isInstalled }]) => isInstalled);
  // The Primary is stopped last, so that no other node is promoted in its place.
  const nodes = present
    .toSorted(([, a], [, b]) => Number(a.isPrimary) - Number(b.isPrimary))
    .map(([node]) => node);
  const tell = (node: string, step: NodeStep): Promise<void> => tellNode(request(node, step), 'udrbd remove');
  for (const node of nodes) {
    await tell(node, here ? 'leave' : 'unmanage');
    await tell(node, 'release');
  }
  // This node keeps the file to the end, for a repetition.
  const isHere = (node: string): number => Number(sameHost(node, thisNodeName()));
  for (const node of nodes.toSorted((a, b) => isHere(a) - isHere(b))) await tell(node, 'remove');
  say(
    1,
    `${cluster.name} is removed from ${listed(nodes.toSorted())}.${deleteData ? '' : ' The data are kept.'}`,
  );
  const left = here ? [] : all.filter((node) => !chosen.includes(node));
  if (left.length > 0) say(1, `Left out: ${listed(left)}. There, run 'udrbd remove --here ${cluster.name}'.`);
}

async function remove(given: string, options: RemoveOptions): Promise<void> {
  const file = readCluster(fileOrInstalled(given));
  const all = file.cluster.nodes.map(({ name }) => name);
  const chosen = options.here === true ? [thisNodeName()] : chosenNodes(file.cluster, all, options);
  const work = (holder?: string): Promise<void> => removeFrom(chosen, file, options, holder);
  await (options.dryRun === true
    ? work()
    : withClusterLock(`udrbd remove ${file.cluster.name}`, chosen, work));
}

export function removeCommand(): Command {
  const command = new Command('remove')
    .description("undo on all nodes what 'apply' or 'join' has made, over ssh; the data are kept")
    .argument('<resource>', 'the name of a resource that is installed here, or its file')
    .option('--delete-data', 'also delete disk files, and wipe the signatures of block devices')
    .option('--here', 'on this node only');
  return withPlanOptions(command).action(remove);
}
