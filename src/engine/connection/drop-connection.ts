/** How the handler of a packet ends the connection. */
import { ConnectionState } from '../../control/contract/states';
import { logLine } from '../model/object-log';
import { type Connection, type PeerDevice } from '../model/objects';
import { type HandlerResult } from '../model/packet-handler';
import { type LogLevel } from '../ports';

/** StandAlone: trying again would end the same way. */
export function giveUp(connection: Connection): HandlerResult {
  connection.resource.host.actions.giveUpConnection(connection);
  return 'handled-drop';
}

export function reconnect(connection: Connection): HandlerResult {
  connection.resource.host.actions.failConnection(connection, ConnectionState.NetworkFailure);
  return 'handled-drop';
}

export function reconnectBecause(
  on: Connection | PeerDevice,
  reason: string,
  level: LogLevel = 'warning',
): HandlerResult {
  logLine(on, level, `${reason}, connecting again.`);
  return reconnect('connection' in on ? on.connection : on);
}
