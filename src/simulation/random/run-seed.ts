import { bringUp } from '../careful/bring-up';
import { checkConverged } from '../checker/check-converged';
import { CheckedCluster } from '../checker/checked-cluster';
import { converge } from '../careful/converge';
import { readSteadily } from '../careful/steady-reads';
import { engineSpeaking } from '../cluster/drbd-engine';
import { type Cluster } from '../cluster/cluster';
import { failureOf } from '../cluster/violation';
import { watchBlock } from '../cluster/watch-block';
import { RandomStream } from '../world/random-stream';
import { World } from '../world/world';
import { FencedCluster } from './fenced-cluster';
import { randomSettings, type Workload } from './random-settings';
import { randomSteps } from './workload';

export interface RunOptions {
  readonly seed: number;
  readonly hosts: number;
  readonly steps: number;
  readonly workload: Workload;
  /** The highest that the hosts offer. */
  readonly protocol?: number | undefined;
  /** Only these steps are done. */
  readonly only?: ReadonlySet<number> | undefined;
  readonly traceSink?: ((line: string) => void) | undefined;
  /** A block of 4 KiB that the trace follows. */
  readonly watch?: number | undefined;
}

/** Plain data, which can come from a thread. */
export interface RunResult {
  /** How often what was done or seen. */
  readonly counts: ReadonlyMap<string, number>;
  readonly traceHash: string;
  /** Milliseconds in the simulated world, and on this machine. */
  readonly simulated: number;
  readonly took: number;
  readonly events: number;
  /** Undefined: passed. */
  readonly failure: string | undefined;
}

/** One random run: the initial sync, random steps, then all is repaired and the disks are checked. */
export function runSeed(options: RunOptions, makeEngine = engineSpeaking(options.protocol)): RunResult {
  const { seed, workload, watch } = options;
  const began = performance.now();
  const world = new World(seed, options.traceSink);
  const random = RandomStream.fromSeed(seed).split('workload');
  const settings = randomSettings(random.split('settings'), options.hosts, workload);
  const isDone = (step: number): boolean => options.only?.has(step) !== false;
  const resultOf = ({ histogram: { counts } }: Cluster, play: () => void): RunResult => {
    let failure: string | undefined;
    try {
      play();
    } catch (error) {
      failure = failureOf(error);
      world.trace.line(() => `FAILED: ${failure ?? ''}`);
    }
    const took = performance.now() - began;
    return {
      counts,
      traceHash: world.trace.hash,
      simulated: world.now(),
      took,
      events: world.eventCount,
      failure,
    };
  };
  if (workload === 'fenced') {
    const cluster = new FencedCluster(world, settings, makeEngine, random);
    return resultOf(cluster, () => {
      cluster.bringUp();
      for (let step = 0; step < options.steps; step++) if (isDone(step)) cluster.step(step);
      cluster.checkConverged();
    });
  }
  const cluster = new CheckedCluster(world, settings, makeEngine);
  return resultOf(cluster, () => {
    if (watch !== undefined) watchBlock(cluster, watch);
    bringUp(cluster);
    const doStep = randomSteps(cluster, random, workload);
    const read = readSteadily(cluster, random.split('steady reads'));
    for (let step = 0; step < options.steps; step++) {
      read();
      if (isDone(step)) doStep(step);
    }
    converge(cluster);
    checkConverged(cluster);
  });
}
