/** A state from a peer that we are Behind (engine.md 10.9). */
import { ConnectionState, ReplicationState } from '../../control/contract/states';
import { type PeerDevice } from '../objects';
import { logLine } from '../state/object-log';
import { type HandlerResult } from './packet-handler';

export function followFromBehind(peerDevice: PeerDevice, peerRepl: number): HandlerResult {
  const { connection, resource } = peerDevice;
  const { peerActions, dataActions } = resource.host;
  const { link } = connection;
  if (peerRepl === ReplicationState.Ahead) return 'ok';
  if (peerRepl !== ReplicationState.SyncSource && peerRepl !== ReplicationState.PausedSyncS) {
    logLine(peerDevice, 'warning', 'The peer has left Ahead without a resync, connecting again.');
    peerActions.failConnection(connection, ConnectionState.NetworkFailure);
    return 'handled-drop';
  }
  const { generation } = link;
  link.pauseData();
  resource.host.ports.scheduler.soon({
    run: () => {
      if (generation !== link.generation) return;
      dataActions.catchUpFromBehind(peerDevice, () => {
        if (generation === link.generation) peerActions.resumeReading(connection);
      });
    },
  });
  return 'ok';
}
