/** Every history that begins with one of some faults: further faults in a settled cluster or during a resync, returns in every order. */
import { stateKey } from '../../simulation/explorer/state-key';
import { type Step } from '../../simulation/history/parse-history';
import { type Layout, symmetryClasses } from '../../simulation/cluster/layout';
import { possibleReturns } from '../../simulation/managed/open-faults';
import { faultCount, isFault } from '../lab-words';
import { type Case } from '../outcome';
import { nextFaults } from './choices';
import { rehearseRun, type RehearsedRun } from './rehearsed-run';

/** A cluster that makes faults of its own, by fencing, could go on for ever. */
const MOST_STEPS = 40;

class Enumeration {
  readonly cases: Case[] = [];
  private readonly waiting: (readonly Step[])[] = [];
  private readonly seen = new Set<string>();
  private readonly classes: readonly number[];

  constructor(
    private readonly layout: Layout,
    private readonly budget: number,
  ) {
    this.classes = symmetryClasses(layout);
  }

  run(firsts: readonly Step[]): void {
    this.waiting.push(...firsts.map((step) => [step]));
    for (const history of this.waiting) {
      let isCase = true;
      const played = rehearseRun(this.layout, (run) => (isCase = this.play(run, history)));
      if (played === undefined || !isCase) continue;
      const { steps, outcome } = played;
      this.cases.push({ firstPrimary: this.layout.firstPrimary, faults: faultCount(steps), steps, outcome });
    }
  }

  /** Goes on with the first return each time, and leaves the other choices to later runs. False: it is no case of its own. */
  private play(run: RehearsedRun, history: readonly Step[]): boolean {
    const { cluster, steps } = run;
    for (const step of history) run.play(step);
    const left = this.budget - faultCount(steps);
    const faults = (): Step[] => (left > 0 ? nextFaults(cluster, steps, left) : []);
    const branch = (choices: readonly Step[]): void =>
      void this.waiting.push(...choices.map((step) => [...steps, step]));
    if (steps.at(-1)?.pause !== 'settle') {
      // It has stopped in a resync, only to find out which faults are possible there.
      branch(faults());
      return false;
    }
    let expands = true;
    // When all faults are over, the cluster is as at the start, or waits for the operator.
    for (
      let returns = possibleReturns(cluster, false);
      returns[0] !== undefined && steps.length < MOST_STEPS;
      returns = possibleReturns(cluster, false)
    ) {
      expands &&= this.isNew(run, left);
      if (expands) branch([...returns.slice(1), ...faults()]);
      else if (faultCount(steps) > 1) return false;
      run.play(returns[0]);
      if (expands && left > 0) this.interruptResync(run);
    }
    run.finish();
    return true;
  }
  private isNew({ cluster, pastKey }: RehearsedRun, left: number): boolean {
    const key = [left, stateKey(cluster, this.classes), pastKey].join();
    return !this.seen.has(key) && this.seen.add(key).size > 0;
  }
  private interruptResync({ steps, stages, cluster }: RehearsedRun): void {
    const [step, target] = [steps.at(-1), cluster.nodes[stages.at(-1)?.syncTarget ?? -1]];
    if (step === undefined || isFault(step) || target === undefined) return;
    this.waiting.push([
      ...steps.slice(0, -1),
      { ...step, pause: { host: target.letter, text: 'Began resync as SyncTarget' } },
    ]);
  }
}

export function casesFrom(layout: Layout, firsts: readonly Step[], budget: number): Case[] {
  const enumeration = new Enumeration(layout, budget);
  enumeration.run(firsts);
  return enumeration.cases;
}
