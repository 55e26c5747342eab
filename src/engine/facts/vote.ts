/**
 * Who gets this node's vote (rule 5 of docs/architecture.md). Every write has completed on a majority that had stored its UUID, so any later
 * majority has a node that knows of it. That node does not connect to a disk without that UUID while another disk may have it.
 */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { absentNodes } from '../disk/superblock-writer';
import { relationTo, sameUuid } from '../model/lineage';
import { hasUnstoredUuid } from '../model/meta-data';
import { hasNode, NO_NODES } from '../node-mask';
import { type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import {
  currentUuidOf,
  hasNewerUuidThan,
  isStale,
  isUnknownTo,
  isVoteVoid,
  ownDiskKnowsVote,
} from './data-trust';
import { hasOwnData, servesData } from './node-data';
import { isOrBecomesSyncTarget, peerSays } from './derived';
import { isOutsider } from './voters';

export const knowsVote = ({ device, uuids }: PeerDevice): boolean =>
  uuids !== undefined && device.vote.uuid !== 0n && relationTo(uuids, device.vote.uuid) !== 'unknown';

const servesVotedData = (peer: PeerDevice): boolean => servesData(peer) && knowsVote(peer);

/** The peer's UUIDs include the voted one. A diskless peer sends no history, so an UpToDate disk with its current UUID stands in. */
const hasUuidThatKnowsVote = (peer: PeerDevice): boolean =>
  knowsVote(peer) ||
  peer.device.peerDevices.some((one) => servesVotedData(one) && sameUuid(one.peerUuid, peer.peerUuid));

const isWorkingPrimary = ({ connection, now, session }: PeerDevice): boolean =>
  now.repl > ReplicationState.Off && connection.now.peerRole === Role.Primary && session.peerQuorate;

export const hasWorkingPrimary = ({ resource, now, peerDevices }: Device): boolean =>
  (resource.isPrimary && now.haveQuorum) || peerDevices.some(isWorkingPrimary);

/** The Primary counts our vote whatever we think of its disk, which may still be Consistent here after a resync that never began. */
function uuidOfWrites(primary: PeerDevice): bigint {
  const isCurrent = primary.device.vote.uuid === 0n || knowsVote(primary);
  const usesOwnDisk = servesData(primary) || (primary.reportedDisk === DiskState.UpToDate && isCurrent);
  return usesOwnDisk ? primary.peerUuid : primary.session.primaryWorksOn;
}

/** We are diskless and this Secondary has no current data, so only our P_CURRENT_UUID tells it which UUID our writes use. */
export const votesByOurReport = ({ resource, device, connection, now, reportedDisk }: PeerDevice): boolean =>
  resource.usesQuorum &&
  device.now.disk === DiskState.Diskless &&
  now.repl > ReplicationState.Off &&
  connection.now.peerRole === Role.Secondary &&
  reportedDisk !== DiskState.UpToDate;

/** The peer's UUID may come from a Primary that we are connected to, whose own report is still on its way. We must not drop it for that. */
const followsOurPrimary = (peer: PeerDevice): boolean =>
  !peerSays(peer, UUID_FLAG.STABLE) &&
  peer.resource.connections.some(
    ({ now, peerNodeId }) =>
      now.peerRole === Role.Primary && hasNode(peer.uuids?.nodeMask ?? NO_NODES, peerNodeId),
  );

/** We see a peer as Consistent while we offer it a resync. It may decline, and count our vote for a Primary that we do not reach. */
const saysUpToDate = (peer: PeerDevice): boolean =>
  servesData(peer) || (peer.now.pdsk === DiskState.Consistent && peer.reportedDisk === DiskState.UpToDate);

/** The UUID that the stored vote should hold now. */
export function uuidToVoteFor(device: Device): bigint {
  const { now, peerDevices, resource, vote } = device;
  const primary = peerDevices.find(isWorkingPrimary);
  if (hasOwnData(device)) {
    const own = currentUuidOf(device);
    // A Primary that has not heard of the end of our resync waits for our vote, and not for our disk.
    const isStored =
      !hasUnstoredUuid(device) || (primary && servesData(primary) && sameUuid(primary.peerUuid, own));
    return (now.haveQuorum || primary) && isStored ? own : vote.uuid;
  }
  if (resource.isPrimary) return now.haveQuorum && device.hasData ? device.exposedUuid : vote.uuid;
  if (primary !== undefined) return uuidOfWrites(primary) || vote.uuid;
  const isInUse = (peer: PeerDevice): boolean =>
    peer.session.peerQuorate || isOrBecomesSyncTarget(peer.now.repl);
  const mayReplaceVote = (peer: PeerDevice): boolean =>
    isInUse(peer) && !followsOurPrimary(peer) && (knowsVote(peer) || isVoteVoid(device));
  const isNewer = (peer: PeerDevice): boolean =>
    saysUpToDate(peer) && (vote.uuid === 0n || mayReplaceVote(peer));
  const peers = peerDevices.filter(isNewer);
  // They may not see each other, and one may have our vote on behalf of a Primary that we do not reach.
  const newest = peers.find(({ peerUuid }) => !peers.some((other) => hasNewerUuidThan(other, peerUuid)));
  return (newest ?? peers[0])?.peerUuid || vote.uuid;
}

/**
 * The volume has four or more disks. While one is missing, a peer that we have accepted could be resynced to older data by the fourth, and
 * keep our vote. So it is not enough that the peer is Inconsistent, or that our exposed UUID outdates it.
 */
const hasFourthDisk = ({ options, peerDevices }: Device): boolean =>
  !options.intentionalDiskless && peerDevices.filter(wantsBitmap).length > 2;

/** We have no stored vote, and both disks have the same current UUID, as in a new resource. */
const areBothNew = ({ device, peerUuid }: PeerDevice): boolean =>
  device.vote.uuid === 0n && sameUuid(peerUuid, currentUuidOf(device));

/** A fourth disk may resync the peer to older data, unless a Primary is working or none could be the source (see `holdsStaleVote`). */
function mayGetOlderData(peer: PeerDevice): boolean {
  const { device } = peer;
  if (!hasFourthDisk(device) || areBothNew(peer) || device.peerDevices.some(isWorkingPrimary)) return false;
  const isHarmless = (other: PeerDevice): boolean =>
    other.now.repl > ReplicationState.Off &&
    (other.now.pdsk === DiskState.Inconsistent || (servesData(other) && knowsVote(other)));
  return (
    device.now.disk >= DiskState.Outdated ||
    device.peerDevices.some((other) => other !== peer && wantsBitmap(other) && !isHarmless(other))
  );
}

/**
 * Whether to refuse a peer that connects or reports a better disk. One with quorum is accepted: it was forced, or others have voted.
 * Without data or a stored vote we may have been in the last majority, so we wait until we have seen every disk, then accept the newest.
 */
export function withholdsVote(peer: PeerDevice, peerDisk: DiskState, peerRole: Role): boolean {
  const { device, resource, session } = peer;
  const { now, vote, options, peerDevices } = device;
  if (!resource.usesQuorum || resource.isPrimary) return false;
  // A diskless Primary can make an Outdated disk UpToDate, which then has our vote already.
  const lowestOfDisk = mayGetOlderData(peer) ? DiskState.Inconsistent : DiskState.Outdated;
  // A suspended Primary resumes with our vote as soon as it reaches any disk. Only a disk of ours can make it step down.
  const mayResume = peerRole === Role.Primary && !options.intentionalDiskless;
  const lowest = options.intentionalDiskless ? DiskState.Consistent : lowestOfDisk;
  // A peer's quorum is no evidence if it may rest on our own vote (it is connected, and no node was promoted), or if its disk is not
  // UpToDate: that quorum may come from a diskless node with newer data, and our vote would keep it after that node is gone.
  const needsNoVote = peer.now.repl === ReplicationState.Off || peerDevices.some(isWorkingPrimary);
  const isVouchedFor =
    session.peerQuorate && (peerRole === Role.Primary || (peerDisk === DiskState.UpToDate && needsNoVote));
  if ((peerDisk < lowest && !mayResume) || isVouchedFor) return false;
  if (peerDisk >= DiskState.Consistent && now.disk < DiskState.Consistent && isOutsider(peer)) return true;
  if (hasUuidThatKnowsVote(peer)) return false;
  if (
    vote.uuid === 0n
      ? options.intentionalDiskless || now.disk >= DiskState.Outdated
      : outdatesOlderDisk(peer, peerDisk, mayResume)
  )
    return false;
  const isOlder = (uuid: bigint | undefined): boolean =>
    peerDevices.some((other) => hasNewerUuidThan(other, uuid));
  const hasNewest = now.disk >= DiskState.Outdated && !isOlder(currentUuidOf(device));
  // Two blank disks have to connect before the vote can be void. They are checked again when they have data.
  const seen = peerDisk === DiskState.Inconsistent && !mayResume ? vote.unknownTo : vote.seenSince;
  return !isVoteVoid(device, seen) || (!hasNewest && isOlder(peer.uuids?.currentUuid));
}

/**
 * Whether to drop a connected peer that lacks the voted UUID, once that UUID's Primary is gone. It connected before we voted, lost its
 * sync source, or is an old Primary. A peer that itself reports Outdated or Inconsistent may stay beside a disk with that UUID.
 */
export const holdsStaleVote = (peer: PeerDevice): boolean =>
  peer.now.repl > ReplicationState.Off &&
  peer.device.vote.uuid !== 0n &&
  (peer.connection.now.peerRole === Role.Primary ||
    (isStale(peer.now.pdsk) &&
      !(isStale(peer.reportedDisk) && peer.device.peerDevices.some(servesVotedData)))) &&
  !peer.device.peerDevices.some(isWorkingPrimary) &&
  withholdsVote(peer, peer.now.pdsk, peer.connection.now.peerRole);

/**
 * The handshake itself outdates an older disk, because our disk or our exposed UUID has the UUID of the vote. It finds no split brain with
 * a third node, on whose data a Primary may work, or from which a connected peer may have been resynced.
 */
function outdatesOlderDisk(peer: PeerDevice, peerDisk: DiskState, mayResume: boolean): boolean {
  const { device, now, peerUuid } = peer;
  if (device.backing === undefined)
    return !mayResume && sameUuid(device.exposedUuid, device.vote.uuid) && !hasFourthDisk(device);
  const hasDataOfThird =
    now.repl === ReplicationState.Off
      ? mayResume && peerDisk < DiskState.Consistent && !hasOwnData(device)
      : isStale(now.pdsk) && peerDisk === DiskState.UpToDate;
  if (hasDataOfThird && isUnknownTo(device, peerUuid)) return false;
  return device.now.disk >= DiskState.Outdated && ownDiskKnowsVote(device);
}

/** This absent disk is connecting to another node, and we have been asked to agree. A Primary would outdate it. */
export function joinsNeighbour(peer: PeerDevice): boolean {
  const { resource, now, peerNodeId } = peer;
  const { remote } = resource.twopc;
  if (!resource.usesQuorum || resource.isPrimary || remote?.isConnect !== true) return false;
  const ends = [remote.packet.initiatorNodeId, remote.packet.targetNodeId];
  const isAbsent = wantsBitmap(peer) && now.repl === ReplicationState.Off;
  return isAbsent && ends.includes(peerNodeId) && !ends.includes(resource.nodeId);
}

/** Our meta-data may wrongly list a peer as no voter: its link is up, so it may become UpToDate before we can store that. */
export function doubtsAbsence({ backing, now, options, peerDevices, vote }: Device): boolean {
  const disks = peerDevices.filter(wantsBitmap);
  if (backing === undefined || now.disk < DiskState.Inconsistent)
    return (
      !options.intentionalDiskless &&
      (vote.doubtsAbsence || disks.some(({ connection }) => connection.link.up))
    );
  return disks.some(
    (peer) =>
      hasNode(backing.superblockWriter.durable.absent, peer.peerNodeId) &&
      (peer.connection.link.up ||
        joinsNeighbour(peer) ||
        (vote.doubtsAbsence && !hasNode(absentNodes(backing.superblock), peer.peerNodeId))),
  );
}
