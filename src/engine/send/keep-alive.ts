/** Detects a dead peer: by pings on the control stream, and by streams that accept no more data (engine.md 6.3, wire-protocol.md 4.4). */
import { ConnectionState, ReplicationState } from '../../contract/states';
import { NO_VOLUME } from '../../wire/features';
import { logLine } from '../model/object-log';
import { type Connection, type Resource } from '../model/objects';
import { reconnect } from '../model/packet-handler';
import { type StreamLevel } from '../model/peer-link';
import { wakeStateWaiters } from '../model/waiters';
import { setState } from '../state/transaction';
import { whenAll } from '../when-all';
import { stagedState } from '../model/session';
import { grantLease } from '../state/leases';

/** Milliseconds. */
const pingInterval = (connection: Connection): number => connection.options.pingInt * 1000;
const pingPatience = (connection: Connection): number => connection.options.pingTimeout * 100;

export function startKeepAlive(connection: Connection): void {
  connection.link.pingInFlight = undefined;
  connection.link.answeredPingSentAt = -Infinity;
  expectPacketWithin(connection, pingInterval(connection));
}

/** The pings so far are older than our clock says, so they bind the peer no longer. */
export function forgetPings({ link }: Connection): void {
  link.answeredPingSentAt = -Infinity;
  link.pingInFlight &&= { ...link.pingInFlight, sentAt: -Infinity };
}

/** A packet arrived on the control stream, so the peer is alive. */
export function controlActivity(connection: Connection): void {
  const { link } = connection;
  const wait = link.pingWaiters.length > 0 ? pingPatience(connection) : pingInterval(connection);
  link.controlDeadline = connection.resource.time + wait;
}

/** `done` when a ping that was sent after this call has been answered, or the connection is lost. */
export function requestPing(connection: Connection, done: () => void): void {
  const { link } = connection;
  if (!link.up || link.phase !== 'running') connection.resource.soon(done);
  else if (link.pingWaiters.push(done) === 1) sendPing(connection);
}

/** A ping without a timeout of its own, for the read lease: reads must not cause a busy peer to be dropped. */
export function probePeer(connection: Connection): void {
  if (connection.link.phase === 'running') transmit(connection);
}

export function onPing(connection: Connection): void {
  // The peer counts on the answer only while it is Connected, which it may be a moment before us.
  if (
    connection.now.cstate === ConnectionState.Connected ||
    connection.peerDevices.some(({ session }) => stagedState(session))
  )
    grantLease(connection);
  connection.link.sendControl({ type: 'P_PING_ACK', volume: NO_VOLUME });
}
export function onPingAck(connection: Connection): void {
  const { link } = connection;
  const ping = link.pingInFlight;
  link.pingInFlight = undefined;
  if (connection.peerDevices.some(({ device }) => device.io.leaseWaiters.length > 0))
    wakeStateWaiters(connection.resource);
  if (ping !== undefined) {
    link.answeredPingSentAt = ping.sentAt;
    releasePingWaiters(connection, ping.waiters);
  }
  if (link.pingWaiters.length > 0) sendPing(connection);
  else expectPacketWithin(connection, pingInterval(connection));
}
/** Calls the first `count` callbacks that wait for a P_PING_ACK, or all when the connection is going down. */
export function releasePingWaiters({ link, resource }: Connection, count = Infinity): void {
  for (const run of link.pingWaiters.splice(0, count)) resource.soon(run);
}

function sendPing(connection: Connection): void {
  transmit(connection);
  expectPacketWithin(connection, pingPatience(connection));
}
function expectPacketWithin(connection: Connection, milliseconds: number): void {
  connection.link.controlDeadline = connection.resource.time + milliseconds;
  arm(connection);
}
function transmit(connection: Connection): void {
  const { link } = connection;
  if (link.pingInFlight !== undefined) return;
  link.pingInFlight = { sentAt: connection.resource.time, waiters: link.pingWaiters.length };
  link.balanced?.beforePing();
  link.sendControl({ type: 'P_PING', volume: NO_VOLUME });
}
function arm(connection: Connection): void {
  const wait = Math.max(0, connection.link.controlDeadline - connection.resource.time);
  const timer = connection.resource.after(wait, () => onDeadline(connection));
  connection.link.setTimer('ping', timer);
}
function onDeadline(connection: Connection): void {
  const { link } = connection;
  if (connection.resource.time < link.controlDeadline) return arm(connection);
  if (link.pingWaiters.length === 0) return requestPing(connection, () => undefined);
  logLine(connection, 'error', 'PingAck did not arrive in time.', { kind: 'ping-timeout' });
  reconnect(connection);
}

/** Pings every connected peer; `done` when each has answered or was declared dead. */
export function checkPeers(resource: Resource, done: () => void): void {
  const peers = resource.connections.filter(
    (peer) => peer.now.cstate === ConnectionState.Connected && !isCongested(peer),
  );
  if (peers.length === 0) resource.soon(done);
  else whenAll(peers, requestPing, done);
}

/** An Ahead peer is not pinged: its answer would come over a congested link, and matters only under quorum. */
const isCongested = ({ resource, peerDevices }: Connection): boolean =>
  !resource.usesQuorum && peerDevices.some(({ now }) => now.repl === ReplicationState.Ahead);

/** Checks every `timeout` whether the network has taken any of the bytes that were queued at the previous check. */
export function watchSending(connection: Connection): void {
  const { link, resource } = connection;
  let { koCount } = connection.options;
  let { dataLevel, controlLevel } = link;
  const look = (): void => {
    if (isStuck(controlLevel, link.controlLevel)) return void reconnect(connection);
    const isDataStuck = isStuck(dataLevel, link.dataLevel);
    ({ dataLevel, controlLevel } = link);
    if (!isDataStuck) ({ koCount } = connection.options);
    else if (connection.options.koCount !== 0 && connection.now.cstate >= ConnectionState.Connected) {
      if (--koCount <= 0)
        return void setState(connection, { cstate: ConnectionState.Timeout }, { hard: true, tag: 'timeout' });
      logLine(connection, 'error', `[drbd_s_${resource.name}/0] sending time expired, ko = ${koCount}`, {
        kind: 'send-timeout',
      });
      requestPing(connection, () => undefined);
    }
    wait();
  };
  const wait = (): void => link.setTimer('stall', resource.after(connection.options.timeout * 100, look));
  wait();
}

const isStuck = (before: StreamLevel, now: StreamLevel): boolean =>
  before.queued > 0 && now.queued > 0 && before.accepted - before.queued === now.accepted - now.queued;
