/** The only writer of a volume's membership: takes over what peers report, and makes the changes of facts/next-voters.ts. */
import {
  BY_CONFIGURATION,
  completed,
  forced,
  isByConfiguration,
  isChanging,
  type Membership,
  newestSet,
  NO_MEMBERSHIP,
  proposed,
  sameMembership,
  sameVoters,
  type Voters,
  wasForcedWithout,
} from '../../contract/membership';
import { isMembershipConfirmed, isMembershipForeign, leadsChanges, nextVoters } from '../facts/next-voters';
import { configuredVoters, isConnectedPeer, membershipWith } from '../facts/voters';
import { logLine } from '../model/object-log';
import { type Device, type PeerDevice } from '../model/objects';
import { type VotersReport } from '../model/voters-report';
import { NO_NODES, nodesIn } from '../node-mask';
import { tellVoters } from '../send/tell-voters';
import { afterDeferred, refreshDerivedState } from '../state/transaction';
import { askCluster } from '../twopc/ask-cluster';

function describe(voters: Voters): string {
  if (isByConfiguration(voters)) return 'as in the configuration';
  const diskless = voters.diskless === NO_NODES ? '' : `; diskless ${nodesIn(voters.diskless).join(' ')}`;
  return `disks ${nodesIn(voters.disks).join(' ')}${diskless}`;
}

function setMembership(device: Device, membership: Membership): void {
  const { vote } = device;
  if (sameMembership(membership, vote.membership)) return;
  vote.setMembership(membership);
  logLine(device, 'info', `Voters by node id: ${membership.sets.map(describe).join(' -> ')}`);
}

export function noteVotersReport(peer: PeerDevice, report: VotersReport | undefined): void {
  peer.votersReport = report;
}

/** Called before the vote may move on to another UUID, which would hide where its membership came from. */
export function dropForeignMembership(device: Device): void {
  if (!isMembershipForeign(device)) return;
  setMembership(device, NO_MEMBERSHIP);
  afterDeferred(device.resource, () => reviewMembership(device));
}

/**
 * Called in a handshake by which the peer's data replace ours. A list that was forced for our data goes with them, or its version would
 * outrank the peer's. True: the nodes must not connect before the peer's list is stored here.
 */
export function dropForcedMembership({ device, votersReport, peerNodeId, session }: PeerDevice): boolean {
  const { vote, resource } = device;
  if (votersReport === undefined || !resource.usesQuorum) return false;
  const isOurs = (list: Membership): boolean => wasForcedWithout(list, votersReport.membership, peerNodeId);
  if (isOurs(vote.membership)) setMembership(device, votersReport.membership);
  return isOurs(session.toldVoters?.membership ?? NO_MEMBERSHIP);
}

/** Part of every commit: stores what that commit has counted by. */
export function followMembership(device: Device): void {
  const { resource, peerDevices, vote } = device;
  if (!resource.usesQuorum && vote.membership.origin === 0n) return;
  setMembership(device, peerDevices.filter(isConnectedPeer).reduce(membershipWith, vote.membership));
  afterDeferred(resource, () => reviewMembership(device));
}

/** Called outside a transaction, whenever a report, the configuration or the stored vote may have changed. */
export function reviewMembership(device: Device): void {
  const { resource, peerDevices, vote } = device;
  if (device.unregistered) return;
  const before = vote.membership;
  setMembership(device, peerDevices.filter(isConnectedPeer).reduce(membershipWith, vote.membership));
  if (!resource.usesQuorum) force(device, BY_CONFIGURATION);
  if (vote.membership !== before || before.origin === 0n) refreshDerivedState(resource, 'voters');
  tellVoters(device);
  if (!isMembershipConfirmed(device) || !leadsChanges(device)) return;
  if (isChanging(vote.membership)) return complete(device);
  const voters = nextVoters(device);
  if (voters === undefined) return;
  const origin = vote.membership.origin || resource.host.ports.random.u64();
  setMembership(device, proposed({ ...vote.membership, origin }, voters, resource.nodeId));
  refreshDerivedState(resource, 'voters');
  if (!vote.isStoring) reviewMembership(device);
}

/**
 * Our neighbours have stored the change, and have passed it on. A two-phase commit proves that it has reached their neighbours too, which
 * count on their votes, and that every voter has stored the newest UUID.
 */
function complete(device: Device): void {
  const { resource, vote, known } = device;
  if (known.completingMembership !== undefined) return;
  known.completingMembership = vote.membership;
  askCluster(resource, 'voters', (isAgreed) => {
    const isUnchanged = known.completingMembership === vote.membership;
    known.completingMembership = undefined;
    if (isAgreed && isUnchanged && isMembershipConfirmed(device))
      setMembership(device, completed(vote.membership));
    refreshDerivedState(resource, 'voters');
    if (isAgreed) reviewMembership(device);
    else resource.after(RETRY, () => reviewMembership(device));
  });
}
/** Milliseconds after a refusal. */
const RETRY = 1000;

function force(device: Device, voters: Voters): void {
  const { membership } = device.vote;
  if (membership.origin === 0n || (!isChanging(membership) && sameVoters(newestSet(membership), voters)))
    return;
  setMembership(device, forced(membership, voters, device.resource.nodeId));
}

/** The operator forces a node without quorum to go on: from now on, the nodes that it is configured with are the voters. */
export function forceConfiguredVoters(device: Device): void {
  const { backing, now, vote, resource } = device;
  if (backing === undefined || now.haveQuorum || vote.membership.sets.every(isByConfiguration)) return;
  force(device, configuredVoters(device));
  refreshDerivedState(resource, 'voters');
}
