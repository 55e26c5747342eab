/** Every history that begins with one of some faults: further faults in a settled cluster or during a resync, repairs in every order. */
import { type Layout, symmetryClasses } from '../../simulation/cluster/layout';
import { enumerate, type Run, type Steps } from '../../simulation/explorer/enumerate';
import { stateKey } from '../../simulation/explorer/state-key';
import { type Step } from '../../simulation/history/parse-history';
import { possibleRepairs } from '../../simulation/managed/choices';
import { faultCount } from '../lab-words';
import { type Case } from '../outcome';
import { nextFaults } from './choices';
import { rehearseRun, type RehearsedRun } from './rehearsed-run';

/** A cluster that makes faults of its own, by fencing, could go on for ever. */
const MOST_STEPS = 40;

/** `drop`: it is no case of its own. */
function asRun(run: RehearsedRun, budget: number, classes: readonly number[], drop: () => void): Run {
  const { cluster, steps } = run;
  const left = (): number => budget - faultCount(steps);
  const faults = (): Steps[] =>
    left() > 0 ? nextFaults(cluster, steps, left()).map((step) => [...steps, step]) : [];
  const isSettled = (): boolean => steps.at(-1)?.pause === 'settle';
  let isRepairing = false;
  return {
    replay: (step) => run.play(step),
    play: (step) => {
      run.play(step);
      // It has stopped in a resync, only to find out which faults are possible there.
      if (!isSettled()) return faults();
      const target = cluster.nodes[run.stages.at(-1)?.syncTarget ?? -1];
      if (!isRepairing || left() <= 0 || target === undefined) return [];
      const pause = { condition: `${target.letter}: Began resync as SyncTarget` };
      return [[...steps.slice(0, -1), { ...step, pause }]];
    },
    // When all faults are over, the cluster is as at the start, or waits for the operator.
    state: () =>
      isSettled() && possibleRepairs(cluster).length > 0 && steps.length < MOST_STEPS
        ? [left(), stateKey(cluster, classes), run.pastKey].join()
        : undefined,
    choices: () => {
      isRepairing = true;
      return { repairs: possibleRepairs(cluster, false), others: faults() };
    },
    end: (isKnown) => (!isSettled() || (isKnown && faultCount(steps) > 1) ? drop() : run.finish()),
  };
}

export function casesFrom(layout: Layout, firsts: readonly Step[], budget: number): Case[] {
  const cases: Case[] = [];
  const classes = symmetryClasses(layout);
  const withRun = (play: (run: Run) => void): void => {
    let isCase = true;
    const played = rehearseRun(layout, (run) => play(asRun(run, budget, classes, () => (isCase = false))));
    if (played === undefined || !isCase) return;
    const { steps, outcome } = played;
    cases.push({ firstPrimary: layout.firstPrimary, faults: faultCount(steps), steps, outcome });
  };
  enumerate({ firsts: firsts.map((step) => [step]), withRun });
  return cases;
}
