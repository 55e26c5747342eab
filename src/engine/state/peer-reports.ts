/** The only writer of a peer's reported state, in either protocol, and of what the peer is known to have done without reporting it. */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { isDetached } from '../facts/data-trust';
import { isStartingSync } from '../facts/derived';
import { goes } from '../facts/transitions';
import { type Connection, type PeerDevice } from '../model/objects';
import { type PeerUuids } from '../model/peer-uuids';
import { type PeerDeviceChange } from '../model/state-change';

/** Undefined: a diskless DRBD 8.4 peer, which has no UUIDs. */
export function notePeerUuids(peer: PeerDevice, uuids: PeerUuids | undefined): void {
  peer.uuids = uuids;
  peer.session.uuidsReceived = uuids !== undefined;
}
/** 0: the peer uses its own disk, or has reported no exposed UUID. */
export function noteExposedByPeer({ session }: PeerDevice, uuid: bigint): void {
  session.primaryWorksOn = uuid;
}

/** Part of every commit. */
export function reviewExposedByPeer({ peerDevice, link, old, new: now }: PeerDeviceChange): void {
  const { session, uuids } = peerDevice;
  // A Secondary takes newer UUIDs without reporting them, so its last report is void on promotion.
  if (goes(link, 'peerRole', Role.Secondary, Role.Primary)) session.primaryWorksOn = 0n;
  // A Primary's last UUIDs may describe an out-of-date disk that it has now lost: its exposed UUID counts instead.
  const isLost = old.pdsk > DiskState.Failed && old.pdsk < DiskState.Consistent && isDetached(now.pdsk);
  if (isLost && link.new.peerRole === Role.Primary && uuids !== undefined && session.primaryWorksOn !== 0n)
    uuids.currentUuid = session.primaryWorksOn;
}

export function noteReportedDisk(peer: PeerDevice, disk: DiskState): void {
  peer.reportedDisk = disk;
}
export function noteReportedReplication({ session }: PeerDevice, repl: number): void {
  if (isStartingSync(session.lastReplState) && !isStartingSync(repl)) session.startUnanswered = false;
  session.lastReplState = repl;
}
/** Called when our own replication state has changed. */
export function expectAnswerTo({ session }: PeerDevice, repl: ReplicationState): void {
  if (isStartingSync(repl) || repl === ReplicationState.Off) session.startUnanswered = isStartingSync(repl);
}

export function noteVerifyAlgorithm({ link }: Connection, name: string): void {
  link.peerVerifyAlg = name;
}
/** We have the peer's writes up to `dagtag`, or are about to get them. */
export function notePosition(connection: Connection, dagtag: number): void {
  connection.lastDagtag = dagtag;
}
