/**
 * Enumerates the histories of a managed cluster, for the explorer and for `udrbd rehearse`.
 *
 * The engine cannot be copied, so each history is replayed from the start. A run plays its history, and goes on with the
 * first possible repair for as long as it meets new states; every other choice on its way becomes a history of its own.
 */
import { type Step } from '../history/parse-history';

export type Steps = readonly Step[];

/** One history on a cluster of its own. */
export interface Run {
  /** A step that an earlier run has had as its own. */
  replay(step: Step): void;
  /** Returns the histories in which this step is interrupted. */
  play(step: Step): Steps[];
  /** Equal for runs that have the same future. Undefined: this one has none. */
  state(): string | undefined;
  /** The steps that end what is broken now, and the other histories that go on from here. */
  choices(): { readonly repairs: Steps; readonly others: Steps[] };
  /** `isKnown`: it has met the state of an earlier run. */
  end?(isKnown: boolean): void;
}

interface Plan {
  readonly firsts: readonly Steps[];
  /** Brings a cluster up, and hands its run to `play`. */
  readonly withRun: (play: (run: Run) => void) => void;
  /** Histories with a lower one are played first. It must not fall when steps are added. */
  readonly rank?: (history: Steps) => number;
  /** Picks the next among so many of one rank; else they are played as they were found. */
  readonly pick?: ((count: number) => number) | undefined;
  /** At most so many are played. */
  readonly limit?: number | undefined;
  readonly onPlayed?: ((played: number, found: number) => void) | undefined;
}

/** `left`: histories that were found and not played, because of `limit`. Playing them would find more. */
export function enumerate({ firsts, withRun, rank, pick, limit, onPlayed }: Plan): {
  runs: number;
  left: number;
  states: number;
} {
  const waiting: (Steps[] | undefined)[] = [];
  const states = new Set<string>();
  let [runs, found] = [0, 0];
  const add = (histories: readonly Steps[]): void => {
    for (const history of histories) (waiting[rank?.(history) ?? 0] ??= []).push(history);
    found += histories.length;
  };
  const follow = (run: Run, history: Steps): void => {
    const steps = history.slice(0, -1);
    for (const step of steps) run.replay(step);
    let step = history.at(-1);
    do {
      if (step !== undefined) {
        steps.push(step);
        add(run.play(step));
      }
      const state = run.state();
      if (state === undefined) break;
      if (states.has(state)) return run.end?.(true);
      states.add(state);
      const { repairs, others } = run.choices();
      add([...repairs.slice(1).map((repair) => [...steps, repair]), ...others]);
      [step] = repairs;
    } while (step !== undefined);
    run.end?.(false);
  };
  add(firsts);
  for (const histories of waiting)
    while (histories?.length && runs !== limit) {
      const [history = []] = histories.splice(pick?.(histories.length) ?? 0, 1);
      withRun((run) => follow(run, history));
      runs++;
      onPlayed?.(runs, found);
    }
  return { runs, left: found - runs, states: states.size };
}
