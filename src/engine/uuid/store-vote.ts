/** Keeps the stored vote (facts/vote.ts) in step with what this node works on. */
import { DiskState } from '../../control/contract/states';
import { doubtsAbsence, knowsVote, uuidToVoteFor } from '../facts/vote';
import { type Device, type PeerDevice } from '../model/objects';
import { answerIfReady } from '../twopc/participant';

/** Writes, confirmations of a new current UUID and answers in two-phase commits wait until it is stored. */
export function storeVote(device: Device): void {
  const { resource, vote } = device;
  if (!resource.usesQuorum) return;
  vote.set(uuidToVoteFor(device), doubtsAbsence(device), () => {
    if (device.unregistered) return;
    resource.host.actions.newCurrentUuidSettled(device);
    if (resource.twopc.remote !== undefined) answerIfReady(resource.twopc.remote);
  });
}

/** The peer has named its UUIDs and the state of its disk. */
export function noteDiskSeen(peer: PeerDevice, disk: DiskState): void {
  if (disk >= DiskState.Inconsistent && !knowsVote(peer)) peer.device.vote.noteUnknownTo(peer.peerNodeId);
}
