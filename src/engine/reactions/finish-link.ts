/** Finish actions of connections and their requests (engine.md 2.6 step 10). */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../control/contract/states';
import {
  announceUnackedWrites,
  setUnackedBitsForSource,
  setUnackedBitsForTarget,
} from '../data/writes/receive-writes';
import { isDisconnectReason, isFailure } from '../facts/derived';
import { noteLostPrimary } from '../handshake/lost-primary';
import { type Connection, type Resource } from '../model/objects';
import { type LinkChange, type PeerDeviceChange, type StateChange } from '../model/state-change';
import { hasNode, NO_NODES, nodeBit, type NodeMask } from '../node-mask';
import { askAboutLostPeer } from '../twopc/ask-cluster';
import { endSession } from '../twopc/exchange';
import { keepVoteForLostPeer } from '../twopc/keep-votes';

const peersOf = (change: StateChange, link: LinkChange): PeerDeviceChange[] =>
  change.devices.flatMap((node) =>
    node.peers.filter((peer) => peer.peerDevice.connection === link.connection),
  );

export function finishLink(change: StateChange, link: LinkChange): void {
  const { connection } = link;
  const { resource } = change;
  const from = link.old.cstate;
  const to = link.new.cstate;
  const connectionLost = from === ConnectionState.Connected && to < ConnectionState.Connected;
  const byAccident = isFailure(to);
  const isCutOff = connectionLost && (byAccident || isLeftInDoubt(change));
  if (isCutOff && link.old.peerRole === Role.Primary && hasOtherPeer(change, link))
    noteLostPrimary(connection, leftBehindNodes(change, link));
  const isGivenUp = to === ConnectionState.Disconnecting || to === ConnectionState.StandAlone;
  if (from !== to && (isGivenUp || (from >= ConnectionState.Connecting && isDisconnectReason(to))))
    resource.host.actions.endAttempt(connection);
  if (connectionLost) {
    connection.leftInOrder = !byAccident;
    keepVoteForLostPeer(connection);
    endSession(connection);
    noteFormerConnection(connection, link.old.peerRole);
    askAboutLostPeer(connection);
    const { onPeerAway } = resource.host.settings;
    if (onPeerAway && to === ConnectionState.TearDown) resource.soon(() => onPeerAway(connection));
  }
  if (from !== to && to === ConnectionState.Connected) connection.lastReconnectTime = resource.time;
  if (link.old.peerRole === Role.Primary && link.new.peerRole === Role.Secondary)
    announceUnackedWrites(connection);
  for (const { peerDevice, old, new: now } of peersOf(change, link)) {
    if (now.repl === old.repl) continue;
    if (now.repl === ReplicationState.WFBitMapS) setUnackedBitsForTarget(peerDevice);
    if (now.repl === ReplicationState.WFBitMapT) setUnackedBitsForSource(peerDevice);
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

/** We have disconnected by force ourselves, so writes were in flight as in a network failure. */
const isLeftInDoubt = ({ devices }: StateChange): boolean =>
  devices.some((node) => node.old.disk === DiskState.UpToDate && node.new.disk === DiskState.Consistent);

/** Another peer is connected, with which we can compare our position in the lost Primary's writes (engine.md 5.13). */
const hasOtherPeer = (change: StateChange, link: LinkChange): boolean =>
  change.links.some((other) => other !== link && other.new.cstate === ConnectionState.Connected);

/** The peers that lost the Primary before we did: they are Outdated, since it kept writing without them. */
function leftBehindNodes(change: StateChange, link: LinkChange): NodeMask {
  let nodes = NO_NODES;
  for (const other of change.links) {
    const peers = peersOf(change, other);
    if (other !== link && peers.length > 0 && peers.every((peer) => peer.old.pdsk === DiskState.Outdated))
      nodes |= nodeBit(other.connection.peerNodeId);
  }
  return nodes;
}
