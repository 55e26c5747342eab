/** Rehearses a layout: all histories for each node that can be Primary, summed up in a verdict. */
import { type Step } from '../simulation/history/parse-history';
import { type Layout, symmetryClasses } from '../simulation/cluster/layout';
import { type Case, type Outcome, PROBLEMS, problemsOf, SERVICES, SYNC_AMOUNTS } from './outcome';
import { RehearsalError } from './rehearsal-error';
import { type Pool } from './play/jobs';

export interface Verdict {
  readonly tolerates: number;
  readonly splitBrain: boolean;
  readonly lostWrites: boolean;
}
/** The shortest of the histories with one outcome. */
export interface CaseGroup extends Case {
  readonly histories: number;
  /** Other single faults with this outcome. */
  readonly alike: readonly Case[];
  /** Milliseconds; the longest of them all. */
  readonly longestStall: number | undefined;
}
export interface Rehearsal {
  readonly verdict: Verdict;
  /** No single fault loses data, splits the cluster or ends service. */
  readonly survivesSingleFaults: boolean;
  /** From a single fault to the first flushed write on another node, at most; null if none leads to that. */
  readonly failOverSeconds: number | null;
  /** Problems first. */
  readonly groups: readonly CaseGroup[];
  /** Nodes on which the application cannot start, with DRBD's reason. */
  readonly neverPrimary: readonly (readonly [number, string])[];
}

/** One node of each class of interchangeable ones. */
export const distinctPrimaries = (layout: Layout): Layout[] =>
  [...new Set(symmetryClasses(layout))].map((firstPrimary) => ({ ...layout, firstPrimary }));

/** Outcomes are equal whichever nodes they happen to. */
function keyOf(outcome: Outcome): string {
  const distinct = (texts: readonly string[]): string[] => [...new Set(texts)].sort();
  const resolutions = outcome.decisions.filter(({ policy }) => /^(after-sb|quorum)/.test(policy));
  return JSON.stringify([
    problemsOf(outcome),
    outcome.serves,
    // Beside a problem it matters only whether the whole disk is synced, which is one of its own.
    problemsOf(outcome).length === 0 && outcome.synced,
    outcome.unresolved === undefined,
    distinct(
      outcome.operator.map(({ command }) => command).filter((command) => /discard|primary/.test(command)),
    ),
    distinct(resolutions.map(({ effect }) => effect)),
  ]);
}

const byRanks =
  <T>(ranks: (item: T) => readonly number[]) =>
  (one: T, two: T): number => {
    const others = ranks(two);
    return (
      ranks(one)
        .map((rank, index) => rank - (others[index] ?? 0))
        .find((difference) => difference !== 0) ?? 0
    );
  };

function grouped(cases: readonly Case[]): CaseGroup[] {
  const groups = new Map<string, CaseGroup>();
  const length = ({ faults, steps }: Case): number[] => [
    faults,
    steps.filter(({ pause }) => pause !== 'settle').length,
    steps.length,
  ];
  for (const one of [...cases].sort(byRanks(length))) {
    const key = keyOf(one.outcome);
    const group = groups.get(key) ?? { ...one, histories: 0, alike: [], longestStall: undefined };
    const { stall } = one.outcome;
    const longestStall = stall === undefined ? group.longestStall : Math.max(stall, group.longestStall ?? 0);
    const alike = group.histories > 0 && one.faults === 1 ? [...group.alike, one] : group.alike;
    groups.set(key, { ...group, alike, histories: group.histories + 1, longestStall });
  }
  return [...groups.values()].sort(
    byRanks(({ outcome, faults }) => {
      const [worst] = problemsOf(outcome);
      const rank = worst === undefined ? PROBLEMS.length : PROBLEMS.indexOf(worst);
      return [rank, faults, -SERVICES.indexOf(outcome.serves), -SYNC_AMOUNTS.indexOf(outcome.synced)];
    }),
  );
}

/** A node that is killed and one that loses power often lead to one state, which a thread then goes on from once. */
function batchesOf(faults: readonly Step[]): Step[][] {
  const keyOfStep = ({ verb, words }: Step): string =>
    [verb === 'kill' ? 'power-off' : verb, ...words].join();
  return [...new Set(faults.map(keyOfStep))].map((key) => faults.filter((step) => keyOfStep(step) === key));
}

const isFatal = ({ lostWrites, splitBrain, servers }: Outcome): boolean =>
  lostWrites || splitBrain || servers.length === 0;

function failOverSeconds(cases: readonly Case[]): number | null {
  const stalls = cases.flatMap(({ faults, outcome: { serves, stall } }) =>
    faults === 1 && serves === 'after primary' ? (stall ?? []) : [],
  );
  return stalls.length === 0 ? null : Math.round(Math.max(...stalls) / 100) / 10;
}

export async function rehearse(
  pool: Pool,
  whole: Layout,
  failures: number,
  onProgress: (share: number) => void,
): Promise<Rehearsal> {
  const starts = await Promise.all(
    distinctPrimaries(whole).map(async (layout) => ({
      layout,
      first: await pool.run('firstFaults', layout, failures),
    })),
  );
  const neverPrimary = starts.flatMap(({ layout, first }) =>
    typeof first === 'string' ? [[layout.firstPrimary, first] as const] : [],
  );
  const playable = starts.flatMap(({ layout, first }) =>
    typeof first === 'string' ? [] : { layout, first },
  );
  if (playable.length === 0)
    throw new RehearsalError(`No node can become Primary even without a fault: ${neverPrimary[0]?.[1]}`);
  const jobs = playable.flatMap(({ layout, first }) =>
    batchesOf(first).map((steps) => pool.run('casesFrom', layout, steps, failures)),
  );
  const tolerated = playable.map(({ layout }) => pool.run('tolerates', layout));
  let done = 0;
  const counted = <T>(job: Promise<T>): Promise<T> =>
    job.finally(() => onProgress(++done / (jobs.length + tolerated.length)));
  const [found, numbers] = await Promise.all([
    Promise.all(jobs.map(counted)),
    Promise.all(tolerated.map(counted)),
  ]);
  const cases = found.flat();
  return {
    verdict: {
      tolerates: Math.min(...numbers),
      splitBrain: cases.some(({ outcome }) => outcome.splitBrain),
      lostWrites: cases.some(({ outcome }) => outcome.lostWrites),
    },
    survivesSingleFaults: !cases.some(({ faults, outcome }) => faults === 1 && isFatal(outcome)),
    failOverSeconds: failOverSeconds(cases),
    groups: grouped(cases),
    neverPrimary,
  };
}
