/**
 * A new current UUID is unused until a write completes under it: it stands for the same data as its predecessor. A Primary that fails or is
 * cut off before its peers have heard of it takes it back. Else nobody would know it, and that looks like a split brain.
 */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { type PeerSlot09 } from '../../metadata/superblock-09';
import { type Device } from '../objects';
import { currentUuidOf } from '../state/data-trust';
import { setExposedUuid } from '../state/exposed-uuid';
import { hex16, logLine } from '../state/object-log';
import { oweNewCurrentUuid, pushHistory, setBitmapUuid, setCurrentUuid, superblockOf } from './generation';
import { lineageOf, relationTo, remembers, sameUuid, withoutPrimaryBit } from './lineage';

// --- without a disk

/** `Device.unusedUuids`, if the exposed UUID is still one of them. */
function chainOf({ unusedUuids, exposedUuid }: Device): readonly bigint[] {
  return unusedUuids.some((uuid) => sameUuid(uuid, exposedUuid)) ? unusedUuids : [];
}

/** The exposed UUID has just been created. */
export function noteUnusedWithoutDisk(device: Device, predecessor: bigint): void {
  const goesOn = device.unusedUuids.some((uuid) => sameUuid(uuid, predecessor));
  device.unusedUuids = [...(goesOn ? device.unusedUuids : [predecessor]), device.exposedUuid];
}

/** A write has completed, or a peer has stored the exposed UUID: there is no way back. */
export function noteUsed(device: Device): void {
  if (device.unusedUuids.length > 0) device.unusedUuids = [];
}

/** Those that were taken back. An absent peer may have one of them: it must become an ancestor before anything is written. */
export function skippedUuids(device: Device): readonly bigint[] {
  const chain = chainOf(device);
  return chain.slice(chain.findIndex((uuid) => sameUuid(uuid, device.exposedUuid)) + 1);
}

/** The UUIDs that stand for the data which this node exposes. */
export const equivalentUuids = (device: Device): readonly bigint[] => [
  device.exposedUuid,
  ...chainOf(device),
];

/** We expose the UUID that a returning peer has, one of `equivalentUuids`. */
export function exposeEquivalent(device: Device, uuid: bigint): void {
  logLine(
    device,
    'info',
    `No write has completed under ${hex16(device.exposedUuid)}, going on from ${hex16(uuid)}`,
  );
  setExposedUuid(device, uuid);
  device.exposedUuidPredecessor = 0n;
  oweNewCurrentUuid(device);
  device.resource.host.dataActions.restartAllWrites(device.resource);
}

/** A demoted node goes back to the UUID that its last write completed under: every successor of that is known as one. */
export function takeBackOnDemotion(device: Device): void {
  const [used] = chainOf(device);
  if (used !== undefined && !device.cachedDataAccessible) setExposedUuid(device, used, true);
  noteUsed(device);
}

// --- with a disk

/**
 * The predecessor of an unused current UUID is stored as the bitmap UUID of our own node id, which DRBD does not use. It is XORed with the
 * current UUID, so that it names nothing once a kernel module has used the disk and created another one.
 */
const ownSlot = (device: Device): PeerSlot09 | undefined =>
  device.backing?.superblock.peers[device.resource.nodeId];

/** The current UUID has just been created, and is about to be stored. Only a peer or a tiebreaker that is to hear of it can miss it. */
export function noteUnusedOnDisk(device: Device, predecessor: bigint): void {
  const hasPeer = device.peerDevices.some(({ now }) => now.repl > ReplicationState.Off);
  if (hasPeer && device.writingNewCurrentUuid) storePredecessor(device, predecessor);
}

/** A disk that had `predecessor` has just been given the exposed UUID. */
export function noteRelabelled(device: Device, predecessor: bigint): void {
  if (equivalentUuids(device).some((uuid) => sameUuid(uuid, predecessor)))
    storePredecessor(device, predecessor);
}

function storePredecessor(device: Device, predecessor: bigint): void {
  const slot = ownSlot(device);
  if (slot !== undefined) slot.bitmapUuid = withoutPrimaryBit(predecessor ^ currentUuidOf(device));
}

/** The disk that is being attached had stored one when it failed, and this device or its peers know only its predecessor. */
export function takeBackOnAttach(device: Device): void {
  const predecessor = predecessorOfUnused(device);
  if (predecessor === undefined) return;
  const reports = device.peerDevices.flatMap(({ now, uuids }) =>
    now.repl > ReplicationState.Off && now.pdsk >= DiskState.Inconsistent ? (uuids ?? []) : [],
  );
  const isKnown = (uuid: bigint): boolean =>
    sameUuid(uuid, device.exposedUuid) || reports.some((report) => relationTo(report, uuid) !== 'unknown');
  if (sameUuid(predecessor, device.exposedUuid) || (isKnown(predecessor) && !isKnown(currentUuidOf(device))))
    takeBackOnDisk(device);
}

/** Undefined: the current UUID of our disk has been used, or may have been. */
export function predecessorOfUnused(device: Device): bigint | undefined {
  const stored = ownSlot(device)?.bitmapUuid ?? 0n;
  if (stored === 0n) return undefined;
  const predecessor = stored ^ currentUuidOf(device);
  return remembers(lineageOf(superblockOf(device)), predecessor) ? predecessor : undefined;
}

/** Writes are about to complete under it, or a peer is about to learn it. False: it counted as used already. */
export function forgetUnusedOnDisk(device: Device): boolean {
  if (predecessorOfUnused(device) === undefined) return false;
  setBitmapUuid(device, device.resource.nodeId, 0n);
  return true;
}

/** True: that has to be stored first, and `stored` is called when it is. */
export function beginToUse(device: Device, stored: () => void): boolean {
  if (device.now.disk < DiskState.Inconsistent || !forgetUnusedOnDisk(device)) return false;
  device.resource.host.dataActions.syncMetadata(device, stored);
  return true;
}

/** Back to the predecessor. The out-of-sync bits stay. */
export function takeBackOnDisk(device: Device): void {
  const predecessor = predecessorOfUnused(device);
  if (predecessor === undefined) return;
  const { currentUuid, peers } = superblockOf(device);
  logLine(
    device,
    'info',
    `No write has completed under ${hex16(currentUuid)}, going back to ${hex16(predecessor)}`,
  );
  forgetUnusedOnDisk(device);
  peers.forEach(({ bitmapUuid }, node) => {
    if (sameUuid(bitmapUuid, predecessor)) setBitmapUuid(device, node, 0n);
  });
  setCurrentUuid(device, predecessor);
  pushHistory(device, currentUuid);
  device.resource.host.dataActions.syncMetadata(device);
}
