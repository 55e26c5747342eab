/** Carries out the verdicts of the gate for restored disks (facts/restored.ts). */
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { DeviceFlag, UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { copyOnDisk, diskRecordOf, exposedCopy, standingOf } from '../facts/positions';
import { leadsPastPeer, mustPeerWait, judgeExposedData, judgeOwnDisk, type Verdict } from '../facts/restored';
import { hasWorkingPrimary } from '../facts/vote';
import { setAllSlots, superblockOf, syncMetadata } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type Device, type PeerDevice } from '../model/objects';
import { noteVolumeRefusal } from '../model/refusals';
import { yieldToNewerData } from '../state/force-secondary';
import { setState } from '../state/transaction';
import { acceptRollback, learnConfirmed } from '../uuid/advance-position';
import { noteRestored } from '../uuid/disk-record';
import { setCurrentUuid } from '../uuid/stored-uuids';

const FOUND = 'Our disk is older than this peer has seen it: it was restored from a snapshot or a copy.';

const isConsistent = (device: Device): boolean => (superblockOf(device).flags & DeviceFlag.CONSISTENT) !== 0;

function verdictOn(peer: PeerDevice): Verdict {
  const { device } = peer;
  const hasDisk = device.backing !== undefined && device.now.disk >= DiskState.Negotiating;
  const verdict = hasDisk ? judgeOwnDisk(peer, isConsistent(device)) : 'compare';
  return verdict === 'compare' ? judgeExposedData(peer) : verdict;
}

/** Called for each report of the peer. False: the nodes have to connect anew. */
export function actOnPosition(peer: PeerDevice): boolean {
  const { device, connection, session, now } = peer;
  const verdict = verdictOn(peer);
  if (verdict === 'compare' || verdict === 'await-peer' || session.reportedPosition === undefined)
    return true;
  const isAttaching = device.now.disk === DiskState.Negotiating;
  if (verdict === 'stay-apart' || connection.dryRun || isAttaching) {
    stayApart(peer);
    return now.repl === ReplicationState.Off;
  }
  if (verdict === 'give-up') {
    giveUp(device, [peer]);
    rejoinWithoutVote(device);
    return lower(device, DiskState.Inconsistent);
  }
  learnConfirmed(device, session.reportedPosition.known);
  if (verdict === 'accept') {
    acceptRollback(device);
    return true;
  }
  logLine(peer, 'error', `${FOUND} It is not UpToDate until all other disks are connected.`);
  reconnectAll(device);
  return lower(device, DiskState.Consistent);
}

function lower(device: Device, disk: typeof DiskState.Inconsistent | typeof DiskState.Consistent): false {
  setState(device, { disk }, { tag: 'restored', verbose: true, hard: true });
  syncMetadata(device);
  return false;
}

function stayApart(peer: PeerDevice): void {
  if (peer.connection.refusal?.kind !== 'disk-set-back')
    logLine(peer, 'error', `${FOUND} The nodes do not connect.`);
  noteVolumeRefusal(peer, 'disk-set-back');
  if (peer.resource.isPrimary) yieldToNewerData(peer);
}

/** In a handshake, before the UUIDs are compared. */
export const passesGate = (peer: PeerDevice, peerDisk: DiskState): boolean =>
  verdictOn(peer) === 'compare' && !mustPeerWait(peer, peerDisk);

/** While the disk is being attached to a connected node. Returns why it has to stay detached, if it has to. */
export function whyNotAdmitted(device: Device): string | undefined {
  const peers = device.peerDevices.filter(({ now }) => now.repl > ReplicationState.Off);
  const judged = (verdict: Verdict): PeerDevice[] =>
    peers.filter((peer) => judgeOwnDisk(peer, isConsistent(device)) === verdict);
  const witnesses = judged('give-up');
  if (witnesses.length > 0) {
    giveUp(device, witnesses);
    superblockOf(device).flags &= ~(DeviceFlag.CONSISTENT | DeviceFlag.WAS_UP_TO_DATE);
    // If a connected Primary has quorum, or we are that Primary, our vote is already for its UUID.
    if (device.resource.usesQuorum && !hasWorkingPrimary(device)) rejoinWithoutVote(device);
    return undefined;
  }
  if (judged('stay-apart').length > 0)
    return 'This disk was restored from a snapshot, and has been written to since. To give up those writes, attach it with --discard-my-data.';
  const own = copyOnDisk(device);
  const isInUse = device.resource.isPrimary && standingOf(exposedCopy(device), own) !== 'intact';
  const hasForked = ({ session: { reportedPosition: theirs } }: PeerDevice): boolean =>
    theirs !== undefined && standingOf(theirs, own) === 'forked';
  if (isInUse || peers.some(hasForked))
    return 'The connected disks were restored from snapshots, and lack writes that this disk has. Make this node Secondary and disconnect it, then attach again.';
  return undefined;
}

/** The other peers have compared their UUIDs with a disk that they took for current. */
function reconnectAll({ resource }: Device): void {
  for (const connection of resource.connections)
    if (connection.link.up) resource.host.actions.failConnection(connection, ConnectionState.NetworkFailure);
}

/**
 * Our vote may have gone back with the disk, even if it is newer than that disk. Without one we wait for every disk, or for one with
 * quorum. The connections end first: we would take a new vote from any that is left.
 */
function rejoinWithoutVote(device: Device): void {
  reconnectAll(device);
  if (device.resource.usesQuorum) device.vote.set(0n, device.vote.doubtsAbsence);
}

function giveUp(device: Device, witnesses: readonly PeerDevice[]): void {
  const reports = witnesses.flatMap(({ session }) => session.reportedPosition ?? []);
  const identity = diskRecordOf(device)?.identity;
  const own = copyOnDisk(device);
  const hasForked = reports.some(
    (report) => leadsPastPeer(device, report) || standingOf(own, report) === 'forked',
  );
  for (const peer of witnesses) logLine(peer, 'error', `${FOUND} All its blocks will be resynced.`);
  setAllSlots(device);
  device.backing?.superblockWriter.followBitmap();
  // With a UUID of its own the disk would look newer than its source.
  if (hasForked && !device.resource.isPrimary) setCurrentUuid(device, UUID_JUST_CREATED);
  const seen = reports.map(({ yourDisk }) => (yourDisk.identity === identity ? yourDisk.lastStep : 0));
  noteRestored(device, Math.max(0, ...seen));
}
