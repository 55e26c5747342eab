/**
 * After a Primary's restart, our position in its old write stream may be beyond its new one. A peer that we asked to wait for that position
 * would wait until the Primary has written as much, so we reconnect to it. That repeats the requests of a resync, and ends a verify.
 */
import { isConnected } from '../facts/derived';
import { logLine } from '../model/object-log';
import { type Connection, type PeerDevice } from '../model/objects';
import { reconnect } from '../model/packet-handler';
import { type SectorRange } from '../sector-range';
import { dependencyOf } from '../out-of-sync/dagtag-dependency';
import { verifyRequestsOf } from './verify/verify-requests';

export function positionWentBack(primary: Connection, position: number): void {
  const isBeyond = (request: SectorRange): boolean => {
    const { nodeId, dagtag } = dependencyOf(request);
    return nodeId === primary.peerNodeId && dagtag > position;
  };
  for (const connection of primary.resource.connections) {
    if (connection === primary || !isConnected(connection)) continue;
    if (!connection.peerDevices.flatMap(openRequests).some(isBeyond)) continue;
    logLine(connection, 'info', `'${primary.name}' was restarted, asking again for what depends on it.`);
    reconnect(connection);
  }
}

const openRequests = (peer: PeerDevice): SectorRange[] => [
  ...peer.io.resyncRequests.all(),
  ...verifyRequestsOf(peer).all(),
];
