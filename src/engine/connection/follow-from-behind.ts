/** Handles a P_STATE from the peer while our replication state is Behind (engine.md 10.9). */
import { ReplicationState } from '../../control/contract/states';
import { catchUpFromBehind } from '../data/congestion/behind';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { type HandlerResult, pauseReading } from '../model/packet-handler';
import { reconnect } from './drop-connection';

export function followFromBehind(peerDevice: PeerDevice, peerRepl: number): HandlerResult {
  const { connection, resource } = peerDevice;
  const { link } = connection;
  if (peerRepl === ReplicationState.Ahead) return 'ok';
  if (peerRepl !== ReplicationState.SyncSource && peerRepl !== ReplicationState.PausedSyncS) {
    logLine(peerDevice, 'warning', 'The peer has left Ahead without a resync, connecting again.');
    return reconnect(connection);
  }
  const { generation } = link;
  const readOn = pauseReading(connection);
  resource.host.ports.scheduler.soon({
    run: () => {
      if (generation === link.generation) catchUpFromBehind(peerDevice, readOn);
    },
  });
  return 'ok';
}
