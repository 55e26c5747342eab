/**
 * When a witness is believed, a peer that says that a third host holds the same as itself. It says so of one write (P_PEER_ACK), of a range
 * (P_PEERS_IN_SYNC), or of all (no bitmap UUID for that host). The word counts where we hold what the witness holds (`clearByWitness`),
 * unless we know something newer of the third host. A peer ack comes in the order of the writes, so that only resync data can be newer.
 */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { isSync, isSyncTarget } from '../facts/derived';
import { sameUuid } from '../model/lineage';
import { type PeerDevice } from '../model/objects';
import { type SectorRange, without } from '../model/sector-range';
import { verifiedPosition } from './dagtag-dependency';

/** The parts of a range of which P_PEERS_IN_SYNC is still true. `asOf`: the witness had the Primary's writes up to there. */
export function stillTrue(
  witness: PeerDevice,
  node: number,
  range: SectorRange,
  asOf: number,
): readonly SectorRange[] {
  const { device } = witness;
  const third = device.peerDeviceOf(node);
  if (third !== undefined && (isForBothToSettle(third) || isSourceAhead(third, witness))) return [];
  const seen = verifiedPosition(witness);
  const replaced = third && isSync(third.now.repl) ? (third.io.resync?.outdatedReplies ?? []) : [];
  return device.io.recentMarks
    .unmarkedSince(asOf, seen.dagtag === 0 ? undefined : seen.nodeId, node, range)
    .flatMap((part) => without(part, replaced));
}

/** Identifiers speak of a generation, not of blocks: ours and the witness's must both stand for what the disks hold. */
export function identifiersAreTrue(witness: PeerDevice, node: number): boolean {
  if (hasOwnWrites(witness) || takesUsForDifferent(witness) || isHalfSynced(witness) || isAttaching(witness))
    return false;
  const third = witness.device.peerDeviceOf(node);
  return third === undefined || third.now.repl < ReplicationState.Established || !haveParted(third, witness);
}

// --- we know more of the third host

/** What they had in common is of the past. */
const haveParted = (third: PeerDevice, witness: PeerDevice): boolean =>
  third.uuids !== undefined &&
  witness.uuids !== undefined &&
  !sameUuid(third.uuids.currentUuid, witness.uuids.currentUuid);
/** Of a range only this is asked: the target of a resync has another generation than its source, and the same blocks one by one. */
const isSourceAhead = (third: PeerDevice, witness: PeerDevice): boolean =>
  isSyncTarget(third.now.repl) && haveParted(third, witness);
/** The witness takes both for the same, by their current UUID or on the third host's word: that is what we are in doubt about. */
const isForBothToSettle = ({ hasWritesInDoubt, isResyncRefused, now }: PeerDevice): boolean =>
  isResyncRefused || (hasWritesInDoubt && now.repl === ReplicationState.Off);

// --- the witness need not hold what we hold

/** One of us has only a part of the generation whose name it bears, and what else it has nobody knows. */
const isHalfSynced = ({ device, uuids }: PeerDevice): boolean =>
  device.now.disk <= DiskState.Inconsistent || ((uuids?.flags ?? 0n) & UUID_FLAG.INCONSISTENT) !== 0n;

/** Until its disk has settled it does not say for which nodes it has blocks marked. */
const isAttaching = ({ now }: PeerDevice): boolean =>
  now.repl === ReplicationState.Established &&
  (now.pdsk === DiskState.Negotiating || now.pdsk === DiskState.Consistent);

/** One of us: the last ones before a crash as Primary, or those that failed for want of quorum. */
const hasOwnWrites = ({ device, uuids }: PeerDevice): boolean =>
  device.crashedPrimary ||
  device.primaryLostQuorum ||
  ((uuids?.flags ?? 0n) & (UUID_FLAG.CRASHED_PRIMARY | UUID_FLAG.PRIMARY_LOST_QUORUM)) !== 0n;

/** It has marked blocks for us, which it took from others: what it has in common with a third node we need not have. */
const takesUsForDifferent = ({ uuids }: PeerDevice): boolean => (uuids?.dirtyBits ?? 0) > 0;
