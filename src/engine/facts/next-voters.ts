/** Which change of the membership this node is to begin or to complete now (docs/internals/membership.md). */
import {
  BY_CONFIGURATION,
  changedSeats,
  isByConfiguration,
  newestSet,
  sameMembership,
  seatOf,
  type Voters,
  withSeat,
} from '../../contract/membership';
import { Role } from '../../contract/states';
import { type Device, ownNode, type PeerDevice } from '../model/objects';
import { committedDevice } from '../model/state-change';
import { hasNode, NO_NODES, nodesIn, nodesOf } from '../node-mask';
import { isVoteVoid, ownDiskKnowsVote } from './data-trust';
import { hasOwnData, servesData } from './node-data';
import { quorumAmong } from './quorum-view';
import { knowsVote } from './vote';
import { isConnectedPeer, wishedVoters } from './voters';
import { hasDisk } from './derived';

const reportingPeers = ({ peerDevices }: Device): PeerDevice[] =>
  peerDevices.filter((peer) => isConnectedPeer(peer) && peer.votersReport !== undefined);

/** We have quorum and current data, and all connected nodes have stored exactly our membership. */
export function isMembershipConfirmed(device: Device): boolean {
  const { now, vote, resource } = device;
  if (!resource.usesQuorum || !now.haveQuorum || !hasOwnData(device) || resource.downInProgress) return false;
  return [
    vote.storedMembership,
    ...reportingPeers(device).map((peer) => peer.votersReport?.membership),
  ].every((stored) => stored !== undefined && sameMembership(stored, vote.membership));
}

/** Any node with current data could safely make a change. Leaving it to the Primary, or else to the lowest node id, saves the duplicates. */
export function leadsChanges(device: Device): boolean {
  const { resource, vote } = device;
  const present = newestSet(vote.membership);
  const rank = (node: number, isPrimary: boolean): number =>
    node - (isPrimary ? 32 : 0) - (seatOf(present, node) === 'disk' ? 64 : 0);
  const goesFirst = (peer: PeerDevice): boolean =>
    servesData(peer) &&
    peer.session.peerQuorate &&
    rank(peer.peerNodeId, peer.connection.now.peerRole === Role.Primary) <
      rank(resource.nodeId, resource.isPrimary);
  return !reportingPeers(device).some(goesFirst);
}

/** The first set is what all connected disks count already. A lone Secondary may not have been told of its peers yet. */
function firstVoters({ resource }: Device, own: Voters, others: readonly Voters[]): Voters | undefined {
  if (others.some(({ disks }) => disks !== own.disks) || (others.length === 0 && !resource.isPrimary))
    return undefined;
  return { disks: own.disks, diskless: others.reduce((all, { diskless }) => all & diskless, own.diskless) };
}

/** The sets that differ from `present` in one node, for which all wish the same. Nodes leave before others join. */
function agreedSteps(present: Voters, own: Voters, others: readonly Voters[]): Voters[] {
  const differing = nodesIn(changedSeats(present, own));
  return differing
    .filter((node) => others.every((wish) => seatOf(wish, node) === seatOf(own, node)))
    .sort((one, two) => Number(seatOf(own, one) !== 'none') - Number(seatOf(own, two) !== 'none'))
    .map((node) => withSeat(present, node, seatOf(own, node)));
}

/** For a node whose membership is confirmed and not changing. */
export function nextVoters(device: Device): Voters | undefined {
  const { resource, vote } = device;
  const [present, own] = [newestSet(vote.membership), wishedVoters(device)];
  if (own === undefined) return undefined;
  const peers = reportingPeers(device);
  const hasSay = (peer: PeerDevice): boolean =>
    hasDisk(peer.now) && (isByConfiguration(present) || hasNode(present.disks, peer.peerNodeId));
  const others = peers.filter(hasSay).flatMap(({ votersReport }) => votersReport?.wish ?? []);
  if ([own, ...others].some(isByConfiguration))
    return isByConfiguration(present) ? undefined : BY_CONFIGURATION;
  // A disk that only other nodes reach cannot tell us its wish.
  const deciding = isByConfiguration(present) ? own.disks : present.disks;
  if ((deciding & resource.members & ~(nodesOf(peers) | ownNode(resource))) !== NO_NODES) return undefined;
  const steps = isByConfiguration(present)
    ? [firstVoters(device, own, others)]
    : agreedSteps(present, own, others);
  return steps.find((voters) => voters && quorumAmong(voters, committedDevice(device), 'new').have);
}

/**
 * The vote is left over from an earlier resource of this name, and so is its membership: no node connects it with any data, and either all
 * disks have been seen or the others have quorum.
 */
export function isMembershipForeign(device: Device): boolean {
  const { vote, peerDevices } = device;
  if (vote.membership.origin === 0n || ownDiskKnowsVote(device)) return false;
  const isWorking = (peer: PeerDevice): boolean =>
    isConnectedPeer(peer) &&
    peer.session.peerQuorate &&
    (servesData(peer) || peer.connection.now.peerRole === Role.Primary);
  const sharesIt = (peer: PeerDevice): boolean =>
    peer.votersReport?.membership.origin === vote.membership.origin &&
    (peer.votersReport.matchesDisk || isWorking(peer));
  if (peerDevices.some((peer) => sharesIt(peer) || knowsVote(peer))) return false;
  return isVoteVoid(device) || peerDevices.some(isWorking);
}
