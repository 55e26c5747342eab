/**
 * Decides when to trust a reporter: a peer that says that a third node has the same data as itself, for one write (P_PEER_ACK), for a range
 * (P_PEERS_IN_SYNC), or for the whole disk (no bitmap UUID for that node). The report counts where our data equal the reporter's
 * (`clearByReport`), unless we have newer knowledge of the third node. Peer acks arrive in the order of the writes, so only resync data can
 * be newer than one.
 */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import {
  actsAsEstablished,
  awaitsFlush,
  hasPrimaryPeer,
  isOrBecomesSyncTarget,
  isSync,
  isSyncTarget,
  peerSays,
} from '../facts/derived';
import { sameUuid } from '../model/lineage';
import { type PeerDevice } from '../model/objects';
import { sourceRunOf } from '../model/resync-run';
import { type SectorRange, without } from '../sector-range';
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
  if (third !== undefined && asOf !== 0 && mayLagBehindSource(reporter, third)) return [];
  const seen = verifiedPosition(reporter);
  const replaced = third && isSync(third.now.repl) ? (sourceRunOf(third)?.outdatedReplies ?? []) : [];
  return device.io.recentWrites
    .unwrittenSince(asOf, seen.dagtag === 0 ? undefined : seen.nodeId, node, range)
    .flatMap((part) => without(part, replaced));
}

/** Whether the reporter's UUIDs may clear our whole slot for `node`: neither its disk nor ours may have blocks that no UUID shows. */
export function uuidsAreTrue(reporter: PeerDevice, node: number): boolean {
  if (hasOwnWrites(reporter) || takesUsForDifferent(reporter)) return false;
  if (isHalfSynced(reporter) || isAttaching(reporter)) return false;
  const third = reporter.device.peerDeviceOf(node);
  return third === undefined || third.now.repl < ReplicationState.Established || !haveParted(third, reporter);
}

// --- we have newer knowledge of the third node

/** The two nodes have different current UUIDs now, so the report is out of date. */
const haveParted = (third: PeerDevice, reporter: PeerDevice): boolean =>
  third.uuids !== undefined &&
  reporter.uuids !== undefined &&
  !sameUuid(third.uuids.currentUuid, reporter.uuids.currentUuid);
/** For a range, other UUIDs matter only if the third node is our source: a target's UUID differs, but its resynced blocks are equal. */
const isSourceAhead = (third: PeerDevice, reporter: PeerDevice): boolean =>
  isSyncTarget(third.now.repl) && haveParted(third, reporter);
/**
 * Our source may have a Primary's write that we were not sent, and that had not reached the reporter yet. A reporter that resyncs us has
 * set the bits of all such writes here when the Primary's flush is acknowledged (data/writes/flush-requests.ts).
 */
function mayLagBehindSource({ resource, connection, now }: PeerDevice, source: PeerDevice): boolean {
  if (resource.isPrimary || connection.now.peerRole === Role.Primary) return false;
  const knowsMissedWrites = isSyncTarget(now.repl) && hasPrimaryPeer(resource) && !awaitsFlush(resource);
  return isOrBecomesSyncTarget(source.now.repl) && !knowsMissedWrites;
}
/** No report clears our bits for a node that has refused their resync, or is absent and may lack a lost Primary's writes. */
const isForBothToSettle = ({ data, session, now }: PeerDevice): boolean =>
  session.isResyncRefused || (data.hasWritesInDoubt && now.repl === ReplicationState.Off);

// --- the reporter's data may differ from ours

/** We or the reporter are Inconsistent, so the current UUID describes only a part of that disk. */
const isHalfSynced = (reporter: PeerDevice): boolean =>
  reporter.device.now.disk <= DiskState.Inconsistent || peerSays(reporter, UUID_FLAG.INCONSISTENT);

/** Until its disk has negotiated, the reporter does not say for which nodes it has out-of-sync bits. */
const isAttaching = ({ now }: PeerDevice): boolean =>
  actsAsEstablished(now.repl) && (now.pdsk === DiskState.Negotiating || now.pdsk === DiskState.Consistent);

/** We or the reporter may have writes that no peer has: the last before a crash as Primary, or those that failed without quorum. */
const hasOwnWrites = (reporter: PeerDevice): boolean =>
  reporter.device.crashedPrimary ||
  reporter.device.primaryLostQuorum ||
  peerSays(reporter, UUID_FLAG.CRASHED_PRIMARY | UUID_FLAG.PRIMARY_LOST_QUORUM);

/** The reporter has bits set for us, for blocks that it took from others: we may lack what it shares with a third node. */
export const takesUsForDifferent = ({ peerBits }: PeerDevice): boolean => peerBits > 0;
