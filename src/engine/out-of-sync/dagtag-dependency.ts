/** Which writes of a Primary a resync or verify request depends on (wire-protocol.md 12). */
import { ConnectionState, Role } from '../../contract/states';
import { FEATURE } from '../../wire/features';
import { type Connection, type PeerDevice } from '../model/objects';
import { type ResyncRequest } from '../model/resync-run';
import { overlap, type SectorRange } from '../sector-range';

export interface DagtagDependency {
  readonly nodeId: number;
  readonly dagtag: number;
}
const NONE: DagtagDependency = { nodeId: 0, dagtag: 0 };

export const usesDagtags = ({ connection }: PeerDevice): boolean =>
  (connection.agreedFeatures & FEATURE.RESYNC_DAGTAG) !== 0;

/**
 * The Primary whose writes a resync request depends on: its node id and the position in its stream. A request can name only one. A source
 * that is Primary has its own writes anyway; for further Primaries see `overlapsUnnamedPrimary`.
 */
function dagtagDependency(source: PeerDevice): DagtagDependency {
  const { connection, resource } = source;
  if (!usesDagtags(source)) return NONE;
  if (resource.isPrimary) return { nodeId: resource.nodeId, dagtag: resource.dagtag };
  const [third] = thirdPrimaries(source);
  if (third !== undefined) return positionIn(third);
  // A source that is Primary has all its own writes, so no position is named until it has sent one on this connection.
  return isConnectedPrimary(connection) && connection.receivedDagtag ? positionIn(connection) : NONE;
}
const thirdPrimaries = ({ resource, connection }: PeerDevice): Connection[] =>
  resource.connections.filter((other) => other !== connection && isConnectedPrimary(other));
const positionIn = ({ peerNodeId, lastDagtag }: Connection): DagtagDependency => ({
  nodeId: peerNodeId,
  dagtag: lastDagtag,
});

/** The range has to wait: a Primary that the request cannot name has written there, and no peer ack shows that the source has that. */
export function overlapsUnnamedPrimary(source: PeerDevice, sector: number, sectors: number): boolean {
  const unnamed = thirdPrimaries(source).slice(source.resource.isPrimary ? 0 : 1);
  return unnamed.some(({ io }) => io.awaitingPeerAck().some((write) => overlap(write, { sector, sectors })));
}

/** This node's position in the Primary's write stream, for a verify request or reply; none unless there is exactly one Primary. */
export function verifiedPosition(peerDevice: PeerDevice): DagtagDependency {
  const { resource } = peerDevice;
  if (!usesDagtags(peerDevice)) return NONE;
  if (resource.isPrimary) return { nodeId: resource.nodeId, dagtag: resource.dagtag };
  const [primary, second] = resource.connections.filter(isConnectedPrimary);
  return primary !== undefined && second === undefined ? positionIn(primary) : NONE;
}

const sentWith = new WeakMap<SectorRange, DagtagDependency>();

/** Records and returns the position that the source has to wait for, as the request is sent. */
export function noteDependency(request: ResyncRequest): DagtagDependency {
  const found = dagtagDependency(request.source);
  sentWith.set(request, found);
  return found;
}

/** The same for a verify request. Until the Primary has named a position on this connection, ours may be from before its restart. */
export function noteVerifyDependency(peer: PeerDevice, request: SectorRange): DagtagDependency {
  const position = verifiedPosition(peer);
  const found = peer.resource.connectionTo(position.nodeId)?.receivedDagtag === false ? NONE : position;
  sentWith.set(request, found);
  return found;
}

export const dependencyOf = (request: SectorRange): DagtagDependency => sentWith.get(request) ?? NONE;

const isConnectedPrimary = ({ now }: Connection): boolean =>
  now.cstate === ConnectionState.Connected && now.peerRole === Role.Primary;
