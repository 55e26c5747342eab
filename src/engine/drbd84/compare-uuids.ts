/**
 * The comparison of UUIDs as DRBD 8.4 makes it (engine.md 18.1). Pure. The peer runs it on the same packets and is not told our result, so
 * the rules and their order must be its own, also where those of DRBD 9 are better.
 */
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { FEATURE } from '../../wire/features';
import { UUID_FLAG } from '../../wire/uuids110';
import { capabilitiesOf } from '../capabilities';
import { isResync, NO_SYNC, source, type Strategy, target } from '../handshake/strategy';
import { sameUuid, withoutPrimaryBit } from '../model/lineage';

/** The contents of a P_UUIDS. */
export interface UuidSet {
  readonly current: bigint;
  readonly bitmap: bigint;
  readonly history0: bigint;
  readonly history1: bigint;
  readonly dirtyBits: number;
  readonly flags: bigint;
}

export interface Node84 extends UuidSet {
  readonly isPrimary: boolean;
  readonly isInconsistent: boolean;
}

export interface Comparison84 {
  readonly self: Node84;
  readonly peer: Node84;
  readonly protocol: number;
  readonly features: number;
  readonly resolveConflicts: boolean;
}

export interface Decision84 {
  /** The number in DRBD 8.4's log. */
  readonly rule: number;
  readonly strategy: Strategy;
}

/** A resync's UUID is the source's bitmap UUID plus this. */
export const SYNC_UUID_STEP = 1n << 48n;

/** Our last P_SYNC_UUID was lost: the peer's current UUID is the bitmap UUID that we had before. */
export const RULE_SYNC_UUID_LOST = 71;

const SOURCE = source('use-bitmap');
const TARGET = target('use-bitmap');

const decide = (rule: number, strategy: Strategy): Decision84 => ({ rule, strategy });
const isFresh = ({ current }: UuidSet): boolean => sameUuid(current, UUID_JUST_CREATED);
const isBlank = (node: UuidSet): boolean => isFresh(node) || sameUuid(node.current, 0n);
const inHistory = (node: UuidSet, uuid: bigint): boolean =>
  sameUuid(node.history0, uuid) || sameUuid(node.history1, uuid);

export function compareUuids84(comparison: Comparison84): Decision84 {
  const { self, peer } = comparison;
  if (isFresh(self) && isFresh(peer)) return decide(10, NO_SYNC);
  if (isBlank(self) && !isFresh(peer)) return decide(20, target('set-bitmap'));
  if (isBlank(peer) && !isFresh(self)) return decide(30, source('set-bitmap'));
  return sameUuid(self.current, peer.current) ? compareEqual(comparison) : compareDifferent(comparison);
}

const corrected = ({ protocol }: Comparison84, strategy: Strategy): Strategy =>
  capabilitiesOf(protocol).correctsUuids ? strategy : { kind: 'requires-proto', protocol: 91 };

/** The target has moved the source's bitmap UUID into its history. */
const hasSeenEnd = (from: UuidSet, to: UuidSet): boolean =>
  sameUuid(from.bitmap, to.history0) && sameUuid(from.history0, to.history1);

function compareEqual(comparison: Comparison84): Decision84 {
  const { self, peer, features, resolveConflicts } = comparison;
  if (self.bitmap !== 0n && peer.bitmap === 0n)
    return decide(hasSeenEnd(self, peer) ? 34 : 36, corrected(comparison, SOURCE));
  if (self.bitmap === 0n && peer.bitmap !== 0n)
    return decide(hasSeenEnd(peer, self) ? 35 : 37, corrected(comparison, TARGET));
  const hasCrashed = ({ flags }: UuidSet): boolean => (flags & UUID_FLAG.CRASHED_PRIMARY) !== 0n;
  if (!hasCrashed(self) && !hasCrashed(peer)) return decide(40, NO_SYNC);
  if (self.isPrimary || peer.isPrimary) {
    // The WSAME feature flag came with the same release as this rule.
    if ((features & FEATURE.WSAME) === 0) return decide(41, { kind: 'requires-proto', protocol: 101 });
    if (self.isPrimary && peer.isPrimary) return decide(41, { kind: 'split-brain-disconnect' });
    return decide(41, self.isPrimary ? SOURCE : TARGET);
  }
  if (hasCrashed(self) && hasCrashed(peer)) return decide(40, resolveConflicts ? TARGET : SOURCE);
  return decide(40, hasCrashed(self) ? SOURCE : TARGET);
}

function missedSyncUuid(from: UuidSet, to: UuidSet, protocol: number): boolean {
  if (!sameUuid(from.history0, to.current)) return false;
  if (!capabilitiesOf(protocol).derivesSyncUuid) return sameUuid(from.history1, to.history0);
  return (
    BigInt.asUintN(64, withoutPrimaryBit(from.history0) + SYNC_UUID_STEP) === withoutPrimaryBit(from.bitmap)
  );
}

function compareDifferent(comparison: Comparison84): Decision84 {
  const { self, peer, protocol } = comparison;
  if (sameUuid(self.current, peer.bitmap)) return decide(50, TARGET);
  if (missedSyncUuid(peer, self, protocol)) return decide(51, corrected(comparison, TARGET));
  if (inHistory(peer, self.current)) return decide(60, target('set-bitmap'));
  if (sameUuid(self.bitmap, peer.current)) return decide(70, SOURCE);
  if (missedSyncUuid(self, peer, protocol)) return decide(RULE_SYNC_UUID_LOST, corrected(comparison, SOURCE));
  if (inHistory(self, peer.current)) return decide(80, source('set-bitmap'));
  if (sameUuid(self.bitmap, peer.bitmap) && !sameUuid(self.bitmap, 0n))
    return decide(90, { kind: 'split-brain-auto-recover' });
  // Two empty entries count as a common ancestor.
  const isRelated = inHistory(peer, self.history0) || inHistory(peer, self.history1);
  return decide(100, { kind: isRelated ? 'split-brain-disconnect' : 'unrelated-data' });
}

/** If only one disk is Inconsistent, it is the target whatever the UUIDs say. */
export function byDiskStates({ self, peer }: Comparison84, strategy: Strategy): Strategy {
  const isFinal = strategy.kind === 'unrelated-data' || strategy.kind === 'requires-proto';
  if (isFinal || self.isInconsistent === peer.isInconsistent) return strategy;
  const isFull =
    strategy.kind === 'split-brain-disconnect' || (isResync(strategy) && strategy.how === 'set-bitmap');
  return { kind: self.isInconsistent ? 'target' : 'source', how: isFull ? 'set-bitmap' : 'use-bitmap' };
}

/** The same comparison as the peer sees it. */
export const mirrored = (comparison: Comparison84): Comparison84 => ({
  ...comparison,
  self: comparison.peer,
  peer: comparison.self,
  resolveConflicts: !comparison.resolveConflicts,
});

/** The result as DRBD 8.4 logs it. */
export function resultNumber(strategy: Strategy): number {
  if (isResync(strategy))
    return (strategy.kind === 'source' ? 1 : -1) * (strategy.how === 'set-bitmap' ? 2 : 1);
  if (strategy.kind === 'requires-proto') return -1000 - strategy.protocol;
  if (strategy.kind === 'split-brain-auto-recover') return 100;
  if (strategy.kind === 'split-brain-disconnect') return -100;
  return strategy.kind === 'unrelated-data' ? -1000 : 0;
}
