/** What `apply` and `remove` begin with: survey every node, show the plan, and ask. */
import readline from 'node:readline';
import { type Command, Option } from 'commander';
import { sameHost } from '../../config/host-names';
import { say } from '../../lab/say';
import { type Cluster } from '../cluster';
import { SetupError } from '../setup-error';
import { type Change, type Outcome, type Request, type Survey } from './node-messages';
import { askNode } from './reach-node';

export interface PlanOptions {
  readonly without?: readonly string[];
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

export const withPlanOptions = (command: Command): Command =>
  command
    .addOption(
      new Option('--without <host>', 'leave out a node that is off; can be repeated').argParser(
        (value, values: readonly string[] = []) => [...values, value],
      ),
    )
    .option('--dry-run', 'only check the nodes and show the plan')
    .option('--yes', 'do not ask');

/** `names` but those of --without. */
export function chosenNodes({ name }: Cluster, names: readonly string[], options: PlanOptions): string[] {
  for (const host of options.without ?? [])
    if (!names.some((one) => sameHost(one, host)))
      throw new SetupError(`--without: ${name} has no node ${host}`);
  return names.filter((one) => !isLeftOut(one, options));
}

export const isLeftOut = (node: string, { without = [] }: PlanOptions): boolean =>
  without.some((host) => sameHost(node, host));

/** --without is meant for nodes that are off. `effect`: what this run does to one that is not. */
export function aboutLeftOut(surveys: Iterable<Survey>, options: PlanOptions, effect: string): string[] {
  const peers = [...surveys].flatMap(({ connected = [] }) => connected);
  const warnings = peers
    .filter(({ name }) => isLeftOut(name, options))
    .map(
      ({ name, isPrimary }) =>
        `${name} is not off: it is connected${isPrimary ? ', and Primary' : ''}. ${effect}`,
    );
  return [...new Set(warnings)];
}

/** Fails unless every node is ready. Nodes in `mayBeGone` need not be within the reach of ssh. */
export function checkReady(
  outcomes: readonly (Outcome & { readonly node: string })[],
  mayBeGone: readonly string[] = [],
): void {
  const faults = outcomes
    .filter(
      ({ node, error, isSilent }) => error !== undefined && !(isSilent === true && mayBeGone.includes(node)),
    )
    .map(({ node, error = '', isSilent }) => {
      const advice = `\n'ssh ${node}' must work without a password. If ${node} is off, give --without ${node}, and repeat the command when it is back.`;
      return `  ${node}: ${`${error}${isSilent === true ? advice : ''}`.replaceAll('\n', '\n    ')}`;
    });
  if (faults.length > 0)
    throw new SetupError(`not every node is ready, and nothing was changed:\n${faults.join('\n')}`);
}

/** By node: that `part` of its answer. */
export async function askAll<Part extends 'look' | 'survey'>(
  requests: readonly Request[],
  part: Part,
  mayBeGone: readonly string[] = [],
): Promise<ReadonlyMap<string, NonNullable<Outcome[Part]>>> {
  const outcomes = await Promise.all(
    requests.map(async (one) => ({ node: one.node, ...(await askNode(one)) })),
  );
  checkReady(outcomes, mayBeGone);
  return new Map(
    outcomes.flatMap((outcome) => {
      const found = (outcome as Outcome)[part];
      return found === undefined ? [] : [[outcome.node, found] as const];
    }),
  );
}

export type PlanLines = readonly (readonly [node: string, change: Change])[];

export function planText(lines: PlanLines): string {
  const width = Math.max(...lines.map(([node]) => node.length));
  return lines
    .map(
      ([node, { text, destroysData }]) =>
        `  ${node.padEnd(width)}  ${destroysData === true ? 'DESTROYS DATA: ' : ''}${text}`,
    )
    .join('\n');
}

async function answer(question: string): Promise<string | undefined> {
  process.stderr.write(question);
  for await (const line of readline.createInterface({ input: process.stdin, terminal: false }))
    return line.trim();
  process.stderr.write('\n');
  return undefined;
}

/** False for a dry run. */
export async function confirmPlan(
  lines: PlanLines,
  warnings: readonly string[],
  options: PlanOptions,
): Promise<boolean> {
  say(1, lines.length === 0 ? 'There is nothing to change.' : `The plan:\n${planText(lines)}`);
  for (const warning of warnings) say(1, `Warning: ${warning}`);
  if (options.dryRun === true) return false;
  if (options.yes === true || lines.length === 0) return true;
  const said = await answer('Type yes to go on: ');
  if (said?.toLowerCase() === 'yes') return true;
  throw new SetupError(`nothing was changed${said === undefined ? '; in a script, give --yes' : ''}`);
}
