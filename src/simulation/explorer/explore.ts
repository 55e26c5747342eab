/** Plays every short sequence of faults, operations and repairs on a managed cluster, shortest first, and checks the promises. */
import { type Layout, symmetryClasses } from '../cluster/layout';
import { Violation } from '../cluster/violation';
import { firstMiss } from '../history/misses';
import { type Step } from '../history/parse-history';
import {
  isFault,
  isRepair,
  possibleFaults,
  possibleOperations,
  possibleRepairs,
  stepOf,
} from '../managed/choices';
import { type Finding, isPassing, worstOf } from '../managed/finding';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type Moment } from '../managed/pass-time';
import { playStep, withCluster } from '../managed/play-managed';
import { RandomStream } from '../world/random-stream';
import { enumerate, type Run, type Steps } from './enumerate';
import { InvolvedFaults } from './involved-faults';
import { stateKey } from './state-key';

/**
 * Where a step is placed besides in a settled cluster and together with the step before it.
 * `involved`: at each packet, the repairs, and the faults that hit its sender, its receiver or its link; not after a step
 * that was placed so itself. `all`: every step at each packet, after any step; and states that differ only in the engine's
 * flags count as different.
 */
export const PLACEMENTS = ['none', 'involved', 'all'] as const;

export interface Failure extends Finding {
  readonly steps: Steps;
}

interface ExploreOptions {
  readonly faults: number;
  /** A repair counts as one if it comes before the cluster has settled. */
  readonly operations?: number | undefined;
  /** Operations that are not tried. */
  readonly without?: readonly string[] | undefined;
  /** Faults and operations together. */
  readonly steps?: number | undefined;
  readonly placement: (typeof PLACEMENTS)[number];
  /** Every history begins with these steps, which are not counted. The last one has to settle. */
  readonly after?: Steps;
  /** At most so many are played. */
  readonly histories?: number | undefined;
  /** Shuffles histories of one length, so that a part of them is a fair sample. */
  readonly seed?: number | undefined;
  /** `found`: histories that are known by now, the played ones included. */
  readonly onPlayed?: (runs: number, found: number) => void;
  readonly onFailure?: (failure: Failure) => void;
}

/** What the runs of one exploration share. */
interface Exploration extends ExploreOptions {
  readonly classes: readonly number[];
  /** A step between two states, up to symmetry: what can interrupt it is tried once. */
  readonly transitions: Set<string>;
  readonly fail: (finding: Finding, steps: Steps) => void;
}

/** A disk fails in two ways: it takes the writes all the same, or it takes none and loses its cache. */
export const withPulledDisks = (faults: Steps): Step[] =>
  faults.flatMap((step) => (step.verb === 'fail' ? [step, { ...step, verb: 'pull' }] : step));

const UNFLUSHED: Step = { ...stepOf('write'), pause: 0 };
/** Those that can cost a disk a write that it has acknowledged. */
const losesWrites = ({ verb }: Step): boolean => ['power-off', 'pull', 'isolate', 'crash'].includes(verb);

const operationsIn = (steps: Steps): Steps =>
  steps.filter((step, at) =>
    isRepair(step)
      ? (steps[at - 1]?.pause ?? 'settle') !== 'settle'
      : !isFault(step) && step.verb !== 'write',
  );
const lengthOf = (steps: Steps): number => steps.filter(isFault).length + operationsIn(steps).length;

class ExploredRun implements Run {
  /** Without `after`. */
  readonly steps: Step[] = [];
  /** The state in which the last settled step ended. */
  private origin = '';

  constructor(
    private readonly cluster: ManagedCluster,
    private readonly exploration: Exploration,
  ) {}

  private get key(): string {
    const { classes, placement } = this.exploration;
    // What an operation leaves behind in the engine shows in no status.
    const operations = operationsIn(this.steps).map((step) => (isRepair(step) ? 'early' : step.verb));
    return [stateKey(this.cluster, classes, placement === 'all'), ...operations].join();
  }

  private get allows(): { readonly fault: boolean; readonly operation: boolean } {
    const { faults, operations = 0, steps = Infinity } = this.exploration;
    const isShort = lengthOf(this.steps) < steps;
    return {
      fault: isShort && this.steps.filter(isFault).length < faults,
      operation: isShort && operationsIn(this.steps).length < operations,
    };
  }

