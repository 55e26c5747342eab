/** The handlers of the packets for handshake, transactions and pings. The data path has its own. */
import { StateCode } from '../../contract/codes';
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { type PacketName } from '../../wire/packet-table';
import { type PacketOf } from '../../wire/packets';
import { agreedFlags, UUID_FLAG } from '../../wire/uuids110';
import { onPeerDagtag } from '../handshake/lost-primary';
import { resyncAfterUnstable } from '../handshake/resync-after-unstable';
import { logLine } from '../model/object-log';
import { type Connection, type PeerDevice } from '../model/objects';
import {
  type ConnectionHandler,
  giveUp,
  type HandlerResult,
  type HandlerTable,
  handleWhen,
  onConnection,
  onVolume,
  pauseReading,
  peerFault,
  reconnect,
  type VolumeHandler,
  refuseForNow,
} from '../model/packet-handler';
import { uuidsOfPacket } from '../model/peer-uuids';
import { noteRefusal } from '../model/refusals';
import { isInvalidNodeId, MAX_NODES, nodesIn } from '../node-mask';
import { NO_TARGET } from '../../wire/twopc';
import { noteReplicationStopped } from '../out-of-sync/peer-data';
import { reconcile } from '../reconcile/reconcile';
import { sendBehindUuids } from '../send/announce';
import { onPing, onPingAck } from '../send/keep-alive';
import { noteVerifyAlgorithm } from '../state/peer-reports';
import { refreshDerivedState, setState } from '../state/transaction';
import { onPrepareResize, onTwopcReply, onVerdict } from '../twopc/participant';
import { onPrepareInTurn } from '../twopc/waiting-prepares';
import { receiveCurrentUuid } from '../uuid/receive-new-current';
import { receiveUuids } from '../uuid/receive-uuids';
import { onProtocol, onProtocolUpdate, plainName } from './agree';
import { adoptPostponedSizes, receiveSizes } from './receive-sizes';
import { onSecretProof } from './secret-proof';
import { receiveRole, receiveState } from './receive-state';
import { reportOf } from '../model/voters-report';
import { noteVotersReport, reviewMembership } from '../uuid/change-membership';
import { actOnPosition } from '../handshake/restored-disk';
import { positionReportOf } from '../model/position-report';
import { followPositions, noteReportedPosition } from '../uuid/advance-position';
import { noteReportedCopyRecord } from '../uuid/copy-record';
import { completeConfirmed } from '../data/writes/complete-write';

