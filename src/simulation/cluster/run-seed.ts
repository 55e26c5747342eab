import { RandomStream } from '../world/random-stream';
import { World } from '../world/world';
import { Cluster } from './cluster';
import { type Mix, randomSettings } from './cluster-settings';
import { type EngineFactory } from './engine-door';
import { type Histogram } from './histogram';
import { readSteadily } from './steady-reads';
import { failureOf } from './violation';
import { blockWatcher } from './watch-block';
import { Workload } from './workload';
import { bringUp } from './bring-up';
import { comeToRest } from './come-to-rest';
import { judgeAtRest } from './judge-at-rest';
import { FencedCluster } from '../fenced/fenced-cluster';

export interface RunOptions {
  /** The highest that the hosts offer. */
  readonly protocol?: number | undefined;
  readonly seed: number;
  readonly hosts: number;
  readonly steps: number;
  readonly mix: Mix;
  /** Only these steps are done. */
  readonly only?: ReadonlySet<number>;
  readonly traceSink?: (line: string) => void;
  /** A block of 4 KiB that the trace follows. */
  readonly watch?: number;
}
export interface RunResult {
  readonly histogram: Histogram;
  readonly traceHash: string;
  /** Simulated milliseconds. */
  readonly simulated: number;
  readonly events: number;
  /** Undefined: passed. */
  readonly failure: string | undefined;
}

/** One history: bring up, initial sync, random deeds, rest, judgement. */
export function runSeed(options: RunOptions, makeEngine: EngineFactory): RunResult {
  const world = new World(options.seed, options.traceSink);
  const random = RandomStream.fromSeed(options.seed).split('workload');
  const settings = randomSettings(random.split('settings'), options.hosts, options.mix);
  const cluster =
    options.mix === 'fenced'
      ? new FencedCluster(world, settings, options.protocol, random)
      : new Cluster(world, settings, makeEngine);
  let failure: string | undefined;
  try {
    if (cluster instanceof Cluster) play(cluster, random, options);
    else playFenced(cluster, options);
  } catch (error) {
    failure = failureOf(error);
    world.trace.line(() => `FAILED: ${failure ?? ''}`);
  }
  return {
    histogram: cluster.histogram,
    traceHash: world.trace.hash,
    simulated: world.now(),
    events: world.eventCount,
    failure,
  };
}

function play(cluster: Cluster, random: RandomStream, { mix, steps, only, watch }: RunOptions): void {
  const { world } = cluster;
  if (watch !== undefined) {
    const [look, judge] = [blockWatcher(cluster, watch), world.observer];
    world.observer = () => {
      look();
      judge();
    };
  }
  bringUp(cluster);
  const workload = new Workload(cluster, random, mix);
  const read = readSteadily(cluster, random.split('steady reads'));
  for (let step = 0; step < steps; step++) {
    read();
    if (only?.has(step) !== false) workload.step(step);
  }
  comeToRest(cluster);
  judgeAtRest(cluster);
}

function playFenced(cluster: FencedCluster, { steps, only }: RunOptions): void {
  cluster.bringUp();
  for (let step = 0; step < steps; step++) if (only?.has(step) !== false) cluster.step(step);
  cluster.judgeAtRest();
}
