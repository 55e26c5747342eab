/** How the handler of a packet ends the connection. */
import { ConnectionState } from '../../control/contract/states';
import { type Connection } from '../model/objects';
import { type HandlerResult } from '../model/packet-handler';

/** StandAlone: trying again would end the same way. */
export function giveUp(connection: Connection): HandlerResult {
  connection.resource.host.actions.giveUpConnection(connection);
  return 'handled-drop';
}

export function reconnect(connection: Connection): HandlerResult {
  connection.resource.host.actions.failConnection(connection, ConnectionState.NetworkFailure);
  return 'handled-drop';
}
