import os from 'node:os';
import { parseArgs } from 'node:util';
import { isMainThread } from 'node:worker_threads';
import { writeOutput } from '../control/program/write-output';
import { type Mix, mixes, randomHosts } from './cluster/cluster-settings';
import { engineSpeaking } from './cluster/drbd-engine';
import { Histogram } from './cluster/histogram';
import { type RunOptions } from './cluster/run-seed';
import { shrink } from './cluster/shrink';
import { type Outcome, play, playForOthers, playInThreads } from './run-in-threads';

const usage = `usage: simulate [--seed N | --from N --seeds K] [--hosts H] [--steps S] [--mix M] [--trace [--watch B] | --shrink]
  --seed N    one run; its trace with --trace
  --from N    the first of many runs (default 1)
  --seeds K   how many (default 100)
  --hosts H   hosts in the cluster (default 2 to 5, most often 2)
  --steps S   random deeds a run (default 300)
  --mix M     full (default); basic: without rare commands and failing disks; wide: also options and invalidated
              peers; quorum: also quorum, hosts without disks, operators who rely on it;
              copies: quorum with a majority of the disks UpToDate; grow: wide, and disks grow;
              reopen: wide, and roles follow who has the device open; large: basic on disks of terabytes;
              fenced: several volumes, fencing, two Primaries, resync by checksum;
              slow: wide under protocol A with on-congestion, on narrow and long links
  --protocol P the highest that hosts offer: 86 to 101 for that of DRBD 8.4, with two hosts and no quorum
  --trace     everything that happens, with the packets that hosts receive
  --watch B   in the trace also: what each disk has of the block of 4 KiB number B, and who has marked it for whom
  --first     end with the first run that fails
  --shrink    look for few steps that still fail
  --only LIST only these steps, as --shrink printed them
  --runs LIST these instead of a range: SEED:HOSTS:MIX[:STEPS],SEED:HOSTS:MIX[:STEPS],...
  --help      this text
`;

const print = (text: string): void => writeOutput(1, Buffer.from(text));

interface Run {
  readonly seed: number;
  readonly hosts: number;
  readonly mix: Mix;
  readonly steps: number;
  readonly protocol?: number | undefined;
}
interface Command {
  readonly runs: readonly Run[];
  readonly only: ReadonlySet<number> | undefined;
  readonly trace: boolean;
  readonly watch: number | undefined;
  readonly shrinks: boolean;
  readonly onlyFirst: boolean;
}
function readNumber(text: string | undefined, otherwise: number, lowest: number): number {
  if (text === undefined) return otherwise;
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < lowest)
    throw new Error(`not a number of at least ${lowest}: ${text}`);
  return value;
}
function readMix(text: string): Mix {
  const mix = mixes.find((name) => name === text);
  if (mix === undefined) throw new Error(`no such mix: ${text}`);
  return mix;
}
function readRun(text: string, otherwise: number): Run {
  const [seed, hosts, mix, steps, ...rest] = text.split(':');
  if (mix === undefined || rest.length > 0) throw new Error(`not SEED:HOSTS:MIX[:STEPS]: ${text}`);
  return {
    seed: readNumber(seed, 0, 0),
    hosts: readNumber(hosts, 2, 2),
    mix: readMix(mix),
    steps: readNumber(steps, otherwise, 1),
  };
}
function readCommand(args: readonly string[]): Command {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: text,
      from: text,
      seeds: text,
      hosts: text,
      steps: text,
      mix: text,
      protocol: text,
      only: text,
      runs: text,
      watch: text,
      trace: { type: 'boolean' },
      shrink: { type: 'boolean' },
      first: { type: 'boolean' },
    },
  });
  const mix = readMix(values.mix ?? 'full');
  const from = readNumber(values.seed ?? values.from, 1, 0);
  const seeds = values.seed === undefined ? readNumber(values.seeds, 100, 1) : 1;
  const hosts = values.hosts === undefined ? undefined : readNumber(values.hosts, 2, 2);
  const steps = readNumber(values.steps, 300, 1);
  const range = (): Run[] =>
    Array.from({ length: seeds }, (_, i) => ({
      seed: from + i,
      hosts: hosts ?? randomHosts(from + i),
      mix,
      steps,
      protocol: values.protocol === undefined ? undefined : readNumber(values.protocol, 0, 86),
    }));
  const only = values.only?.split(',').map((step) => readNumber(step, 0, 0));
  return {
    runs: values.runs?.split(',').map((run) => readRun(run, steps)) ?? range(),
    only: only === undefined ? undefined : new Set(only),
    trace: values.trace === true,
    watch: values.watch === undefined ? undefined : readNumber(values.watch, 0, 0),
    shrinks: values.shrink === true,
    onlyFirst: values.first === true,
  };
}

