/**
 * Histories with steps at random moments. Enumerating every step at every packet takes too long beyond two steps, and the faults that
 * remain after the enumerator has passed are mostly at such moments.
 */
import { type Layout } from '../cluster/layout';
import { endsSettled, type Step } from '../history/parse-history';
import { possibleFaults, possibleOperations, possibleRepairs, stepOf } from '../managed/choices';
import { worstOf } from '../managed/finding';
import { type ManagedCluster } from '../managed/managed-cluster';
import { playStep, withCluster } from '../managed/play-managed';
import { RandomStream } from '../world/random-stream';
import { type Failure, withPulledDisks } from './explore';

interface WalkOptions {
  readonly walks: number;
  readonly seed: number;
  readonly faults: number;
  readonly operations: number;
  /** Every history begins with these steps, which are not counted. */
  readonly after: readonly Step[];
  readonly onFailure: (failure: Failure) => void;
}

/** Milliseconds: within a write, the start of a daemon, `ping-timeout` and `ping-int`, and just after each. */
const PAUSES = [1, 5, 100, 200, 300, 600, 3000, 11_000];

function pauseOf(random: RandomStream): Step['pause'] {
  const percent = random.below(100);
  if (percent < 35) return 'settle';
  if (percent < 50) return 0;
  return percent < 80 ? { packet: 1 + random.below(random.pick([4, 12, 40])) } : random.pick(PAUSES);
}

/** Each verb is as likely as any other, however many nodes it can hit. */
function byVerb(random: RandomStream, steps: readonly Step[]): Step {
  const verb = random.pick([...new Set(steps.map((step) => step.verb))]);
  return random.pick(steps.filter((step) => step.verb === verb));
}

/** Repairs come only in a settled cluster, so they never count as operations. */
function walk(cluster: ManagedCluster, random: RandomStream, options: WalkOptions, steps: Step[]): void {
  const play = (step: Step, pause: Step['pause']): void => {
    steps.push({ ...step, pause });
    playStep(cluster, { ...step, pause });
  };
  for (const step of options.after) play(step, step.pause);
  let { faults, operations } = options;
  while (faults + operations > 0) {
    const repairs = possibleRepairs(cluster);
    if (endsSettled(steps) && repairs.length > 0 && random.below(3) === 0) {
      play(random.pick(repairs), pauseOf(random));
      continue;
    }
    const isFault = random.below(faults + operations) < faults;
    const choices = isFault ? withPulledDisks(possibleFaults(cluster)) : possibleOperations(cluster);
    if (isFault) faults--;
    else operations--;
    if (choices.length > 0)
      play(byVerb(random, choices), faults + operations > 0 ? pauseOf(random) : 'settle');
  }
  if (!endsSettled(steps)) play(stepOf('wait'), 'settle');
  for (let left = 4 * cluster.nodes.length ** 2; left > 0 && possibleRepairs(cluster).length > 0; left--)
    play(random.pick(possibleRepairs(cluster)), 'settle');
}

export function walkAtRandom(layout: Layout, options: WalkOptions): Failure[] {
  const random = RandomStream.fromSeed(options.seed);
  const failures: Failure[] = [];
  for (let count = 0; count < options.walks; count++) {
    const steps: Step[] = [];
    const worst = worstOf(withCluster(layout, (cluster) => walk(cluster, random, options, steps)).findings);
    if (worst === undefined) continue;
    failures.push({ ...worst, steps });
    options.onFailure({ ...worst, steps });
  }
  return failures;
}
