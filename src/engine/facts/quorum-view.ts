/** Whether a device has quorum (engine.md 3.1), and whether it would have without a peer. */
import { isByConfiguration, type Seat, seatOf, type Voters } from '../../contract/membership';
import { hasCopies, type QuorumNode, tally, tallyAfterLeaving, votesNeeded } from '../../contract/quorum';
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { PeerFlag } from '../../metadata/superblock-flags';
import { type ChangeOptions } from '../model/change-options';
import { relationTo, sameUuid } from '../model/lineage';
import { type Device, ownNode, type PeerDevice, type Resource, wantsBitmap } from '../model/objects';
import { type DeviceChange, type PeerDeviceChange, type Side } from '../model/state-change';
import { complement, hasNode, MAX_NODES, NO_NODES, type NodeMask, nodesIn } from '../node-mask';
import { deletedDisks, hasNewerUuidThan, isDetached, isRealUuid, peerSlotsOf } from './data-trust';
import { mayHaveBecomeUpToDate } from './absent-disk';
import { hasOwnData, servesData } from './node-data';
import {
  decideQuorum,
  jointDecision,
  NO_PEER_WITH_QUORUM,
  type QuorumDecision,
  type QuorumPeer,
} from './quorum';
import { equivalentUuids, hasWithdrawnUuid } from './unused-uuid';
import { membershipOf } from './voters';
import { isAloneSinceBoot } from './since-boot';

export const KNOWN_NODE = PeerFlag.HAVE_BITMAP | PeerFlag.NODE_EXISTS | PeerFlag.DEVICE_SEEN;

function configuredPeer(peer: PeerDeviceChange, side: Side, slotFlags: number, lost: NodeMask): QuorumPeer {
  const { peerDevice } = peer;
  return {
    connected: peer[side].repl > ReplicationState.Off,
    pdsk: peer[side].pdsk,
    intentionalDiskless: !wantsBitmap(peerDevice),
    tiebreaker: peerDevice.options.peerTiebreaker,
    allowRemoteRead: peerDevice.connection.options.allowRemoteRead,
    slotOutdated: (slotFlags & PeerFlag.OUTDATED) !== 0 && !mayHaveBecomeUpToDate(peer),
    lost: hasNode(lost, peerDevice.peerNodeId),
    leftLast: hasNode(peerDevice.resource.leftTogether, peerDevice.peerNodeId),
    quorate: peerDevice.session.peerQuorate,
    knowsNoUuid: peerDevice.peerUuid === 0n,
    isVoteUnproven: peerDevice.session.reportedPosition?.isVoteUnproven === true,
  };
}

function unconfiguredPeer({ resource }: Device, slotFlags: number, node: number, lost: NodeMask): QuorumPeer {
  return {
    connected: false,
    pdsk: DiskState.DUnknown,
    intentionalDiskless: (slotFlags & (PeerFlag.DEVICE_SEEN | PeerFlag.HAVE_BITMAP)) === 0,
    tiebreaker: true,
    allowRemoteRead: true,
    slotOutdated: (slotFlags & PeerFlag.OUTDATED) !== 0,
    lost: hasNode(lost, node),
    leftLast: hasNode(resource.leftTogether, node),
    quorate: false,
    knowsNoUuid: true,
  };
}

const isBeingConfigured = ({ peerDevice, link }: PeerDeviceChange, side: Side): boolean =>
  wantsBitmap(peerDevice) && link[side].cstate === ConnectionState.StandAlone;

function peersByMetadata(node: DeviceChange, side: Side, lost: NodeMask): QuorumPeer[] {
  const { device } = node;
  const slots = device.backing?.superblock.peers ?? [];
  const peers: QuorumPeer[] = [];
  for (let id = 0; id < MAX_NODES; id++) {
    const flags = slots[id]?.flags ?? 0;
    if (id === device.resource.nodeId) continue;
    const peer = node.peers.find((candidate) => candidate.peerDevice.peerNodeId === id);
    // A diskless node has no slot but is still a tiebreaker. A peer that is still being configured has neither a slot nor a vote.
    if ((flags & KNOWN_NODE) !== 0 || (peer !== undefined && !isBeingConfigured(peer, side)))
      peers.push(peer ? configuredPeer(peer, side, flags, lost) : unconfiguredPeer(device, flags, id, lost));
    // A node that only our peers know has no vote here, but may be the tiebreaker of those that it left with.
    else if (hasNode(lost & device.resource.leftTogether, id))
      peers.push({ ...unconfiguredPeer(device, flags, id, lost), allowRemoteRead: false });
  }
  return peers;
}

