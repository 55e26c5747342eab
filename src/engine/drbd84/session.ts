/** What is kept about a DRBD 8.4 peer while its streams are up. */
import { ConnectionState, Role } from '../../contract/states';
import { sameUuid } from '../model/lineage';
import { type Connection, type PeerDevice } from '../model/objects';
import { type HandlerResult, pauseReading, reconnectBecause } from '../model/packet-handler';
import { whenStateChanges } from '../model/waiters';
import { type UuidSet } from './compare-uuids';

class VolumeSession {
  /** The last P_UUIDS in either direction, as on the wire. */
  told: UuidSet | undefined;
  heard: UuidSet | undefined;
  /** Our state word when it was last sent, or found not worth sending. */
  stateWord = 0;
  /** DRBD 8.4 has a role for each volume. */
  peerRole: Role = Role.Unknown;
  /** `heard` when our disk began to negotiate. The next UUIDs are the peer's answer. */
  heardBeforeAttach: UuidSet | undefined;
  /** Waits for the P_SIZES that answers our resize. */
  onSizes: ((code: number) => void) | undefined;
  /** Of that resize. */
  askedDdsFlags = 0;

  get attachAnswered(): boolean {
    return this.heard !== this.heardBeforeAttach;
  }
  wasToldCurrent(uuid: bigint): boolean {
    return sameUuid(this.told?.current ?? 0n, uuid);
  }
}

class Session84 {
  /** Waits for the reply to our state change request. Replies carry no id, so there is one at a time. */
  onReply: ((code: number) => void) | undefined;
  readonly volumes = new WeakMap<PeerDevice, VolumeSession>();
}

const sessions = new WeakMap<Connection, Session84>();

export function beginSession(connection: Connection): Session84 {
  const session = new Session84();
  sessions.set(connection, session);
  return session;
}

export const sessionOf = (connection: Connection): Session84 =>
  sessions.get(connection) ?? beginSession(connection);

export function volumeOf(peerDevice: PeerDevice): VolumeSession {
  const { volumes } = sessionOf(peerDevice.connection);
  const volume = volumes.get(peerDevice) ?? new VolumeSession();
  volumes.set(peerDevice, volume);
  return volume;
}

export function notePeerRole(peerDevice: PeerDevice, role: Role): void {
  volumeOf(peerDevice).peerRole = role;
}
/** The connection's peer is Primary as long as one of its volumes is. */
export const peerRoleOf = ({ peerDevices }: Connection): Role =>
  peerDevices.some((peerDevice) => volumeOf(peerDevice).peerRole === Role.Primary)
    ? Role.Primary
    : Role.Secondary;

/** DRBD 8.4 cannot repeat a handshake on the same streams. */
export function connectAgain(connection: Connection, reason: string): HandlerResult {
  connection.link.delayNextAttempt();
  return reconnectBecause(connection, reason);
}

/** As `pauseReading`, but the next packet is handled in a task of its own. */
export function pauseUntilTask(connection: Connection): () => void {
  const run = pauseReading(connection);
  return () => connection.resource.soon(run);
}

/** Waits for the answer to `what`, whose code is given to the returned function. Without one the connection ends: `done` gets `ifLost`. */
export function awaitAnswer(
  connection: Connection,
  what: string,
  ifLost: number,
  done: (code: number) => void,
): (code: number) => void {
  const { resource } = connection;
  const timer = resource.after(resource.options.twopcTimeout * 100, () =>
    connectAgain(connection, `The peer has not answered ${what}`),
  );
  const waiter = whenStateChanges(resource, () => {
    if (connection.now.cstate !== ConnectionState.Connected) end(ifLost);
    return false;
  });
  const end = (code: number): void => {
    timer.cancel();
    waiter.remove();
    done(code);
  };
  return end;
}
