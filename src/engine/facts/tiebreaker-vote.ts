/**
 * A tiebreaker keeps quorum and never grants it. So that a daemon restart does not cost quorum, the tiebreaker tells a connecting disk
 * whether it has voted with any other disk since this one last had quorum with it (twopc/keep-votes.ts).
 */
import { ReplicationState } from '../../contract/states';
import { type Connection, type PeerDevice, wantsBitmap } from '../model/objects';
import { hasNode, NO_NODES, nodeBit, type NodeMask, nodesOf } from '../node-mask';
import { isUnknownTo } from './data-trust';

/** A bit among the weak nodes of P_CURRENT_UUID, clear if the vote was kept. No node has this id, and a kernel module always sets it. */
const VOTE_IS_GONE = nodeBit(63);

export function withKeptVote(peer: PeerDevice, weak: NodeMask): NodeMask {
  const { device, resource, peerNodeId } = peer;
  const isTiebreaker = device.options.intentionalDiskless && resource.usesQuorum;
  // Only absent disks matter: connected ones take part in the connect, and then count the returning peer as a voter again.
  const absent = device.peerDevices
    .filter(wantsBitmap)
    .filter(({ now }) => now.repl === ReplicationState.Off);
  const areAllHere = ((nodesOf(absent) | resource.leftDisks) & ~nodeBit(peerNodeId)) === NO_NODES;
  // A node that has just started may have forgotten disks that it left. A reloaded Primary has recalled them.
  const knowsDisks = peer.connection.reconnect || resource.isPrimary;
  const isKept = hasNode(resource.keepsVoteFor, peerNodeId) || (knowsDisks && areAllHere);
  return isTiebreaker && isKept ? weak & ~VOTE_IS_GONE : weak;
}

export const hasKeptOurVote = ({ device, uuids }: PeerDevice): boolean =>
  uuids !== undefined &&
  (uuids.nodeMask & VOTE_IS_GONE) === NO_NODES &&
  uuids.currentUuid !== 0n &&
  !isUnknownTo(device, uuids.currentUuid);

export const hasQuorumWithUs = ({ peerDevices, resource }: Connection): boolean =>
  resource.usesQuorum && peerDevices.every(({ session }) => session.peerQuorate);
