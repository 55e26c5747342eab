/** Graceful and forced disconnects (engine.md 6.2). */
import { ErrorCode, isSuccess, StateCode } from '../../contract/codes';
import { ConnectionState, DiskState, Role } from '../../contract/states';
import { NO_VOLUME } from '../../wire/features';
import { changeWord } from '../model/change-words';
import { type Connection, type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { arePrimariesIncapable, type ChangeDone, type ClusterChange } from '../model/twopc-state';
import { wakeStateWaiters, whenStateOrAfter } from '../model/waiters';
import { noteFarPrimaries } from '../state/note-far-primaries';
import { afterDeferred, setState } from '../state/transaction';
import { changeClusterWide } from '../twopc/coordinator';
import { noteLeftOut } from '../twopc/keep-votes';
import { isDetached } from '../facts/data-trust';
import { atMostOutdated, isConnected } from '../facts/derived';
import { needsUuidBeforePeerLeaves } from '../facts/left-in-order';
import { createNeededUuid } from '../uuid/create-needed-uuid';
import { cancelPostponedConnect } from './connect';
import { destroyConnection } from './object-tree';

export interface DisconnectOptions {
  readonly force: boolean;
  /** The Secondary side becomes Outdated even without fencing or quorum, and the caller holds back this host's I/O. */
  readonly forReload?: boolean;
  /** Milliseconds that a successful disconnect waits for StandAlone. */
  readonly patience?: number;
  readonly tag: string;
}
const STAND_ALONE_PATIENCE = 1000;
/** `del-peer` cannot delete the connection before it is StandAlone. */
const DELETION_PATIENCE = 60_000;
/** Milliseconds that a Primary waits for the new current UUID that the peer must get before the disconnect. */
const UUID_PATIENCE = 10_000;
const MAX_ROUNDS = 16;

export function disconnect(connection: Connection, options: DisconnectOptions, done: ChangeDone): void {
  cancelPostponedConnect(connection);
  if (options.force) {
    if (connection.now.cstate === ConnectionState.Connected) connection.link.withdrawAcks();
    return finish(connection, options, setDisconnecting(connection, options.tag), [], done);
  }
  const { resource } = connection;
  const inNeed = (): Device[] =>
    isConnected(connection) ? resource.devices.filter(needsUuidBeforePeerLeaves) : [];
  for (const device of inNeed()) createNeededUuid(device, () => wakeStateWaiters(resource));
  const isStored = (): boolean => inNeed().length === 0;
  whenStateOrAfter(resource, UUID_PATIENCE, isStored, () => {
    if (isStored()) tryDisconnect(connection, options, 0, done);
    else done(StateCode.InTransientState, ['The new current UUID is not stored yet: does the disk hang?']);
  });
}

export function deletePeer(connection: Connection, options: DisconnectOptions, done: ChangeDone): void {
  disconnect(connection, { ...options, patience: DELETION_PATIENCE }, (code, infoTexts) => {
    if (!isSuccess(code)) return done(code, infoTexts);
    if (connection.now.cstate !== ConnectionState.StandAlone) return done(StateCode.InTransientState, []);
    destroyConnection(connection);
    done(code, infoTexts);
  });
}

function setDisconnecting(connection: Connection, tag: string): number {
  return setState(connection, { cstate: ConnectionState.Disconnecting }, { tag, hard: true });
}

/** Whose disk becomes Outdated: the Secondary's, if fencing, quorum or a reload relies on that (engine.md 6.2). */
function outdated(connection: Connection, { forReload }: DisconnectOptions): 'own' | 'peer' | 'nobody' {
  const { resource } = connection;
  const matters = forReload || connection.options.fencing !== 'dont-care' || resource.usesQuorum;
  const self = resource.isPrimary;
  const peer = connection.now.peerRole === Role.Primary;
  if (!matters || self === peer) return 'nobody';
  if (!self) return 'own';
  // A detached disk cannot store Outdated.
  const isGone = (one: PeerDevice): boolean => wantsBitmap(one) && isDetached(one.now.pdsk);
  return resource.usesQuorum && connection.peerDevices.some(isGone) ? 'nobody' : 'peer';
}

function tryDisconnect(
  connection: Connection,
  options: DisconnectOptions,
  round: number,
  done: ChangeDone,
): void {
  const { resource } = connection;
  let who: ReturnType<typeof outdated> = 'nobody';
  const change: ClusterChange = {
    kind: 'disconnect',
    options: { tag: options.tag, verbose: true, ignOutdFail: true, isIoHeld: options.forReload === true },
    volume: NO_VOLUME,
    target: connection,
    edit: (phase, outcome) => {
      // Roles may have changed while this disconnect was queued.
      if (phase === 'prepare') who = outdated(connection, options);
      connection.next.cstate = ConnectionState.Disconnecting;
      if (connection.now.cstate !== ConnectionState.Connected) return;
      if (outcome) {
        if (who !== 'peer') noteLeftOut(resource, outcome.targetReachable);
        // A node that leaves a Primary will have old data, unless that Primary has no data and quorum keeps it from writing.
        const cannotWrite = resource.usesQuorum && arePrimariesIncapable(outcome);
        noteFarPrimaries(resource, outcome.primaryNodes, cannotWrite);
      }
      for (const { next, device } of connection.peerDevices) {
        if (who === 'peer') next.pdsk = atMostOutdated(next.pdsk);
        if (who === 'own') device.next.disk = atMostOutdated(device.next.disk);
      }
    },
    word: () =>
      changeWord({
        conn: ConnectionState.Disconnecting,
        ...(who === 'peer' && { peerDisk: DiskState.Outdated }),
        ...(who === 'own' && { disk: DiskState.Outdated }),
      }),
  };
  changeClusterWide(resource, change, (code, infoTexts) => {
    const lost = code === StateCode.RefusedByPeer || code === StateCode.NeedConnection;
    if (lost && connection.now.cstate < ConnectionState.Connected && round < MAX_ROUNDS)
      return tryDisconnect(connection, options, round + 1, done);
    const cannotOutdate = code === StateCode.IsDiskless || code === StateCode.LowerThanOutdated;
    const result = cannotOutdate ? setDisconnecting(connection, options.tag) : code;
    finish(connection, options, result, infoTexts, done);
  });
}

function finish(
  connection: Connection,
  { patience = STAND_ALONE_PATIENCE }: DisconnectOptions,
  code: number,
  infoTexts: readonly string[],
  done: ChangeDone,
): void {
  if (code === StateCode.AlreadyStandAlone) return done(ErrorCode.NoError, infoTexts);
  if (code < StateCode.Success) return done(code, infoTexts);
  const { resource } = connection;
  const isDone = (): boolean => connection.now.cstate === ConnectionState.StandAlone;
  whenStateOrAfter(resource, patience, isDone, () =>
    afterDeferred(resource, () => done(ErrorCode.NoError, infoTexts)),
  );
}
