/** Detects streams that no longer accept data (engine.md 6.3, "Data send"). */
import { ConnectionState } from '../../control/contract/states';
import { logLine } from '../model/object-log';
import { type Connection } from '../model/objects';
import { type StreamLevel } from '../model/peer-link';
import { requestPing } from '../send/keep-alive';
import { changeState } from '../state/transaction';
import { reconnect } from './drop-connection';

/** Checks every `timeout` whether the network has taken any of the bytes that were queued at the previous check. */
export function watchSending(connection: Connection): void {
  const { link, resource } = connection;
  let { koCount } = connection.options;
  let { dataLevel, controlLevel } = link;
  const look = (): void => {
    if (link.phase !== 'running') return;
    if (isStuck(controlLevel, link.controlLevel)) return void reconnect(connection);
    const isDataStuck = isStuck(dataLevel, link.dataLevel);
    ({ dataLevel, controlLevel } = link);
    if (!isDataStuck) ({ koCount } = connection.options);
    else if (connection.options.koCount !== 0 && connection.now.cstate >= ConnectionState.Connected) {
      if (--koCount <= 0) return timeOut(connection);
      logLine(connection, 'error', `[drbd_s_${resource.name}/0] sending time expired, ko = ${koCount}`);
      requestPing(connection, () => undefined);
    }
    arm();
  };
  const { scheduler } = resource.host.ports;
  const arm = (): void =>
    link.setTimer('stall', scheduler.after(connection.options.timeout * 100, { onTimer: look }));
  arm();
}

const isStuck = (before: StreamLevel, now: StreamLevel): boolean =>
  before.queued > 0 && now.queued > 0 && before.accepted - before.queued === now.accepted - now.queued;

function timeOut(connection: Connection): void {
  changeState(connection.resource, { hard: true, tag: 'timeout' }, () => {
    connection.next.cstate = ConnectionState.Timeout;
  });
}
