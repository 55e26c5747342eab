/** The two-phase commit that takes a connection from Connecting to Connected, and the handling of its failure (engine.md 5.4). */
import { isSuccess, StateCode, stateCodeText } from '../../contract/codes';
import { ConnectionState, Role } from '../../contract/states';
import { NO_VOLUME } from '../../wire/features';
import { primaryCameBack } from '../handshake/lost-primary';
import { changeWord } from '../model/change-words';
import { noteOperatorChooses, keepOwnData } from '../model/connect-options';
import { logLine } from '../model/object-log';
import { type Connection, type Resource } from '../model/objects';
import { reconnect } from '../model/packet-handler';
import { forgetRefusal, noteRefusal } from '../model/refusals';
import { arePrimariesIncapable, type ClusterChange } from '../model/twopc-state';
import { wakeStateWaiters } from '../model/waiters';
import { forceSecondary } from '../state/force-secondary';
import { noteFarPrimaries } from '../state/note-far-primaries';
import { setState } from '../state/transaction';
import { ownTurn } from '../twopc/connect-turns';
import { changeClusterWide } from '../twopc/coordinator';
import { editConnect } from '../twopc/remote-edit';
import { tellChangedSecret } from './secret-proof';

/** Milliseconds. */
const MIN_PAUSE = 50;
const RETRY_PAUSE = 1000;

/** The node with the lower id begins; the other one waits for its PREPARE. */
export function beginConnecting(connection: Connection): void {
  if (connection.resource.nodeId < connection.peerNodeId) attemptConnect(connection);
}

function attemptAfter(connection: Connection, delay: number): void {
  const timer = connection.resource.after(delay, () => attemptConnect(connection));
  connection.link.setTimer('connect', timer);
}

function attemptConnect(connection: Connection): void {
  const { resource, link } = connection;
  const { attempt } = link;
  const stillConnecting = (): boolean =>
    !attempt.isOver && link.phase === 'running' && connection.now.cstate === ConnectionState.Connecting;
  if (!stillConnecting()) return;
  const change: ClusterChange = {
    kind: 'connect',
    options: { tag: 'connected' },
    volume: NO_VOLUME,
    target: connection,
    edit: (phase, outcome) => {
      if (!stillConnecting()) return;
      editConnect(connection, Role.Unknown, phase, outcome);
      if (outcome) noteFarPrimaries(resource, outcome.primaryNodes, arePrimariesIncapable(outcome));
    },
    word: () => changeWord({ role: resource.now.role, conn: ConnectionState.Connected }),
  };
  changeClusterWide(resource, change, (code) => {
    if (connection.now.cstate === ConnectionState.Connected) handshakeCommitted(connection);
    else if (stillConnecting() && !isSuccess(code)) afterFailure(connection, code);
  });
}

function afterFailure(connection: Connection, code: number): void {
  const { resource, options } = connection;
  if (code === StateCode.Timeout || code === StateCode.ConcurrentStateChange)
    return attemptAfter(connection, MIN_PAUSE + ownTurn(resource));
  if (code === StateCode.PrimaryReader) {
    noteRefusal(connection, { kind: 'held-open' });
    return attemptAfter(connection, RETRY_PAUSE);
  }
  if (code === StateCode.HandshakeRetry) {
    // Most often a resync with a third node has just changed a UUID, and the next try succeeds.
    const isFirst = connection.link.repeatedHandshakes++ === 0;
    return attemptAfter(connection, isFirst ? MIN_PAUSE + ownTurn(resource) : RETRY_PAUSE);
  }
  const refused = code === StateCode.RefusedByPeer || code === StateCode.TwoPrimaries;
  if (!refused && code !== StateCode.HandshakeDisconnect) {
    noteRefusal(connection, { kind: 'state-refused', code });
    logLine(connection, 'info', `Failure to connect: ${stateCodeText(code) ?? '?'} (${code}); retrying`);
    return void reconnect(connection);
  }
  noteRefusal(connection, { kind: code === StateCode.TwoPrimaries ? 'two-primaries' : 'refused-by-peer' });
  if (refused && stepsDown(resource)) {
    logLine(connection, 'warning', 'Remote node has more recent data; force secondary!');
    forceSecondary(resource, { tag: 'connect-failed' });
    return attemptAfter(connection, RETRY_PAUSE);
  }
  if (refused && options.rrConflict === 'retry-connect') return attemptAfter(connection, RETRY_PAUSE);
  connection.link.sendData({ type: 'P_DISCONNECT', volume: NO_VOLUME });
  setState(connection, { cstate: ConnectionState.Disconnecting }, { tag: 'connect-failed', hard: true });
}

const stepsDown = ({ isPrimary, isSuspended, options }: Resource): boolean =>
  isPrimary && isSuspended && options.onSuspendedPrimaryOutdated === 'force-secondary';

export function handshakeCommitted(connection: Connection): void {
  const { link } = connection;
  link.setTimer('data-wait', undefined);
  link.endTurn();
  link.repeatedHandshakes = 0;
  link.forgetFailures();
  tellChangedSecret(connection);
  keepOwnData(connection);
  noteOperatorChooses(connection, false);
  link.noteDisconnect('called-off');
  forgetRefusal(connection);
  primaryCameBack(connection);
  wakeStateWaiters(connection.resource);
}
