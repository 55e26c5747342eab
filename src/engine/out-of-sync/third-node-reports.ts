/**
 * When a reporter is trusted: a peer that says that a third node holds the same data as itself. It says so of one write
 * (P_PEER_ACK), of a range (P_PEERS_IN_SYNC), or of everything (no bitmap UUID for that node). The report counts where
 * we hold what the reporter holds (`clearByReport`), unless we know something newer of the third node. A peer ack comes
 * in the order of the writes, so only resync data can be newer.
 */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { isSync, isSyncTarget, peerSays } from '../facts/derived';
import { sameUuid } from '../model/lineage';
import { type PeerDevice } from '../model/objects';
import { sourceRunOf } from '../model/resync-run';
import { type SectorRange, without } from '../model/sector-range';
import { verifiedPosition } from './dagtag-dependency';

/** The parts of a range of which P_PEERS_IN_SYNC is still true. `asOf`: the reporter had the Primary's writes up to there. */
export function stillTrue(
  reporter: PeerDevice,
  node: number,
  range: SectorRange,
  asOf: number,
): readonly SectorRange[] {
  const { device } = reporter;
  const third = device.peerDeviceOf(node);
  if (third !== undefined && (isForBothToSettle(third) || isSourceAhead(third, reporter))) return [];
  const seen = verifiedPosition(reporter);
  const replaced = third && isSync(third.now.repl) ? (sourceRunOf(third)?.outdatedReplies ?? []) : [];
  return device.io.recentWrites
    .unwrittenSince(asOf, seen.dagtag === 0 ? undefined : seen.nodeId, node, range)
    .flatMap((part) => without(part, replaced));
}

/** UUIDs say nothing of single blocks: ours and the reporter's must both be true of the whole disk. */
export function uuidsAreTrue(reporter: PeerDevice, node: number): boolean {
  if (
    hasOwnWrites(reporter) ||
    takesUsForDifferent(reporter) ||
    isHalfSynced(reporter) ||
    isAttaching(reporter)
  )
    return false;
  const third = reporter.device.peerDeviceOf(node);
  return third === undefined || third.now.repl < ReplicationState.Established || !haveParted(third, reporter);
}

// --- we know more of the third host

/** What they had in common is of the past. */
const haveParted = (third: PeerDevice, reporter: PeerDevice): boolean =>
  third.uuids !== undefined &&
  reporter.uuids !== undefined &&
  !sameUuid(third.uuids.currentUuid, reporter.uuids.currentUuid);
/** For a range this is the only condition: a sync target has another UUID than its source, but equal blocks where it is done. */
const isSourceAhead = (third: PeerDevice, reporter: PeerDevice): boolean =>
  isSyncTarget(third.now.repl) && haveParted(third, reporter);
/** The reporter takes both for equal, by their current UUID or on the third node's report: that is just what we doubt. */
const isForBothToSettle = ({ data, session, now }: PeerDevice): boolean =>
  session.isResyncRefused || (data.hasWritesInDoubt && now.repl === ReplicationState.Off);

// --- the reporter need not hold what we hold

/** One of us has only a part of the data of its current UUID, and nobody knows what the rest is. */
const isHalfSynced = (reporter: PeerDevice): boolean =>
  reporter.device.now.disk <= DiskState.Inconsistent || peerSays(reporter, UUID_FLAG.INCONSISTENT);

/** Until its disk has negotiated, it does not say for which nodes it has out-of-sync bits. */
const isAttaching = ({ now }: PeerDevice): boolean =>
  now.repl === ReplicationState.Established &&
  (now.pdsk === DiskState.Negotiating || now.pdsk === DiskState.Consistent);

/** One of us: the last ones before a crash as Primary, or those that failed for want of quorum. */
const hasOwnWrites = (reporter: PeerDevice): boolean =>
  reporter.device.crashedPrimary ||
  reporter.device.primaryLostQuorum ||
  peerSays(reporter, UUID_FLAG.CRASHED_PRIMARY | UUID_FLAG.PRIMARY_LOST_QUORUM);

/** It has out-of-sync bits for us, for blocks that it took from others: we need not have what it shares with a third node. */
export const takesUsForDifferent = ({ uuids }: PeerDevice): boolean => (uuids?.dirtyBits ?? 0) > 0;
