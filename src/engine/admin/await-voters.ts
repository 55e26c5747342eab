/**
 * A voter that connected while we were diskless has not compared our disk with its stored vote, and disconnects if that disk is old. A
 * tiebreaker would keep the quorum that we had for that moment. So voters count only after they have replied to a later two-phase commit.
 */
import { establishedPeers } from '../facts/peer-devices';
import { syncMetadata } from '../model/meta-data';
import { type Device, wantsBitmap } from '../model/objects';
import { askCluster } from '../twopc/ask-cluster';

/** Called when our disk is about to count for quorum. Voters have compared with a Primary's exposed UUID already. */
export function noteUnseenDisk(device: Device): void {
  const { resource, now, peerDevices, known } = device;
  const mayGainQuorum = resource.usesQuorum && !now.quorum && establishedPeers(device).some(wantsBitmap);
  known.awaitsVoters = mayGainQuorum && !resource.isPrimary && !peerDevices.every(wantsBitmap);
}

/** Called when the disk is attached. */
export function whenVotersHaveSeenDisk(device: Device, done: () => void): void {
  const { resource, known, backing } = device;
  if (!known.awaitsVoters) return done();
  const onEnd = (): void => {
    if (device.backing === backing) known.awaitsVoters = false;
    resource.soon(done);
  };
  // Our state may be queued behind UUIDs that are still being stored.
  syncMetadata(device, () => askCluster(resource, 'lost-peer', onEnd));
}
