/**
 * A majority of disks that stores a new current UUID keeps any other majority from writing without it. A Primary whose
 * quorum rests on a tiebreaker, on a peer that is not UpToDate or on a peer's report has no such majority, and the lost
 * peer may still be running: it asks the cluster before it writes again.
 */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { awaitsPrecedence } from '../facts/far-primaries';
import { computeQuorum } from '../facts/quorum-view';
import { type Device, type PeerDevice } from '../model/objects';
import { committedDevice } from '../model/state-change';
import { whenState } from '../model/waiters';
import { hasNode } from '../node-mask';
import { askCluster } from '../twopc/ask-cluster';

const lacksMajority = (device: Device): boolean =>
  device.resource.usesQuorum &&
  device.now.haveQuorum &&
  (!computeQuorum(committedDevice(device), 'new').byUpToDateDisks ||
    device.peerDevices.some(isOutdatedFromAfar));

/** It is no voter since a commit that others pass on to it, and that may not have arrived. */
const isOutdatedFromAfar = ({ now, resource, peerNodeId }: PeerDevice): boolean =>
  now.repl === ReplicationState.Off &&
  now.pdsk === DiskState.Outdated &&
  hasNode(resource.members, peerNodeId);

/**
 * Before the UUID is created, possibly at once: the two-phase commit after the loss brings the peers' reports up to date, outdates the lost
 * peer if others reach it, and tells which of two Primaries goes on.
 */
export function whenClusterHasAnswered(device: Device, done: () => void): void {
  const { resource } = device;
  const hasAnswered = (): boolean =>
    !resource.twopc.asksAboutLostPeer || !(lacksMajority(device) || awaitsPrecedence(resource));
  whenState(resource, hasAnswered, done);
}

/** After it was sent. Nobody acknowledges a commit or tells that it has no disk to store a UUID on; a vote in the next one proves both arrived. */
export function whenClusterKnows(device: Device, done: () => void): void {
  const { resource } = device;
  if (lacksMajority(device)) askCluster(resource, 'lost-peer');
  whenClusterHasAnswered(device, done);
}