/** The other nodes of a stored set. Whether one has a disk is the set's to say, and not our drbd.conf's, which may not even name it. */
function peersOfSet(node: DeviceChange, side: Side, lost: NodeMask, voters: Voters): QuorumPeer[] {
  const { device } = node;
  const hasDisk = node[side].disk > DiskState.Attaching;
  const others = (voters.disks | voters.diskless) & ~ownNode(device.resource);
  return nodesIn(others).map((id) => {
    const flags = hasDisk ? (peerSlotsOf(device)[id]?.flags ?? 0) : 0;
    const peer = node.peers.find((candidate) => candidate.peerDevice.peerNodeId === id);
    const configured = peer && configuredPeer(peer, side, flags, lost);
    const seen = configured && (hasDisk ? configured : asSeenByClient(node, configured, peer));
    const voter = seen ?? unconfiguredPeer(device, flags, id, hasDisk ? lost : NO_NODES);
    if (hasNode(voters.disks, id)) return { ...voter, intentionalDiskless: false };
    return { ...voter, intentionalDiskless: true, pdsk: DiskState.Diskless };
  });
}

function otherVoters(node: DeviceChange, side: Side, voters: Voters): QuorumPeer[] {
  const { now, resource, known } = node.device;
  const lost = now.haveQuorum ? complement(resource.members) : NO_NODES;
  const hasDisk = node[side].disk > DiskState.Attaching;
  const byConfiguration = hasDisk ? peersByMetadata : peersWithoutMetadata;
  const peers = (isByConfiguration(voters) ? byConfiguration : peersOfSet)(node, side, lost, voters);
  if (!hasDisk || !known.awaitsVoters) return peers;
  return peers.map((peer) => (peer.connected && !peer.intentionalDiskless ? asAbsent(peer) : peer));
}

function ownSeat(node: DeviceChange, side: Side, voters: Voters): Seat {
  const { device } = node;
  if (!isByConfiguration(voters)) return seatOf(voters, device.resource.nodeId);
  return node[side].disk === DiskState.Diskless && device.options.intentionalDiskless ? 'diskless' : 'disk';
}

const asAbsent = (peer: QuorumPeer): QuorumPeer => ({
  ...peer,
  connected: false,
  pdsk: DiskState.DUnknown,
  slotOutdated: false,
});

/**
 * A diskless node may be connected to two peers that do not see each other. One of them may have older data and, not knowing that, report
 * UpToDate: it is counted as Outdated.
 */
function asSeenByClient(node: DeviceChange, seen: QuorumPeer, { peerDevice }: PeerDeviceChange): QuorumPeer {
  const { uuids } = peerDevice;
  if (seen.pdsk !== DiskState.UpToDate && hasOvertakenPrimary(peerDevice)) return asAbsent(seen);
  const isBehind = node.device.peerDevices.some(
    (other) => hasNewerUuidThan(other, uuids?.currentUuid) && !hasWithdrawnUuid(other),
  );
  return isBehind && seen.pdsk === DiskState.UpToDate ? { ...seen, pdsk: DiskState.Outdated } : seen;
}

const peersWithoutMetadata = (node: DeviceChange, side: Side, lost: NodeMask): QuorumPeer[] => [
  ...node.peers.map((peer) => asSeenByClient(node, configuredPeer(peer, side, 0, lost), peer)),
  ...deletedDisks(node.device).map((id) => unconfiguredPeer(node.device, PeerFlag.HAVE_BITMAP, id, NO_NODES)),
];

/** The peer's disk has a later UUID than this Primary has ever exposed: it votes for the nodes with newer data. */
const hasOvertakenPrimary = (peer: PeerDevice): boolean =>
  peer.resource.isPrimary &&
  hasNewerUuidThan(peer, peer.device.exposedUuid) &&
  !equivalentUuids(peer.device).some((uuid) => sameUuid(uuid, peer.peerUuid));

const without = (text: string): QuorumDecision => ({
  have: false,
  byTiebreaker: false,
  byUpToDateDisks: false,
  countedDisks: 0,
  text,
});

type QuorumOptions = Pick<ChangeOptions, 'hadQuorum' | 'trustsOwnDisk'> & { readonly countsAllVoters?: true };

/** Computes the quorum of a device on one side of a change. */
export function computeQuorum(node: DeviceChange, side: Side, options: QuorumOptions = {}): QuorumDecision {
  const { resource, vote } = node.device;
  if (resource.next.yieldsTo !== NO_NODES) return without('another Primary goes on without this one');
  if (vote.isFailing) return without('this node cannot store its vote');
  const { sets } = membershipOf(node, side);
  return sets.map((voters) => quorumAmong(voters, node, side, options)).reduce(jointDecision);
}

