/**
 * An absent disk that we know as Outdated or Inconsistent is no voter. That holds only until it can become UpToDate without our hearing
 * of it: it would share our current UUID with what is written from then on, and have a vote that we do not count.
 */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { outOfSyncBits } from '../model/meta-data';
import { type Connection, type PeerDevice } from '../model/objects';
import { type PeerDeviceChange } from '../model/state-change';
import { hasNode } from '../node-mask';

export const mayHaveBecomeUpToDate = (peer: PeerDeviceChange): boolean =>
  mayHaveEndedResync(peer) ||
  (peer.new.repl === ReplicationState.Off && (mayNotHaveBegunResync(peer) || mayBeRaisedByPrimary(peer)));

/** Its disk is Inconsistent only by our own decision, which may not have reached it. */
const mayNotHaveBegunResync = ({ peerDevice, old }: PeerDeviceChange): boolean =>
  old.repl >= ReplicationState.Established &&
  old.pdsk === DiskState.Inconsistent &&
  peerDevice.reportedDisk > DiskState.Outdated;

/**
 * A Primary without a disk raises every disk that has its UUID, and needs no other disk for that. It may be our neighbour, or it may
 * have left both disks Outdated.
 */
function mayBeRaisedByPrimary({ peerDevice: { device, resource, peerNodeId } }: PeerDeviceChange): boolean {
  if (!resource.usesQuorum || resource.now.role === Role.Primary) return false;
  if (!hasNode(resource.members, peerNodeId)) return false;
  return (
    device.now.disk === DiskState.Outdated ||
    device.peerDevices.some((other) => isDisklessPrimary(other, 'now') || isDisklessPrimary(other, 'next'))
  );
}

const isDisklessPrimary = (peer: PeerDevice, when: 'now' | 'next'): boolean =>
  peer.connection[when].peerRole === Role.Primary && peer[when].pdsk === DiskState.Diskless;

/** It is lost during a resync, or its disk fails, when all blocks were on their way to it or there. */
export function mayHaveEndedResync({ peerDevice, old, new: next }: PeerDeviceChange): boolean {
  if (old.pdsk !== DiskState.Inconsistent || old.repl < ReplicationState.Established) return false;
  if (next.repl !== ReplicationState.Off && next.pdsk !== DiskState.Failed) return false;
  // Without a disk we are not its source, and do not see how far it has got.
  if (peerDevice.device.backing === undefined) return true;
  if (peerDevice.bitmapSlot < 0) return false;
  // Nor do we if another node is its source.
  const isSource = (other: PeerDevice): boolean =>
    other !== peerDevice && other.now.pdsk === DiskState.UpToDate;
  if (old.repl !== ReplicationState.SyncSource && peerDevice.device.peerDevices.some(isSource)) return true;
  // Writes of another Primary may have set bits here that it does not have.
  const { usesQuorum, connections } = peerDevice.resource;
  const isOrWasPrimary = ({ now, lostPrimary }: Connection): boolean =>
    now.peerRole === Role.Primary || lostPrimary !== undefined;
  if (usesQuorum && connections.some(isOrWasPrimary)) return true;
  const bits = outOfSyncBits(peerDevice);
  return bits * 8 <= peerDevice.connection.resyncInFlight;
}
