/** What administrators do to a cluster with quorum, beyond the usual operations. */
import { EDITS } from '../managed/config-files';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { type RandomStream } from '../world/random-stream';
import { CLASSIC_WORLDS } from './classic-worlds';
import { type World } from './world';
import { drawOutage } from './draw-outage';

/** `ping-int` and `ping-timeout` of `udrbd init` and the Helm chart, of `init --manager pacemaker`, and of `--timeouts long`. */
export const PINGS = [
  [1, 20],
  [1, 30],
  [5, 100],
] as const;

function drawPings(random: RandomStream, share: number): string[] {
  const [interval, timeout] = random.pick(PINGS);
  return random.chance(share) ? [`ping-int ${interval}`, `ping-timeout ${timeout}`] : [];
}

function withSpares(layout: string, random: RandomStream): string[] {
  const isOfLinstor = layout.endsWith('-linstor');
  const spares = layout.startsWith('three-disks-client') ? 'e' : random.pick(['d', 'd e']);
  return [
    `hosts ${spares === 'd' ? 4 : 5}`,
    `spares ${spares}`,
    `changes ${random.pick(['healthy', 'degraded'])}${isOfLinstor ? '' : ' init'}`,
    ...(isOfLinstor && random.chance(0.6) ? ['thin'] : []),
    ...drawPings(random, 0.05),
  ];
}

/** Guests and pods mostly run where there is no disk. */
function drawTarget(nodes: readonly ManagedNode[], random: RandomStream): string {
  const diskless = nodes.filter(({ layout }) => layout.diskless);
  return random.pick(diskless.length > 0 && random.chance(0.7) ? diskless : nodes).letter;
}

/** The new host comes up first, and then the others are adjusted one after the other, in any order. */
function addHost({ nodes, files }: ManagedCluster, random: RandomStream): string[] {
  const spare = nodes.find((node) => files.edited(node, 'join-disk') !== undefined);
  if (spare === undefined || random.chance(0.6)) return [];
  const members = nodes.filter((node) => !files.isSpare(node));
  const order = members
    .map((node) => ({ node, turn: random.fraction() + (node.isPrimary ? 0.5 : 0) }))
    .sort((one, two) => one.turn - two.turn);
  return [
    `join-disk ${spare.letter}`,
    ...[spare, ...order.map(({ node }) => node)].map(({ letter }) => `apply ${letter}`),
  ];
}

/** A guest that writes at once would hide an old UUID behind a new one, so it is often idle. */
function migration({ nodes }: ManagedCluster, random: RandomStream): string[] {
  const source = nodes.find(({ isPrimary }) => isPrimary);
  if (source === undefined) return [];
  const target = drawTarget(source.peers, random);
  const pause = random.chance(0.7) ? ['wait', 'idle'] : [];
  return [`second-primary ${target}`, ...pause, `hand-over ${target}`, `end-migration ${source.letter}`];
}

/** Online, or with the service stopped and one node disconnected until its disk is attached again. */
function growth({ nodes, nodesWithDisks }: ManagedCluster, random: RandomStream): string[] {
  const node = random.pick(nodesWithDisks);
  const other = nodesWithDisks.find((one) => one !== node);
  const around = (before: string, steps: string[], after: string): string[] =>
    random.chance(0.5) ? [before, ...steps, after] : steps;
  const attaching = ['grow-all', `detach ${node.letter}`, `attach ${node.letter}`];
  const link = `${other?.letter} ${node.letter}`;
  const apart = around(
    `disconnect ${link}`,
    around('stop-service', attaching, 'start-service'),
    `connect ${link}`,
  );
  return [...apart, `switch-over ${drawTarget(nodes, random)}`];
}

