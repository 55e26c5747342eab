/** What `apply` and `remove` begin with: survey every node. */
import { type Command, Option } from 'commander';
import { sameHost } from '../../config/host-names';
import { type PlanOptions } from '../../command/confirm-plan';
import { type Cluster } from '../cluster';
import { SetupError } from '../../command/setup-error';
import { type Outcome, type Request, type Survey } from './node-messages';
import { askNode } from './reach-node';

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
