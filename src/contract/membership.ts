/**
 * The stored membership of a volume: which nodes vote (docs/internals/membership.md). These are pure functions of a small value.
 *
 * A membership is a list of voter sets, oldest first. A node needs quorum in each of them. A change appends a set, and the older ones are
 * dropped once a quorum of every set has stored the list. So any two nodes that have quorum have a voter in common.
 */

/** Bit N stands for the node with id N. */
type Nodes = bigint;

export interface Voters {
  /** Nodes that vote as a disk, also while it is detached. If there is none, each node counts the nodes of its own drbd.conf. */
  readonly disks: Nodes;
  /** Nodes that only break a tie between the disks. */
  readonly diskless: Nodes;
}
export interface VoterSet extends Voters {
  /** Orders all sets of a volume. The remainder by 32 is the node that proposed the set, so no two are equal. */
  readonly version: number;
}
export interface Membership {
  /** Random, and drawn with the first set. It tells a resource from an earlier one of the same name. 0: no set was ever proposed. */
  readonly origin: bigint;
  readonly sets: readonly [VoterSet, ...VoterSet[]];
}

/** How a node takes part. `none` is a learner: it may have a disk and get writes, but it does not count for quorum. */
export type Seat = 'disk' | 'diskless' | 'none';

export const BY_CONFIGURATION: Voters = { disks: 0n, diskless: 0n };
export const NO_MEMBERSHIP: Membership = { origin: 0n, sets: [{ ...BY_CONFIGURATION, version: 0 }] };

const AUTHORS = 32;
/** A forced set outranks whatever the nodes that it drops may have agreed among themselves. */
const FORCED_STEPS = 0x1_0000;

export const isByConfiguration = ({ disks }: Voters): boolean => disks === 0n;
export const sameVoters = (a: Voters, b: Voters): boolean => a.disks === b.disks && a.diskless === b.diskless;
export const newestSet = ({ sets }: Membership): VoterSet => sets.at(-1) ?? sets[0];
export const isChanging = ({ sets }: Membership): boolean => sets.length > 1;

export function seatOf({ disks, diskless }: Voters, node: number): Seat {
  const bit = 1n << BigInt(node);
  if ((disks & bit) !== 0n) return 'disk';
  return (diskless & bit) === 0n ? 'none' : 'diskless';
}
export function withSeat({ disks, diskless }: Voters, node: number, seat: Seat): Voters {
  const bit = 1n << BigInt(node);
  return {
    disks: seat === 'disk' ? disks | bit : disks & ~bit,
    diskless: seat === 'diskless' ? diskless | bit : diskless & ~bit,
  };
}

/** The nodes whose seats differ. */
export const changedSeats = (a: Voters, b: Voters): Nodes => (a.disks ^ b.disks) | (a.diskless ^ b.diskless);

const order = (a: VoterSet, b: VoterSet): number =>
  a.version - b.version || Number(a.disks - b.disks) || Number(a.diskless - b.diskless);

export const sameMembership = (a: Membership, b: Membership): boolean =>
  a === b ||
  (a.origin === b.origin &&
    a.sets.length === b.sets.length &&
    a.sets.every((set, index) => order(set, b.sets[index] ?? set) === 0));

/** All that two nodes know together: every set of either, except those that one of them has dropped. The order does not matter. */
export function join(a: Membership, b: Membership): Membership {
  if (sameMembership(a, b)) return a;
  const [oldest] = order(a.sets[0], b.sets[0]) >= 0 ? a.sets : b.sets;
  const later = [...a.sets, ...b.sets]
    .filter((set) => order(set, oldest) > 0)
    .sort(order)
    .filter((set, index, all) => index === 0 || order(set, all[index - 1] ?? set) !== 0);
  return { origin: a.origin > b.origin ? a.origin : b.origin, sets: [oldest, ...later] };
}

function nextSet(
  membership: Membership,
  { disks, diskless }: Voters,
  author: number,
  steps: number,
): VoterSet {
  const round = Math.floor(newestSet(membership).version / AUTHORS) + steps;
  return { disks, diskless, version: round * AUTHORS + author };
}

/** Begins a change. Until it is completed, the old voters count as well. */
export const proposed = (membership: Membership, voters: Voters, author: number): Membership => ({
  origin: membership.origin,
  sets: [...membership.sets, nextSet(membership, voters, author, 1)],
});

/** Ends a change. Only for a node that has seen a quorum of every set store exactly this membership. */
export const completed = (membership: Membership): Membership => ({
  origin: membership.origin,
  sets: [newestSet(membership)],
});

/** A change without a quorum, on the operator's word. */
export const forced = (membership: Membership, voters: Voters, author: number): Membership => ({
  origin: membership.origin,
  sets: [nextSet(membership, voters, author, FORCED_STEPS)],
});

const timesForced = ({ version }: VoterSet): number => Math.floor(version / AUTHORS / FORCED_STEPS);

/** An operator has forced `own` on a part of the cluster that `node`, which has the list `other`, did not belong to. */
export function wasForcedWithout(own: Membership, other: Membership, node: number): boolean {
  const [ours, theirs] = [newestSet(own), newestSet(other)];
  if (own.origin !== other.origin || isByConfiguration(ours) || ours.version <= theirs.version) return false;
  return timesForced(ours) > timesForced(theirs) || (timesForced(ours) > 0 && seatOf(ours, node) === 'none');
}
