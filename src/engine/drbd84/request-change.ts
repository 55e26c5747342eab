/** A change that DRBD 9 makes by two-phase commit, as one request and its reply (wire-protocol.md 13.8). */
import { ErrorCode, isSuccess, StateCode, stateCodeText } from '../../contract/codes';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { NO_VOLUME } from '../../wire/features';
import { DDS } from '../../wire/packets';
import { stateToWire } from '../../wire/state-word';
import { isBitmapExchange } from '../facts/derived';
import { isStoringUuid } from '../facts/own-uuids';
import { asReplicationState, changedField, type ChangeWord, changeWord } from '../model/change-words';
import { logLine } from '../model/object-log';
import { type Connection, type PeerDevice } from '../model/objects';
import { type HandlerResult, peerFault } from '../model/packet-handler';
import { type ChangeDone, type ClusterChange } from '../model/twopc-state';
import { wakeStateWaiters } from '../model/waiters';
import { sendState } from './announce';
import { notePrimaryInUuid } from './connect';
import { whyUnsafe } from './limits';
import { awaitAttachAnswer, offerResync } from './offer-resync';
import { requestResize } from './resize';
import { awaitAnswer, connectAgain, sessionOf } from './session';

interface Request {
  /** Undefined: it concerns the connection. */
  readonly peerDevice: PeerDevice | undefined;
  readonly word: ChangeWord;
}

/** `commit` makes the change here and returns its code. */
export function requestChange(
  connection: Connection,
  change: ClusterChange,
  word: ChangeWord,
  commit: () => number,
  done: ChangeDone,
): void {
  const peerDevice = connection.peerDevice(change.volume);
  const repl = asReplicationState(changedField(word, 'conn'));
  if (peerDevice !== undefined && peerDevice.now.repl > ReplicationState.Off) {
    const offersResync = isBitmapExchange(repl);
    // A resize and a resync both send our UUIDs, which must be stored first.
    if ((change.resize !== undefined || offersResync) && isStoringUuid(peerDevice.device))
      return done(StateCode.ConcurrentStateChange, []);
    if (change.resize !== undefined) {
      if (change.resize.ddsFlags & DDS.NO_RESYNC && !connection.capabilities.growsWithoutResync)
        return done(ErrorCode.NeedProtocol93, []);
      return requestResize(peerDevice, change.resize, done);
    }
    const refusal = whyUnsafe(peerDevice, repl);
    if (refusal !== undefined) return done(refusal.code, [refusal.text]);
    const stopsEarly = repl === ReplicationState.VerifyS && peerDevice.io.verifyStop < peerDevice.device.size;
    if (stopsEarly && !connection.capabilities.reportsEndOfVerify)
      return done(StateCode.NotSupported, ['A verify with a stop sector needs protocol 101\n']);
    if (offersResync) return done(offerResync(peerDevice, repl), []);
    if (changedField(word, 'disk') === DiskState.Negotiating) awaitAttachAnswer(peerDevice);
  }
  const requests = requestsFor(connection, change, word);
  askInTurn(connection, requests, (reply, granted) => {
    const code = isSuccess(reply) ? commit() : reply;
    if (isSuccess(code)) connection.peerDevices.forEach(notePrimaryInUuid);
    else takeBack(connection, requests.slice(0, granted));
    if (isSuccess(reply) || reply === StateCode.ConcurrentStateChange) return done(code, []);
    const text = `Requested state change failed by peer: ${stateCodeText(reply) ?? '?'} (${reply})`;
    logLine(connection, 'error', text);
    done(StateCode.RefusedByPeer, [`${text}\n`]);
  });
}

/** No request is sent for a demotion or an attach: DRBD 8.4 is only told of those afterwards. */
function requestsFor(connection: Connection, change: ClusterChange, word: ChangeWord): Request[] {
  if (change.kind === 'disconnect') return [{ peerDevice: undefined, word }];
  const known = connection.peerDevices.filter(({ now }) => now.repl > ReplicationState.Off);
  if (changedField(word, 'role') === Role.Primary) {
    const isForced = ({ device, now }: PeerDevice): boolean =>
      changedField(word, 'disk') !== undefined &&
      device.now.disk >= DiskState.Inconsistent &&
      device.now.disk < DiskState.UpToDate &&
      now.pdsk !== DiskState.UpToDate;
    return known.map((peerDevice) => ({
      peerDevice,
      word: isForced(peerDevice) ? word : changeWord({ role: Role.Primary }),
    }));
  }
  if (changedField(word, 'conn') === undefined && changedField(word, 'disk') !== DiskState.Detaching)
    return [];
  return known
    .filter(({ device }) => device.vnr === change.volume)
    .map((peerDevice) => ({ peerDevice, word }));
}

function askInTurn(
  connection: Connection,
  requests: readonly Request[],
  done: (reply: number, granted: number) => void,
  granted = 0,
): void {
  const request = requests[granted];
  if (request === undefined) return done(StateCode.Success, granted);
  ask(connection, request, (reply) =>
    isSuccess(reply) ? askInTurn(connection, requests, done, granted + 1) : done(reply, granted),
  );
}

/** A lost connection counts as a collision: the change is tried again, without the peer. */
function ask(connection: Connection, { peerDevice, word }: Request, done: (reply: number) => void): void {
  const { link, resource } = connection;
  const session = sessionOf(connection);
  const fields = { mask: word.mask, value: stateToWire(word.value, connection.agreedProtocol) };
  if (peerDevice === undefined && connection.capabilities.hasVolumes)
    link.sendData({ type: 'P_CONN_ST_CHG_REQ', volume: NO_VOLUME, ...fields });
  else link.sendData({ type: 'P_STATE_CHG_REQ', volume: peerDevice?.device.vnr ?? 0, ...fields });
  if (peerDevice === undefined) link.noteDisconnect('asked');
  const ifLost = StateCode.ConcurrentStateChange;
  session.onReply = awaitAnswer(connection, 'a state change request', ifLost, (reply) => {
    session.onReply = undefined;
    if (peerDevice === undefined) link.noteDisconnect(isSuccess(reply) ? 'agreed' : 'called-off');
    done(reply);
    wakeStateWaiters(resource);
  });
}

export function receiveReply(connection: Connection, { code }: { code: number }): HandlerResult {
  const { onReply } = sessionOf(connection);
  if (onReply === undefined)
    return peerFault(connection, 'unknown-request', 'Reply to a state change that was not requested');
  onReply(code);
  return 'ok';
}

/** The peer has already made the changes that it granted. A P_STATE undoes a role or a disk state; a resync or verify needs a reconnect. */
function takeBack(connection: Connection, granted: readonly Request[]): void {
  if (connection.now.cstate !== ConnectionState.Connected) return;
  if (granted.some(({ word }) => changedField(word, 'conn') !== undefined))
    connectAgain(connection, 'A state change that the peer has made has failed here');
  else for (const { peerDevice } of granted) if (peerDevice !== undefined) sendState(peerDevice);
}