  private get nextSteps(): Step[] {
    const { cluster, allows } = this;
    const operations = allows.operation ? possibleOperations(cluster) : [];
    return [
      ...(allows.fault ? withPulledDisks(possibleFaults(cluster)) : []),
      ...operations.filter(({ verb }) => this.exploration.without?.includes(verb) !== true),
    ];
  }

  replay(step: Step): void {
    this.steps.push(step);
    playStep(this.cluster, step);
  }

  play(step: Step): Steps[] {
    const { cluster, exploration } = this;
    const { placement, transitions } = exploration;
    const before = [...this.steps];
    const follows = before.at(-1)?.pause ?? 'settle';
    // What was found on the way here, the run that played those steps as its own has reported.
    if (this.origin === '') cluster.findings.length = 0;
    const origin = this.origin || this.key;
    this.steps.push(step);
    const { fault, operation } = this.allows;
    const isPlaced = placement !== 'all' && follows !== 'settle';
    const histories: Steps[] = [];
    const involved = new InvolvedFaults(cluster);
    const repairs = (): Step[] => (operation ? possibleRepairs(cluster) : []);
    const interrupt = (pause: Step['pause'], choices: Steps): void =>
      void histories.push(...choices.map((next) => [...before, { ...step, pause }, next]));
    const atPacket = (moment: Moment): void => {
      const pause = { packet: moment.packet };
      if (placement === 'all') interrupt(pause, [...this.nextSteps, ...repairs()]);
      else if (involved.isNew(moment))
        interrupt(pause, [...(fault ? withPulledDisks(involved.at(moment)) : []), ...repairs()]);
    };

    const isInterrupted = fault || operation;
    playStep(cluster, step, {
      atOnce: () => isInterrupted && interrupt(0, [...(isPlaced ? [] : this.nextSteps), ...repairs()]),
      atPacket: isInterrupted && !isPlaced && placement !== 'none' ? atPacket : undefined,
    });
    this.origin = this.key;
    const transition = [origin, JSON.stringify(follows), step.verb, this.origin].join();
    if (histories.length === 0 || transitions.has(transition)) return [];
    transitions.add(transition);
    return histories;
  }

  state(): string | undefined {
    const { findings } = this.cluster;
    if (!findings.every(isPassing)) return undefined;
    for (const finding of findings.splice(0)) this.exploration.fail(finding, this.steps);
    return (this.origin ||= this.key);
  }

  choices(): ReturnType<Run['choices']> {
    const { cluster, steps, nextSteps } = this;
    const unflushed = cluster.nodes.some(({ application }) => application.isServing)
      ? nextSteps.filter(losesWrites)
      : [];
    return {
      repairs: possibleRepairs(cluster),
      others: [
        ...nextSteps.map((step) => [...steps, step]),
        ...unflushed.map((step) => [...steps, UNFLUSHED, step]),
      ],
    };
  }
}

/** The failures come shortest first. Only those that leave the cluster sound are explored beyond. */
export function explore(
  layout: Layout,
  options: ExploreOptions,
): ReturnType<typeof enumerate> & { failures: Failure[] } {
  const { after = [], histories: limit, onPlayed } = options;
  const failures: Failure[] = [];
  const fail = (finding: Finding, steps: Steps): void => {
    const failure = { ...finding, steps: [...after, ...steps] };
    failures.push(failure);
    options.onFailure?.(failure);
  };
  const exploration = { ...options, classes: symmetryClasses(layout), transitions: new Set<string>(), fail };
  const withRun = (play: (run: Run) => void): void => {
    let run: ExploredRun | undefined;
    const { findings } = withCluster(layout, (cluster) => {
      for (const step of after) playStep(cluster, step);
      const miss = firstMiss(cluster);
      if (miss !== undefined) throw new Violation(miss);
      play((run = new ExploredRun(cluster, exploration)));
    });
    const worst = worstOf(findings);
    if (worst !== undefined) fail(worst, run?.steps ?? []);
  };
  const random = options.seed === undefined ? undefined : RandomStream.fromSeed(options.seed);
  const pick = random?.below.bind(random);
  const counts = enumerate({ firsts: [[]], withRun, rank: lengthOf, pick, limit, onPlayed });
  const cost = ({ steps }: Failure): number =>
    steps.length + steps.filter(({ pause }) => pause !== 'settle').length / 100;
  return { ...counts, failures: failures.sort((one, two) => cost(one) - cost(two)) };
}