/** The peer has refused the connection for good (engine.md 5.4). */
function receiveDisconnect(connection: Connection): HandlerResult {
  noteRefusal(connection, { kind: 'refused-by-peer' });
  const options = { tag: 'receive-disconnect', hard: true };
  if (setState(connection, { cstate: ConnectionState.Disconnecting }, options) < StateCode.Success)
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
      const text = `Different csums-alg settings. me="${options.csumsAlg}" peer="${csumsAlg}"`;
      logLine(connection, 'error', text);
      return refuseForNow(connection, { kind: 'setting', option: 'csums-alg' });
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

function onUuids(peerDevice: PeerDevice, packet: PacketOf<'P_UUIDS110'>): HandlerResult {
  const mask = packet.bitmapUuidsMask;
  if (mask >> BigInt(MAX_NODES) !== 0n || nodesIn(mask).length > packet.otherUuids.length)
    return peerFault(peerDevice, 'malformed', `Bitmap UUIDs of nodes 0x${mask.toString(16)} missing`);
  const sized = adoptPostponedSizes(peerDevice, packet.current);
  if (sized !== 'ok') return sized;
  const flags = agreedFlags(packet.flags, peerDevice.connection.hasExtensions);
  const next = receiveUuids(peerDevice, uuidsOfPacket({ ...packet, flags }));
  if (next !== 'nothing') {
    const compare = (): void => resyncAfterUnstable(peerDevice, next === 'resync-diskless-primary');
    // A comparison that we start must follow our UUIDs, which may still be waiting to be stored.
    if ((packet.flags & UUID_FLAG.RESYNC) === 0n) sendBehindUuids(peerDevice, compare);
    else compare();
  }
  refreshDerivedState(peerDevice.resource, 'receive-uuids');
  reconcile(peerDevice.device);
  return 'ok';
}

/** A report that changes no state of ours may still show that the peer has not begun our resync. */
function onState(peerDevice: PeerDevice, packet: PacketOf<'P_STATE'>): HandlerResult {
  const result = receiveState(peerDevice, packet);
  if (peerDevice.now.repl > ReplicationState.Established) reconcile(peerDevice.device);
  return result;
}

function onCurrentUuid(peerDevice: PeerDevice, packet: PacketOf<'P_CURRENT_UUID'>): void {
  receiveCurrentUuid(peerDevice, packet.uuid, packet.weakNodes);
  refreshDerivedState(peerDevice.resource, 'receive-current-uuid');
  reconcile(peerDevice.device);
  peerDevice.resource.host.notices.peerDeviceChanged(peerDevice);
}

function onVoters(peerDevice: PeerDevice, packet: PacketOf<'P_VOTERS'>): HandlerResult {
  const report = reportOf(packet);
  if (report === undefined) return peerFault(peerDevice, 'malformed', 'Invalid list of voters');
  noteVotersReport(peerDevice, report);
  reviewMembership(peerDevice.device);
  return 'ok';
}

function onPosition(peerDevice: PeerDevice, packet: PacketOf<'P_POSITION'>): HandlerResult {
  const report = positionReportOf(packet);
  if (report === undefined) return peerFault(peerDevice, 'malformed', 'Invalid position');
  const { device, session, resource, connection } = peerDevice;
  const before = session.reportedPosition;
  noteReportedPosition(peerDevice, report);
  if (!actOnPosition(peerDevice)) return reconnect(connection);
  if (report.isVoteUnproven !== (before?.isVoteUnproven ?? false)) refreshDerivedState(resource, 'vote');
  if (report.copiesNeeded < (before?.copiesNeeded ?? 0)) completeConfirmed(resource);
  followPositions(device);
  return 'ok';
}

function receiveReplication(peerDevice: PeerDevice, { enable }: PacketOf<'P_ENABLE_REPLICATION'>): void {
  if (enable === 0) noteReplicationStopped(peerDevice);
  const options = { tag: 'enable-replication', hard: true, verbose: true };
  setState(peerDevice, { replication: enable !== 0 }, options);
}

/** A transaction of a node that cannot exist would block all others until it times out, and be forwarded to every peer. */
const withValidNodeIds =
  <Request extends { readonly initiatorNodeId: number; readonly targetNodeId: number }>(
    handle: (connection: Connection, packet: Request) => HandlerResult | void,
  ) =>
  (connection: Connection, packet: Request): HandlerResult | void => {
    const { initiatorNodeId: initiator, targetNodeId: target } = packet;
    if (!isInvalidNodeId(initiator) && (target === NO_TARGET || !isInvalidNodeId(target)))
      return handle(connection, packet);
    const text = `Invalid node id in a two-phase commit: ${initiator}->${target}`;
    return peerFault(connection, 'malformed', text);
  };

const connectionHandlers: readonly [PacketName, ConnectionHandler][] = [
  onConnection('P_PROTOCOL', onProtocol),
  onConnection('P_PROTOCOL_UPDATE', onProtocolUpdate),
  onConnection('P_SECRET_PROOF', onSecretProof),
  onConnection('P_DISCONNECT', receiveDisconnect),
  onConnection('P_PING', onPing),
  onConnection('P_PING_ACK', onPingAck),
  onConnection('P_TWOPC_PREPARE', withValidNodeIds(onPrepareInTurn)),
  onConnection('P_TWOPC_PREP_RSZ', withValidNodeIds(onPrepareResize)),
  onConnection('P_TWOPC_COMMIT', withValidNodeIds(onVerdict)),
  onConnection('P_TWOPC_ABORT', withValidNodeIds(onVerdict)),
  onConnection('P_TWOPC_YES', onTwopcReply),
  onConnection('P_TWOPC_NO', onTwopcReply),
  onConnection('P_TWOPC_RETRY', onTwopcReply),
  onConnection('P_PEER_DAGTAG', onPeerDagtag),
  onConnection('P_STATE', (connection, packet) => {
    const peerDevice = connection.peerDevice(packet.volume);
    return peerDevice === undefined ? receiveRole(connection, packet) : onState(peerDevice, packet);
  }),
];
const volumeHandlers: readonly [PacketName, VolumeHandler][] = [
  onVolume('P_SYNC_PARAM89', receiveSyncParameters),
  onVolume('P_VOTERS', onVoters),
  onVolume('P_STAMP', () => 'ok'),
  onVolume('P_POSITION', onPosition),
  onVolume('P_COPY_RECORD', noteReportedCopyRecord),
  onVolume('P_SIZES', receiveSizes),
  onVolume('P_UUIDS110', onUuids),
  onVolume('P_CURRENT_UUID', onCurrentUuid),
  onVolume(
    'P_ENABLE_REPLICATION_NEXT',
    ({ session }, { enable }) => void (session.replicationNext = enable !== 0),
  ),
  onVolume('P_ENABLE_REPLICATION', receiveReplication),
];

/** A bitmap waits while our disk is Negotiating: the replication state that it belongs to is entered only when the attach ends. */
function afterNegotiation(handle: VolumeHandler): VolumeHandler {
  return (peerDevice, reader) => {
    const { device, connection } = peerDevice;
    const isReady = (): boolean => device.now.disk !== DiskState.Negotiating;
    if (isReady()) return handle(peerDevice, reader);
    // This bitmap is for our previous disk; the peer's answer to this attach follows it.
    if (peerDevice.session.attachAnswer === 'awaited') return 'ok';
    return handleWhen(connection, isReady, pauseReading(connection));
  };
}

export function handlerTable(dataPath: HandlerTable): HandlerTable {
  const volume = new Map([...dataPath.volume, ...volumeHandlers]);
  for (const name of ['P_BITMAP', 'P_COMPRESSED_BITMAP'] as const) {
    const handle = volume.get(name);
    if (handle !== undefined) volume.set(name, afterNegotiation(handle));
  }
  return { connection: new Map([...dataPath.connection, ...connectionHandlers]), volume };
}