export const ALONE_SINCE_BOOT =
  'This node has met no other since it booted. The others may have newer data. Start one of them, or use --force';

/** This node has met nobody since it booted, and would have quorum only by its record that the other disks have left (since-boot.ts). */
export function awaitsFirstPeer(node: DeviceChange, side: Side): boolean {
  const { device, peers } = node;
  if (!device.resource.usesQuorum || !isAloneSinceBoot(device)) return false;
  if (peers.some((peer) => peer[side].repl > ReplicationState.Off)) return false;
  return !computeQuorum(node, side, { hadQuorum: false, countsAllVoters: true }).have;
}

export function quorumAmong(
  voters: Voters,
  node: DeviceChange,
  side: Side,
  { hadQuorum = node.device.now.quorum, trustsOwnDisk = false, countsAllVoters }: QuorumOptions = {},
): QuorumDecision {
  const { now, resource } = node.device;
  return decideQuorum({
    quorum: resource.options.quorum,
    minimumRedundancy: resource.options.quorumMinimumRedundancy,
    disk: node[side].disk,
    seat: ownSeat(node, side, voters),
    quorumNow: hadQuorum,
    isForced: trustsOwnDisk,
    countedDisks: now.countedDisks,
    hadTiebreaker: now.byTiebreaker,
    peers: otherVoters(node, side, voters).map((peer) =>
      countsAllVoters ? { ...asAbsent(peer), lost: false } : peer,
    ),
  });
}

const ownVote = ({ options, now }: Device): QuorumNode => ({
  isVoter: !options.intentionalDiskless,
  link: 'connected',
  disk: now.disk,
});

/** An absent disk is Outdated whether it has left or is only cut off. A node that has never been a member counts as having left. */
function voteOf(peer: PeerDevice): QuorumNode {
  const { now, connection, resource, peerNodeId } = peer;
  const isCutOff = !connection.leftInOrder && (connection.reconnect || hasNode(resource.members, peerNodeId));
  const link = now.repl !== ReplicationState.Off ? 'connected' : isCutOff ? 'cut-off' : 'left';
  return { isVoter: wantsBitmap(peer), link, disk: now.pdsk };
}

/** Whether this Primary still meets `quorum-minimum-redundancy` if the peer leaves, or stays without an UpToDate disk. */
export function hasCopiesWithout(peer: PeerDevice, loses: 'node' | 'disk'): boolean {
  const { device, resource } = peer;
  const others = device.peerDevices.filter((other) => other !== peer).map(voteOf);
  const link = loses === 'node' ? 'left' : 'connected';
  const lost: QuorumNode = { ...voteOf(peer), link, disk: DiskState.Diskless };
  const left = tallyAfterLeaving([ownVote(device), ...others, lost], isDetached(device.now.disk));
  return hasCopies(resource.options.quorumMinimumRedundancy, left);
}

/**
 * Our voters have not compared their UUIDs with our UpToDate peers, and may know newer data. A diskless node counts a voter below UpToDate
 * only when it sees all disks (quorum.ts), so it can compare them itself. But its drbd.conf may name only one of several.
 */
function needsPeerWithQuorum({ now }: Device, disks: readonly PeerDevice[]): boolean {
  const isUnknown = ({ peerUuid }: PeerDevice): boolean =>
    isRealUuid(peerUuid) &&
    disks.filter(servesData).every(({ uuids }) => uuids && relationTo(uuids, peerUuid) === 'unknown');
  return !isDetached(now.disk) || disks.length === 1 || disks.some(isUnknown);
}

/** Why a node with quorum may not be promoted on the data of its peers. */
export function whyNoPromotionOnPeers(resource: Resource, reachable: NodeMask): string | undefined {
  if (!resource.usesQuorum) return undefined;
  for (const device of resource.devices.filter((one) => !hasOwnData(one))) {
    const disks = device.peerDevices.filter(
      (peer) => wantsBitmap(peer) && hasNode(reachable, peer.peerNodeId),
    );
    const hasPeerWithQuorum = disks.some((peer) => servesData(peer) && peer.session.peerQuorate);
    if (!hasPeerWithQuorum && needsPeerWithQuorum(device, disks)) return NO_PEER_WITH_QUORUM;
    if (!isDetached(device.now.disk)) continue;
    // A peer with quorum may count a disk that this node does not reach, and which the promotion outdates.
    const { voters, present, copies } = tally([ownVote(device), ...disks.map(voteOf)]);
    const needed = votesNeeded(resource.options.quorumMinimumRedundancy, voters);
    if (copies < needed && present < voters)
      return `${copies} of ${voters} nodes up_to_date and connected, need ${needed} for quorum-minimum-redundancy`;
  }
  return undefined;
}
