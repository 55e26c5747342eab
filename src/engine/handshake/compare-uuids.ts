/** The comparison of two nodes' UUIDs (engine.md 5.7). Pure; the first matching rule decides. */
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { UUID_FLAG } from '../../wire/uuids110';
import { capabilitiesOf } from '../capabilities';
import { isSetTo } from '../facts/data-trust';
import { sameUuid } from '../model/lineage';
import { readBitmapUuid } from '../model/peer-uuids';
import { uuidAt } from '../uuid/uuid-entries';
import {
  type Decision,
  NO_SYNC,
  type Rule,
  source,
  sourceIf,
  type Strategy,
  type SyncHow,
  target,
} from './strategy';

/** One side as the comparison sees it. */
export interface ComparedNode {
  readonly nodeId: number;
  readonly current: bigint;
  /** The bitmap UUIDs, by node id. */
  readonly bitmap: readonly bigint[];
  readonly history: readonly bigint[];
  readonly flags: bigint;
}
export interface Comparison {
  readonly self: ComparedNode;
  readonly peer: ComparedNode;
  readonly protocol: number;
  readonly wireProtocol: 'A' | 'B' | 'C';
  readonly resolveConflicts: boolean;
  /** We, or the peer, did not notice the end of the last resync (engine.md 4.8). */
  readonly sourceMissedEnd: boolean;
  readonly peerMissedEnd: boolean;
}

const isFresh = ({ current }: ComparedNode): boolean =>
  sameUuid(current, 0n) || sameUuid(current, UUID_JUST_CREATED);
export const has = (node: ComparedNode, flag: bigint): boolean => (node.flags & flag) !== 0n;
const inHistory = (uuid: bigint, history: readonly bigint[]): boolean =>
  history.some((entry) => isSetTo(entry, uuid));

/** The bitmap UUID that `node` has for `other`. */
export const bitmapUuidFor = (node: ComparedNode, other: ComparedNode): bigint =>
  uuidAt(node.bitmap, other.nodeId);

/** The first node other than `except` with this bitmap UUID, or -1. */
export const nodeWithBitmapUuid = (bitmap: readonly bigint[], uuid: bigint, except: number): number =>
  bitmap.findIndex((entry, node) => node !== except && isSetTo(entry, uuid));

const decide = (rule: Rule, strategy: Strategy): Decision => ({ rule, strategy });

export function compareUuids(comparison: Comparison): Decision {
  const { self, peer } = comparison;
  if (isFresh(self) && isFresh(peer)) return decide('just-created-both', NO_SYNC);
  if (isFresh(self)) return decide('just-created-self', target('set-bitmap'));
  if (isFresh(peer)) return decide('just-created-peer', source('set-bitmap'));
  return sameUuid(self.current, peer.current) ? compareEqual(comparison) : compareDifferent(comparison);
}

/** A crashed Primary no longer has its last writes once a resync from another node has made it Inconsistent. */
const hasLastWrites = (node: ComparedNode): boolean =>
  has(node, UUID_FLAG.CRASHED_PRIMARY) && !has(node, UUID_FLAG.INCONSISTENT);

/** Even a surviving node may lack writes: it may have connected to the crashed Primary only after that lost its disk. */
const lacksWrites = (node: ComparedNode): boolean => has(node, UUID_FLAG.MAY_LACK_WRITES);

function compareEqual(comparison: Comparison): Decision {
  const { self, peer, protocol, wireProtocol, resolveConflicts } = comparison;
  if (comparison.sourceMissedEnd) return decide('sync-source-missed-finish', source('use-bitmap'));
  if (comparison.peerMissedEnd) return decide('sync-target-peer-missed-finish', target('use-bitmap'));
  const whoHas = (flag: bigint) => ({ self: has(self, flag), peer: has(peer, flag) });
  const reconnect = whoHas(UUID_FLAG.RECONNECT);
  const bothReconnect = reconnect.self && reconnect.peer;
  const crashed = { self: hasLastWrites(self), peer: hasLastWrites(peer) };
  const lost = whoHas(UUID_FLAG.PRIMARY_LOST_QUORUM);
  const { resyncsEqualUuids, prefersCrashedPrimary } = capabilitiesOf(protocol);
  const keptRule: Rule = resyncsEqualUuids ? 'lost-quorum' : 'reconnected';
  if (resyncsEqualUuids && bothReconnect) return decide('reconnected', NO_SYNC);
  if (prefersCrashedPrimary && wireProtocol !== 'C' && crashed.self !== crashed.peer)
    return decide('crashed-primary', sourceIf(crashed.self, 'use-bitmap'));
  if (lost.self || lost.peer) {
    const isSource = lost.self && lost.peer ? resolveConflicts : lost.self;
    return decide('lost-quorum', sourceIf(isSource, 'if-both-failed'));
  }
  if (bothReconnect) return decide('reconnected', NO_SYNC);
  const survived = { self: reconnect.self && crashed.peer, peer: reconnect.peer && crashed.self };
  if (survived.self && !lacksWrites(self)) return decide(keptRule, source('if-both-failed'));
  if (survived.peer && !lacksWrites(peer)) return decide(keptRule, target('if-both-failed'));
  if (!survived.self && !survived.peer && (reconnect.self || reconnect.peer))
    return decide(keptRule, NO_SYNC);
  if (crashed.self) {
    const yields = crashed.peer && resolveConflicts;
    return decide('both-off', sourceIf(!yields, 'if-both-failed'));
  }
  return decide('both-off', crashed.peer ? target('if-both-failed') : NO_SYNC);
}

