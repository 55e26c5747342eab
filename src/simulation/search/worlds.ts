/** What administrators do to a cluster beyond the usual operations. A world adds its settings to a layout, and its steps to the history. */
import { EDITS } from '../managed/config-files';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { canReinstall, canSwapDisk } from '../managed/member-steps';
import { canBeSecondPrimary, canSwitchTo, canTakeOver } from '../managed/migration-steps';
import { type RandomStream } from '../world/random-stream';
import { canSetBack } from '../managed/snapshot-steps';
import { canDamage, canMixUp, canShorten } from '../managed/disk-mishaps';

export interface World {
  /** Steps that come in between, and do not count as operations. */
  readonly verbs: readonly string[];
  /** What the administrator sets out to do first, step by step. Faults come in between. */
  task?(cluster: ManagedCluster, random: RandomStream): string[];
  /** Faults that it draws more often. */
  readonly faults?: readonly string[];
  /** `layout`: its name. */
  settings(layout: string, random: RandomStream): string[];
}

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

export const WORLDS: Readonly<Record<string, World>> = {
  members: {
    verbs: [...EDITS, 'join-disk', 'toggle'],
    task: addHost,
    faults: ['unplug', 'isolate'],
    settings: withSpares,
  },
  migration: {
    verbs: ['second-primary', 'hand-over'],
    task: migration,
    faults: ['unplug', 'cut'],
    settings: (_, random) => ['allow-two-primaries yes', 'no-take-over', ...drawPings(random, 0.05)],
  },
  timeouts: {
    verbs: ['switch-over'],
    task: lastLink,
    faults: ['unplug', 'crash', 'half-reset'],
    settings: (_, random) => drawPings(random, 1),
  },
  growth: {
    verbs: ['grow-all', 'detach', 'detach', 'disconnect', 'switch-over'],
    task: growth,
    settings: () => [],
  },
  repairs: {
    verbs: ['swap-disk', 'reinstall', 'drop-peer'],
    faults: ['fail-votes', 'power-off'],
    settings: () => [],
  },
  snapshots: {
    verbs: ['set-back', 'set-back', 'switch-over'],
    task: (cluster, random) => [`snapshot ${random.pick(cluster.nodesWithDisks).letter}`],
    faults: ['power-off'],
    settings: () => [],
  },
  mishaps: { verbs: ['mix-up', 'shorten', 'damage', 'switch-over'], settings: () => [] },
  moves: {
    verbs: ['switch-over', 'stall'],
    settings: (layout, random) =>
      !layout.startsWith('three') && random.chance(0.5) ? ['hosts 4', 'diskless d'] : [],
  },
  distance: { verbs: ['switch-over'], settings: (_, random) => [`protocol ${random.pick(['A', 'B'])}`] },
};

const IS_POSSIBLE: Readonly<Record<string, (node: ManagedNode) => boolean>> = {
  ...Object.fromEntries(
    EDITS.map((edit) => [edit, (node: ManagedNode) => node.cluster.files.edited(node, edit) !== undefined]),
  ),
  'switch-over': canSwitchTo,
  'second-primary': canBeSecondPrimary,
  'hand-over': canTakeOver,
  'swap-disk': canSwapDisk,
  reinstall: canReinstall,
  'set-back': canSetBack,
  'mix-up': canMixUp,
  shorten: canShorten,
  damage: canDamage,
  detach: (node) => node.isIdle && node.diskIsUpToDate && node.peers.some((peer) => node.seesUpToDate(peer)),
};

/** A step with this verb that is possible now, if there is one. */
export function drawWorldStep(
  cluster: ManagedCluster,
  random: RandomStream,
  verb: string,
): string | undefined {
  if (verb === 'grow-all') return verb;
  const test = IS_POSSIBLE[verb];
  const nodes = cluster.nodes.filter(test ?? ((node) => node.isIdle && node.peers.length > 0));
  if (nodes.length === 0) return undefined;
  const { letter, peers } = random.pick(nodes);
  if (test !== undefined) return `${verb} ${letter}`;
  const link = `${verb} ${letter} ${random.pick(peers).letter}`;
  return verb === 'stall' ? `${link} ${random.between(300, 5000)}` : link;
}
