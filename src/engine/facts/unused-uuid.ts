/** Current UUIDs under which no write has completed, and which can be taken back (uuid/unused-uuids.ts). */
import { DiskState } from '../../contract/states';
import { type PeerSlot09 } from '../../metadata/superblock-09';
import { lineageOf, remembers, reportsUuid, sameUuid } from '../model/lineage';
import { superblockOf } from '../model/meta-data';
import { type Device, type PeerDevice } from '../model/objects';
import { currentUuidOf, isSetTo } from './data-trust';
import { hasDisk } from './derived';

/** `KnownUuids.unusedUuids`, if the exposed UUID is still one of them. */
export function chainOf({ exposedUuid, known: { unusedUuids } }: Device): readonly bigint[] {
  return unusedUuids.some((uuid) => sameUuid(uuid, exposedUuid)) ? unusedUuids : [];
}

/** The withdrawn UUIDs. An absent peer may have one of them, so each must become an ancestor before anything is written. */
export function skippedUuids(device: Device): readonly bigint[] {
  const chain = chainOf(device);
  return chain.slice(chain.findIndex((uuid) => sameUuid(uuid, device.exposedUuid)) + 1);
}

/** The peer was sent a UUID under which nothing was written, so its data are no newer than the exposed ones. */
export const hasWithdrawnUuid = ({ device, peerUuid }: PeerDevice): boolean =>
  skippedUuids(device).some((uuid) => sameUuid(uuid, peerUuid));

/** The UUIDs after the peer's, up to the exposed one: we have moved forward to a withdrawn UUID while this peer was connected. */
export function uuidsMissedBy({ device, peerUuid }: PeerDevice): readonly bigint[] {
  const uuids = [...device.known.exposedUuidPredecessors, device.exposedUuid];
  const index = uuids.findLastIndex((uuid) => sameUuid(uuid, peerUuid));
  return index < 0 ? [] : uuids.slice(index + 1);
}

export const precedesExposed = ({ known }: Device, uuid: bigint): boolean =>
  known.exposedUuidPredecessors.some((predecessor) => isSetTo(predecessor, uuid));

/**
 * The peer reported `uuid` before it got the one that we created while diskless, and counts as having the new one (engine.md 4.4).
 * Otherwise we would expose the previous UUID again, or take that peer for Outdated.
 */
export function crossedOurNewUuid(peer: PeerDevice, uuid: bigint): boolean {
  const { device, now } = peer;
  if (!device.resource.isPrimary || device.now.disk === DiskState.UpToDate) return false;
  // Without a disk here, the report belongs to a handshake or an attach.
  return hasDisk(now) && reportsUuid(peer, device.exposedUuid) && precedesExposed(device, uuid);
}

/** The UUIDs that stand for the data which this node exposes. */
export const equivalentUuids = (device: Device): readonly bigint[] => [
  device.exposedUuid,
  ...chainOf(device),
];

/**
 * The predecessor of an unused current UUID is stored as the bitmap UUID of our own node id, which DRBD does not use. It is XORed with the
 * current UUID, so that it becomes invalid once a kernel module has used the disk and created another current UUID.
 */
export const ownSlot = (device: Device): PeerSlot09 | undefined =>
  device.backing?.superblock.peers[device.resource.nodeId];

/** Undefined: the current UUID of our disk has been used, or may have been. */
export function predecessorOfUnused(device: Device): bigint | undefined {
  const stored = ownSlot(device)?.bitmapUuid ?? 0n;
  if (stored === 0n) return undefined;
  const predecessor = stored ^ currentUuidOf(device);
  return remembers(lineageOf(superblockOf(device)), predecessor) ? predecessor : undefined;
}
