/**
 * A new current UUID is unused until a write completes under it, and until then stands for the same data as its predecessor. A Primary that
 * fails or is cut off before its peers get the UUID withdraws it. Otherwise it would be unknown to all, and look like a split brain.
 */
import { DiskState, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { currentUuidOf } from '../facts/data-trust';
import { hasDisk, hasPrimaryPeer, isConnected, weakNodes } from '../facts/derived';
import { follows } from '../facts/node-data';
import { establishedPeers } from '../facts/peer-devices';
import { chainOf, equivalentUuids, ownSlot, predecessorOfUnused, skippedUuids } from '../facts/unused-uuid';
import { changedField } from '../model/change-words';
import { relationTo, reportsUuid, sameUuid, withoutPrimaryBit } from '../model/lineage';
import { hasUnstoredUuid, superblockOf, syncMetadata } from '../model/meta-data';
import { hex16, logLine } from '../model/object-log';
import { type Device, type PeerDevice } from '../model/objects';
import { committedDevice, type DeviceChange } from '../model/state-change';
import { nodeBit } from '../node-mask';
import { sendCurrentUuid, sendUuids } from '../send/announce';
import { setExposedUuid } from '../state/exposed-uuid';
import { noteUuidTakenBack } from './note-node-data';
import { takeBackVote } from './store-vote';
import { pushHistory, setBitmapUuid, setCurrentUuid } from './stored-uuids';

// --- without a disk

export function exposeNewUuid(device: Device, created: bigint, announced: readonly bigint[]): void {
  const chain = chainOf(device).length > 0 ? chainOf(device) : [device.exposedUuid];
  device.known.exposedUuidPredecessors = [...chain, ...announced];
  setExposedUuid(device, created);
  device.known.unusedUuids = [...chain, device.exposedUuid];
}

/** A write has completed, or a peer has stored the exposed UUID: it can no longer be withdrawn. */
export function noteUsed(device: Device): void {
  if (device.known.unusedUuids.length > 0) device.known.unusedUuids = [];
}

/** Exposes the UUID that a returning peer has, which is one of `equivalentUuids`. */
export function exposeEquivalent(device: Device, uuid: bigint): void {
  const text = `No write has completed under ${hex16(device.exposedUuid)}, going on from ${hex16(uuid)}`;
  logLine(device, 'info', text);
  setExposedUuid(device, uuid);
  device.known.exposedUuidPredecessors = chainOf(device).slice(0, -1 - skippedUuids(device).length);
  establishedPeers(device).forEach(tellUnlessUpToDate);
  device.newUuid.need();
  device.resource.host.actions.restartAllWrites(device.resource);
}

/** A peer that takes another UUID for ours would never become UpToDate again. One that is UpToDate is told with our next new UUID. */
function tellUnlessUpToDate(peer: PeerDevice): void {
  // A diskless Primary would take it for a new UUID and tell us in turn, without end if two such packets cross.
  const wouldFollow =
    peer.connection.now.peerRole === Role.Primary && peer.reportedDisk === DiskState.Diskless;
  if (peer.reportedDisk !== DiskState.UpToDate && !wouldFollow)
    sendCurrentUuid(peer, peer.device.exposedUuid, nodeBit(peer.peerNodeId));
}

/** A peer may cease to be UpToDate before that new UUID, or a resync may make it needless. */
export function announceExposedUuid(device: Device): void {
  if (!device.resource.isPrimary || device.backing !== undefined) return;
  for (const peer of establishedPeers(device)) {
    const told = peer.announced.currentUuid;
    if (told !== 0n && !sameUuid(told, device.exposedUuid)) tellUnlessUpToDate(peer);
  }
}

/** A demoted node returns to the UUID of its last completed write: other nodes recognize every successor of that one as newer. */
export function takeBackOnDemotion(device: Device): void {
  const [used] = chainOf(device);
  if (used !== undefined && !device.hasData) setExposedUuid(device, used, true);
  noteUsed(device);
}

// --- with a disk

/** Called before a newly created current UUID is stored. It needs to be withdrawable only if a connected peer or tiebreaker may miss it. */
export function noteUnusedOnDisk(device: Device, predecessor: bigint): void {
  const hasPeer = establishedPeers(device).length > 0;
  if (hasPeer && device.newUuid.isBeingCreated) storePredecessor(device, predecessor);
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

/** Withdraws an unused UUID that the attaching disk had stored when it failed, if this device or its peers know only its predecessor. */
export function takeBackOnAttach(device: Device): void {
  const predecessor = predecessorOfUnused(device);
  if (predecessor === undefined) return;
  const reports = device.peerDevices.filter(({ now }) => hasDisk(now)).flatMap(({ uuids }) => uuids ?? []);
  const isKnown = (uuid: bigint): boolean =>
    sameUuid(uuid, device.exposedUuid) || reports.some((report) => relationTo(report, uuid) !== 'unknown');
  if (sameUuid(predecessor, device.exposedUuid) || (isKnown(predecessor) && !isKnown(currentUuidOf(device))))
    takeBackOnDisk(device);
}

/** Another node is about to use our data, and does not know a UUID that we, a former Primary, are still storing (as on a hanging disk). */
export function takeBackUnstored(device: Device): void {
  if (hasUnstoredUuid(device) && device.resource.now.role !== Role.Primary) takeBackOnDisk(device);
}

/** We were demoted while we stored a UUID, and the next Primary has our vote. It is too late to announce ours: the two could cross. */
export function takeBackIfReplaced(device: Device): void {
  const { resource } = device;
  const { remote } = resource.twopc;
  const isPromoting = remote !== undefined && changedField(remote.packet, 'role') === Role.Primary;
  if (!resource.isPrimary && (isPromoting || hasPrimaryPeer(resource))) takeBackOnDisk(device);
}

/** A Primary that is about to use its UUID keeps it. It would create another at once, and on slow disks every handshake would meet one. */
export function takeBackForPeer(device: Device, haveDiverged: boolean): void {
  const { newUuid, now, hasData } = device;
  if (newUuid.isBeingCreated && now.haveQuorum && hasData) return;
  // A disk that goes back with us and one that misses this would each take the other for newer. A shorter resync is not worth that.
  const isShared = device.peerDevices.some(
    (peer) => follows(peer) && reportsUuid(peer, currentUuidOf(device)),
  );
  if (haveDiverged || !isShared) takeBackOnDisk(device);
  else forgetUnusedOnDisk(device);
}

/** Marks the UUID as used: writes are about to complete under it, or a peer is about to learn it. False: it was used already. */
export function forgetUnusedOnDisk(device: Device): boolean {
  if (predecessorOfUnused(device) === undefined) return false;
  setBitmapUuid(device, device.resource.nodeId, 0n);
  return true;
}

/** True: the UUID's change to used has to be stored first, and `stored` is called when it is. */
export function beginToUse(device: Device, stored: () => void): boolean {
  if (device.now.disk < DiskState.Inconsistent || !forgetUnusedOnDisk(device)) return false;
  syncMetadata(device, stored);
  return true;
}

/** Returns to the previous UUID, together with the stored vote and the connected peers that took the new one. The out-of-sync bits stay. */
function takeBackOnDisk(device: Device): void {
  const predecessor = predecessorOfUnused(device);
  if (predecessor === undefined) return;
  const { currentUuid, peers } = superblockOf(device);
  const text = `No write has completed under ${hex16(currentUuid)}, going back to ${hex16(predecessor)}`;
  logLine(device, 'info', text);
  forgetUnusedOnDisk(device);
  peers.forEach(({ bitmapUuid }, node) => {
    if (sameUuid(bitmapUuid, predecessor)) setBitmapUuid(device, node, 0n);
  });
  noteUuidTakenBack(device, predecessor);
  setCurrentUuid(device, predecessor);
  pushHistory(device, currentUuid);
  syncMetadata(device);
  takeBackVote(device, currentUuid);
  for (const peer of device.peerDevices) {
    if (!sameUuid(peer.peerUuid, currentUuid) && !sameUuid(peer.announced.currentUuid, currentUuid)) continue;
    if (follows(peer)) sendUuids(peer, UUID_FLAG.NEW_DATAGEN, weakNodes(committedDevice(device), 'new'));
    else if (peer.now.pdsk === DiskState.Diskless && isConnected(peer.connection)) sendUuids(peer, 0n);
  }
}

/**
 * A Primary detaches a disk whose UUID no peer has confirmed, and continues with the previous UUID. The disk's UUID is remembered, so that
 * it can be made an ancestor before the disk returns.
 */
export function rememberUnconfirmed({ device, old }: DeviceChange, uuid: bigint): void {
  const { exposedUuid, backing, resource } = device;
  if (old.disk !== DiskState.UpToDate || backing === undefined || resource.now.role !== Role.Primary) return;
  const { currentUuid, peers } = backing.superblock;
  if (!sameUuid(exposedUuid, currentUuid) || sameUuid(exposedUuid, uuid)) return;
  if (peers.some(({ bitmapUuid }) => sameUuid(bitmapUuid, uuid))) {
    device.known.unannouncedUuid = { uuid: currentUuid, predecessor: uuid };
    // A peer may have stored it after all.
    device.known.unusedUuids = [uuid, currentUuid];
  }
}

/** The disk has failed or is being detached, and may or may not have stored this UUID. */
export function noteUnannounced(device: Device, uuid: bigint, predecessor: bigint): void {
  device.known.unannouncedUuid = { uuid, predecessor };
}

/** Unused UUIDs that peers must get into their history first: a disk that returns with one of them is then older, not a split brain. */
export function takeUuidsToAnnounce(device: Device): readonly bigint[] {
  const { unannouncedUuid } = device.known;
  const skipped = skippedUuids(device);
  if (unannouncedUuid === undefined || !sameUuid(unannouncedUuid.predecessor, device.exposedUuid))
    return skipped;
  device.known.unannouncedUuid = undefined;
  return skipped.includes(unannouncedUuid.uuid) ? skipped : [unannouncedUuid.uuid, ...skipped];
}
