/**
 * Plays every sequence of faults and returns on a managed cluster, fewest faults first.
 *
 * The engine cannot be copied, so each history is replayed from the start. A run plays its history, and goes on with the
 * first possible return for as long as it meets new states; every other choice on its way becomes a history of its own.
 */
import { type Step } from '../history/parse-history';
import { type Finding, isPassing, worstOf } from '../managed/finding';
import { type Layout, symmetryClasses } from '../cluster/layout';
import { type ManagedCluster } from '../managed/managed-cluster';
import { possibleFaults, possibleReturns, stepOf } from '../managed/open-faults';
import { playStep, withCluster } from '../managed/play-managed';
import { InvolvedFaults } from './involved-faults';
import { stateKey } from './state-key';

/**
 * Where a fault is placed besides in a settled cluster and together with the step before it.
 * `involved`: at each packet, the faults that hit its sender, its receiver or its link; not after a fault that was placed
 * so itself. `all`: every fault at each packet, after any step; and states that differ only in the engine's flags
 * count as different.
 */
export type Placement = 'none' | 'involved' | 'all';

export interface Failure extends Finding {
  readonly steps: readonly Step[];
}
interface Exploration {
  readonly runs: number;
  readonly states: number;
  /** Histories that were found and not played, because of `histories`. Playing them would find more. */
  readonly left: number;
  /** Shortest first. Only a stale read and a full sync are explored beyond. */
  readonly failures: readonly Failure[];
}
interface ExploreOptions {
  readonly faults: number;
  readonly placement: Placement;
  /** Every history begins with these steps, whose faults are not counted. The last one has to settle. */
  readonly after?: readonly Step[];
  /** At most so many are played. */
  readonly histories?: number;
  /** `found`: histories that are known by now, the played ones included. */
  readonly onPlayed?: (runs: number, found: number) => void;
  readonly onFailure?: (failure: Failure) => void;
}

/** A history that is still to be played: `before` is shared with its siblings. */
interface Branch {
  readonly before: readonly Step[];
  readonly step: Step;
  /** The state in which the last settled step ended. */
  readonly origin: string;
}

/** A disk fails in two ways: it takes the writes all the same, or it takes none and loses its cache. */
const withPulledDisks = (faults: readonly Step[]): Step[] =>
  faults.flatMap((step) => (step.verb === 'fail' ? [step, { ...step, verb: 'pull' }] : step));

const UNFLUSHED: Step = { ...stepOf('write'), pause: 0 };
/** Those that can cost a disk a write that it has acknowledged. */
const losesWrites = ({ verb }: Step): boolean => ['power-off', 'pull', 'isolate'].includes(verb);

class Explorer {
  private readonly classes: readonly number[];
  /** By the number of faults in them. */
  private readonly branches: Branch[][];
  private readonly states = new Set<string>();
  /** A step between two states, up to symmetry: the faults at its packets are tried once. */
  private readonly transitions = new Set<string>();
  private readonly failures: Failure[] = [];

  constructor(
    private readonly layout: Layout,
    private readonly options: ExploreOptions,
  ) {
    this.classes = symmetryClasses(layout);
    this.branches = Array.from({ length: options.faults + 1 }, () => []);
  }

  explore(): Exploration {
    const { after: before = [] } = this.options;
    const start = withCluster(this.layout, (cluster) => {
      for (const step of before) playStep(cluster, step);
      const origin = this.keyOf(cluster);
      const step = this.visit(cluster, before, origin, 0);
      if (step !== undefined) this.branches[0]?.push({ before, step, origin });
    });
    for (const finding of start.findings) this.fail(finding, before);
    let runs = 0;
    for (const [faults, branches] of this.branches.entries())
      for (const branch of branches) {
        if (runs === this.options.histories) break;
        this.run(branch, faults);
        runs++;
        this.options.onPlayed?.(runs, this.found);
      }
    const cost = ({ steps }: Failure): number =>
      steps.length + steps.filter(({ pause }) => pause !== 'settle').length / 100;
    return {
      runs,
      states: this.states.size,
      left: this.found - runs,
      failures: this.failures.sort((one, two) => cost(one) - cost(two)),
    };
  }

