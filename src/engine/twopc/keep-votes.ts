/** The only writer of `Resource.keepsVoteFor` and `leftOut` (facts/tiebreaker-vote.ts). */
import { ConnectionState, DiskState } from '../../control/contract/states';
import { hasQuorumWithUs } from '../facts/tiebreaker-vote';
import { type Connection, type Resource } from '../model/objects';
import { complement, NO_NODES, type NodeMask, nodeBit } from '../node-mask';

/** Of a peer that is connecting we know only what it has said in the handshake. */
const hasGoodDisk = ({ peerDevices }: Connection): boolean =>
  peerDevices.some(
    ({ now, reportedDisk }) => now.pdsk > DiskState.Outdated && reportedDisk > DiskState.Failed,
  );

/** Before its session ends. A disconnect is a two-phase commit, after which the disks that stay no longer count this one. */
export function keepVoteForLostPeer(connection: Connection): void {
  const stays = (other: Connection): boolean =>
    other !== connection && other.now.cstate === ConnectionState.Connected && hasGoodDisk(other);
  const isGiven = connection.leftInOrder && connection.resource.connections.some(stays);
  keepVote(connection, hasQuorumWithUs(connection) && !isGiven);
}

export function keepVote({ resource, peerNodeId }: Connection, isKept: boolean): void {
  const bit = nodeBit(peerNodeId);
  resource.keepsVoteFor = isKept ? resource.keepsVoteFor | bit : resource.keepsVoteFor & ~bit;
}

/**
 * We agree to a two-phase commit with our neighbours and with `joining`. A good disk among them no longer counts the absent nodes
 * afterwards, and may keep quorum even without us.
 */
export function noteVoteGiven(resource: Resource, joining: Connection | undefined): void {
  const present = resource.connections.filter(
    (connection) => connection === joining || connection.now.cstate === ConnectionState.Connected,
  );
  const before = resource.keepsVoteFor;
  if (before === NO_NODES || !present.some(hasGoodDisk)) return;
  for (const connection of resource.connections)
    if (!present.includes(connection)) keepVote(connection, false);
  if (resource.keepsVoteFor !== before) resource.host.settings.onRecordChanged?.(resource.name);
}

/** A two-phase commit with these neighbours has reached only so many nodes. */
export function noteLeftOut(resource: Resource, neighbours: readonly Connection[], reached: NodeMask): void {
  if (neighbours.some(hasGoodDisk)) resource.leftOut |= complement(reached);
}
export function forgetLeftOut(resource: Resource): void {
  resource.leftOut = NO_NODES;
}
