/**
 * A Primary refuses a peer's command that would leave fewer copies than `quorum-minimum-redundancy` requires. Its own quorum does not show
 * that in two cases: a diskless Primary has quorum as long as its peers report it, and a disk that is only cut off is Outdated just like
 * one that has left.
 */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../control/contract/states';
import { isDetached } from '../facts/data-trust';
import { votesNeeded } from '../../options/quorum-setting';
import { changedField } from '../model/change-words';
import { type Device, type PeerDevice, type Resource, wantsBitmap } from '../model/objects';
import { type ClusterOutcome, type RemoteEdit } from '../model/twopc-state';
import { hasNode } from '../node-mask';
import { foreseenTarget, waitsForResyncOfPeers } from './remote-edit';

export function takesCopiesFromPrimary(edit: RemoteEdit): boolean {
  const { resource, affected, word, packet } = edit;
  const { quorumMinimumRedundancy } = resource.options;
  if (resource.now.role !== Role.Primary || !resource.requiresCopies || waitsForResyncOfPeers(edit))
    return false;
  const leaves = affected !== undefined && changedField(word, 'conn') === ConnectionState.TearDown;
  const isNeeded = (copy: PeerDevice | undefined): boolean =>
    copy?.now.pdsk === DiskState.UpToDate &&
    copy.device.now.haveQuorum &&
    copiesBesides(copy) <
      votesNeeded(quorumMinimumRedundancy, disksThatCount(copy.device, leaves ? copy : undefined));
  if (leaves) return affected.peerDevices.some(isNeeded);
  if (affected === undefined) return isNeeded(foreseenTarget(edit));
  return (
    changedField(word, 'peerDisk') === DiskState.Detaching && isNeeded(affected.peerDevice(packet.volume))
  );
}

/** A node without a disk has quorum by a peer, which may count a disk that this node does not reach. A promotion outdates that disk. */
export function tooFewCopiesInReach(
  { options, usesQuorum, devices }: Resource,
  { reachable }: ClusterOutcome,
): string | undefined {
  if (!usesQuorum) return undefined;
  for (const device of devices.filter(({ now }) => isDetached(now.disk))) {
    const disks = device.peerDevices.filter(
      (peer) => wantsBitmap(peer) && hasNode(reachable, peer.peerNodeId),
    );
    const voters = disks.length + Number(!device.options.intentionalDiskless);
    const copies = disks.filter(({ now }) => now.pdsk === DiskState.UpToDate).length;
    const needed = votesNeeded(options.quorumMinimumRedundancy, voters);
    if (copies < needed && disks.some(({ now }) => now.repl === ReplicationState.Off))
      return `${copies} of ${voters} nodes up_to_date and connected, need ${needed} for quorum-minimum-redundancy`;
  }
  return undefined;
}

const copiesBesides = (copy: PeerDevice): number =>
  Number(copy.device.now.disk === DiskState.UpToDate) +
  copy.device.peerDevices.filter((peer) => peer !== copy && peer.now.pdsk === DiskState.UpToDate).length;

function disksThatCount(
  { now, options, peerDevices, resource }: Device,
  leaving: PeerDevice | undefined,
): number {
  const disks = peerDevices.filter(wantsBitmap);
  const own = Number(!options.intentionalDiskless);
  if (isDetached(now.disk) && disks.some((peer) => peer.now.pdsk === DiskState.DUnknown))
    return own + disks.length;
  const stays = ({ now: { repl }, connection, peerNodeId }: PeerDevice): boolean =>
    repl !== ReplicationState.Off ||
    ((connection.reconnect || hasNode(resource.members, peerNodeId)) && !connection.leftInOrder);
  return own + disks.filter((peer) => peer !== leaving && stays(peer)).length;
}
