/** `npm run explore`: see docs/internals/simulation.md. */
import { parseArgs } from 'node:util';
import { choiceOf, numberOf, print, runCommand } from '../command-line';
import { type History, parseHistory, printStep } from '../history/parse-history';
import { playHistory } from '../history/play-history';
import { explore, type Failure, PLACEMENTS } from './explore';
import { allLayouts as layouts, promisedLayouts, withoutDetails } from './layouts';

const usage = `usage: explore [--layout NAME]... [--faults N] [--operations N] [--steps N] [OPTION]...
       explore --layout NAME --play 'STEP; STEP; ...' [--trace]
  --layout NAME   ${[...layouts.keys()].join(', ')}
                  (default: those of the README's promise)
  --faults N      at most so many in a history (default 2)
  --operations N  the same for operations, and repairs that come before the cluster has settled (default 0)
  --without LIST  not these operations, such as resize,reload
  --quorum-only   of the layout's options only those of quorum, and no promise of availability
  --steps N       the same for both together
  --placement P   none: steps only in a settled cluster, or together with the step before;
                  involved (default): also at each packet, repairs and the faults that hit its sender, receiver or link;
                  all: every step at each packet, also in the aftermath of one placed so
  --after STEPS   begin each history with these steps, which do not count
  --histories N   stop after so many for each layout, shortest first, and say how many were left
  --seed N        play histories of one length in a random order
  --all           print progress, and every failure when it is found, not only the shortest of each sort
  --play STEPS    one history; --trace prints all that happens
  --watch B       in the trace also what each disk has of block B, and where it is out of sync`;

function readCommand() {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const limits = { faults: text, operations: text, steps: text, histories: text, seed: text };
  const { values } = parseArgs({
    options: {
      ...limits,
      layout: { ...text, multiple: true },
      placement: text,
      without: text,
      after: text,
      play: text,
      watch: text,
      all: flag,
      'quorum-only': flag,
      trace: flag,
    },
  });
  const chosen = (values.layout ?? [...promisedLayouts.keys()]).map((name): [string, History] => {
    const lines = layouts.get(choiceOf(name, [...layouts.keys()])) ?? [];
    const settings = values['quorum-only'] ? withoutDetails(lines) : lines;
    return [name, parseHistory([...settings, values.play ?? values.after ?? ''].join('; '))];
  });
  const options = {
    faults: numberOf(values.faults, 0) ?? 2,
    operations: numberOf(values.operations, 0) ?? 0,
    steps: numberOf(values.steps, 0),
    without: values.without?.split(','),
    histories: numberOf(values.histories, 1),
    seed: numberOf(values.seed, 0),
    placement: choiceOf(values.placement ?? 'involved', PLACEMENTS),
  };
  return { ...values, chosen, options };
}

/** Failures that differ only in hosts, numbers and moments are of one sort. */
function printFailures(name: string, failures: readonly Failure[]): void {
  const sorts = new Map<string, Failure[]>();
  for (const failure of failures) {
    const sort = failure.text.replace(/\b[a-z]\b|\d+/g, '');
    sorts.set(sort, [...(sorts.get(sort) ?? []), failure]);
  }
  for (const [shortest, ...others] of sorts.values()) {
    if (shortest === undefined) continue;
    print(
      `FAILED ${shortest.kind}: ${shortest.text}${others.length > 0 ? ` (and ${others.length} longer)` : ''}`,
    );
    print(`  --layout ${name} --play '${shortest.steps.map(printStep).join('; ')}'`);
  }
}

type Command = ReturnType<typeof readCommand>;

function search(
  name: string,
  history: History,
  { options, all }: Command,
): { counts: string; failures: Failure[] } {
  const onFailure = (failure: Failure): unknown => all && printFailures(name, [failure]);
  const { runs, states, left, failures } = explore(history.layout, {
    ...options,
    after: history.steps,
    onFailure,
    onPlayed: (played, found) =>
      all && played % 1000 === 0 && print(`${name}: ${played} of ${found} histories found so far are played`),
  });
  return {
    counts: `${runs} histories${left > 0 ? ` (${left} more not played)` : ''}, ${states} states`,
    failures,
  };
}

function main(command: Command): boolean {
  const { chosen, options, play, all, trace } = command;
  const passes = ([name, history]: [string, History]): boolean => {
    if (play !== undefined) {
      const failure = playHistory(history, trace ? print : undefined, numberOf(command.watch, 0));
      print(failure ?? 'passed');
      return failure === undefined;
    }
    const began = performance.now();
    const { counts, failures } = search(name, history, command);
    if (!all) printFailures(name, failures);
    const scope = `up to ${options.faults} faults and ${options.operations} operations${options.steps ? `, ${options.steps} in all` : ''}`;
    print(
      `${name}: ${scope}: ${counts}, ${failures.length} failed, ${Math.round((performance.now() - began) / 1000)} s`,
    );
    return failures.length === 0;
  };
  return chosen.map(passes).every(Boolean);
}

void runCommand(usage, readCommand, main);
