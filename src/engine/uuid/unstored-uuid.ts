/**
 * A sync target reports the end of its resync before it has stored the new UUID. If it fails just then, it returns Inconsistent with its
 * previous UUID, older than the basis of our bitmap (bitmap-basis.ts). Its last reports distinguish that from a restored disk.
 */
import { DiskState, ReplicationState } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { isSetTo } from '../facts/data-trust';
import { hasDisk } from '../facts/derived';
import { sameUuid } from '../model/lineage';
import { type PeerDevice } from '../model/objects';
import { type PeerUuids } from '../model/peer-uuids';
import { type PeerDeviceChange } from '../model/state-change';

export function noteReportedUuid(peer: PeerDevice, { currentUuid, flags }: PeerUuids): void {
  // A sync target reports its source's UUID, and a diskless peer the exposed one: neither describes its disk.
  if ((flags & UUID_FLAG.SYNC_TARGET) !== 0n || peer.now.pdsk < DiskState.Negotiating) return;
  const { reportedUuid, unstoredUuid } = peer.known;
  if (unstoredUuid !== undefined && !sameUuid(unstoredUuid.stored, currentUuid))
    peer.known.unstoredUuid = undefined;
  if (sameUuid(reportedUuid.uuid, currentUuid)) return;
  peer.known.reportedUuid = { uuid: currentUuid, former: reportedUuid.uuid, since: peer.resource.time };
}

/** Part of every commit: remembers the previous UUID of a peer that is lost right after it reported a new one. */
export function noteUnstoredUuid({ peerDevice: peer, old, new: now }: PeerDeviceChange): void {
  if (!hasDisk(old) || (now.pdsk !== DiskState.Failed && now.repl !== ReplicationState.Off)) return;
  const { uuid, former } = peer.known.reportedUuid;
  const assumed = assumedUuid(peer);
  if (sameUuid(uuid, assumed) && hasJustReported(peer)) peer.known.unstoredUuid = { assumed, stored: former };
}

const assumedUuid = ({ device, slot }: PeerDevice): bigint => slot?.bitmapUuid || device.exposedUuid;

/** The peer may have died right after its last report: detecting that takes this long. */
function hasJustReported({ known, connection: { options }, resource }: PeerDevice): boolean {
  const elapsed = resource.time - known.reportedUuid.since;
  return elapsed <= options.pingInt * 1000 + options.pingTimeout * 200;
}

/** The peer has returned with `uuid`, and its disk is as it was when we lost it: our out-of-sync bits cover all that it lacks. */
export function isAsItWasLost(peer: PeerDevice, uuid: bigint, flags: bigint): boolean {
  if (peer.known.unstoredUuid === undefined) return false;
  const { assumed, stored } = peer.known.unstoredUuid;
  if ((flags & UUID_FLAG.INCONSISTENT) === 0n) return false;
  return isSetTo(uuid, stored) && sameUuid(assumedUuid(peer), assumed);
}
