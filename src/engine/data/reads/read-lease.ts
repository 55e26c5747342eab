/**
 * A node that is silently cut off keeps its quorum until its own ping times out, and the others may have promoted a node by then. So a read
 * needs a lease. A peer that has received our ping keeps the connection for at least `ping-timeout`, and takes part in no promotion without
 * our vote: each answered ping binds that peer for half that time, from when it was sent. The lease holds while the nodes that are not
 * bound cannot have quorum.
 *
 * The lease has to cover the moment at which the read began, not its end. A ping that was sent later always does, however slow the link.
 */
import { type Voters } from '../../../contract/membership';
import { votesNeeded } from '../../../contract/quorum';
import { ReplicationState, Role } from '../../../contract/states';
import { isFailure } from '../../facts/derived';
import { type Device, ownNode, type PeerDevice, type Resource } from '../../model/objects';
import { whenStateChanges } from '../../model/waiters';
import { hasNode, type NodeMask, nodesIn, nodesOf } from '../../node-mask';
import { forgetPings, probePeer } from '../../send/keep-alive';
import { voterSets } from '../../facts/voters';
import { leaseTerm } from '../../state/leases';
import { onePer } from '../../one-per';

/** Milliseconds after which the need for a lease is decided again: options change without a change of state. */
const REVIEW = 1000;

/** `began`: scheduler time. False: see `awaitReadLease`. */
export function holdsReadLease(device: Device, began: number): boolean {
  if (device.resource.usesQuorum) noticeSleep(device.resource);
  return began < device.io.leaseReviewAt || reviewLease(device, began);
}

/** Milliseconds by which the wall clock may gain between two reads without a reason. */
const DRIFT = 20;
const clocksOf = onePer((_: Resource) => ({ difference: Infinity }));

/** The monotonic clock stops during a suspend, and the wall clock does not. A step of the wall clock only costs one ping. */
function noticeSleep(resource: Resource): void {
  const { scheduler } = resource.host.ports;
  const [clocks, difference] = [clocksOf(resource), scheduler.wallClock() - scheduler.now()];
  if (difference > clocks.difference + DRIFT) {
    resource.connections.forEach(forgetPings);
    resource.devices.forEach(forgetReadLease);
  }
  clocks.difference = difference;
}

/** `retry` is called when a ping was answered or the state has changed. A peer that stays silent is dropped no sooner than without reads. */
export function awaitReadLease({ io, resource }: Device, retry: () => void): void {
  if (io.leaseWaiters.push(retry) > 1) return;
  whenStateChanges(resource, () => {
    for (const waiter of io.leaseWaiters.splice(0)) waiter();
    return true;
  });
}

/** Called after a state change, since a lost peer is no longer bound. */
export function forgetReadLease({ io }: Device): void {
  io.leaseReviewAt = -Infinity;
}

/** Renews the lease when half of it is over, so that steady reads never wait. */
function reviewLease(device: Device, began: number): boolean {
  const { io } = device;
  io.leaseReviewAt = began + REVIEW;
  if (!needsLease(device)) return true;
  const peers = device.peerDevices.filter(isAsked);
  const end = leaseEnd(device, peers);
  io.leaseReviewAt = Math.min(io.leaseReviewAt, end);
  for (const peer of peers) {
    const renewal = boundUntil(peer) - term(peer) / 2;
    if (began < renewal) io.leaseReviewAt = Math.min(io.leaseReviewAt, renewal);
    else probePeer(peer.connection);
  }
  return began < end;
}

const needsLease = (device: Device): boolean =>
  device.resource.usesQuorum &&
  (hasThirdNode(device) || hasRemovedMember(device)) &&
  othersMayHaveQuorum(device, []);

const hasThirdNode = (device: Device): boolean =>
  voterSets(device).some(({ disks, diskless }) => count((disks | diskless) & ~ownNode(device.resource)) > 1);

/** A node that `del-peer` has removed is still a member, and may have voted for another node. The next two-phase commit settles it. */
const hasRemovedMember = (device: Device): boolean =>
  nodesIn(device.resource.members).some(
    (node) => node !== device.resource.nodeId && device.peerDeviceOf(node) === undefined,
  );

