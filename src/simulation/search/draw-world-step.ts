/** The steps that only worlds have. */
import { EDITS } from '../managed/config-files';
import { canDamage, canMixUp, canShorten } from '../managed/disk-mishaps';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { canReinstall, canSwapDisk } from '../managed/member-steps';
import { canBeSecondPrimary, canReopen, canSwitchTo, canTakeOver } from '../managed/migration-steps';
import { type RandomStream } from '../world/random-stream';

const canDetach = (node: ManagedNode): boolean =>
  node.isIdle && node.diskIsUpToDate && node.peers.some((peer) => node.seesUpToDate(peer));

/** Those with one host. All others have a host and its peer. */
const IS_POSSIBLE: Readonly<Record<string, (node: ManagedNode) => boolean>> = {
  ...Object.fromEntries(
    EDITS.map((edit) => [edit, (node: ManagedNode) => node.cluster.files.edited(node, edit) !== undefined]),
  ),
  'switch-over': canSwitchTo,
  'second-primary': canBeSecondPrimary,
  'hand-over': canTakeOver,
  reopen: canReopen,
  'swap-disk': canSwapDisk,
  reinstall: canReinstall,
  restore: (node) => node.cluster.restores.canRestoreDisks(node),
  'restore-disk': (node) => node.cluster.restores.canRestoreDisks(node),
  'mix-up': canMixUp,
  shorten: canShorten,
  damage: canDamage,
  detach: canDetach,
  'force-detach': canDetach,
  set: ({ isIdle }) => isIdle,
};

/** What may be changed at any time. */
const CHANGES: Readonly<Record<string, readonly (string | number)[]>> = {
  'max-epoch-size': [1, 4, 2048],
  'ping-int': [1],
  'max-buffers': [32, 2048],
  'use-rle': ['yes', 'no'],
  'read-balancing': ['prefer-local', 'round-robin', 'least-pending'],
  'resync-rate': [4000, 20_000],
  'c-plan-ahead': [0, 20],
};
/** No two partitions can write under any of these. */
const QUORUM_CHANGES: typeof CHANGES = {
  quorum: ['majority', 'all'],
  'on-no-quorum': ['io-error', 'suspend-io'],
};

function drawChange({ layout }: ManagedNode, random: RandomStream): string {
  const changes = layout.resource.quorum !== undefined && random.chance(0.5) ? QUORUM_CHANGES : CHANGES;
  const [name, values] = random.pick(Object.entries(changes));
  return `${name} ${random.pick(values)}`;
}

/** The words that follow the hosts. */
const DETAILS: Readonly<Record<string, (node: ManagedNode, random: RandomStream) => string | number>> = {
  stall: (_, random) => random.between(300, 5000),
  narrow: (_, random) => `${random.pick([250, 2500])} ${random.pick([0.1, 10, 50])}`,
  // The demotion after the last close takes about a millisecond.
  reopen: (_, random) => random.logUniform(0.01, 10).toPrecision(2),
  set: drawChange,
};

/** A step with this verb that is possible now, if there is one. */
export function drawWorldStep(
  cluster: ManagedCluster,
  random: RandomStream,
  verb: string,
): string | undefined {
  if (verb === 'grow-all') return verb;
  if (verb === 'slow-fencing') return `${verb} ${random.pick([5, 100, 3000])}`;
  const test = IS_POSSIBLE[verb];
  const nodes = cluster.nodes.filter(test ?? ((node) => node.isIdle && node.peers.length > 0));
  if (nodes.length === 0) return undefined;
  const node = random.pick(nodes);
  const peer = test === undefined ? [random.pick(node.peers).letter] : [];
  return [verb, node.letter, ...peer, DETAILS[verb]?.(node, random) ?? []].flat().join(' ');
}
