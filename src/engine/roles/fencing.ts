/** The fence-peer helper and what its exit code means (engine.md 13.2). */
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { isStale } from '../facts/data-trust';
import { getsWrites, atMostOutdated } from '../facts/derived';
import { logLine } from '../model/object-log';
import { type Connection, type Resource } from '../model/objects';
import { runHelper } from '../send/run-helper';
import { withdrawNeededUuid } from '../state/need-new-uuid';
import { changeState, setState } from '../state/transaction';
import { createNeededUuids } from '../uuid/create-needed-uuid';

const highestPeerDisk = ({ peerDevices }: Connection): number =>
  Math.max(DiskState.Diskless, ...peerDevices.map(({ now }) => now.pdsk));
const highestOwnDisk = ({ peerDevices }: Connection): number =>
  Math.max(DiskState.Diskless, ...peerDevices.map(({ device }) => device.now.disk));

/** After the loss of a connection: a Primary with a fencing policy has the peer fenced (6.1 step 10). */
export function evaluateFencing(connection: Connection): void {
  const { resource, options } = connection;
  if (options.fencing === 'dont-care' || !resource.isPrimary) return;
  if (highestPeerDisk(connection) < DiskState.DUnknown) return;
  // A reload has outdated the peer, but lost quorum by leaving it, and without quorum no absent peer counts as Outdated.
  if (connection.leftInOrder && resource.devices.some(({ now }) => !now.haveQuorum)) return;
  fencePeer(connection, 'outdate-async', () => undefined);
}

export type IsFenced = (connection: Connection) => boolean;

/**
 * Before a promotion (engine.md 8.1): fences the absent peers that are not known to be Outdated, one after the other. Under quorum only a
 * Primary keeps a distant disk Outdated (facts/absent-disk.ts), so the promotion asks the returned function who is fenced.
 */
export function fenceAll(resource: Resource, tag: string, done: (all: boolean) => void): IsFenced {
  const waiting = resource.connections.filter(
    (connection) =>
      connection.options.fencing !== 'dont-care' &&
      connection.now.cstate < ConnectionState.Connected &&
      highestPeerDisk(connection) > DiskState.Outdated,
  );
  const fencedAfter = new Map<Connection, number>();
  const next = (all: boolean): void => {
    const connection = waiting.shift();
    if (connection === undefined) return done(all);
    fencePeer(connection, tag, (fenced) => {
      if (fenced) fencedAfter.set(connection, connection.lastReconnectTime);
      next(all && fenced);
    });
  };
  next(true);
  return (connection) => fencedAfter.get(connection) === connection.lastReconnectTime;
}

/** `done(true)`: the peer's disks are at most Outdated. */
export function fencePeer(connection: Connection, tag: string, done: (fenced: boolean) => void): void {
  const { resource } = connection;
  if (connection.now.cstate >= ConnectionState.Connected) {
    logLine(connection, 'error', 'Expected cstate < C_CONNECTED');
    return done(false);
  }
  const intentional = resource.devices.every((device) => device.options.intentionalDiskless);
  const own = highestOwnDisk(connection);
  if (own < DiskState.Consistent && !(own === DiskState.Diskless && intentional)) {
    setState(connection, { suspFencing: false }, { hard: true });
    return done(false);
  }
  const { lastReconnectTime } = connection;
  runHelper('fence-peer', connection, (exitCode) => {
    const wasBack = connection.lastReconnectTime !== lastReconnectTime;
    const isFenced = !wasBack && isStale(meaningOf(connection, exitCode)?.peerDisk ?? DiskState.DUnknown);
    applyExitCode(connection, exitCode, tag, wasBack);
    const hasQuorum = resource.devices.every(({ now }) => now.haveQuorum);
    // Without quorum the peer does not stay Outdated, and no later change would end the suspension. Quorum guards the writes from here.
    if (isFenced && !hasQuorum) endSuspension(connection);
    done((isFenced && hasQuorum) || highestPeerDisk(connection) <= DiskState.Outdated);
  });
}

/** What the exit codes mean, and the best state that the peer's disks can have then. */
const EXITS = new Map<number, { readonly text: string; readonly peerDisk: DiskState }>([
  [3, { text: 'peer is inconsistent or worse', peerDisk: DiskState.Inconsistent }],
  [4, { text: 'peer was fenced', peerDisk: DiskState.Outdated }],
  [5, { text: 'peer is unreachable, assumed to be dead', peerDisk: DiskState.Outdated }],
  [6, { text: 'peer is active', peerDisk: DiskState.UpToDate }],
  [7, { text: 'peer was stonithed', peerDisk: DiskState.Outdated }],
]);
const MAY_BE_ALIVE = {
  text: 'peer unreachable, doing nothing since disk != UpToDate',
  peerDisk: DiskState.UpToDate,
};

const meaningOf = (connection: Connection, exitCode: number) =>
  exitCode === 5 && highestOwnDisk(connection) !== DiskState.UpToDate ? MAY_BE_ALIVE : EXITS.get(exitCode);

/** `wasBack`: the peer has been connected since the helper began, and may be UpToDate again. */
function applyExitCode(connection: Connection, exitCode: number, tag: string, wasBack: boolean): void {
  const { resource } = connection;
  const exit = meaningOf(connection, exitCode);
  if (exit === undefined)
    return logLine(connection, 'error', `fence-peer helper broken, returned ${exitCode}`, {
      kind: 'helper-failed',
      helper: 'fence-peer',
      exitCode,
    });
  logLine(connection, 'info', `fence-peer helper returned ${exitCode} (${exit.text})`);
  if (wasBack) return logLine(connection, 'info', 'Ignoring fence-peer exit code');
  if (exitCode === 6) logLine(connection, 'warning', 'Peer is primary, outdating myself.');
  if (exitCode === 7 && connection.options.fencing !== 'resource-and-stonith')
    logLine(connection, 'error', 'fence-peer() = 7 && fencing != Stonith !!!');
  changeState(resource, { tag, verbose: true }, () => {
    for (const { next, device } of connection.peerDevices) {
      if (next.pdsk > exit.peerDisk) next.pdsk = exit.peerDisk;
      if (exitCode === 6) device.next.disk = atMostOutdated(device.next.disk);
    }
  });
}

const endSuspension = (connection: Connection) =>
  setState(connection, { suspFencing: false }, { tag: 'after-fencing', hard: true });

/** Fencing resource-and-stonith: when may I/O go on (engine.md 13.2, last paragraph)? */
export function resumeAfterFencing(connection: Connection): void {
  const { peerDevices, resource } = connection;
  if (peerDevices.length === 0) return;
  if (peerDevices.every(({ now }) => now.pdsk <= DiskState.Outdated)) {
    createNeededUuids(resource, () => endSuspension(connection));
  } else if (peerDevices.every(({ now }) => now.repl >= ReplicationState.Established)) {
    for (const peerDevice of peerDevices) {
      const { device, now } = peerDevice;
      // A volume whose peer disk will not get the next write still needs its new UUID, although the peer is back.
      if (now.pdsk <= DiskState.Outdated || !getsWrites(peerDevice, now, device.now)) continue;
      withdrawNeededUuid(device);
      resource.host.actions.newCurrentUuidSettled(device);
    }
    endSuspension(connection);
  }
}