/** A peer with a shorter `ping-timeout` is bound for less. A kernel module does not tell us its own. */
const term = ({ connection, votersReport }: PeerDevice): number =>
  Math.min(leaseTerm(connection), votersReport?.leaseTerm ?? Infinity);
const boundUntil = (peer: PeerDevice): number => peer.connection.link.answeredPingSentAt + term(peer);

/** The sets of voters, without the peers that our own options leave out of the count. */
function countedVoters(device: Device): Voters[] {
  const { peerDevices } = device;
  const unread = nodesOf(peerDevices.filter(({ connection }) => !connection.options.allowRemoteRead));
  const idle = nodesOf(peerDevices.filter(({ options }) => !options.peerTiebreaker));
  return voterSets(device).map(({ disks, diskless }) => ({
    disks: disks & ~unread,
    diskless: diskless & ~unread & ~idle,
  }));
}
const count = (nodes: NodeMask): number => nodesIn(nodes).length;
const hasVote = ({ device, peerNodeId }: PeerDevice): boolean =>
  countedVoters(device).some(({ disks }) => hasNode(disks, peerNodeId));
const breaksTie = ({ device, peerNodeId }: PeerDevice): boolean =>
  countedVoters(device).some(
    ({ disks, diskless }) => count(disks) % 2 === 0 && hasNode(diskless, peerNodeId),
  );
const isPrimary = ({ connection }: PeerDevice): boolean => connection.now.peerRole === Role.Primary;

const isAsked = (peer: PeerDevice): boolean =>
  peer.now.repl > ReplicationState.Off && (hasVote(peer) || isPrimary(peer) || breaksTie(peer));

/** Assumes the worst: every absent disk still votes (facts/quorum.ts). A `quorum` below the majority excludes no second partition anyway. */
function othersMayHaveQuorum(device: Device, bound: readonly PeerDevice[]): boolean {
  const { resource } = device;
  const others = ~(nodesOf(bound) | ownNode(resource));
  return countedVoters(device).some(({ disks, diskless }) => {
    const [voters, votes] = [count(disks), count(disks & others)];
    const needed = Math.max(votesNeeded(resource.options.quorum, voters), votesNeeded('majority', voters));
    if (votes >= needed || (votes > 0 && hasRemovedMember(device))) return true;
    return voters % 2 === 0 && votes === needed - 1 && count(diskless & others) > count(diskless) / 2;
  });
}

/** The peers that answered last count first. Another Primary needs no promotion, so it has to be among them. */
function leaseEnd(device: Device, peers: readonly PeerDevice[]): number {
  const bound = peers.filter(isPrimary);
  const rest = peers.filter((peer) => !isPrimary(peer));
  while (othersMayHaveQuorum(device, bound)) {
    if (rest.length > 0) {
      const latest = rest.reduce((one, two) => (boundUntil(two) > boundUntil(one) ? two : one));
      bound.push(...rest.splice(rest.indexOf(latest), 1));
    } else if (isLossOpen(device.resource)) return -Infinity;
    else break;
  }
  return Math.min(...bound.map(boundUntil));
}

/**
 * With too few peers to bind, our quorum rests on a peer's report or on absent disks being Outdated. That peer may be cut off with us, so
 * reads wait for the two-phase commit after a loss, which refreshes its report and outdates the disks that it still reaches.
 */
const isLossOpen = ({ twopc, connections, members }: Resource): boolean =>
  twopc.asksAboutLostPeer ||
  connections.some(({ now, peerNodeId }) => isFailure(now.cstate) && hasNode(members, peerNodeId));

/** Disks that we cannot bind could have quorum, unless a commit that a neighbour has forwarded to them has arrived and outdated them. */
export const reliesOnForwardedCommit = (device: Device): boolean =>
  device.peerDevices.some(
    (peer) => hasVote(peer) && !isAsked(peer) && hasNode(device.resource.members, peer.peerNodeId),
  ) && othersMayHaveQuorum(device, device.peerDevices.filter(isAsked));
