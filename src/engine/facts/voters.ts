/** Who votes (docs/internals/membership.md): drbd.conf says what the administrator wants, and the stored membership says who counts. */
import {
  BY_CONFIGURATION,
  changedSeats,
  isByConfiguration,
  join,
  type Membership,
  newestSet,
  type Seat,
  seatOf,
  type Voters,
  withSeat,
} from '../../contract/membership';
import { DiskState, ReplicationState } from '../../contract/states';
import { PeerFlag } from '../../metadata/superblock-flags';
import { type Device, ownNode, type PeerDevice, wantsBitmap } from '../model/objects';
import { type DeviceChange, type Side } from '../model/state-change';
import { NO_NODES, type NodeMask, nodesIn, nodesOf, nodesWhere } from '../node-mask';
import { ownDiskKnowsVote, peerSlotsOf } from './data-trust';

export const isConnectedPeer = ({ now }: PeerDevice): boolean => now.repl > ReplicationState.Off;

/**
 * What we know once we are connected to this peer. A membership of another origin may be left over from an earlier resource of that name,
 * so it counts only if it belongs to that node's data.
 */
export function membershipWith(own: Membership, { device, votersReport }: PeerDevice): Membership {
  if (votersReport === undefined || votersReport.membership.origin === 0n) return own;
  const { membership, matchesDisk } = votersReport;
  if (membership.origin === own.origin) return join(own, membership);
  if (!matchesDisk) return own;
  return ownDiskKnowsVote(device) ? join(own, membership) : membership;
}

/** A peer counts from the change that connects it, so what it has reported has to count from then on, too. */
export const membershipOf = ({ device, peers }: DeviceChange, side: Side): Membership =>
  peers.reduce(
    (own, peer) => (peer[side].repl > ReplicationState.Off ? membershipWith(own, peer.peerDevice) : own),
    device.vote.membership,
  );

/** The nodes of drbd.conf, and the disks that it had until `del-peer`: those stay voters until `forget-peer`. */
export function configuredVoters(device: Device): Voters {
  const { resource, options, peerDevices } = device;
  const hasSlot = nodesWhere(
    peerSlotsOf(device),
    ({ flags }) => (flags & (PeerFlag.HAVE_BITMAP | PeerFlag.DEVICE_SEEN)) !== 0,
  );
  const configured = nodesOf(peerDevices);
  const disks = nodesOf(peerDevices.filter(wantsBitmap)) | (hasSlot & ~configured);
  const isDiskless = options.intentionalDiskless && device.backing === undefined;
  return withSeat(
    { disks, diskless: configured & ~disks },
    resource.nodeId,
    isDiskless ? 'diskless' : 'disk',
  );
}

/** Every set in which this node needs quorum. */
export const voterSets = (device: Device): Voters[] =>
  device.vote.membership.sets.map((set) => (isByConfiguration(set) ? configuredVoters(device) : set));

/** The peer counts by its own drbd.conf whatever we store: it is a kernel module, or has `quorum off`. */
const ignoresMembership = ({ votersReport }: PeerDevice): boolean => votersReport?.usesQuorum !== true;

/** What the connected peer is able to be now. */
function shownSeat({ now }: PeerDevice): Seat {
  if (now.repl === ReplicationState.Off) return 'none';
  if (now.pdsk === DiskState.Diskless) return 'diskless';
  return now.pdsk >= DiskState.Inconsistent && now.pdsk !== DiskState.DUnknown ? 'disk' : 'none';
}

/**
 * The voters that this node would agree to now: those of its drbd.conf, except that a node gets a vote only while we are connected to
 * it. So a change costs no node its quorum. Undefined: without a disk we do not know which nodes were forgotten, and have no say.
 */
export function wishedVoters(device: Device): Voters | undefined {
  const { resource, now, peerDevices, vote } = device;
  if (now.disk < DiskState.Inconsistent || resource.downInProgress) return undefined;
  const present = newestSet(vote.membership);
  // A kernel module that is away is no reason to begin a membership, which its return would end again.
  const matters = (peer: PeerDevice): boolean =>
    isConnectedPeer(peer) || (isByConfiguration(present) && peer.connection.reconnect);
  if (!resource.usesQuorum || peerDevices.filter(matters).some(ignoresMembership)) return BY_CONFIGURATION;
  const wanted = configuredVoters(device);
  if (isByConfiguration(present)) return wanted;
  return peerDevices.reduce((voters, peer) => {
    const [from, to] = [seatOf(present, peer.peerNodeId), seatOf(wanted, peer.peerNodeId)];
    const isReady = shownSeat(peer) === to || (from === 'disk' && !isConnectedPeer(peer));
    return isReady ? voters : withSeat(voters, peer.peerNodeId, from);
  }, wanted);
}

/** Where the stored membership differs from the drbd.conf of a node with a disk. A diskless node's file need not name all others. */
export function unagreedVoters(device: Device): number[] {
  const stored = newestSet(device.vote.membership);
  if (isByConfiguration(stored) || device.now.disk < DiskState.Inconsistent) return [];
  return nodesIn(changedSeats(stored, configuredVoters(device)));
}

/** The disks of all sets; none while the nodes count by drbd.conf. */
export const memberDisks = ({ sets }: Membership): NodeMask =>
  sets.some(isByConfiguration) ? NO_NODES : sets.reduce((all, { disks }) => all | disks, NO_NODES);

/**
 * The peer's disk is not a member, and a member's disk is missing. That one may have quorum alone because it knows all other members as
 * Outdated, and may never have heard of this peer. So the peer's data prove nothing.
 */
export function isOutsider(peer: PeerDevice): boolean {
  const { device, resource } = peer;
  const disks = memberDisks(membershipWith(device.vote.membership, peer));
  if (disks === NO_NODES || nodesIn(disks).includes(peer.peerNodeId)) return false;
  const present = nodesOf(device.peerDevices.filter(isConnectedPeer)) | ownNode(resource);
  return (disks & ~present) !== NO_NODES;
}
