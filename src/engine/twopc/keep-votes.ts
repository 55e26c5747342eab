/** The only writer of `Resource.keepsVoteFor` (facts/tiebreaker-vote.ts). */
import { ConnectionState, DiskState } from '../../control/contract/states';
import { hasQuorumWithUs } from '../facts/tiebreaker-vote';
import { type Connection, type Resource, wantsBitmap } from '../model/objects';
import { NO_NODES, nodeBit } from '../node-mask';

/** Before its session ends. */
export function keepVoteForLostPeer(connection: Connection): void {
  keepVote(connection, hasQuorumWithUs(connection));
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
  const hasGoodDisk = ({ peerDevices }: Connection): boolean =>
    peerDevices.some((peer) => wantsBitmap(peer) && peer.now.pdsk > DiskState.Outdated);
  const before = resource.keepsVoteFor;
  if (before === NO_NODES || !present.some(hasGoodDisk)) return;
  for (const connection of resource.connections)
    if (!present.includes(connection)) keepVote(connection, false);
  if (resource.keepsVoteFor !== before) resource.host.settings.onRecordChanged?.(resource.name);
}
