/** What the threads of a rehearsal can be asked for. Arguments and results are plain data. */
import { type Step } from '../../simulation/history/parse-history';
import { type Layout } from '../../simulation/cluster/layout';
import { stepOf } from '../../simulation/managed/choices';
import { playStep, withCluster } from '../../simulation/managed/play-managed';
import { type ThreadPool } from '../../simulation/thread-pool';
import { type Outcome, type Stage } from '../outcome';
import { groupsOf, nextFaults, withoutSymmetric } from './choices';
import { casesFrom } from './cases';
import { serversOf } from './recorder';
import { type RehearsedRun, rehearseRun } from './rehearsed-run';

export interface Replay {
  readonly outcome: Outcome;
  readonly stages: readonly Stage[];
}

/** The faults with which a history can begin, or why the application cannot start on the first Primary. */
function firstFaults(layout: Layout, budget: number): Step[] | string {
  let faults: Step[] | undefined;
  const { lastRefusal } = withCluster(layout, (cluster) => (faults = nextFaults(cluster, [], budget)));
  return faults ?? (lastRefusal || 'it gets no access to UpToDate data');
}

function replay(layout: Layout, steps: readonly Step[]): Replay | undefined {
  const play = (run: RehearsedRun): void => {
    for (const step of steps) run.play(step);
    run.finish();
  };
  const played = rehearseRun(layout, play, true);
  return played && { outcome: played.outcome, stages: played.stages };
}

/** The most nodes that may lose their power at once, whichever they are, with service going on. */
function tolerates(layout: Layout): number {
  const survives = ({ words }: Step): boolean => {
    const cluster = withCluster(layout, (started) => {
      for (const word of words) playStep(started, { verb: 'power-off', words: [word], pause: 0 });
      playStep(started, stepOf('wait'));
    });
    return serversOf(cluster).length > 0;
  };
  const healthy = withCluster(layout, () => undefined);
  let lost = 1;
  for (; lost < layout.nodes.length; lost++) {
    const groups = groupsOf(healthy.nodes, lost).map((group) => stepOf('power-off', ...group));
    if (!withoutSymmetric(healthy, [], groups).every(survives)) break;
  }
  return lost - 1;
}

export const jobs = { firstFaults, casesFrom, replay, tolerates };
export type Pool = ThreadPool<typeof jobs>;
