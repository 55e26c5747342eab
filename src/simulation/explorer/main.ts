/** `npm run explore`: see docs/internals/simulation.md. */
import fs from 'node:fs';
import { parseArgs } from 'node:util';
import { writeOutput } from '../../control/program/write-output';
import { parseHistory, printStep } from '../history/parse-history';
import { playHistory } from '../history/play-history';
import { layoutOf } from '../cluster/layout';
import { explore, type Failure, type Placement } from './explore';
import { layouts } from './layouts';

const usage = `usage: explore [--layout NAME]... [--faults N] [--placement P] [--after STEPS] [--histories N] [--known FILE [--pin]] [--all]
       explore --layout NAME --play 'STEP; STEP; ...' [--trace]
  --layout NAME  default: all of ${[...layouts.keys()].join(', ')}
  --faults N     at most so many in a history (default 2)
  --placement P  none: faults only in a settled cluster, or together with the step before;
                 involved (default): also at each packet, those that hit its sender, receiver or link;
                 all: every fault at each packet, also in the aftermath of one placed so
  --after STEPS  begin each history with these steps; their faults do not count
  --histories N  stop after so many for each layout, fewest faults first, and say how many were left
  --known FILE   the histories in it may fail, in the way it says; --pin writes this run's failures there
  --all          print progress, and every failure when it is found, not only the shortest of each sort
  --play STEPS   one history; --trace prints all that happens
`;
const PLACEMENTS: readonly Placement[] = ['none', 'involved', 'all'];

const print = (line: string): void => writeOutput(1, Buffer.from(`${line}\n`));

function settingsOf(name: string): string {
  const lines = layouts.get(name);
  if (lines === undefined) throw new Error(`no such layout: ${name}`);
  return lines.join('; ');
}
const lineOf = (name: string, { kind, steps }: Failure): string =>
  `${name} | ${kind} | ${steps.map(printStep).join('; ')}`;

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

function readArguments() {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const { values } = parseArgs({
    options: {
      layout: { ...text, multiple: true },
      faults: text,
      placement: text,
      histories: text,
      after: text,
      known: text,
      play: text,
      pin: flag,
      all: flag,
      trace: flag,
    },
  });
  const placement = PLACEMENTS.find((one) => one === (values.placement ?? 'involved'));
  const faults = Number(values.faults ?? 2);
  if (placement === undefined) throw new Error(`no such placement: ${values.placement}`);
  if (!Number.isInteger(faults) || faults < 0 || faults > 9)
    throw new Error(`not 0 to 9 faults: ${values.faults}`);
  const histories = Number(values.histories ?? Number.MAX_SAFE_INTEGER);
  if (!Number.isInteger(histories) || histories < 1)
    throw new Error(`not a number of histories: ${values.histories}`);
  if (values.pin && values.histories !== undefined)
    throw new Error('--pin needs a whole run: leave out --histories');
  const names = values.layout ?? [...layouts.keys()];
  names.forEach(settingsOf);
  return { ...values, names, faults, placement, histories };
}

function main({
  names,
  faults,
  placement,
  histories,
  after = '',
  known,
  pin,
  all,
  play,
  trace,
}: ReturnType<typeof readArguments>): boolean {
  if (play !== undefined) {
    const failure = playHistory(
      parseHistory(`${settingsOf(names[0] ?? '')}; ${play}`),
      trace ? print : undefined,
    );
    print(failure ?? 'passed');
    return failure === undefined;
  }
  const pinned = new Set(
    known === undefined ? [] : fs.readFileSync(known, 'utf8').split('\n').filter(Boolean),
  );
  let failed = 0;
  for (const name of names) {
    const began = performance.now();
    const { settings, manager = 0, steps } = parseHistory(`${settingsOf(name)}; ${after}`);
    const onFailure = (failure: Failure): void => {
      if (all) printFailures(name, [failure]);
    };
    const onPlayed = (runs: number, found: number): void => {
      if (all && runs % 1000 === 0) print(`${name}: ${runs} of ${found} histories found so far are played`);
    };
    const options = { faults, placement, after: steps, histories, onPlayed, onFailure };
    const { runs, states, left, failures } = explore(layoutOf(settings, manager), options);
    if (pin) {
      for (const line of pinned) if (line.startsWith(`${name} |`)) pinned.delete(line);
      for (const failure of failures) pinned.add(lineOf(name, failure));
    }
    const unknown = failures.filter((failure) => !pinned.has(lineOf(name, failure)));
    if (!all) printFailures(name, pin ? failures : unknown);
    failed += unknown.length;
    const counts = `${runs} histories${left > 0 ? ` (${left} more not played)` : ''}, ${states} states, ${unknown.length} failed, ${failures.length - unknown.length} known failures`;
    print(`${name}: up to ${faults} faults: ${counts}, ${Math.round((performance.now() - began) / 1000)} s`);
  }
  if (pin && known !== undefined)
    fs.writeFileSync(
      known,
      [...pinned]
        .sort()
        .map((line) => `${line}\n`)
        .join(''),
    );
  return failed === 0;
}

try {
  if (process.argv.includes('--help')) print(usage);
  else if (!main(readArguments())) process.exitCode = 1;
} catch (error) {
  print(`${error instanceof Error ? error.message : String(error)}\n${usage}`);
  process.exitCode = 20;
}