  private get found(): number {
    return this.branches.reduce((sum, { length }) => sum + length, 0);
  }

  private keyOf(cluster: ManagedCluster): string {
    return stateKey(cluster, this.classes, this.options.placement === 'all');
  }

  private run(branch: Branch, faults: number): void {
    const steps = [...branch.before];
    const { findings } = withCluster(this.layout, (cluster) => {
      for (const step of steps) playStep(cluster, step);
      // The run that had these steps as its own has reported them.
      cluster.findings.length = 0;
      let { origin } = branch;
      for (let step: Step | undefined = branch.step; step !== undefined;) {
        steps.push(step);
        origin = this.advance(cluster, steps, origin, faults);
        if (!cluster.findings.every(isPassing)) return;
        for (const finding of cluster.findings.splice(0)) this.fail(finding, steps);
        step = this.visit(cluster, [...steps], origin, faults);
      }
    });
    const worst = worstOf(findings);
    if (worst !== undefined) this.fail(worst, steps);
  }

  private fail(finding: Finding, steps: readonly Step[]): void {
    const failure = { ...finding, steps: [...steps] };
    this.failures.push(failure);
    this.options.onFailure?.(failure);
  }

  /** Plays the last of the steps, and notes the faults that can interrupt it. Returns the state in which it ends. */
  private advance(cluster: ManagedCluster, steps: readonly Step[], origin: string, faults: number): string {
    const { placement } = this.options;
    const [before, step = stepOf('wait')] = [steps.slice(0, -1), steps.at(-1)];
    const follows = before.at(-1)?.pause ?? 'settle';
    const next = placement === 'all' || follows === 'settle' ? this.branches[faults + 1] : undefined;
    const interruptions: Branch[] = [];
    const involved = new InvolvedFaults(cluster);
    const interrupt = (pause: Step['pause'], choices: readonly Step[]): void => {
      const interrupted = [...before, { ...step, pause }];
      for (const fault of withPulledDisks(choices))
        interruptions.push({ before: interrupted, step: fault, origin });
    };
    playStep(
      cluster,
      step,
      next && {
        atOnce: () => interrupt(0, possibleFaults(cluster)),
        atPacket: (moment) => {
          if (placement === 'all') interrupt({ packet: moment.packet }, possibleFaults(cluster));
          else if (placement === 'involved') interrupt({ packet: moment.packet }, involved.at(moment));
        },
      },
    );
    const state = this.keyOf(cluster);
    const transition = [origin, JSON.stringify(follows), step.verb, state].join();
    if (!this.transitions.has(transition)) for (const branch of interruptions) next?.push(branch);
    if (next !== undefined) this.transitions.add(transition);
    return state;
  }

  /** Notes what can happen in a new state. Returns the one step that is left for the present run. */
  private visit(
    cluster: ManagedCluster,
    before: readonly Step[],
    origin: string,
    faults: number,
  ): Step | undefined {
    if (this.states.has(origin)) return undefined;
    this.states.add(origin);
    const [first, ...others] = possibleReturns(cluster);
    for (const step of others) this.branches[faults]?.push({ before, step, origin });
    const next = this.branches[faults + 1];
    const choices = withPulledDisks(possibleFaults(cluster));
    for (const step of choices) next?.push({ before, step, origin });
    if (cluster.nodes.some(({ application }) => application.isServing))
      for (const step of choices.filter(losesWrites))
        next?.push({ before: [...before, UNFLUSHED], step, origin });
    return first;
  }
}

export const explore = (layout: Layout, options: ExploreOptions): Exploration =>
  new Explorer(layout, options).explore();
