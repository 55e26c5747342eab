/**
 * A node without UpToDate data may rely on the quorum that a peer reports. That peer's reply in a two-phase commit, on the control stream,
 * can overtake the P_STATE which withdraws the report. So a disk without quorum leaves itself out of the reachable nodes of its reply.
 * Every coordinator, also a kernel module, adds its neighbours to those anyway.
 */
import { DiskState, ReplicationState } from '../../contract/states';
import { hasOwnData, servesData } from '../facts/node-data';
import { hasQuorumWithUs } from '../facts/tiebreaker-vote';
import { type Connection, ownNode, type PeerDevice } from '../model/objects';
import { type Reply } from '../model/twopc-state';
import { hasNode, type NodeMask } from '../node-mask';

const hasLostQuorum = ({ now: { repl }, device: { now } }: PeerDevice): boolean =>
  repl > ReplicationState.Off && now.disk >= DiskState.Inconsistent && !now.haveQuorum;

export const reachableInReply = ({ resource, peerDevices }: Connection, reachable: NodeMask): NodeMask =>
  peerDevices.some(hasLostQuorum) ? reachable & ~ownNode(resource) : reachable;

/** The change has to be retried: the peer has lost the quorum that we rely on, and its P_STATE is still on its way. */
export const overtakesLossOfQuorum = (from: Connection, { reachableNodes }: Reply): boolean =>
  !hasNode(reachableNodes, from.peerNodeId) &&
  hasQuorumWithUs(from) &&
  from.peerDevices.some((peer) => servesData(peer) && !hasOwnData(peer.device));
