import { type LoggedEvent } from '../../contract/logged-events';
import { type ConnectionRefusal } from '../../contract/refusals';
import { ConnectionState } from '../../contract/states';
import { describeFault, type WireFault } from '../../wire/fault';
import { type PacketName } from '../../wire/packet-table';
import { type Packet, type PacketOf } from '../../wire/packets';
import { type PacketReader } from '../../wire/reader';
import { type LogLevel } from '../ports';
import { type LoggedObject, logLine } from './object-log';
import { type Connection, type PeerDevice } from './objects';
import { noteRefusal } from './refusals';
import { whenState } from './waiters';

/**
 * `again`: the packet has come before the state it depends on; the handler has paused the data stream and gets the same
 * packet once more when somebody resumes it. A fault: it is logged and the connection is dropped. `handled-drop`: the
 * handler itself has set the state of the connection.
 */
export type HandlerResult = 'ok' | 'again' | 'handled-drop' | PeerFault;

/** Handles the reader's current packet: `reader.packet()` decodes it, `reader.view` and `payload()` show its bytes. */
export type ConnectionHandler = (connection: Connection, reader: PacketReader) => HandlerResult;
export type VolumeHandler = (peerDevice: PeerDevice, reader: PacketReader) => HandlerResult;

export interface HandlerTable {
  readonly connection: ReadonlyMap<PacketName, ConnectionHandler>;
  readonly volume: ReadonlyMap<PacketName, VolumeHandler>;
}

const isType = <N extends PacketName>(packet: Packet | WireFault, name: N): packet is PacketOf<N> & Packet =>
  packet.type === name;

/** Makes entries of a `HandlerTable`, for handlers that take the decoded packet. One that cannot fail returns nothing. */
const decodingFor =
  <On>(connectionOf: (on: On) => Connection) =>
  <N extends PacketName>(
    name: N,
    handle: (on: On, packet: PacketOf<N>) => HandlerResult | void,
  ): [PacketName, (on: On, reader: PacketReader) => HandlerResult] => [
    name,
    (on, reader) => {
      const packet = reader.packet();
      if (isType(packet, name)) return handle(on, packet) ?? 'ok';
      const text =
        packet.type === 'fault' ? describeFault(packet, reader.stream) : `Unexpected packet ${packet.type}`;
      return peerFault(connectionOf(on), 'malformed', text);
    },
  ];
export const onConnection = decodingFor((connection: Connection) => connection);
export const onVolume = decodingFor(({ connection }: PeerDevice) => connection);

/** No further packet of the data stream is handled until the returned function is called. After the connection's end that does nothing. */
export function pauseReading(connection: Connection): () => void {
  const { link, resource } = connection;
  link.pauseData();
  return link.streams.guard(() => resource.host.actions.resumeReading(connection));
}

/** Ends the connection and goes StandAlone. Only for a decision about the data, which an operator has to make. */
export function giveUp(connection: Connection, refusal?: ConnectionRefusal): HandlerResult {
  if (refusal !== undefined) noteRefusal(connection, refusal);
  connection.resource.host.actions.giveUpConnection(connection);
  return 'handled-drop';
}

/** Ends the connection, and tries again after a growing pause: the cause can end without a command to this node. */
export function refuseForNow(connection: Connection, refusal: ConnectionRefusal): HandlerResult {
  noteRefusal(connection, refusal);
  connection.resource.host.actions.refuseConnection(connection);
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

/** A protocol violation by a peer, as one value that goes from the handler that finds it to the log and to any listener. */
export type PeerFaultKind =
  /** Bytes that are no packet, lengths and values that no engine sends. */
  | 'malformed'
  /** A packet that does not belong there, or not in this state. */
  | 'unexpected-packet'
  | 'unknown-volume'
  /** An answer or an acknowledgement to something that was not asked for, or was answered already. */
  | 'unknown-request'
  /** Blocks outside of the device, or of an impossible size. */
  | 'bad-range'
  | 'wrong-digest'
  /** A confirmation that does not fit the epoch, or names writes that nobody knows. */
  | 'wrong-confirmation'
  | 'bad-bitmap'
  | 'concurrent-writes'
  /** The peer answers pings, but has not answered a write, read or barrier within ko-count times timeout. */
  | 'no-answer'
  /** The two nodes' sizes are incompatible. An operator's changes to disks can cause that, too. */
  | 'sizes';

export interface PeerFault {
  readonly kind: PeerFaultKind;
  /** The log line, without its prefix. */
  readonly text: string;
  readonly level: LogLevel;
  readonly on: LoggedObject;
  readonly event?: LoggedEvent | undefined;
}

export const peerFault = (
  on: LoggedObject,
  kind: PeerFaultKind,
  text: string,
  level: LogLevel = 'error',
): PeerFault => ({ kind, text, level, on });

/** The packet is handled again once `isReady`, which is false now. `readOn` ends the caller's pause. */
export function handleWhen(
  connection: Connection,
  isReady: () => boolean,
  readOn: () => void,
): HandlerResult {
  const { link, resource } = connection;
  const { streams } = link;
  whenState(resource, () => streams.isOver || isReady(), readOn);
  return 'again';
}
