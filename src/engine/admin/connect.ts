/** `connect`, which may follow a `disconnect` that has returned but not reached StandAlone: a handler or a peer may be slow. */
import { ErrorCode } from '../../contract/codes';
import { type Connect } from '../../contract/requests';
import { ConnectionState } from '../../contract/states';
import { takeConnectOptions } from '../model/connect-options';
import { type Connection } from '../model/objects';
import { forgetRefusalOnConnect } from '../model/refusals';
import { type WaiterHandle, whenStateChanges } from '../model/waiters';
import { afterDeferred, setState } from '../state/transaction';
import { type Answer, invalid, OK, okOrRefuse, refuse } from './answer';
import { allocateBitmapSlots } from './bitmap-slots';

/** Milliseconds after which the request is answered; the connection is made in any case. The tools wait five or ten seconds. */
const PATIENCE = 2000;

/** Connections that are to be made as soon as they are StandAlone. The latest request counts. */
const postponed = new WeakMap<Connection, WaiterHandle>();

export function cancelPostponedConnect(connection: Connection): void {
  postponed.get(connection)?.remove();
}

export function connectWhenAlone(connection: Connection, request: Connect, answer: Answer): void {
  if (connection.now.cstate !== ConnectionState.Disconnecting) return connect(connection, request, answer);
  let answered = false;
  const answerOnce: Answer = (reply) => {
    if (answered) return;
    answered = true;
    answer(reply);
  };
  const timer = connection.resource.after(PATIENCE, () => answerOnce(OK));
  const isOver = (): boolean => {
    if (connection.now.cstate === ConnectionState.Disconnecting) return false;
    cancelPostponedConnect(connection);
    timer.cancel();
    connect(connection, request, answerOnce);
    return true;
  };
  cancelPostponedConnect(connection);
  postponed.set(connection, whenStateChanges(connection.resource, isOver));
}

function connect(connection: Connection, request: Connect, answer: Answer): void {
  const { resource } = connection;
  if (connection.now.cstate !== ConnectionState.StandAlone) return answer(refuse(ErrorCode.NetConfigured));
  if (connection.paths.length === 0) return answer(invalid('connection endpoint(s) missing'));
  if (request.discardMyData && resource.isPrimary) return answer(refuse(ErrorCode.DiscardImpossible));
  for (const peerDevice of connection.peerDevices) {
    // Peers that were added after the attach have no slot yet.
    const failure = allocateBitmapSlots(peerDevice.device, [peerDevice]);
    if (failure !== undefined) return answer(failure);
  }
  forgetRefusalOnConnect(connection);
  takeConnectOptions(connection, request);
  const options = { tag: 'connect', verbose: true };
  const code = setState(connection, { cstate: ConnectionState.Unconnected }, options);
  afterDeferred(resource, () => answer(okOrRefuse(code)));
}
