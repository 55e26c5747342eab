/**
 * Once a majority of disks has stored a new current UUID, no other majority can write without it. A Primary whose quorum rests on a
 * tiebreaker, on a peer that is not UpToDate or on a peer's report has no such majority, and the lost peer may still be running. So it runs
 * a two-phase commit before it writes again.
 */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { awaitsPrecedence } from '../facts/far-primaries';
import { computeQuorum } from '../facts/quorum-view';
import { type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { committedDevice } from '../model/state-change';
import { whenState } from '../model/waiters';
import { hasNode } from '../node-mask';
import { askCluster } from '../twopc/ask-cluster';
import { whenLeasesEnd } from '../state/leases';

const lacksMajority = (device: Device): boolean =>
  device.resource.usesQuorum &&
  device.now.haveQuorum &&
  (!computeQuorum(committedDevice(device), 'new').byUpToDateDisks || device.peerDevices.some(isFarDisk));

/**
 * An absent disk that other nodes reach. If we count it as Outdated, the commit that they forward to it may not have arrived. Otherwise it
 * may have become UpToDate while we were cut off, unless we are only now asking about its loss.
 */
const isFarDisk = (peer: PeerDevice): boolean =>
  peer.now.repl === ReplicationState.Off &&
  hasNode(peer.resource.members, peer.peerNodeId) &&
  (peer.now.pdsk === DiskState.Outdated || (wantsBitmap(peer) && !peer.resource.twopc.asksAboutLostPeer));

/** A lost peer stays UpToDate if it sees no other good disk (state/sanitize.ts). It may not have heard that the resyncs have ended. */
const mayLeaveUpToDateDisk = ({ resource, now, known }: Device): boolean =>
  resource.usesQuorum && now.haveQuorum && known.hasUsedPeersData;

/**
 * Waits, if needed before the UUID is created, for the two-phase commit that follows the loss of a peer. That commit refreshes the peers'
 * reports, outdates the lost peer if others reach it, and decides which of two Primaries keeps quorum.
 */
export function whenClusterHasAnswered(device: Device, done: () => void): void {
  const { resource } = device;
  const needsAnswer = (): boolean =>
    lacksMajority(device) || mayLeaveUpToDateDisk(device) || awaitsPrecedence(resource);
  const hasAnswered = (): boolean => !resource.twopc.asksAboutLostPeer || !needsAnswer();
  // A second Primary needs no promotion to write, so it waits out the lease of the other one here.
  whenLeasesEnd(resource, Role.Primary, () => whenState(resource, hasAnswered, done));
}

/** Waits after the UUID was sent. Neither a commit nor a UUID for a diskless node gets an ack; a vote in the next commit proves both. */
export function whenClusterKnows(device: Device, done: () => void): void {
  const { resource } = device;
  if (!lacksMajority(device)) return whenClusterHasAnswered(device, done);
  askCluster(resource, 'lost-peer');
  // A peer that becomes UpToDate meanwhile makes a majority, but need not have the UUID yet.
  whenState(resource, () => !resource.twopc.asksAboutLostPeer || !device.now.haveQuorum, done);
}
