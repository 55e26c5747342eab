/**
 * Plays a written history. Nothing in its world is random: what happens follows from the steps alone, and stays the same when
 * the engine sends one packet more.
 */
import { bringUp } from '../careful/bring-up';
import { checkConverged } from '../checker/check-converged';
import { CheckedCluster } from '../checker/checked-cluster';
import { checkedSteps } from '../careful/checked-steps';
import { converge } from '../careful/converge';
import { drbdEngine } from '../cluster/drbd-engine';
import { failureOf } from '../cluster/violation';
import { worstOf } from '../managed/finding';
import { playManaged } from '../managed/play-managed';
import { EvenStream } from '../world/random-stream';
import { World } from '../world/world';
import { BadStep, withLetters } from './arguments';
import { awaitCondition } from './conditions';
import { firstMiss, noteEndlessPause } from './misses';
import { type History, type Step } from './parse-history';
import { perform } from './steps';

/** Milliseconds in which hosts connect, sync and calm down. */
const USUAL_PAUSE = 4000;

/** What went wrong, or else the first step that was not reached; undefined: nothing. */
export function playHistory(
  { settings, managed, steps }: History,
  traceSink?: (line: string) => void,
): string | undefined {
  const sink = traceSink && ((line: string): void => traceSink(withLetters(line)));
  try {
    if (managed !== undefined) {
      const cluster = playManaged(managed, steps, sink);
      return worstOf(cluster.findings)?.text ?? firstMiss(cluster);
    }
    const cluster = new CheckedCluster(new World(1, sink, new EvenStream()), settings, drbdEngine);
    playChecked(cluster, steps);
    return firstMiss(cluster);
  } catch (error) {
    if (error instanceof BadStep) throw error;
    return withLetters(failureOf(error));
  }
}

function playChecked(cluster: CheckedCluster, steps: readonly Step[]): void {
  bringUp(cluster);
  cluster.world.run(100);
  for (const step of steps) {
    const { pause } = step;
    perform(cluster, checkedSteps, step);
    if (pause === 'settle') cluster.letPass(USUAL_PAUSE);
    else if (typeof pause === 'number') {
      if (pause > 0) cluster.letPass(pause);
    } else if (!('condition' in pause))
      throw new BadStep(step, "the setting 'manager' with a pause that counts");
    else if (!awaitCondition(cluster, step, pause.condition, USUAL_PAUSE)) noteEndlessPause(cluster, step);
  }
  cluster.world.trace.line(() => '--- all is repaired');
  for (const node of cluster.nodes) {
    node.machine.helperScript = () => undefined;
    for (const peer of node.peers) cluster.heal(node, peer);
  }
  converge(cluster);
  checkConverged(cluster);
}