function compareDifferent(comparison: Comparison): Decision {
  const { self, peer } = comparison;
  const own = self.current;
  const theirs = peer.current;
  const peersForMe = bitmapUuidFor(peer, self);
  const mineForPeer = bitmapUuidFor(self, peer);
  if (isSetTo(peersForMe, own)) return decide('bitmap-peer', target('use-bitmap'));
  // Before the entries for third nodes, as on the peer. After a withdrawn UUID each side may remember the other's, and both would be targets.
  if (isSetTo(mineForPeer, theirs)) return decide('bitmap-self', source('use-bitmap'));
  const peerSlot = nodeWithBitmapUuid(peer.bitmap, own, self.nodeId);
  if (peerSlot >= 0)
    return decide('bitmap-peer-other', { kind: 'target', how: 'clear-bitmap', node: peerSlot });
  const ownSlot = nodeWithBitmapUuid(self.bitmap, theirs, self.nodeId);
  if (ownSlot >= 0)
    return decide('bitmap-self-other', { kind: 'source', how: 'copy-other-bitmap', node: ownSlot });
  const knownToPeer = inHistory(own, peer.history);
  const knownToMe = inHistory(theirs, self.history);
  if (knownToPeer && !knownToMe) return decide('history-peer', target(resyncOfAncestor(peersForMe, self)));
  if (knownToMe && !knownToPeer) return decide('history-self', source(resyncOfAncestor(mineForPeer, peer)));
  if (isSetTo(mineForPeer, peersForMe)) return decide('bitmap-both', { kind: 'split-brain-auto-recover' });
  if (isStillBlank(self, peer)) return decide('just-created-self', target('set-bitmap'));
  if (isStillBlank(peer, self)) return decide('just-created-peer', source('set-bitmap'));
  const common =
    upToZero(self.history).some((uuid) => inHistory(uuid, upToZero(peer.history))) ||
    shareFormerUuid(self, peer);
  return decide('history-both', { kind: common ? 'split-brain-disconnect' : 'unrelated-data' });
}
/** A UUID enters the history only when it is no node's bitmap UUID any more. A kernel module compares only the two histories. */
const shareFormerUuid = (node: ComparedNode, other: ComparedNode): boolean =>
  [node, other].every((one) => has(one, UUID_FLAG.FROM_UDRBD)) &&
  formerUuids(node).some((uuid) => inHistory(uuid, formerUuids(other)));
const formerUuids = ({ history, bitmap }: ComparedNode): bigint[] =>
  [...history, ...bitmap].filter(
    (uuid) => readBitmapUuid(uuid) === 'behind' && !sameUuid(uuid, UUID_JUST_CREATED),
  );
/** The node's initial sync has not ended, and only that sync's source knows its UUID. A kernel module calls that unrelated data. */
const isStillBlank = (node: ComparedNode, other: ComparedNode): boolean =>
  has(node, UUID_FLAG.INCONSISTENT) &&
  !has(node, UUID_FLAG.SYNC_TARGET) &&
  node.history.every((uuid) => uuid === 0n) &&
  !has(other, UUID_FLAG.INCONSISTENT) &&
  [node, other].every((one) => has(one, UUID_FLAG.FROM_UDRBD));

/** If the target once had the source's bitmap UUID, that bitmap covers all that has changed since. */
function resyncOfAncestor(bitmapUuid: bigint, older: ComparedNode): SyncHow {
  const isCommon =
    readBitmapUuid(bitmapUuid) === 'behind' && inHistory(bitmapUuid, [...older.history, ...older.bitmap]);
  return isCommon ? 'use-bitmap' : 'set-bitmap';
}

function upToZero(history: readonly bigint[]): readonly bigint[] {
  const end = history.indexOf(0n);
  return end < 0 ? history : history.slice(0, end);
}
