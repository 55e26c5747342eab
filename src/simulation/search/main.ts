/** `npm run search`: see docs/internals/simulation.md. */
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { Histogram } from './histogram';
import { choiceOf, numberOf, print, runCommand } from '../command-line';
import { allLayouts, layouts } from '../explorer/layouts';
import { DEFAULT_LIMITS, type Found, HEALS_WITHIN, searchOne, shortened } from './search';
import { watchBranches } from './untaken-branches';
import { WORLDS } from './worlds';

const usage = `usage: search [--seconds N | --histories N] [--seed S] [OPTION]...
  --seconds N     of processor time (default 60)
  --histories N   so many, however long they take
  --seed S        default: a fresh one
  --faults N      at most so many in a history
  --operations N  the same for operations (default of both: 2 and 1, or 6 and 5 in every third history)
  --layout NAME   may be repeated (default: all): ${[...layouts.keys()].join(', ')}
  --short-faults  only disks, hosts, daemons and links that fail and are back at once
  --splits        only clusters that split and regroup, with any number of faults
  --world NAME    another kind of cluster, or what administrators do meanwhile; may be repeated, or be 'all': ${Object.keys(WORLDS).join(', ')}
  --first         end with the first history that fails
  --all           also print the histories that are only counted
  --shorten N     replays that may be spent on shortening a finding (default 300)
  --branches      list the lines of src/engine with a branch that was never taken; this is slower`;

/** The layouts that worlds begin with: those of `udrbd init` and LINSTOR with up to three disks. */
const OF_WORLDS = /^(three-disks|tiebreaker|two-disks)(-client)?(-io-error|-linstor)?$/;

function readCommand() {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const numbers = {
    seconds: text,
    histories: text,
    seed: text,
    faults: text,
    operations: text,
    shorten: text,
  };
  const { values } = parseArgs({
    options: {
      ...numbers,
      layout: { ...text, multiple: true },
      world: { ...text, multiple: true },
      all: flag,
      first: flag,
      'short-faults': flag,
      splits: flag,
      branches: flag,
    },
  });
  const names = values.layout?.map((name) => choiceOf(name, [...layouts.keys()]));
  const worlds = values.world?.flatMap((name) =>
    name === 'all' ? Object.keys(WORLDS) : choiceOf(name, Object.keys(WORLDS)),
  );
  const isDefault = (name: string): boolean => worlds === undefined || OF_WORLDS.test(name);
  const histories = numberOf(values.histories, 1) ?? Infinity;
  const limits = {
    faults: numberOf(values.faults, 0) ?? HEALS_WITHIN.faults,
    operations: numberOf(values.operations, 0) ?? HEALS_WITHIN.operations,
  };
  return {
    ...values,
    hasShortFaults: values['short-faults'] === true,
    layouts: new Map([...layouts].filter(([name]) => names?.includes(name) ?? isDefault(name))),
    worlds,
    histories,
    seconds: numberOf(values.seconds, 1) ?? (histories === Infinity ? 60 : Infinity),
    seed: numberOf(values.seed, 0) ?? randomInt(2 ** 40),
    limits: (values.faults ?? values.operations) === undefined ? DEFAULT_LIMITS : [limits],
    shorten: numberOf(values.shorten, 0) ?? 300,
  };
}
type Command = ReturnType<typeof readCommand>;

function processorSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

function printFound(found: Found, command: Command): void {
  // Shortening can take many minutes.
  if (!found.isCounted)
    process.stderr.write(`shortening ${found.kind} on ${found.layout}: ${found.lines.join('; ')}\n`);
  const { kind, text, layout, lines } = shortened(found, allLayouts.get(found.layout) ?? [], command.shorten);
  print(`${found.isCounted ? 'counted' : 'FAILED'} ${kind}: ${text}`);
  print(`  npm run explore -- --layout ${layout} --play '${lines.join('; ')}'`);
}

async function main(command: Command): Promise<boolean> {
  const { seed, limits } = command;
  const most = [...new Set(limits)].map(
    ({ faults, operations }) => `${faults} faults and ${operations} operations`,
  );
  const untaken = command.branches ? await watchBranches(__filename) : undefined;
  const what = command.splits === true ? 'splits' : `up to ${most.join(', or ')}`;
  print(`seed ${seed}, ${what}, ${command.layouts.size} layouts`);
  const kinds = new Histogram();
  let [played, failed] = [0, 0];
  const isOver = (): boolean =>
    played >= command.histories ||
    processorSeconds() >= command.seconds ||
    (command.first === true && failed > 0);
  for (; !isOver(); played++) {
    const found = searchOne(command, played);
    if (found === undefined) continue;
    kinds.count(found.kind);
    if (!found.isCounted) failed++;
    if (command.all || !found.isCounted) printFound(found, command);
  }
  for (const line of [...((await untaken?.()) ?? []), ...kinds.lines()]) print(line);
  print(`seed ${seed}: ${played} histories in ${Math.round(processorSeconds())} s of processor time`);
  print(`${played - failed} passed, ${failed} failed`);
  return failed === 0;
}

void runCommand(usage, readCommand, main);
