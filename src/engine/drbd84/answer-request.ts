/** P_STATE_CHG_REQ and P_CONN_ST_CHG_REQ: the change is made at once, or refused (wire-protocol.md 13.8). */
import { isSuccess, StateCode } from '../../contract/codes';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { type PacketOf } from '../../wire/packets';
import { stateFromWire } from '../../wire/state-word';
import {
  asReplicationState,
  asRole,
  changedField,
  type ChangeWord,
  inReceiversView,
} from '../model/change-words';
import { type Connection, type PeerDevice } from '../model/objects';
import { type HandlerResult, handleWhen, peerFault } from '../model/packet-handler';
import { stagedState } from '../model/session';
import { changeState, refreshDerivedState } from '../state/transaction';
import { compareAtNextState } from '../twopc/exchange';
import { editDisks } from '../twopc/remote-edit';
import { connectFirst } from './connect';
import { createUuidForDisklessPrimary } from './diskless-primary';
import { whyUnsafe } from './limits';
import { notePeerRole, pauseUntilTask, peerRoleOf, sessionOf, volumeOf } from './session';

export function answerRequest(
  connection: Connection,
  packet: PacketOf<'P_STATE_CHG_REQ'> | PacketOf<'P_CONN_ST_CHG_REQ'>,
): HandlerResult {
  const { link, peerDevices } = connection;
  const { type, volume, mask } = packet;
  const hasResult = peerDevices.some(({ session }) => stagedState(session));
  if (connection.now.cstate < ConnectionState.Connected && hasResult) return connectFirst(connection);
  const isAsking = (): boolean => sessionOf(connection).onReply !== undefined;
  // Of two requests that cross, that of the node which resolves conflicts wins. The refusal of ours is on its way.
  if (isAsking() && !connection.resolveConflicts)
    return handleWhen(connection, () => !isAsking(), pauseUntilTask(connection));
  const word = inReceiversView({ mask, value: stateFromWire(packet.value, connection.agreedProtocol) });
  const conn = changedField(word, 'conn');
  const volumes = peerDevices.filter(({ device }) => type === 'P_CONN_ST_CHG_REQ' || device.vnr === volume);
  if (type === 'P_STATE_CHG_REQ' && volumes.length === 0 && conn !== ReplicationState.Off) {
    const text = `${type} for volume ${volume}, which is not configured locally`;
    return peerFault(connection, 'unknown-volume', text);
  }
  const code = isAsking() ? StateCode.ConcurrentStateChange : makeChange(connection, volumes, word);
  const reply = type === 'P_STATE_CHG_REQ' ? 'P_STATE_CHG_REPLY' : 'P_CONN_ST_CHG_REPLY';
  link.sendControl({ type: reply, volume, code });
  if (isSuccess(code) && conn === ConnectionState.TearDown) {
    link.noteDisconnect('agreed');
    link.closeGently();
    return 'handled-drop';
  }
  volumes.forEach(createUuidForDisklessPrimary);
  return 'ok';
}

function makeChange(connection: Connection, volumes: readonly PeerDevice[], word: ChangeWord): number {
  const { resource } = connection;
  const role = changedField(word, 'peer');
  const conn = changedField(word, 'conn');
  const refusal = volumes.map((peerDevice) => refusalOf(peerDevice, word)).find((code) => code !== undefined);
  if (refusal !== undefined) return refusal;
  const before = volumes.map((peerDevice) => ({
    peerDevice,
    pdsk: peerDevice.now.pdsk,
    role: volumeOf(peerDevice).peerRole,
  }));
  if (role !== undefined) for (const peerDevice of volumes) notePeerRole(peerDevice, asRole(role));
  const code = changeState(resource, { tag: 'remote', verbose: true, ignOutdFail: true }, () => {
    if (role !== undefined) connection.next.peerRole = peerRoleOf(connection);
    if (conn === ConnectionState.TearDown) connection.next.cstate = conn;
    else if (conn !== undefined) for (const { next } of volumes) next.repl = asReplicationState(conn);
    for (const peerDevice of volumes) editDisks(peerDevice, word);
  });
  for (const { peerDevice, pdsk, role: former } of before) {
    if (!isSuccess(code)) notePeerRole(peerDevice, former);
    // `primary --force` on the peer: its new UUIDs and its state follow.
    else if (pdsk === DiskState.Inconsistent && peerDevice.now.pdsk === DiskState.UpToDate)
      compareAtNextState(peerDevice);
  }
  refreshDerivedState(resource, 'remote');
  return isSuccess(code) ? StateCode.Success : code;
}

const MAY_BE_REQUESTED: readonly number[] = [
  ConnectionState.TearDown,
  ReplicationState.Off,
  ReplicationState.StartingSyncS,
  ReplicationState.StartingSyncT,
  ReplicationState.VerifyT,
];

function refusalOf(peerDevice: PeerDevice, word: ChangeWord): number | undefined {
  const { device, now } = peerDevice;
  const conn = changedField(word, 'conn');
  const disk = changedField(word, 'disk');
  if (conn !== ConnectionState.TearDown && now.repl === ReplicationState.Off)
    return StateCode.InTransientState;
  if (disk !== undefined && disk !== DiskState.Outdated) return StateCode.NotSupported;
  if (conn !== undefined)
    return MAY_BE_REQUESTED.includes(conn) ? whyUnsafe(peerDevice, conn)?.code : StateCode.NotSupported;
  // A diskless peer treats our Outdated disk as UpToDate.
  const hasData =
    device.now.disk === DiskState.UpToDate ||
    (changedField(word, 'peerDisk') ?? now.pdsk) === DiskState.UpToDate;
  return changedField(word, 'peer') === Role.Primary && !hasData ? StateCode.NoUpToDateDisk : undefined;
}
