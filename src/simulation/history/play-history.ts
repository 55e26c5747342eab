/**
 * A written history before the judge of random runs. Its world knows no chance: what happens follows from the steps alone, and stays the same
 * when the engine sends one packet more.
 */
import { bringUp } from '../cluster/bring-up';
import { Cluster } from '../cluster/cluster';
import { type ClusterNode } from '../cluster/cluster-node';
import { type ClusterSettings } from '../cluster/cluster-settings';
import { comeToRest } from '../cluster/come-to-rest';
import { drbdEngine } from '../cluster/drbd-engine';
import { judgeAtRest } from '../cluster/judge-at-rest';
import { failureOf, Violation } from '../cluster/violation';
import { worstOf } from '../managed/finding';
import { layoutOf } from '../managed/layout';
import { playManaged } from '../managed/play-managed';
import { EvenStream } from '../world/random-stream';
import { World } from '../world/world';
import { deeds, healLink } from './deeds';
import { facts } from './facts';
import { type History, type Step, USUAL_PAUSE } from './parse-history';
import { BadStep, withLetters, Words } from './words';

type TraceSink = (line: string) => void;

/** What went wrong; undefined: nothing. */
export function playHistory(
  { settings, manager, steps }: History,
  traceSink?: TraceSink,
): string | undefined {
  try {
    if (manager !== undefined) {
      const sink = traceSink && ((line: string): void => traceSink(withLetters(line)));
      return worstOf(playManaged(layoutOf(settings, manager), steps, sink).findings)?.text;
    }
    const cluster = beginHistory(settings, traceSink);
    for (const step of steps) playStep(cluster, step);
    endHistory(cluster);
    return undefined;
  } catch (error) {
    if (error instanceof BadStep) throw error;
    return withLetters(failureOf(error));
  }
}

export function beginHistory(settings: ClusterSettings, traceSink?: TraceSink): Cluster {
  const world = new World(1, traceSink && ((line) => traceSink(withLetters(line))), new EvenStream());
  const cluster = new Cluster(world, settings, drbdEngine);
  bringUp(cluster);
  world.run(100);
  return cluster;
}

/** False: its deed was left out. */
export function playStep(cluster: Cluster, step: Step): boolean {
  const { verb, pause } = step;
  const words = new Words(cluster, step);
  cluster.world.trace.line(() => `--- ${[verb, ...step.words].join(' ')}`);
  let isDone = true;
  if (verb === 'expect') expectFact(words, step);
  else if (verb !== 'wait') isDone = words.oneOf(deeds, verb)(words.host(), words) !== false;
  if (!isDone) cluster.world.trace.line(() => '--- left out: not possible now');
  if (pause === 'settle') cluster.letPass(USUAL_PAUSE);
  else if (typeof pause === 'number') {
    if (pause > 0) cluster.letPass(pause);
  } else if ('packet' in pause) throw new BadStep(step, "the setting 'manager' with 'until packet'");
  else awaitLine(cluster, words.host(pause.host), pause.text);
  return isDone;
}

function expectFact(words: Words, step: Step): void {
  const node = words.host();
  const found = words.oneOf(facts)(node, words);
  if (found !== words.word()) throw new Violation(`expected ${step.words.join(' ')}, found ${found}`);
}

function awaitLine({ world }: Cluster, { host }: ClusterNode, text: string): void {
  const end = world.now() + USUAL_PAUSE;
  let isLogged = false;
  host.log.listener = (line) => (isLogged ||= withLetters(line).includes(text));
  while (!isLogged && world.step(end));
  host.log.listener = undefined;
}

export function endHistory(cluster: Cluster): void {
  cluster.world.trace.line(() => '--- all is mended');
  for (const node of cluster.nodes) {
    node.host.helperScript = () => undefined;
    for (const peer of cluster.peersOf(node)) healLink(cluster, node, peer);
  }
  comeToRest(cluster);
  judgeAtRest(cluster);
}
