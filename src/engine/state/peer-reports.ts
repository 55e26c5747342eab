/** The only writer of what a peer has said of itself, in either protocol, or is known to have done without saying so. */
import { type DiskState, ReplicationState } from '../../control/contract/states';
import { isStartingSync } from '../facts/derived';
import { type Connection, type PeerDevice } from '../model/objects';
import { type PeerUuids } from '../model/peer-uuids';

/** Undefined: a DRBD 8.4 without a disk, which has none. */
export function notePeerUuids(peer: PeerDevice, uuids: PeerUuids | undefined): void {
  peer.uuids = uuids;
  peer.session.uuidsReceived = uuids !== undefined;
}
/** 0: it works on its own disk. */
export function noteExposedByPeer({ session }: PeerDevice, uuid: bigint): void {
  session.primaryWorksOn = uuid;
}

export function noteReportedDisk(peer: PeerDevice, disk: DiskState): void {
  peer.reportedDisk = disk;
}
export function noteReportedReplication({ session }: PeerDevice, repl: number): void {
  if (isStartingSync(session.lastReplState) && !isStartingSync(repl)) session.startUnanswered = false;
  session.lastReplState = repl;
}
/** Our own replication state has changed. */
export function expectAnswerTo({ session }: PeerDevice, repl: ReplicationState): void {
  if (isStartingSync(repl) || repl === ReplicationState.Off) session.startUnanswered = isStartingSync(repl);
}

export function noteVerifyAlgorithm({ link }: Connection, name: string): void {
  link.peerVerifyAlg = name;
}
/** We have the peer's writes up to there, or are about to get them. */
export function notePosition(connection: Connection, dagtag: number): void {
  connection.lastDagtag = dagtag;
}
