/** The only writer of `Resource.keepsVoteFor` and `leftOut` (facts/tiebreaker-vote.ts). */
import { ConnectionState, DiskState } from '../../contract/states';
import { hasQuorumWithUs } from '../facts/tiebreaker-vote';
import { type Connection, type PeerDevice, type Resource, wantsBitmap } from '../model/objects';
import { complement, hasNode, NO_NODES, type NodeMask, nodeBit, nodesOf } from '../node-mask';
import { noteLeftDisks } from '../state/members';

/** The disk state of a connecting peer is known only from its handshake. */
const hasGoodDisk = ({ peerDevices }: Connection): boolean =>
  peerDevices.some(
    ({ now, reportedDisk }) => now.pdsk > DiskState.Outdated && reportedDisk > DiskState.Failed,
  );
/** The peer may be UpToDate before it has told us: at the end of a resync, or beside the UpToDate disk of this Secondary. */
const mayBeRaised = ({ now: { pdsk }, device, resource }: PeerDevice): boolean =>
  pdsk === DiskState.Inconsistent ||
  (pdsk >= DiskState.Negotiating && device.now.disk > DiskState.Outdated && !resource.isPrimary);
const mayHaveGoodDisk = (connection: Connection): boolean =>
  hasGoodDisk(connection) || connection.peerDevices.some(mayBeRaised);

/** Called before the session ends. After an orderly disconnect, a two-phase commit, the remaining disks no longer count this peer. */
export function keepVoteForLostPeer(connection: Connection): void {
  const { resource, peerNodeId, leftInOrder } = connection;
  if (leftInOrder) noteLeftDisk(connection);
  const stays = (other: Connection): boolean =>
    other !== connection && other.now.cstate === ConnectionState.Connected && mayHaveGoodDisk(other);
  const isGiven = leftInOrder && resource.connections.some(stays);
  const kept = hasQuorumWithUs(connection) && !isGiven ? nodeBit(peerNodeId) : NO_NODES;
  keepVotes(resource, (resource.keepsVoteFor & ~nodeBit(peerNodeId)) | kept);
}

export function noteLeftDisk({ resource, peerNodeId, peerDevices }: Connection): void {
  if (peerDevices.some(wantsBitmap)) noteLeftDisks(resource, nodeBit(peerNodeId), true);
}

export function keepVotes(resource: Resource, nodes: NodeMask): void {
  if (nodes === resource.keepsVoteFor) return;
  resource.keepsVoteFor = nodes;
  resource.host.settings.onRecordChanged?.(resource.name);
}

/**
 * We vote yes in a two-phase commit with our neighbours and `joining`. A disk better than Outdated among them then stops counting the
 * absent nodes, and may keep quorum even without us, so we no longer keep our vote for those nodes.
 */
export function noteVoteGiven(resource: Resource, joining: Connection | undefined): void {
  const present = resource.connections.filter(
    (connection) => connection === joining || connection.now.cstate === ConnectionState.Connected,
  );
  if (present.some(mayHaveGoodDisk)) keepVotes(resource, resource.keepsVoteFor & nodesOf(present));
}

/** Records the nodes that a two-phase commit did not reach, whoever coordinates it. */
export function noteLeftOut(resource: Resource, reached: NodeMask): void {
  const neighbours = resource.connections.filter(({ peerNodeId }) => hasNode(reached, peerNodeId));
  if (neighbours.some(mayHaveGoodDisk)) resource.leftOut |= complement(reached);
}
export function forgetLeftOut(resource: Resource): void {
  resource.leftOut = NO_NODES;
}
