/** Finish actions of connections and their requests (engine.md 2.6 step 10). */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { allOfSome } from '../all-of-some';
import {
  announceUnackedWrites,
  setUnackedBitsForSource,
  setUnackedBitsForTarget,
} from '../data/writes/receive-writes';
import { isDisconnectReason, isFailure } from '../facts/derived';
import { comesIntoDoubt, goes, goesFrom, goesTo } from '../facts/transitions';
import { noteLostPrimary } from '../handshake/lost-primary';
import { type Connection, type Resource } from '../model/objects';
import { type LinkChange, type PeerDeviceChange, type StateChange } from '../model/state-change';
import { hasNode, type NodeMask, nodesOf } from '../node-mask';
import { askAboutLostPeer } from '../twopc/ask-cluster';
import { endSession } from '../twopc/exchange';
import { keepVoteForLostPeer } from '../twopc/keep-votes';
import { endGrantedLease } from '../state/leases';

export const peersOf = (change: StateChange, link: LinkChange): PeerDeviceChange[] =>
  change.devices.flatMap((node) =>
    node.peers.filter((peer) => peer.peerDevice.connection === link.connection),
  );

export function finishLink(change: StateChange, link: LinkChange): void {
  const { connection } = link;
  const { resource } = change;
  const from = link.old.cstate;
  const to = link.new.cstate;
  const connectionLost = goesFrom(link, 'cstate', ConnectionState.Connected);
  const byAccident = isFailure(to);
  // After our own forced disconnect, writes were in flight as in a network failure.
  const isCutOff = connectionLost && (byAccident || change.devices.some(comesIntoDoubt));
  if (isCutOff && link.old.peerRole === Role.Primary && hasConnectedPeer(change))
    noteLostPrimary(connection, leftBehindNodes(change, link));
  const isGivenUp = to === ConnectionState.Disconnecting || to === ConnectionState.StandAlone;
  if (from !== to && (isGivenUp || (from >= ConnectionState.Connecting && isDisconnectReason(to))))
    resource.host.actions.endAttempt(connection);
  if (connectionLost) {
    connection.leftInOrder = !byAccident;
    if (to === ConnectionState.TearDown && connection.link.expectsEnd) endGrantedLease(connection);
    keepVoteForLostPeer(connection);
    endSession(connection);
    noteFormerConnection(connection, link.old.peerRole);
    askAboutLostPeer(connection);
    const { onPeerAway } = resource.host.settings;
    if (onPeerAway && to === ConnectionState.TearDown) resource.soon(() => onPeerAway(connection));
  }
  if (goesTo(link, 'cstate', ConnectionState.Connected)) connection.lastReconnectTime = resource.time;
  if (goes(link, 'peerRole', Role.Primary, Role.Secondary)) announceUnackedWrites(connection);
  for (const peer of peersOf(change, link)) {
    if (goesTo(peer, 'repl', ReplicationState.WFBitMapS)) setUnackedBitsForTarget(peer.peerDevice);
    if (goesTo(peer, 'repl', ReplicationState.WFBitMapT)) setUnackedBitsForSource(peer.peerDevice);
  }
}

export function noteFormerConnection(connection: Connection, peerRole: Role): void {
  connection.reconnect = true;
  connection.lastPeerRole = peerRole;
}
/** These far Primaries have outdated our disk, which counts as if they had disconnected from us. */
export function noteOutdatedFromAfar({ connections }: Resource, primaries: NodeMask): void {
  for (const connection of connections)
    if (hasNode(primaries, connection.peerNodeId)) connection.lastPeerRole = Role.Primary;
}
/** Nodes that reconnect with equal UUIDs count as in sync, but a newly attached disk had no part in the earlier connections. */
export function forgetFormerConnections({ connections }: Resource): void {
  for (const connection of connections)
    if (connection.now.cstate !== ConnectionState.Connected) connection.reconnect = false;
}

/** Another peer is connected, with which we can compare our position in the lost Primary's writes (engine.md 5.13). */
const hasConnectedPeer = ({ links }: StateChange): boolean =>
  links.some((link) => link.new.cstate === ConnectionState.Connected);

/** The peers that lost the Primary before we did: they are Outdated, since it kept writing without them. */
function leftBehindNodes(change: StateChange, link: LinkChange): NodeMask {
  const wasOutdated = (other: LinkChange): boolean =>
    allOfSome(peersOf(change, other), (peer) => peer.old.pdsk === DiskState.Outdated);
  const behind = change.links.filter((other) => other !== link && wasOutdated(other));
  return nodesOf(behind.map(({ connection }) => connection));
}