/** The Primary's links fail one after the other, and the last peer notices that before the Primary does. */
function lastLink({ nodes }: ManagedCluster, random: RandomStream): string[] {
  const primary = nodes.find(({ isPrimary }) => isPrimary);
  if (primary === undefined || random.chance(0.6)) return [];
  const last = random.pick(primary.peers);
  const unplug = ({ letter }: ManagedNode): string => `unplug ${primary.letter} ${letter}`;
  const notice = random.pick([`crash ${last.letter}`, `force-disconnect ${last.letter} ${primary.letter}`]);
  return [...primary.peers.filter((peer) => peer !== last).map(unplug), `${unplug(last)},`, notice];
}

/** Two nodes are promoted at the same moment, and DRBD has to refuse one. */
function contest({ nodes }: ManagedCluster, random: RandomStream): string[] {
  const one = random.pick(nodes);
  const promotions = [`promote ${one.letter},`, `promote ${random.pick(one.peers).letter}`];
  return random.chance(0.5) ? ['stop-service, 2000 ms', 'start-service,', ...promotions] : [];
}

/** Other rules of quorum than `udrbd init` writes. */
function drawQuorum(layout: string, random: RandomStream): string[] {
  const hasOnlyDisks = layout.startsWith('three') && !layout.includes('client');
  return [
    ...(hasOnlyDisks && random.chance(0.6) ? ['hosts 2'] : []),
    `quorum ${random.pick(['majority', 'all', ...(layout.startsWith('three') ? [2] : [])])}`,
    `on-no-quorum ${random.pick(['io-error', 'suspend-io'])}`,
    `on-no-data-accessible ${random.pick(['io-error', 'suspend-io'])}`,
    `on-suspended-primary-outdated ${random.pick(['disconnect', 'force-secondary'])}`,
    `rr-conflict ${random.pick(['disconnect', 'retry-connect'])}`,
  ];
}

export const WORLDS: Readonly<Record<string, World>> = {
  members: {
    verbs: [...EDITS, 'join-disk', 'toggle'],
    tasks: [addHost],
    faults: ['unplug', 'isolate'],
    settings: withSpares,
  },
  migration: {
    verbs: ['second-primary', 'hand-over'],
    tasks: [migration],
    faults: ['unplug', 'cut'],
    settings: (_, random) => ['allow-two-primaries yes', 'no-take-over', ...drawPings(random, 0.05)],
  },
  timeouts: {
    verbs: ['switch-over'],
    tasks: [lastLink],
    faults: ['unplug', 'crash', 'half-reset'],
    settings: (_, random) => drawPings(random, 1),
  },
  growth: {
    verbs: ['grow-all', 'detach', 'detach', 'disconnect', 'switch-over'],
    tasks: [growth],
    settings: () => [],
  },
  repairs: {
    verbs: ['swap-disk', 'reinstall', 'drop-peer'],
    faults: ['fail-votes', 'power-off'],
    settings: () => [],
  },
  snapshots: {
    verbs: ['restore', 'restore', 'restore-disk', 'switch-over'],
    tasks: [(cluster, random) => [`snapshot ${random.pick(cluster.nodesWithDisks).letter}`]],
    faults: ['power-off'],
    settings: () => [],
  },
  outages: { verbs: ['switch-over'], tasks: [drawOutage], faults: ['power-off'], settings: () => [] },
  mishaps: { verbs: ['mix-up', 'shorten', 'damage', 'switch-over'], settings: () => [] },
  moves: {
    verbs: ['switch-over', 'stall'],
    settings: (layout, random) =>
      !layout.startsWith('three') && random.chance(0.5) ? ['hosts 4', 'diskless d'] : [],
  },
  distance: {
    verbs: ['switch-over'],
    // A fail-over loses the last writes. The disks must end equal all the same.
    tolerates: ['lost-write', 'stale-read', 'changed-read'],
    settings: (_, random) => [`protocol ${random.pick(['A', 'B'])}`],
  },
  options: {
    verbs: ['set', 'set', 'switch-over'],
    tasks: [contest],
    faults: ['stop-midway'],
    settings: drawQuorum,
  },
  ...CLASSIC_WORLDS,
};
