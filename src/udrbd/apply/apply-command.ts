/** `udrbd apply`: does on all nodes what `join` does on one. */
import { Command } from 'commander';
import { say } from '../../lab/say';
import { besides, type Cluster, listed } from '../cluster';
import { readIfThere } from '../join/put-file';
import { fileOrInstalled, readCluster } from '../read-cluster';
import { chosenNodes, confirmPlan, type PlanOptions, surveyAll, withPlanOptions } from './ask-all';
import { type NodeRequest, type NodeStep, type Survey } from './node-messages';
import { planApply } from './plan-apply';
import { tellNode } from './reach-node';

interface ApplyOptions extends PlanOptions {
  readonly dataOn?: string;
}

const AUTHORITY = '.ca.pem';

/** A node gets no other node's key, and an authority only with its certificate. */
function companionsFor(file: string, node: string): Record<string, string> {
  const read = (suffixes: readonly string[]): (readonly [string, string])[] =>
    suffixes.flatMap((suffix) => {
      const content = file === '-' ? undefined : readIfThere(besides(file, suffix));
      return content === undefined ? [] : [[suffix, content.toString()] as const];
    });
  const certificates = read([AUTHORITY, `.node-${node}.pem`, `.node-${node}.key`]);
  const ofManager = read(['.crm', '.corosync.conf', '.toml', '.mount']);
  return Object.fromEntries([...ofManager, ...(certificates.length === 3 ? certificates : [])]);
}

/** While certificates are replaced, every node trusts the old authority and the new. Undefined if they are the same. */
function allAuthorities(fresh: string | undefined, surveys: ReadonlyMap<string, Survey>): string | undefined {
  const texts = [fresh, ...[...surveys.values()].map(({ authority }) => authority)];
  const certificates = new Set(texts.flatMap((text) => text?.match(/-----BEGIN [^]*?-----END .*/g) ?? []));
  return fresh === undefined || certificates.size < 2 ? undefined : `${[...certificates].join('\n')}\n`;
}

const removedNames = ({ nodes, removed }: Cluster): string[] =>
  [...new Set(removed.map(({ name }) => name))].filter((name) => !nodes.some((node) => node.name === name));

async function apply(given: string, options: ApplyOptions): Promise<void> {
  const file = fileOrInstalled(given);
  const { cluster, text } = readCluster(file);
  const [all, removed] = [cluster.nodes.map(({ name }) => name), removedNames(cluster)];
  const chosen = chosenNodes(cluster, [...all, ...removed], options);
  const members = chosen.filter((node) => all.includes(node));
  const request = (node: string, step: NodeStep, authority?: string): Omit<NodeRequest, 'format'> => {
    const companions = {
      ...companionsFor(file, node),
      ...(authority !== undefined && { [AUTHORITY]: authority }),
    };
    return { node, step, text, companions, dataOn: options.dataOn };
  };
  const surveys = await surveyAll(
    chosen.map((node) => request(node, removed.includes(node) ? 'survey-removal' : 'survey')),
    removed,
  );
  const { leader, lines, warnings, steps } = planApply(cluster, surveys);
  const silent = lines.length === 0 ? [] : removed.filter((node) => !surveys.has(node));
  const aboutSilent = silent.map(
    (node) => `${node} does not answer. Should it return with ${cluster.name}, apply again.`,
  );
  if (!(await confirmPlan(lines, [...warnings, ...aboutSilent], options))) return;

  const tell = (one: Omit<NodeRequest, 'format'>): Promise<void> =>
    tellNode({ ...one, leader }, 'udrbd apply');
  const both = allAuthorities(companionsFor(file, leader)[AUTHORITY], surveys);
  const trusting = both === undefined ? [] : members;
  for (const node of trusting) await tell(request(node, 'trust', both));
  for (const { node, step, ...details } of steps) await tell({ ...request(node, step, both), ...details });
  for (const node of trusting) await tell(request(node, 'trust'));
  const left = all.filter((node) => !members.includes(node));
  if (left.length > 0) say(1, `Left out: ${listed(left)}. Run 'udrbd apply' again when all nodes are back.`);
}

export function applyCommand(): Command {
  const command = new Command('apply')
    .description("set up or change all nodes as the file of 'udrbd init' says, over ssh; can be repeated")
    .argument('<file>', 'the resource file, or the name of a resource that is installed here')
    .option(
      '--data-on <host>',
      'the node whose disk has the data to keep; new disks of other nodes are overwritten',
    );
  return withPlanOptions(command).action(apply);
}
