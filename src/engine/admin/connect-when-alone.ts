/** `connect` after a `disconnect` that has returned but not reached StandAlone: a handler or a peer may be slow. */
import { type Connect } from '../../control/contract/requests';
import { ConnectionState } from '../../control/contract/states';
import { type Connection } from '../model/objects';
import { whenStateChanges } from '../model/waiters';
import { type Answer, OK } from './answer';
import { forgetWish, rememberWish } from './connect-wishes';
import { connect } from './peer-requests';

/** Milliseconds after which the request is answered; the connection is made in any case. The tools wait five seconds. */
const PATIENCE = 2000;

export function connectWhenAlone(connection: Connection, request: Connect, answer: Answer): void {
  const { host } = connection.resource;
  if (connection.now.cstate !== ConnectionState.Disconnecting) return connect(connection, request, answer);
  let answered = false;
  const answerOnce: Answer = (reply) => {
    if (answered) return;
    answered = true;
    answer(reply);
  };
  const timer = host.ports.scheduler.after(PATIENCE, { onTimer: () => answerOnce(OK) });
  const isOver = (): boolean => {
    if (connection.now.cstate === ConnectionState.Disconnecting) return false;
    forgetWish(connection);
    timer.cancel();
    connect(connection, request, answerOnce);
    return true;
  };
  rememberWish(connection, whenStateChanges(connection.resource, isOver));
}
