/** Plays steps on a managed cluster, and checks the promise whenever it has settled. */
import { DiskState } from '../../contract/states';
import { PACKETS } from '../../wire/packet-table';
import { failureOf, Violation } from '../cluster/violation';
import { type Counted, onlyLooks, type PacketPause, type Pause, type Step } from '../history/parse-history';
import { Arguments, BadStep } from '../history/arguments';
import { awaitCondition } from '../history/conditions';
import { noteEndlessPause } from '../history/misses';
import { perform } from '../history/steps';
import { type Delivery } from '../world/event-queue';
import { packetCommands } from '../world/packet-lines';
import { compareDisks } from '../checker/compare-disks';
import { stalledFailOver } from './fail-over';
import { complaints, hasThrottledResync } from './health';
import { watchBlock } from '../cluster/watch-block';
import { hangTimeout, type Layout } from '../cluster/layout';
import { ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { managedSteps } from './managed-steps';
import { possibleRepairs } from './choices';
import { checkSettled } from '../checker/check-settled';
import { uncoveredDifference } from '../checker/coverage';
import { isHealthy } from '../checker/health';
import { REMEDIES } from './administrator';
import { demandCompletedWrites, stepsByHand } from './steps-by-hand';

/** The packets of handshakes, UUID changes and two-phase commits, by command number. */
const DECISIVE = new Set<number>(
  Object.entries(PACKETS)
    .filter(([name]) => /UUID|TWOPC|BITMAP|^P_(STATE|PEER_DAGTAG)$/.test(name))
    .map(([, { number }]) => number),
);
/** A cluster that still changes after so many times its longest timeout will do so for ever. */
const ROUNDS = 6;
/** Between two nodes, over the longest timeout. Pings and a full sync stay far below it. */
const EVENTS_A_SECOND = 100;
/** On each node, for one request of the application. */
const EVENTS_A_REQUEST = 20;

/** Milliseconds in which hosts connect, sync and calm down, and no timeout runs out. */
const PAUSE_BY_HAND = 4000;
/** Milliseconds without a log line or a write to any disk. */
const QUIET = 200;
const STEPS_BY_HAND = { ...managedSteps, ...stepsByHand };

/** Such a packet is about to arrive. `packet` counts them from 1 since the last step. */
export interface Moment {
  readonly packet: number;
  readonly from: ManagedNode;
  readonly to: ManagedNode;
  /** Those that arrive together with it included. */
  readonly commands: readonly number[];
}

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

/** If nothing happens in the last of that time, all that the hosts remember of each other has to be true. */
function letPass(cluster: ManagedCluster, milliseconds: number): void {
  const { world, nodes, ledger } = cluster;
  if (milliseconds < QUIET || cluster.layout.isCareful !== true) return world.run(milliseconds);
  const changes = (): number =>
    nodes.reduce((sum, { machine, disk }) => sum + machine.log.count + disk.medium.version, 0);
  world.run(milliseconds - QUIET);
  const before = changes();
  world.run(QUIET);
  const uncovered = changes() === before ? uncoveredDifference(cluster, ledger) : undefined;
  if (uncovered !== undefined) cluster.report('broken-invariant', uncovered);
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

function packetsAmong(
  wanted: ReadonlySet<number>,
  { nodes }: ManagedCluster,
  delivery: Delivery,
): Omit<Moment, 'packet'> | undefined {
  const commands = packetCommands(delivery.bytes).filter((command) => wanted.has(command));
  if (commands.length === 0) return undefined;
  const [from, to] = [delivery.from, delivery.to].map((at) => nodes.find(({ address }) => address === at));
  return from && to && { from, to, commands };
}

const hasHangingDisk = ({ nodes }: ManagedCluster): boolean =>
  nodes.some(({ disks }) => disks.some(({ medium }) => medium.hanging !== undefined));

/** True if `endsAt` has ended it, which is told of the `wanted` packets. */
function runUntilQuiet(
  cluster: ManagedCluster,
  endsAt?: (moment: Moment) => boolean | void,
  wanted = DECISIVE,
): boolean {
  const { world, nodes, layout } = cluster;
  const patience = Math.max(cluster.patience, hasHangingDisk(cluster) ? hangTimeout(layout) : 0);
  const began = world.now();
  const end = (): number =>
    Math.min(Math.max(began, cluster.lastChange) + patience, began + ROUNDS * patience);
  const ownEvents = (): number => world.eventCount - EVENTS_A_REQUEST * nodes.length * cluster.requestCount;
  // The last disk stays attached although it reads nothing, and is asked ten times a second for each request.
  const rate = nodes.some(({ disks }) => disks.some(({ faults }) => faults.readError > 0))
    ? 10 * EVENTS_A_SECOND
    : EVENTS_A_SECOND;
  const mostEvents = ownEvents() + (rate * nodes.length ** 2 * Math.max(patience, 30_000)) / 1000;
  let packet = 0;
  for (let event = world.nextEvent; event !== undefined && event.time <= end(); event = world.nextEvent) {
    const arriving = endsAt && event.delivery && packetsAmong(wanted, cluster, event.delivery);
    if (arriving !== undefined && endsAt?.({ packet: ++packet, ...arriving }) === true) return true;
    world.step();
    if (ownEvents() > mostEvents)
      throw new Violation(`the nodes never fall quiet: ${complaints(cluster).slice(0, 2).join(', ')}`);
  }
  world.run(Math.max(0, end() - world.now()));
  return false;
}

/** The manager tries again what was refused, and the application reads and commits. True if that changed a status. */
function nudge(cluster: ManagedCluster): boolean {
  const began = cluster.world.now();
  for (const node of cluster.nodes) {
    if (!node.alive || node.machine.isFrozen) continue;
    if (node.pending === 0 || node.resumption !== undefined) node.attach();
    cluster.manager.lookAt(node);
    node.application.read('lost-write', () => node.application.work('status'));
  }
  letPass(cluster, 2000);
  return cluster.lastChange >= began;
}

/** In a cluster that needs an operator, the disks that a promotion would accept still have to hold every flushed write. */
function compareServingDisks(cluster: ManagedCluster): void {
  const serves = ({ device }: ManagedNode): boolean =>
    device?.resource.devices.every((one) => one.now.haveQuorum && one.now.disk === DiskState.UpToDate) ===
    true;
  const disks = cluster.nodesWithDisks.filter(serves);
  const isQuiet = !cluster.nodes.some(({ application }) => application.isWaiting || application.hasFailed);
  const isEqual = (one: ManagedNode, two: ManagedNode): boolean =>
    one === two ||
    (isQuiet && one.seesInSync(two) && one.outOfSyncBits(two) === 0 && cluster.volumes.length === 1);
  const groups = disks.every((one) => disks.every((two) => isEqual(one, two)))
    ? [disks]
    : disks.map((one) => [one]);
  for (const group of groups)
    compareDisks(cluster, cluster.ledger, (kind, text) => cluster.report(kind, text), group);
}

const isRepaired = (cluster: ManagedCluster): boolean =>
  possibleRepairs(cluster).every(({ verb }) => verb === 'unthrottle') && !hasThrottledResync(cluster);

/** The manager is stopped meanwhile, or it would undo a demotion at once. */
function tryRemedies(cluster: ManagedCluster): void {
  const { manager, world } = cluster;
  if (!isRepaired(cluster) || complaints(cluster).length === 0) return;
  const wasOn = manager.isOn;
  manager.isOn = false;
  for (const remedy of REMEDIES) {
    if (!isRepaired(cluster) || (isHealthy(cluster) && !cluster.nodes.some(({ inFlight }) => inFlight > 0)))
      break;
    world.trace.line(() => `--- the administrator tries ${remedy.name}`);
    remedy(cluster);
    runUntilQuiet(cluster);
  }
  manager.isOn = wasOn;
  nudge(cluster);
  runUntilQuiet(cluster);
}

export function settle(cluster: ManagedCluster, atPacket?: (moment: Moment) => void): void {
  runUntilQuiet(cluster, atPacket);
  // The first request to a disk that hangs may come only now.
  if (nudge(cluster) || hasHangingDisk(cluster)) runUntilQuiet(cluster);
  cluster.availability.settled();
  const whatIsWrong = (): string =>
    isRepaired(cluster) ? complaints(cluster).slice(0, 4).join(', ') : (stalledFailOver(cluster) ?? '');
  for (let round = 0; round < 2 && whatIsWrong() !== ''; round++) {
    nudge(cluster);
    runUntilQuiet(cluster);
  }
  if (cluster.layout.isCareful === true) tryRemedies(cluster);
  if (whatIsWrong() !== '') {
    compareServingDisks(cluster);
    return cluster.report('needs-operator', whatIsWrong());
  }
  if (!isRepaired(cluster)) return;
  compareDisks(cluster, cluster.ledger, (kind, text) => cluster.report(kind, text));
  if (cluster.throttle === undefined) checkSettled(cluster);
  for (const node of cluster.nodes) node.needsFullSync = node.wasAway = false;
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
