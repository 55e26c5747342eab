/** The handlers of the packets for handshake, transactions and pings. The data path has its own. */
import { StateCode } from '../../control/contract/codes';
import { ConnectionState, DiskState } from '../../control/contract/states';
import { type PacketName } from '../../wire/packet-table';
import { type PacketOf } from '../../wire/packets';
import { onPeerDagtag } from '../handshake/lost-primary';
import { logLine } from '../model/object-log';
import { type Connection, type PeerDevice } from '../model/objects';
import {
  type ConnectionHandler,
  type HandlerResult,
  type HandlerTable,
  onConnection,
  onVolume,
  type VolumeHandler,
} from '../model/packet-handler';
import { peerFault } from '../model/peer-fault';
import { noteRefusal } from '../model/refusals';
import { whenStateChanges } from '../model/waiters';
import { noteReplicationStopped } from '../out-of-sync/peer-data';
import { onPing, onPingAck } from '../send/keep-alive';
import { noteVerifyAlgorithm } from '../state/peer-reports';
import { changeState } from '../state/transaction';
import { onPrepareResize, onTwopcReply, onVerdict } from '../twopc/participant';
import { onPrepareInTurn } from '../twopc/waiting-prepares';
import { onProtocol, onProtocolUpdate } from './agree';
import { giveUp } from './drop-connection';
import { plainName } from './plain-name';
import { receiveSizes } from './receive-sizes';
import { receiveRole, receiveState } from './receive-state';
import { onCurrentUuid, onUuids } from './receive-uuids';

/** A handler that cannot fail. */
const always =
  <A extends readonly unknown[]>(run: (...args: A) => void) =>
  (...args: A): HandlerResult => {
    run(...args);
    return 'ok';
  };

function receiveProtocol(connection: Connection, packet: PacketOf<'P_PROTOCOL'>): HandlerResult {
  return onProtocol(connection, packet) === 'go-on' ? 'ok' : giveUp(connection);
}

/** The peer has refused the connection for good (engine.md 5.4). */
function receiveDisconnect(connection: Connection): HandlerResult {
  noteRefusal(connection, { kind: 'refused-by-peer' });
  const code = changeState(connection.resource, { tag: 'receive-disconnect', hard: true }, () => {
    connection.next.cstate = ConnectionState.Disconnecting;
  });
  if (code < StateCode.Success)
    return peerFault(connection, 'unexpected-packet', 'Unexpected data packet Disconnect');
  return giveUp(connection);
}

/** Algorithms must match, except for verify, which is only refused when it is asked for (wire-protocol.md 7.4). */
export function receiveSyncParameters(
  peerDevice: PeerDevice,
  packet: PacketOf<'P_SYNC_PARAM89'>,
): HandlerResult {
  const { connection } = peerDevice;
  const { options } = connection;
  const csumsAlg = plainName(packet.csumsAlg);
  const verifyAlg = plainName(packet.verifyAlg);
  const connected = connection.now.cstate >= ConnectionState.Connected;
  if (csumsAlg !== options.csumsAlg) {
    if (!connected) {
      noteRefusal(connection, { kind: 'setting', option: 'csums-alg' });
      const text = `Different csums-alg settings. me="${options.csumsAlg}" peer="${csumsAlg}"`;
      logLine(connection, 'error', text);
      return giveUp(connection);
    }
    connection.options = { ...connection.options, csumsAlg };
    logLine(connection, 'info', `using csums-alg: "${csumsAlg}"`);
  }
  if (verifyAlg !== options.verifyAlg) {
    if (connected) {
      connection.options = { ...connection.options, verifyAlg };
      logLine(connection, 'info', `using verify-alg: "${verifyAlg}"`);
    } else {
      const text = `Different verify-alg settings. me="${options.verifyAlg}" peer="${verifyAlg}", online verify will be refused`;
      logLine(connection, 'warning', text);
    }
  }
  noteVerifyAlgorithm(connection, verifyAlg);
  return 'ok';
}

function receiveReplicationNext({ session }: PeerDevice, { enable }: { readonly enable: number }): void {
  session.replicationNext = enable !== 0;
}

function receiveReplication(peerDevice: PeerDevice, packet: PacketOf<'P_ENABLE_REPLICATION'>): void {
  const { resource } = peerDevice;
  if (packet.enable === 0) noteReplicationStopped(peerDevice);
  changeState(resource, { tag: 'enable-replication', hard: true, verbose: true }, () => {
    peerDevice.next.replication = packet.enable !== 0;
  });
}

const connectionHandlers: readonly [PacketName, ConnectionHandler][] = [
  onConnection('P_PROTOCOL', receiveProtocol),
  onConnection('P_PROTOCOL_UPDATE', onProtocolUpdate),
  onConnection('P_DISCONNECT', receiveDisconnect),
  onConnection('P_PING', always(onPing)),
  onConnection('P_PING_ACK', always(onPingAck)),
  onConnection('P_TWOPC_PREPARE', always(onPrepareInTurn)),
  onConnection('P_TWOPC_PREP_RSZ', always(onPrepareResize)),
  onConnection('P_TWOPC_COMMIT', always(onVerdict)),
  onConnection('P_TWOPC_ABORT', always(onVerdict)),
  onConnection('P_TWOPC_YES', always(onTwopcReply)),
  onConnection('P_TWOPC_NO', always(onTwopcReply)),
  onConnection('P_TWOPC_RETRY', always(onTwopcReply)),
  onConnection('P_PEER_DAGTAG', always(onPeerDagtag)),
  onConnection('P_STATE', (connection, packet) => {
    const peerDevice = connection.peerDevice(packet.volume);
    return peerDevice === undefined ? receiveRole(connection, packet) : receiveState(peerDevice, packet);
  }),
];
const volumeHandlers: readonly [PacketName, VolumeHandler][] = [
  onVolume('P_SYNC_PARAM89', receiveSyncParameters),
  onVolume('P_SIZES', receiveSizes),
  onVolume('P_UUIDS110', onUuids),
  onVolume('P_CURRENT_UUID', onCurrentUuid),
  onVolume('P_ENABLE_REPLICATION_NEXT', always(receiveReplicationNext)),
  onVolume('P_ENABLE_REPLICATION', always(receiveReplication)),
];

/** A bitmap waits while our disk is Negotiating: the replication state that it belongs to is entered only when the attach ends. */
function afterNegotiation(handle: VolumeHandler): VolumeHandler {
  return (peerDevice, reader) => {
    const { device, connection, resource } = peerDevice;
    const { link } = connection;
    if (device.now.disk !== DiskState.Negotiating) return handle(peerDevice, reader);
    // It was meant for the disk that we had before, and the answer to this attach is behind it.
    if (peerDevice.session.attachAnswer === 'awaited') return 'ok';
    const { generation } = link;
    link.pauseData();
    whenStateChanges(resource, () => {
      if (generation !== link.generation) return true;
      if (device.now.disk === DiskState.Negotiating) return false;
      resource.host.actions.resumeReading(connection);
      return true;
    });
    return 'again';
  };
}

/** All handlers, those of the data path included. */
export function handlerTable(dataPath: HandlerTable): HandlerTable {
  const volume = new Map([...dataPath.volume, ...volumeHandlers]);
  for (const name of ['P_BITMAP', 'P_COMPRESSED_BITMAP'] as const) {
    const handle = volume.get(name);
    if (handle !== undefined) volume.set(name, afterNegotiation(handle));
  }
  return { connection: new Map([...dataPath.connection, ...connectionHandlers]), volume };
}
