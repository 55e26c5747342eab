/** Lets time pass in a managed cluster: a given time, or until nothing changes any more. */
import { PACKETS } from '../../wire/packet-table';
import { Violation } from '../cluster/violation';
import { type Delivery } from '../world/event-queue';
import { packetCommands } from '../world/packet-lines';
import { complaints } from './health';
import { hangTimeout } from '../cluster/layout';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { uncoveredDifference } from '../checker/coverage';

/** The packets of handshakes, UUID changes and two-phase commits, by command number. */
const DECISIVE = new Set<number>(
  Object.entries(PACKETS)
    .filter(([name]) => /UUID|TWOPC|BITMAP|^P_(STATE|PEER_DAGTAG)$/.test(name))
    .map(([, { number }]) => number),
);
/** A cluster that still changes after so many times its longest timeout will do so for ever. */
export const ROUNDS = 6;
/** Between two nodes, over the longest timeout. Pings and a full sync stay far below it. */
const EVENTS_A_SECOND = 100;
/** On each node, for one request of the application. */
const EVENTS_A_REQUEST = 20;

/** Milliseconds without a log line or a write to any disk. */
const QUIET = 200;

/** Such a packet is about to arrive. `packet` counts them from 1 since the last step. */
export interface Moment {
  readonly packet: number;
  readonly from: ManagedNode;
  readonly to: ManagedNode;
  /** Those that arrive together with it included. */
  readonly commands: readonly number[];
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

export const hasHangingDisk = ({ nodes }: ManagedCluster): boolean =>
  nodes.some(({ disks }) => disks.some(({ medium }) => medium.hanging !== undefined));

/** True if `endsAt` has ended it, which is told of the `wanted` packets. */
export function runUntilQuiet(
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

/** If nothing happens in the last of that time, all that the hosts remember of each other has to be true. */
export function letPass(cluster: ManagedCluster, milliseconds: number): void {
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