function median(numbers: readonly number[]): number {
  const sorted = [...numbers].sort((one, two) => one - two);
  return sorted[sorted.length >> 1] ?? 0;
}

/** Fewer runs are over before more threads are warm. */
const RUNS_FOR_THREADS = 20;

function outcomesOf({ runs, only, trace, watch, onlyFirst }: Command): AsyncGenerator<Outcome> {
  const sink = trace ? (line: string): void => print(`${line}\n`) : undefined;
  const all = runs.map((run): RunOptions => ({
    ...run,
    ...(only === undefined ? {} : { only }),
    ...(sink === undefined ? {} : { traceSink: sink }),
    ...(watch === undefined ? {} : { watch }),
  }));
  const threads = os.availableParallelism();
  if (threads > 1 && !trace && !onlyFirst && runs.length >= RUNS_FOR_THREADS)
    return playInThreads(__filename, all, threads);
  return (async function* () {
    for (const options of all) yield play(options);
  })();
}

function tellOfFailure(run: Run, failure: string, shrinks: boolean): void {
  const { seed, hosts, steps, mix } = run;
  print(`seed ${seed} FAILED: ${failure}\n`);
  const protocol = run.protocol === undefined ? '' : ` --protocol ${run.protocol}`;
  const replay = `npm run simulate -- --seed ${seed} --hosts ${hosts} --steps ${steps} --mix ${mix}${protocol}`;
  print(`  replay: ${replay} --trace\n`);
  const shrunk = shrinks ? shrink(run, engineSpeaking(run.protocol)) : undefined;
  if (shrunk === undefined) return;
  print(`  ${shrunk.steps.length} steps are enough (${shrunk.runs} runs): ${shrunk.failure}\n`);
  print(`  replay: ${replay} --only ${shrunk.steps.join(',')} --trace\n`);
}

/** Runs the seeds; true if all passed. */
async function simulate(command: Command): Promise<boolean> {
  const total = new Histogram();
  const times: number[] = [];
  let failed = 0;
  const { runs, onlyFirst, shrinks } = command;
  for await (const { failure, took, counts, ...result } of outcomesOf(command)) {
    const run = runs[times.length];
    if (run === undefined) break;
    times.push(took);
    for (const [name, often] of counts) total.count(name, often);
    total.count(`hosts: ${run.hosts}`);
    if (runs.length === 1)
      print(
        `trace ${result.traceHash}, ${result.events} events, ${(result.simulated / 1000).toFixed(1)} s simulated\n`,
      );
    if (failure === undefined) continue;
    failed++;
    tellOfFailure(run, failure, shrinks && !onlyFirst);
    if (onlyFirst) break;
  }
  print(`${total.lines().join('\n')}\n`);
  print(`median ${median(times).toFixed(1)} ms a run\n`);
  print(`${times.length - failed} passed, ${failed} failed\n`);
  return failed === 0;
}

async function main(): Promise<void> {
  const args = process.argv.slice(2);
  if (args.includes('--help')) {
    print(usage);
    return;
  }
  let command: Command;
  try {
    command = readCommand(args);
  } catch (error) {
    print(`${error instanceof Error ? error.message : String(error)}\n${usage}`);
    process.exitCode = 20;
    return;
  }
  if (!(await simulate(command))) process.exitCode = 1;
}
if (isMainThread) void main();
else playForOthers();
