/**
 * A peer can be lost after we have counted it as having a current UUID, and before it has stored that. Our bitmap UUID for it is then one
 * too new, which looks like a disk restored from a backup and costs a full sync. What it last reported tells the two apart.
 */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { type PeerDevice } from '../objects';
import { type PeerDeviceChange } from '../state/state-change';
import { sameUuid } from './lineage';
import { type PeerUuids } from './peer-uuids';

export function noteReportedUuid(peer: PeerDevice, { currentUuid, flags }: PeerUuids): void {
  // A sync target names its source's UUID, and a diskless peer the exposed one.
  if ((flags & UUID_FLAG.SYNC_TARGET) !== 0n || peer.now.pdsk < DiskState.Negotiating) return;
  const { reportedUuid, unstoredUuid, resource } = peer;
  if (unstoredUuid !== undefined && !sameUuid(unstoredUuid.stored, currentUuid))
    peer.unstoredUuid = undefined;
  if (sameUuid(reportedUuid.uuid, currentUuid)) return;
  const since = resource.host.ports.scheduler.now();
  peer.reportedUuid = { uuid: currentUuid, former: reportedUuid.uuid, since };
}

/** Part of every commit. */
export function noteUnstoredUuid({ peerDevice: peer, old, new: now }: PeerDeviceChange): void {
  const hadDisk = old.repl >= ReplicationState.Established && old.pdsk >= DiskState.Inconsistent;
  if (!hadDisk || (now.pdsk !== DiskState.Failed && now.repl !== ReplicationState.Off)) return;
  const { uuid, former } = peer.reportedUuid;
  const assumed = assumedUuid(peer);
  if (!sameUuid(uuid, assumed)) peer.unstoredUuid ??= { assumed, stored: uuid, isInconsistent: false };
  // The end of a resync is reported before it is stored.
  else if (hasJustReported(peer)) peer.unstoredUuid = { assumed, stored: former, isInconsistent: true };
}

const assumedUuid = ({ device, peerNodeId }: PeerDevice): bigint =>
  device.backing?.superblock.peers[peerNodeId]?.bitmapUuid || device.exposedUuid;

/** It may have died at that moment: noticing takes this long. */
function hasJustReported({ reportedUuid, connection: { options }, resource }: PeerDevice): boolean {
  const elapsed = resource.host.ports.scheduler.now() - reportedUuid.since;
  return elapsed <= options.pingInt * 1000 + options.pingTimeout * 200;
}

/** The peer is back with the disk as we lost it, at `uuid`: our out-of-sync bits cover all that it lacks. */
export function isAsItWasLost(peer: PeerDevice, uuid: bigint, flags: bigint): boolean {
  if (peer.unstoredUuid === undefined || uuid === 0n) return false;
  const { assumed, stored, isInconsistent } = peer.unstoredUuid;
  if (isInconsistent && (flags & UUID_FLAG.INCONSISTENT) === 0n) return false;
  return sameUuid(uuid, stored) && sameUuid(assumedUuid(peer), assumed);
}
