/** `npm run simulate`: see docs/internals/simulation.md. */
import { parseArgs } from 'node:util';
import { isMainThread } from 'node:worker_threads';
import { Histogram } from './cluster/histogram';
import { choiceOf, numberOf, print, runCommand } from './command-line';
import { randomHosts, WORKLOADS } from './random/random-settings';
import { type RunOptions, runSeed } from './random/run-seed';
import { shrink } from './random/shrink';
import { serveJobs, ThreadPool } from './thread-pool';

const usage = `usage: simulate [--seed N | --from N --seeds K] [--hosts H] [--steps S] [--workload W] [--trace [--watch B] | --shrink]
  --seed N      one run
  --from N      the first of many runs (default 1)
  --seeds K     how many (default 100)
  --hosts H     hosts in the cluster (default 2 to 5, most often 2)
  --steps S     random steps in a run (default 300)
  --workload W  ${WORKLOADS.join(', ')} (default full); --mix is the same
  --protocol P  the highest that hosts offer: 86 to 101 for that of DRBD 8.4, with two hosts and no quorum
  --trace       everything that happens, with the packets that hosts receive
  --watch B     in the trace also what each disk has of block B, and where it is out of sync
  --first       end with the first run that fails
  --shrink      look for few steps that still fail
  --only LIST   only these steps, as --shrink printed them`;

/** Fewer runs are over before more threads are warm. */
const RUNS_FOR_THREADS = 20;
const jobs = { play: (options: RunOptions) => runSeed(options) };

function readCommand() {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const ranges = { seed: text, from: text, seeds: text, hosts: text, steps: text, only: text };
  const { values } = parseArgs({
    options: {
      ...ranges,
      workload: text,
      mix: text,
      protocol: text,
      watch: text,
      trace: flag,
      shrink: flag,
      first: flag,
    },
  });
  const from = numberOf(values.seed ?? values.from, 0) ?? 1;
  const length = values.seed === undefined ? (numberOf(values.seeds, 1) ?? 100) : 1;
  const runs = Array.from({ length }, (_, index): RunOptions => ({
    seed: from + index,
    hosts: numberOf(values.hosts, 2) ?? randomHosts(from + index),
    steps: numberOf(values.steps, 1) ?? 300,
    workload: choiceOf(values.workload ?? values.mix ?? 'full', WORKLOADS),
    protocol: numberOf(values.protocol, 86),
    only:
      values.only === undefined
        ? undefined
        : new Set(values.only.split(',').map((step) => numberOf(step, 0) ?? 0)),
    watch: numberOf(values.watch, 0),
    traceSink: values.trace ? print : undefined,
  }));
  return { ...values, runs };
}

function printFailure(run: RunOptions, failure: string, shrinks = false): void {
  const { seed, hosts, steps, workload } = run;
  const protocol = run.protocol === undefined ? '' : ` --protocol ${run.protocol}`;
  const replay = `npm run simulate -- --seed ${seed} --hosts ${hosts} --steps ${steps} --workload ${workload}${protocol}`;
  print(`seed ${seed} FAILED: ${failure}\n  replay: ${replay} --trace`);
  const shrunk = shrinks ? shrink(run) : undefined;
  if (shrunk === undefined) return;
  print(`  ${shrunk.steps.length} steps are enough (${shrunk.runs} runs): ${shrunk.failure}`);
  print(`  replay: ${replay} --only ${shrunk.steps.join(',')} --trace`);
}

async function simulate({
  runs,
  trace,
  first,
  shrink: shrinks,
}: ReturnType<typeof readCommand>): Promise<boolean> {
  const pool = new ThreadPool<typeof jobs>(__filename);
  const inThreads = pool.size > 1 && !trace && !first && runs.length >= RUNS_FOR_THREADS;
  const begun = inThreads ? runs.map((run) => pool.run('play', run)) : [];
  const total = new Histogram();
  const times: number[] = [];
  let failed = 0;
  for (const run of runs) {
    const { failure, took, counts, traceHash, events, simulated } =
      (await begun[times.length]) ?? runSeed(run);
    times.push(took);
    total.add(counts);
    total.count(`hosts: ${run.hosts}`);
    if (runs.length === 1)
      print(`trace ${traceHash}, ${events} events, ${(simulated / 1000).toFixed(1)} s simulated`);
    if (failure === undefined) continue;
    failed++;
    printFailure(run, failure, shrinks && !first);
    if (first) break;
  }
  await pool.close();
  const median = times.sort((one, two) => one - two)[times.length >> 1] ?? 0;
  print([...total.lines(), `median ${median.toFixed(1)} ms a run`].join('\n'));
  print(`${times.length - failed} passed, ${failed} failed`);
  return failed === 0;
}

if (isMainThread) void runCommand(usage, readCommand, simulate);
else serveJobs(jobs);
