/** Keeps the stored vote (facts/vote.ts) in step with the UUID that this node uses. */
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { afterDeferred, refreshDerivedState } from '../state/transaction';
import { currentUuidOf, isRealUuid, ownDiskKnowsVote } from '../facts/data-trust';
import { doubtsAbsence, holdsStaleVote, knowsVote, uuidToVoteFor } from '../facts/vote';
import { sameUuid } from '../model/lineage';
import { type Device, type PeerDevice } from '../model/objects';
import { answerIfReady } from '../twopc/participant';
import { logLine } from '../model/object-log';
import { dropForeignMembership, reviewMembership } from './change-membership';
import { LOST_VOTE, type SeenDisk } from '../model/stored-vote';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { newestSet } from '../../contract/membership';
import { diskRecordOf } from '../facts/positions';
import { recordVote } from './disk-record';

/** Writes, confirmations of a new current UUID and replies in two-phase commits wait until the vote is stored. */
export function storeVote(device: Device): void {
  const { resource } = device;
  if (!resource.usesQuorum) return;
  for (const peer of device.peerDevices.filter(holdsStaleVote))
    afterDeferred(resource, () => {
      if (holdsStaleVote(peer))
        resource.host.actions.failConnection(peer.connection, ConnectionState.NetworkFailure);
    });
  dropForeignMembership(device);
  store(device, uuidToVoteFor(device));
}

/** At the attach. The disk remembers a later membership than the vote, so the votes directory was lost or restored. */
export function noticeLostVote(device: Device): void {
  const { resource, vote } = device;
  const votedVersion = diskRecordOf(device)?.votedVersion ?? 0;
  if (!resource.usesQuorum || votedVersion <= newestSet(vote.membership).version || vote.isLost) return;
  const text =
    'The stored vote is missing or older than this disk: waiting for all disks, or one with quorum.';
  logLine(device, 'warning', text);
  vote.set(LOST_VOTE, true);
}

/** `unused` was withdrawn in favour of our disk's UUID. A vote for it would refuse a diskless Primary that does not know it. */
export function takeBackVote(device: Device, unused: bigint): void {
  if (sameUuid(device.vote.uuid, unused)) store(device, currentUuidOf(device));
}

const store = (device: Device, uuid: bigint): void =>
  device.vote.set(
    uuid,
    doubtsAbsence(device),
    device.now.disk >= DiskState.Inconsistent && isRealUuid(currentUuidOf(device)),
  );

/** A node that cannot store its vote leaves the cluster, so that the others neither count it nor wait for it. */
export function voteProgressed(device: Device): void {
  const { resource, vote } = device;
  const { actions } = resource.host;
  if (vote.isFailing) {
    logLine(device, 'error', 'The vote cannot be stored: this node stays disconnected until it can.');
    for (const connection of resource.connections)
      actions.failConnection(connection, ConnectionState.NetworkFailure);
  }
  refreshDerivedState(resource, 'vote');
  reviewMembership(device);
  recordVote(device);
  actions.newCurrentUuidSettled(device);
  if (resource.twopc.remote !== undefined) answerIfReady(resource.twopc.remote);
}

/** Called when the peer has reported its UUIDs and its disk state. Our disk may resync it, and we may not hear of the end. */
export function noteDiskSeen(peer: PeerDevice, disk: DiskState): void {
  const { device, now, peerNodeId } = peer;
  const mayBeNew = disk === DiskState.Inconsistent && (now.repl === ReplicationState.Off || now.pdsk < disk);
  if (disk >= DiskState.Inconsistent)
    device.vote.noteSeen(peerNodeId, knowsVote(peer) || ownDiskKnowsVote(device), mayBeNew, kindOfDisk(peer));
}
function kindOfDisk({ peerUuid, votersReport, device }: PeerDevice): SeenDisk {
  if (sameUuid(peerUuid, UUID_JUST_CREATED)) return 'blank';
  const { origin } = device.vote.membership;
  return origin !== 0n && votersReport?.matchesDisk && votersReport.membership.origin === origin
    ? 'voter'
    : 'other';
}
