/** Decides whether a disk may be UpToDate (engine.md 2.3, the last three paragraphs). sanitize-disk.ts lists what makes it UpToDate. */
import { isByConfiguration } from '../../contract/membership';
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { type PeerSlot09 } from '../../metadata/superblock-09';
import { DeviceFlag, PeerFlag, UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { isAnnounced, lineageOf, relationTo, reportsUuid, sameUuid } from '../model/lineage';
import { superblockOf } from '../model/meta-data';
import { type Device, type PeerDevice, type Resource, wantsBitmap } from '../model/objects';
import { type DeviceChange, type PeerDeviceChange, type Side } from '../model/state-change';
import { hasNode, NO_NODES, nodesIn, nodesOf } from '../node-mask';
import { missesFarWrites } from './far-primaries';
import { type SeenDisk } from '../model/stored-vote';
import { type VotersReport } from '../model/voters-report';
import { diskRecordOf, isBelowKnownPosition } from './positions';

/** The disk is detached, or will be as soon as its last request has finished. */
export const isDetached = (disk: DiskState): boolean =>
  disk === DiskState.Diskless || disk === DiskState.Detaching || disk === DiskState.Failed;

/** Attached, and in a known state. */
export const isKnownDisk = (disk: DiskState): boolean =>
  disk >= DiskState.Inconsistent && disk !== DiskState.DUnknown;

/** The disk needs a resync, or `primary --force`. */
export const isStale = (disk: DiskState): boolean =>
  disk === DiskState.Inconsistent || disk === DiskState.Outdated;

/** The device's current UUID: of the meta-data, or 0 without a disk. */
export const currentUuidOf = (device: Device): bigint => device.backing?.superblock.currentUuid ?? 0n;

/** The nodes' entries in the meta-data, by node id; none without a disk. */
export const peerSlotsOf = (device: Device): readonly PeerSlot09[] => device.backing?.superblock.peers ?? [];

export const isRealUuid = (uuid: bigint): boolean => uuid !== 0n && uuid !== UUID_JUST_CREATED;

/** As `sameUuid`, but false while `recorded` is unset (0). */
export const isSetTo = (recorded: bigint, uuid: bigint): boolean =>
  recorded !== 0n && sameUuid(recorded, uuid);

/**
 * False if a Primary peer without UpToDate data of its own uses other data than ours, or if we are a Primary that has written to peers what
 * this disk lacks. Stricter than engine.md 2.3: a diskless Primary's exposed UUID still counts while it attaches a disk, which has to be
 * resynced first. A diskless Secondary's exposed UUID counts too, if this disk does not know it.
 */
export function mayReturnToUpToDate(node: DeviceChange, side: Side): boolean {
  if (lacksOwnWrites(node.device) || missesFarWrites(node.device.resource)) return false;
  if (hasSeenNewerData(node, side) || primaryUsesOtherData(node, side)) return false;
  return !node.peers.some(
    ({ peerDevice, link, [side]: { pdsk } }) =>
      pdsk === DiskState.Diskless &&
      link[side].peerRole !== Role.Primary &&
      mayBeOnMissingDisk(node, side, peerDevice.peerUuid),
  );
}

/** A Primary peer has no UpToDate disk, and exposes another UUID than our current one. */
export const primaryUsesOtherData = ({ device, peers }: DeviceChange, side: Side): boolean =>
  peers.some(
    ({ peerDevice: { peerUuid, session }, link, [side]: { pdsk } }) =>
      link[side].peerRole === Role.Primary &&
      pdsk !== DiskState.UpToDate &&
      isOther(device, isDetached(pdsk) ? peerUuid : session.primaryWorksOn),
  );
const isOther = (device: Device, uuid: bigint): boolean =>
  uuid !== 0n && !sameUuid(uuid, currentUuidOf(device));

export const ownDiskKnowsVote = ({ backing, vote }: Device): boolean =>
  backing !== undefined &&
  vote.uuid !== 0n &&
  relationTo(lineageOf(backing.superblock), vote.uuid) !== 'unknown';

/** No disk knows the UUID of the vote: there is no vote, the disks were restored or recreated, or nothing was written under that UUID. */
export function isVoteVoid(device: Device, seen = device.vote.seenSince): boolean {
  const { options, now, vote, peerDevices } = device;
  const isSeen =
    options.intentionalDiskless ||
    (now.disk >= DiskState.Inconsistent && !ownDiskKnowsVote(device) && deletedDisks(device).length === 0);
  const lacksIt = ({ peerNodeId, now: { repl, pdsk } }: PeerDevice): boolean =>
    hasNode(vote.unknownTo, peerNodeId) &&
    ((repl > ReplicationState.Off && pdsk >= DiskState.Inconsistent) || hasNode(seen, peerNodeId));
  return isSeen && peerDevices.filter(wantsBitmap).every(lacksIt) && !mayHaveLostNewestDisk(device);
}

/**
 * A blank disk stands beside one that has voted in this cluster, but not for its newest UUID. That UUID may have been on the disk that was
 * replaced, so going back to the older data takes the operator's word. A node that has lost its vote too asks the tiebreakers.
 */
function mayHaveLostNewestDisk(device: Device): boolean {
  const { vote, peerDevices } = device;
  const disks = peerDevices.filter(wantsBitmap);
  const hasVotedWithout = ({ votedUuid, membership: { origin } }: VotersReport): boolean =>
    votedUuid !== 0n &&
    disks.some(
      ({ votersReport: report, uuids }) =>
        report?.matchesDisk === true &&
        report.membership.origin === origin &&
        uuids !== undefined &&
        relationTo(uuids, votedUuid) === 'unknown',
    );
  const isOwnBlank = sameUuid(currentUuidOf(device), UUID_JUST_CREATED);
  if (vote.uuid !== 0n) {
    const seenAs = (kind: SeenDisk): boolean =>
      disks.some(({ peerNodeId }) => vote.seenAs.get(peerNodeId) === kind);
    return ((isOwnBlank && vote.mayBeOnOwnDisk) || seenAs('blank')) && seenAs('voter');
  }
  const isRestored = diskRecordOf(device)?.isRestored === true;
  if (
    !(isOwnBlank || isRestored) ||
    disks.length % 2 === 0 ||
    !disks.some(({ votersReport }) => votersReport?.matchesDisk)
  )
    return false;
  return peerDevices
    .filter((peer) => !wantsBitmap(peer) && peer.options.peerTiebreaker)
    .some(({ now, votersReport: report }) =>
      report === undefined ? now.repl === ReplicationState.Off : hasVotedWithout(report),
    );
}

/** This node knows a position, has voted for a UUID, or followed one while diskless, that its disk lacks. A disk that may have it is missing. */
export const hasSeenNewerData = (node: DeviceChange, side: Side): boolean =>
  (isBelowKnownPosition(node.device) &&
    (deletedDisks(node.device).length > 0 || node.peers.some((peer) => isMissing(peer, side)))) ||
  mayBeOnMissingDisk(node, side, node.device.known.followedUuid) ||
  (node.device.resource.usesQuorum && mayBeOnMissingDisk(node, side, node.device.vote.uuid));

function mayBeOnMissingDisk({ device, peers }: DeviceChange, side: Side, uuid: bigint): boolean {
  if (!isUnknownTo(device, uuid)) return false;
  // A disk that returns in this change still counts on the old side, since the change is what ends the doubt.
  const wasSeenWithout = (peer: PeerDeviceChange): boolean =>
    isMissing(peer, 'new') && sameUuid(uuid, device.vote.uuid) && isVoteVoid(device);
  return (
    deletedDisks(device).length > 0 || peers.some((peer) => isMissing(peer, side) && !wasSeenWithout(peer))
  );
}

const isMissing = (peer: PeerDeviceChange, side: Side): boolean =>
  wantsBitmap(peer.peerDevice) &&
  (peer[side].repl === ReplicationState.Off || peer[side].pdsk < DiskState.Inconsistent);

/** Under quorum, a disk that `del-peer` has removed counts as missing until `forget-peer`, or until the members have agreed to drop it. */
export function deletedDisks({ resource: { usesQuorum, leftDisks, connections }, vote }: Device): number[] {
  if (!usesQuorum || leftDisks === NO_NODES) return [];
  const isVoter = (node: number): boolean =>
    vote.membership.sets.some((set) => isByConfiguration(set) || hasNode(set.disks, node));
  return nodesIn(leftDisks & ~nodesOf(connections)).filter(isVoter);
}

/** This disk has never had `uuid`. A UUID that we created and withdrew unused stands for the same data, so it counts as known. */
export function isUnknownTo(device: Device, uuid: bigint): boolean {
  const currentUuid = currentUuidOf(device);
  if (!isRealUuid(uuid) || !isRealUuid(currentUuid)) return false;
  const isUnused = (one: bigint): boolean => device.known.unusedUuids.some((unused) => sameUuid(unused, one));
  if ([uuid, currentUuid].every(isUnused)) return false;
  return relationTo(lineageOf(superblockOf(device)), uuid) === 'unknown';
}

/** A reconciliation after a lost Primary is not settled yet (engine.md 5.13). */
export const hasReconcileHold = ({ peerDevices, resource }: Device): boolean =>
  peerDevices.some((peer) => peer.reconciliation !== undefined) || awaitsLastWrites(resource);
/** The last writes of a lost Primary may still be on their way to our disk. */
export const awaitsLastWrites = ({ connections }: Resource): boolean =>
  connections.some(({ lostPrimary }) => lostPrimary?.stage === 'untold');

function fencingAccepts(peer: PeerDeviceChange | undefined, side: Side, slotFlags: number): boolean {
  const pdsk = peer ? peer[side].pdsk : DiskState.DUnknown;
  if (isKnownDisk(pdsk)) return true;
  if (pdsk === DiskState.Diskless && (slotFlags & PeerFlag.DEVICE_SEEN) === 0) return true;
  return (peer !== undefined && !wantsBitmap(peer.peerDevice)) || (slotFlags & PeerFlag.OUTDATED) !== 0;
}

export const mayBeUpToDate = (node: DeviceChange, side: Side): boolean =>
  mayReturnToUpToDate(node, side) && !hasReconcileHold(node.device) && fencingAcceptsAll(node, side);

/** Under fencing, no disk is missing that may have newer data. A diskless Primary that exposes our UUID rules that out. */
export function fencingAcceptsAll(node: DeviceChange, side: Side): boolean {
  const { device } = node;
  const usesOurData = ({ peerDevice, link, [side]: { pdsk } }: PeerDeviceChange): boolean =>
    link[side].peerRole === Role.Primary &&
    isDetached(pdsk) &&
    reportsUuid(peerDevice, currentUuidOf(device));
  if (node.peers.some(usesOurData)) return true;
  return peerSlotsOf(device).every((slot, id) => {
    if (id === device.resource.nodeId || (slot.flags & PeerFlag.FENCING) === 0 || !isAnnounced(slot))
      return true;
    const peer = node.peers.find((candidate) => candidate.peerDevice.peerNodeId === id);
    return fencingAccepts(peer, side, slot.flags);
  });
}

/** `uuid` is the exposed UUID, or was created from it and no peer has received it: both then stand for the same data. */
export function standsForExposed({ exposedUuid, known: { unannouncedUuid } }: Device, uuid: bigint): boolean {
  if (sameUuid(uuid, exposedUuid)) return true;
  if (unannouncedUuid === undefined) return false;
  return sameUuid(unannouncedUuid.uuid, uuid) && sameUuid(unannouncedUuid.predecessor, exposedUuid);
}

/** This Primary has written under a UUID that its disk does not have. */
function lacksOwnWrites(device: Device): boolean {
  const { resource, exposedUuid, backing } = device;
  if (!resource.isPrimary || exposedUuid === 0n || backing === undefined) return false;
  return !standsForExposed(device, backing.superblock.currentUuid);
}

/** No UpToDate peer could resync those writes (engine.md 9.1, code 150). */
export const holdsOlderData = ({ device, peers }: DeviceChange, side: Side): boolean =>
  lacksOwnWrites(device) && !hasUpToDatePeer(peers, side);

/**
 * A Primary without UpToDate data of its own depends on its exposed UUID. A peer with another UUID, usually an older one, must not become
 * the sync source of our disk, nor be treated as having the data that the application has seen.
 */
export function isOtherThanExposed(peerDevice: PeerDevice, peerDisk: DiskState): boolean {
  const { device, resource, uuids } = peerDevice;
  const { disk } = device.now;
  if (!resource.isPrimary || isDetached(disk) || disk >= DiskState.Consistent) return false;
  if (device.exposedUuid === 0n || uuids === undefined) return false;
  // An Outdated disk with newer data would also become our sync source, and give us quorum.
  const isAhead = peerDisk === DiskState.Outdated && mayBeNewerThanExposed(peerDevice);
  if (peerDisk < DiskState.Consistent && !isAhead) return false;
  return !standsForExposed(device, uuids.currentUuid);
}

/**
 * While we have no quorum, another Primary may have written without ever receiving our exposed UUID. So the peer's UUID is certainly older
 * only if it is in the history of our data.
 */
function mayBeNewerThanExposed(peer: PeerDevice): boolean {
  const { device, peerUuid } = peer;
  if (hasNewerUuidThan(peer, device.exposedUuid)) return true;
  const hadIt = (one: PeerDevice): boolean =>
    reportsUuid(one, device.exposedUuid) && hasNewerUuidThan(one, peerUuid);
  const isOurs =
    device.backing !== undefined && relationTo(lineageOf(superblockOf(device)), peerUuid) !== 'unknown';
  return !device.now.haveQuorum && !isOurs && !device.peerDevices.some(hadIt);
}

/**
 * The doubtful blocks of an attaching disk count as missing only while an UpToDate peer can resync them. This is not stored in the
 * superblock: that peer may disconnect before the handshake, and no other node may have the blocks.
 */
export const isInDoubt = ({ device, peers }: DeviceChange, side: Side): boolean =>
  device.backing?.blocksInDoubt === true && hasUpToDatePeer(peers, side);

/** A peer that is disconnecting still shows its old disk state when ours is decided, hence the check of `repl`. */
const hasUpToDatePeer = (peers: readonly PeerDeviceChange[], side: Side): boolean =>
  peers.some((peer) => peer[side].pdsk === DiskState.UpToDate && peer[side].repl !== ReplicationState.Off);

/** S-MD: the disk state that the meta-data alone allows. */
export function diskStateFromMetadata(node: DeviceChange, side: Side): DiskState {
  const flags = node.device.backing?.superblock.flags ?? 0;
  if ((flags & DeviceFlag.CONSISTENT) === 0 || isInDoubt(node, side)) return DiskState.Inconsistent;
  if ((flags & DeviceFlag.WAS_UP_TO_DATE) === 0) return DiskState.Outdated;
  return mayBeUpToDate(node, side) ? DiskState.UpToDate : DiskState.Consistent;
}

/** The peer had this UUID once, and has a later one now. */
export function hasNewerUuidThan({ uuids }: PeerDevice, uuid: bigint | undefined): boolean {
  return uuids !== undefined && uuid !== undefined && relationTo(uuids, uuid) === 'former';
}

/** Our disk is no longer UpToDate, and the state that says so has not been sent to this peer yet. */
export const isTakenForUpToDate = ({ device, announced }: PeerDevice): boolean =>
  announced.disk === DiskState.UpToDate && device.now.disk < DiskState.UpToDate;
