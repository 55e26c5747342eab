import { describeFault, type WireFault } from '../../wire/fault';
import { type PacketName, type Stream } from '../../wire/packet-table';
import { type Packet, type PacketOf } from '../../wire/packets';
import { type PacketReader } from '../../wire/reader';
import { type Connection, type PeerDevice } from './objects';
import { type PeerFault, peerFault } from './peer-fault';

/**
 * `again`: the packet has come before the state it depends on; the handler has paused the data stream and gets the same
 * packet once more when somebody resumes it. A fault: it is logged and the connection is dropped. `handled-drop`: the
 * handler itself has set the state of the connection.
 */
export type HandlerResult = 'ok' | 'again' | 'handled-drop' | PeerFault;

/** The reader stands at the packet: `reader.packet()` decodes it, `reader.view` and `payload()` show its bytes. */
export type ConnectionHandler = (connection: Connection, reader: PacketReader) => HandlerResult;
export type VolumeHandler = (peerDevice: PeerDevice, reader: PacketReader) => HandlerResult;

export interface HandlerTable {
  readonly connection: ReadonlyMap<PacketName, ConnectionHandler>;
  readonly volume: ReadonlyMap<PacketName, VolumeHandler>;
}

export interface HandlerTables {
  readonly drbd9: HandlerTable;
  readonly drbd84: HandlerTable;
}

const isType = <N extends PacketName>(packet: Packet | WireFault, name: N): packet is PacketOf<N> & Packet =>
  packet.type === name;

/** The packet is not what the table of handlers was asked for, or cannot be decoded. */
function undecodable(connection: Connection, packet: Packet | WireFault, stream: Stream): PeerFault {
  const text = packet.type === 'fault' ? describeFault(packet, stream) : `Unexpected packet ${packet.type}`;
  return peerFault(connection, 'malformed', text);
}

/** Makes entries of a `HandlerTable`, for handlers that take the decoded packet. */
const decodingFor =
  <On>(connectionOf: (on: On) => Connection) =>
  <N extends PacketName>(
    name: N,
    handle: (on: On, packet: PacketOf<N>) => HandlerResult,
  ): [PacketName, (on: On, reader: PacketReader) => HandlerResult] => [
    name,
    (on, reader) => {
      const packet = reader.packet();
      return isType(packet, name) ? handle(on, packet) : undecodable(connectionOf(on), packet, reader.stream);
    },
  ];
export const onConnection = decodingFor((connection: Connection) => connection);
export const onVolume = decodingFor(({ connection }: PeerDevice) => connection);

/** No further packet of the data stream is handled until the returned function is called. After the connection's end that does nothing. */
export function pauseReading(connection: Connection): () => void {
  const { link, resource } = connection;
  const { generation } = link;
  link.pauseData();
  return () => {
    if (generation === link.generation) resource.host.actions.resumeReading(connection);
  };
}
