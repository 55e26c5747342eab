/** Plays steps on a managed cluster, and repairs what is left at the end. */
import { PACKETS } from '../../wire/packet-table';
import { failureOf, Violation } from '../cluster/violation';
import { type Counted, onlyLooks, type PacketPause, type Pause, type Step } from '../history/parse-history';
import { Arguments, BadStep } from '../history/arguments';
import { awaitCondition } from '../history/conditions';
import { noteEndlessPause } from '../history/misses';
import { perform } from '../history/steps';
import { compareDisks } from '../checker/compare-disks';
import { watchBlock } from '../cluster/watch-block';
import { type Layout } from '../cluster/layout';
import { ManagedCluster } from './managed-cluster';
import { managedSteps } from './managed-steps';
import { possibleRepairs } from './choices';
import { isHealthy } from '../checker/health';
import { demandCompletedWrites, stepsByHand } from './steps-by-hand';
import { letPass, type Moment, ROUNDS, runUntilQuiet } from './pass-time';
import { compareServingDisks, settle } from './settle';

/** Milliseconds in which hosts connect, sync and calm down, and no timeout runs out. */
const PAUSE_BY_HAND = 4000;
const STEPS_BY_HAND = { ...managedSteps, ...stepsByHand };

/** Told of the moments at which a step that waits for the cluster to settle could be interrupted. */
interface Interruptions {
  readonly atOnce: () => void;
  readonly atPacket: ((moment: Moment) => void) | undefined;
}

export function playStep(cluster: ManagedCluster, step: Step, interruptions?: Interruptions): void {
  const { pause } = step;
  const isByHand = cluster.layout.isByHand === true;
  if (perform(cluster, isByHand ? STEPS_BY_HAND : managedSteps, step)) cluster.availability.note(step);
  cluster.hasStalled ||= cluster.nodes.some(({ isStalled }) => isStalled);
  if (!onlyLooks(step.verb)) cluster.work();
  interruptions?.atOnce();
  if (pause === 'settle' && isByHand) letPass(cluster, PAUSE_BY_HAND);
  else if (pause === 'settle') settle(cluster, interruptions?.atPacket);
  else if (typeof pause === 'number') {
    if (pause > 0) letPass(cluster, pause);
  } else if (!awaitEvent(cluster, step, pause)) noteEndlessPause(cluster, step);
}

/** False if it does not come. */
function awaitEvent(cluster: ManagedCluster, step: Step, pause: Extract<Pause, object>): boolean {
  if ('packet' in pause) return awaitPacket(new Arguments(cluster, step), pause);
  if ('of' in pause) return awaitCount(cluster, pause.of, pause.count);
  const patience = cluster.layout.isByHand === true ? PAUSE_BY_HAND : ROUNDS * cluster.patience;
  return awaitCondition(cluster, step, pause.condition, patience);
}

function awaitPacket(args: Arguments<ManagedCluster>, { packet, only }: PacketPause): boolean {
  if (only === undefined) return runUntilQuiet(args.cluster, (moment) => moment.packet === packet);
  const [from, to] = [args.host(only.from), args.host(only.to)];
  const { number } = args.oneOf<{ readonly number: number }>(PACKETS, only.name);
  let left = packet;
  const isIt = (moment: Moment): boolean => moment.from === from && moment.to === to && --left === 0;
  return runUntilQuiet(args.cluster, isIt, new Set([number]));
}

function awaitCount(cluster: ManagedCluster, of: Counted, count: number): boolean {
  const { world, nodes, patience } = cluster;
  const counted = {
    completion: () => cluster.completedWrites,
    'partial-write': () => cluster.partialWrites,
    change: () => cluster.changes,
    'disk-operation': () => nodes.reduce((sum, { disk }) => sum + disk.medium.operations, 0),
  }[of];
  const [goal, end] = [counted() + count, world.now() + patience];
  while (counted() < goal && world.step(end));
  return counted() >= goal;
}

/** Brings a cluster up and hands it to `play`. What the engine throws becomes a finding. */
export function withCluster(
  layout: Layout,
  play: (cluster: ManagedCluster) => void,
  traceSink?: (line: string) => void,
): ManagedCluster {
  const cluster = new ManagedCluster(layout, traceSink);
  try {
    if (!cluster.bringUp()) throw new Violation(`the application does not start (${cluster.lastRefusal})`);
    play(cluster);
  } catch (error) {
    if (error instanceof BadStep) throw error;
    cluster.report('engine-error', failureOf(error));
  }
  return cluster;
}

/** Faults that are still in force end one after the other. */
export function repairAll(cluster: ManagedCluster, isSettled: boolean): void {
  if (!isSettled) settle(cluster);
  let applies = 3 * cluster.nodes.length;
  for (let left = 4 * cluster.nodes.length ** 2; left > 0; left--) {
    const [step] = possibleRepairs(cluster);
    if (step?.verb === 'apply' && applies-- <= 0) {
      compareServingDisks(cluster);
      return cluster.report(
        'needs-operator',
        `drbd.conf cannot be applied on ${step.words.join()}: ${cluster.lastRefusal}`,
      );
    }
    if (step !== undefined) playStep(cluster, step.verb === 'apply' ? { ...step, isOptional: true } : step);
  }
}

/** All faults end at once. */
function endByHand(cluster: ManagedCluster): void {
  const { nodes, world, ledger } = cluster;
  world.trace.line(() => '--- all is repaired');
  for (const node of nodes) {
    if (node.alive) node.machine.crashSoon(Infinity, 'power-lost');
    node.machine.helperScript = () => undefined;
    node.disk.mend();
    for (const peer of node.peers) cluster.heal(node, peer);
  }
  world.run(100);
  for (const step of possibleRepairs(cluster)) playStep(cluster, { ...step, pause: 0 });
  settle(cluster);
  // A `down` that was under way has stopped its host by now.
  for (const step of possibleRepairs(cluster)) playStep(cluster, { ...step, pause: 0 });
  if (!isHealthy(cluster)) settle(cluster);
  demandCompletedWrites(cluster);
  if (isHealthy(cluster)) compareDisks(cluster, ledger, (kind, text) => cluster.report(kind, text));
}

export function playManaged(
  layout: Layout,
  steps: readonly Step[],
  traceSink?: (line: string) => void,
  watched?: number,
): ManagedCluster {
  const play = (cluster: ManagedCluster): void => {
    if (watched !== undefined) watchBlock(cluster, watched);
    for (const step of steps) playStep(cluster, step);
    if (layout.isByHand === true) endByHand(cluster);
    else repairAll(cluster, steps.findLast(({ verb }) => verb !== 'reaches')?.pause === 'settle');
  };
  return withCluster(layout, play, traceSink);
}
