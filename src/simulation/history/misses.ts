/** A history that does not happen as it is written tests something else than it says. */
import { type Cluster } from '../cluster/cluster';
import { printStep, type Step } from './parse-history';

/** `isMissed` is asked when the history has ended. */
export function noteMiss(cluster: Cluster, step: Step, why: string, isMissed = (): boolean => true): void {
  if (step.isOptional !== true)
    cluster.misses.push(() => (isMissed() ? `not reached: '${printStep(step)}': ${why}` : undefined));
}

export function noteEndlessPause(cluster: Cluster, step: Step): void {
  cluster.world.trace.line(() => '--- waited in vain');
  noteMiss(cluster, step, 'what it waits for does not come');
}

export const firstMiss = ({ misses }: Cluster): string | undefined =>
  misses.map((miss) => miss()).find((text) => text !== undefined);
