/** What administrators do to a cluster beyond the usual operations. A world adds its settings to a layout, and its steps to the history. */
import { EDITS } from '../managed/config-files';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { canReinstall, canSwapDisk } from '../managed/member-steps';
import { canBeSecondPrimary, canSwitchTo, canTakeOver } from '../managed/migration-steps';
import { type RandomStream } from '../world/random-stream';
import { canSetBack, canTakeSnapshot } from '../managed/snapshot-steps';

export interface World {
  /** Steps that come in between, and do not count as operations. */
  readonly verbs: readonly string[];
  /** The first of them, if it is always the same. */
  readonly opening?: string;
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

export const WORLDS: Readonly<Record<string, World>> = {
  members: { verbs: [...EDITS, 'join-disk', 'toggle'], faults: ['unplug', 'isolate'], settings: withSpares },
  migration: {
    verbs: ['second-primary', 'hand-over'],
    opening: 'second-primary',
    faults: ['unplug', 'cut'],
    settings: (_, random) => ['allow-two-primaries yes', 'no-take-over', ...drawPings(random, 0.05)],
  },
  timeouts: {
    verbs: ['switch-over'],
    faults: ['unplug', 'crash', 'half-reset'],
    settings: (_, random) => drawPings(random, 1),
  },
  growth: {
    verbs: ['grow-all', 'detach', 'detach', 'disconnect', 'switch-over'],
    opening: 'grow-all',
    settings: () => [],
  },
  repairs: {
    verbs: ['swap-disk', 'reinstall', 'drop-peer'],
    faults: ['fail-votes', 'power-off'],
    settings: () => [],
  },
  snapshots: {
    verbs: ['set-back', 'set-back', 'switch-over'],
    opening: 'snapshot',
    faults: ['power-off'],
    settings: () => [],
  },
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
  snapshot: canTakeSnapshot,
  'set-back': canSetBack,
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
