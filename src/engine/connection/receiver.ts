/** The life cycle of a connection's streams: establish, agree, receive, clean up, and start again (engine.md 5.1-5.3, 6.1). */
import { StateCode } from '../../contract/codes';
import { ConnectionState } from '../../contract/states';
import { describeFault } from '../../wire/fault';
import { PACKET_NAMES, type PacketName, packetSpec, type Stream } from '../../wire/packet-table';
import { type PacketReader } from '../../wire/reader';
import { drainConnection } from '../data/writes/receive-writes';
import { afterLoss } from '../handshake/lost-primary';
import { setDryRun } from '../model/connect-options';
import { HandshakeTurns } from '../model/handshake-turns';
import { logLine } from '../model/object-log';
import { type Connection, type HostState } from '../model/objects';
import { type HandlerResult, type HandlerTable, peerFault, type PeerFault } from '../model/packet-handler';
import { noteRefusal } from '../model/refusals';
import { Errno, type ErrnoCode, type LogLevel, type Path } from '../ports';
import { evaluateFencing } from '../roles/fencing';
import { controlActivity, releasePingWaiters, startKeepAlive, watchSending } from '../send/keep-alive';
import { runHelper } from '../send/run-helper';
import { lookAtAllDisks } from '../size/look-at-disks';
import { afterDeferred, changeState, setState } from '../state/transaction';
import { endSession, isComparing84 } from '../twopc/exchange';
import { twopcConnectionLost } from '../twopc/participant';
import { createUuidForLostPeer } from '../uuid/create-needed-uuid';
import { agreeOn, sendChallenge, sendFeatures, sendProtocol, tuneStreams } from './agree';
import { BalancedPaths, type BalancedWaiter } from './balanced-paths';
import { beginConnecting } from './connect-transaction';
import { chooseOffer, encryptStreams, noteEncrypted } from './encrypt-streams';
import { type EstablishedStreams, EstablishStreams } from './establish-streams';
import { IncomingStreams } from './incoming-streams';
import { retryPause } from './retry-pause';
import { noteVotersReport } from '../uuid/change-membership';

/** Milliseconds that the control stream stays open for a DRBD 8.4 peer that we have refused. */
const FOR_PEERS_DECISION = 10_000;

/** Packets about a volume we do not have that are skipped with a warning; all others break the protocol. */
const IGNORED_FOR_UNKNOWN_VOLUME: ReadonlySet<PacketName> = new Set<PacketName>([
  'P_SYNC_PARAM',
  'P_SYNC_PARAM89',
  'P_SIZES',
  'P_UUIDS',
  'P_UUIDS110',
  'P_CURRENT_UUID',
  'P_STATE',
  'P_VOTERS',
  'P_STAMP',
  'P_POSITION',
  'P_COPY_RECORD',
  'P_ENABLE_REPLICATION_NEXT',
]);

/** The handlers by command number. */
function rowsOf(handlers: HandlerTable) {
  const rowOf = (name: PacketName) => ({
    name,
    connection: handlers.connection.get(name),
    volume: handlers.volume.get(name),
  });
  return new Map(PACKET_NAMES.map((name) => [packetSpec(name).number, rowOf(name)]));
}

/** Returns a test of whether the present attempt still waits for its streams. */
function whileEstablishing({ link }: Connection): () => boolean {
  const { attempt } = link;
  return () => !attempt.isOver && link.phase === 'establishing';
}

function destroy({ data, control }: EstablishedStreams): void {
  data.destroy();
  control.destroy();
}

export class Receiver {
  private readonly incoming = new IncomingStreams(this.host.ports);
  private readonly turns = new HandshakeTurns(this.host.ports.scheduler);
  private readonly adopted = new WeakMap<Connection, EstablishedStreams>();
  private readonly rows = rowsOf(this.drbd9);
  private readonly rows84 = rowsOf(this.drbd84);
  constructor(
    private readonly host: HostState,
    private readonly drbd9: HandlerTable,
    private readonly drbd84: HandlerTable,
  ) {}

  /** Unconnected was committed. */
  start(connection: Connection): void {
    const { link } = connection;
    if (link.phase !== 'down' || connection.now.cstate !== ConnectionState.Unconnected) return;
    const options = { tag: 'connecting', verbose: true };
    if (setState(connection, { cstate: ConnectionState.Connecting }, options) < StateCode.Success) return;
    link.phase = 'establishing';
    if (link.beginAttempt()) this.establishLater(connection);
    else this.establish(connection);
  }
  private establishLater(connection: Connection): void {
    const { link, resource, options } = connection;
    const pause = retryPause(link.failures, options.connectInt);
    link.setTimer(
      'retry',
      resource.after(pause, () => this.establish(connection)),
    );
  }
  private establish(connection: Connection): void {
    const { link, resource } = connection;
    if (resource.devices.some(({ vote }) => vote.isFailing)) return this.establishLater(connection);
    const waiter: BalancedWaiter = {
      onEstablished: (streams) => this.awaitTurn(connection, streams),
      onNoPath: () => {
        logLine(connection, 'error', 'Failed to initiate connection: no path');
        this.giveUp(connection);
      },
      onControlChosen: (isAccepted) => (connection.resolveConflicts = isAccepted),
      onPathJoined: (path) => this.notePath(connection, path, true),
      onNotEncrypted: (reason) => this.onNotEncrypted(connection, reason),
    };
    if (connection.options.loadBalancePaths) {
      link.balanced = new BalancedPaths(connection, this.incoming, waiter);
      link.balanced.followPaths();
    } else {
      const establishing = (link.establishing = new EstablishStreams(connection, this.incoming, waiter));
      establishing.start();
    }
  }

  /** The connection is ending: cleans up, then goes StandAlone or connects again, depending on its state. */
  cleanUp(connection: Connection): void {
    const { link } = connection;
    if (link.phase === 'cleanup') return;
    if (link.phase === 'down') return this.afterCleanup(connection);
    const wasUp = link.phase !== 'establishing';
    link.phase = 'cleanup';
    setDryRun(connection, false);

    link.establishing?.stop();
    link.establishing = undefined;
    link.balanced?.stop();
    link.balanced = undefined;
    link.endTurn();
    this.closeStreams(connection);
    link.cancelTimers();
    releasePingWaiters(connection);
    for (const path of connection.paths) if (path.established) this.notePath(connection, path, false);
    if (connection.now.cstate > ConnectionState.TearDown)
      setState(connection, { cstate: ConnectionState.NetworkFailure }, { tag: 'disconnected', hard: true });
    twopcConnectionLost(connection);
    endSession(connection);
    createUuidForLostPeer(connection, () => {
      drainConnection(connection, () => {
        if (wasUp) logLine(connection, 'info', 'Connection closed');
        evaluateFencing(connection);
        runHelper('disconnected', connection, () => this.afterCleanup(connection));
      });
    });
  }
  private closeStreams(connection: Connection): void {
    const { link, now } = connection;
    if (now.cstate !== ConnectionState.Disconnecting && !link.isRefusing) link.close();
    // DRBD 8.4 is not told why. It derives the reason from our packets, unless the control stream closes before it has read them.
    else if (isComparing84(connection)) connection.resource.after(FOR_PEERS_DECISION, link.closeDataFirst());
    else link.closeGently();
  }

  private notePath(connection: Connection, path: Path, isEstablished: boolean): void {
    path.established = isEstablished;
    this.host.notices.pathChanged(connection, path, 'change');
  }
  private afterCleanup(connection: Connection): void {
    const { link, resource } = connection;
    link.phase = 'down';
    const { cstate } = connection.now;
    const { Disconnecting, StandAlone, Unconnected } = ConnectionState;
    const options = { tag: 'disconnected', hard: true, verbose: true };
    if (cstate === Disconnecting) link.forgetFailures();
    if (cstate === Disconnecting) setState(connection, { cstate: StandAlone }, options);
    else if (cstate > Unconnected) setState(connection, { cstate: Unconnected }, options);
    afterLoss(connection);
    if (connection.now.cstate === Unconnected) afterDeferred(resource, () => this.start(connection));
  }
  /**
   * The state that was just committed ends the present attempt. Called from within the commit: the work itself comes
   * as a task, unless by then another attempt runs.
   */
  endAttempt(connection: Connection): void {
    const { link } = connection;
    const hasWork = (): boolean =>
      link.phase !== 'down' || connection.now.cstate === ConnectionState.Disconnecting;
    connection.resource.soon(link.attempt.guard(() => hasWork() && this.cleanUp(connection)));
  }

  /** Drops the streams for a reason; the committed change leads to `cleanUp`. */
  fail(connection: Connection, reason: ConnectionState): void {
    const { phase } = connection.link;
    if (phase === 'down' || phase === 'cleanup') return;
    changeState(connection.resource, { hard: true }, () => {
      if (connection.next.cstate > ConnectionState.TearDown) connection.next.cstate = reason;
    });
    this.cleanUp(connection);
  }
  /** StandAlone. */
  giveUp(connection: Connection): void {
    setState(connection, { cstate: ConnectionState.Disconnecting }, { hard: true });
    this.cleanUp(connection);
  }
  /** `connect --tentative` asks for one attempt, and the next one would be no dry run. */
  refuse(connection: Connection): void {
    if (connection.dryRun) this.giveUp(connection);
    else this.retry(connection, true);
  }
  private retry(connection: Connection, isRefusing = false): void {
    connection.link.delayNextAttempt(isRefusing);
    this.fail(connection, ConnectionState.NetworkFailure);
  }

  // --- streams are up

  private awaitTurn(connection: Connection, streams: EstablishedStreams): void {
    const isWanted = whileEstablishing(connection);
    const turn = this.turns.turnOf(streams.path.remote.host, () =>
      isWanted() ? this.lookAtDisksFirst(connection, streams) : destroy(streams),
    );
    connection.resolveConflicts = streams.control.accepted;
    connection.link.awaitTurn(turn);
    streams.data.awaitNews(() => turn.begin());
    streams.control.awaitNews(() => turn.begin());
  }
  private lookAtDisksFirst(connection: Connection, streams: EstablishedStreams): void {
    const { link } = connection;
    const isWanted = whileEstablishing(connection);
    link.establishing = undefined;
    lookAtAllDisks(connection.resource, () =>
      chooseOffer(connection, streams.path, () => {
        if (!isWanted()) destroy(streams);
        else if (connection.options.tls && !link.balanced) this.encrypt(connection, streams);
        else this.onEstablished(connection, streams);
      }),
    );
  }
  private encrypt(connection: Connection, streams: EstablishedStreams): void {
    const { link } = connection;
    link.establishing = { holdsStream: true, stop: () => destroy(streams) };
    encryptStreams(connection, streams, {
      isWanted: whileEstablishing(connection),
      onEncrypted: (encrypted, binding) => {
        link.establishing = undefined;
        link.encryption.binding = binding;
        if (link.encryption.agreed !== undefined) noteEncrypted(connection, link.encryption.agreed);
        this.onEstablished(connection, encrypted);
      },
      onFailed: (reason, isWrongSecret) => {
        link.establishing = undefined;
        if (!isWrongSecret || link.encryption.agreed === 'unauthenticated')
          return this.onNotEncrypted(connection, reason);
        logLine(connection, 'error', 'Authentication of peer failed');
        noteRefusal(connection, { kind: 'wrong-secret' });
        this.refuse(connection);
      },
    });
  }
  private onNotEncrypted(connection: Connection, reason: string): void {
    logLine(connection, 'error', `TLS handshake failed: ${reason}`);
    noteRefusal(connection, { kind: 'tls', text: reason });
    this.refuse(connection);
  }
  /** Both nodes have offered TLS. */
  private encryptAdopted(connection: Connection): void {
    const { link } = connection;
    const streams = this.adopted.get(connection);
    if (streams === undefined) return this.retry(connection);
    link.phase = 'establishing';
    link.setTimer('data-wait', undefined);
    link.giveBack(streams.data, streams.control);
    this.encrypt(connection, streams);
  }
  private onEstablished(connection: Connection, streams: EstablishedStreams): void {
    const { link } = connection;
    link.phase = 'features';
    this.adopted.set(connection, streams);
    const isSecondStart = link.encryption.agreed !== undefined;
    if (!isSecondStart) this.notePath(connection, streams.path, true);
    this.limitDataWait(connection, connection.options.pingTimeout * 4 * 100, () => {
      if (link.phase === 'features')
        logLine(connection, 'error', 'timeout while waiting for feature packet', {
          kind: 'handshake-timeout',
        });
      this.retry(connection);
    });
    const { scheduler } = connection.resource;
    const [readData, readControl] = [() => this.readData(connection), () => this.readControl(connection)];
    link.adopt(streams.data, streams.control, {
      onAdopted: () => {
        tuneStreams(connection);
        sendFeatures(connection);
      },
      onDataReadable: () => scheduler.contain(readData),
      onControlReadable: () => scheduler.contain(readControl),
      onDataClosed: (error) => scheduler.contain(() => this.onDataClosed(connection, error)),
      onControlClosed: () => scheduler.contain(() => this.onControlClosed(connection)),
    });
  }
  private limitDataWait(connection: Connection, wait: number, onTimer: () => void): void {
    connection.link.setTimer('data-wait', connection.resource.after(wait, onTimer));
  }

  private reportClosed(connection: Connection, level: LogLevel, text: string): void {
    logLine(connection, level, text);
    if (connection.now.cstate === ConnectionState.Connected) this.host.settings.onPeerAway?.(connection);
  }
  private onDataClosed(connection: Connection, error: ErrnoCode): void {
    const { link, options } = connection;
    if (error === Errno.EILSEQ)
      logLine(connection, 'error', 'TLS: the data were damaged on their way, or the peer has refused us');
    const text = error === 0 ? 'sock was shut down by peer' : 'sock was reset by peer';
    if (!link.expectsEnd && connection.now.cstate >= ConnectionState.Connecting)
      this.reportClosed(connection, 'info', text);
    const fail = (): void => this.fail(connection, ConnectionState.BrokenPipe);
    if (link.phase !== 'running') this.retry(connection);
    else if (link.disconnect === 'asked') this.limitDataWait(connection, options.pingTimeout * 100, fail);
    else fail();
  }
  private onControlClosed(connection: Connection): void {
    if (connection.link.phase !== 'running') return this.retry(connection);
    // In an orderly disconnect, the commit or the close is still to be read from the data stream.
    if (connection.link.expectsEnd) return;
    this.reportClosed(connection, 'warning', 'meta connection shut down by peer.');
    const fail = (): void => this.fail(connection, ConnectionState.NetworkFailure);
    // We have refused the peer, and its P_DISCONNECT may still be in the data stream.
    if (connection.refusal !== undefined && connection.now.cstate === ConnectionState.Connecting)
      this.limitDataWait(connection, connection.options.pingTimeout * 100, fail);
    else fail();
  }

  /** Handles all packets that are there, unless a handler pauses the stream. Also called after a pause. */
  readData(connection: Connection): void {
    const { link } = connection;
    const { streams } = link;
    while (!streams.isOver && !link.dataPaused) {
      const status = link.takePostponedPacket() ? 'packet' : link.dataReader.next();
      if (status === 'more') return;
      if (status === 'fault') return this.unreadable(connection, link.dataReader);
      if (link.phase === 'running') this.dispatch(connection, link.dataReader);
      else this.agree(connection);
    }
  }
  private readControl(connection: Connection): void {
    const { link } = connection;
    const { streams } = link;
    if (link.phase !== 'running') return;
    controlActivity(connection);
    while (!streams.isOver) {
      const status = link.controlReader.next();
      if (status === 'more') return;
      if (status === 'fault') return this.unreadable(connection, link.controlReader);
      this.dispatch(connection, link.controlReader);
    }
  }

  // --- before the first transaction

  private agree(connection: Connection): void {
    const { link, options } = connection;
    const step = agreeOn(connection, link.dataReader.packet());
    if (step === 'refuse') this.refuse(connection);
    else if (step === 'encrypt') this.encryptAdopted(connection);
    else if (link.phase === 'challenge') link.phase = 'response';
    else if (link.phase === 'response' || options.cramHmacAlg === '') this.afterAuthentication(connection);
    else {
      link.phase = 'challenge';
      sendChallenge(connection);
    }
  }
  private afterAuthentication(connection: Connection): void {
    const { link } = connection;
    link.phase = 'running';
    for (const peerDevice of connection.peerDevices) noteVotersReport(peerDevice, undefined);
    sendProtocol(connection);
    // The nodes of a cluster connect one after the other, so the wait for the states grows with the number of connections.
    const turns = connection.resource.connections.length;
    this.limitDataWait(connection, connection.options.pingTimeout * 10 * 100 * turns, () => {
      if (connection.now.cstate === ConnectionState.Connected) return;
      logLine(connection, 'error', 'sock_recvmsg returned -11');
      this.fail(connection, ConnectionState.BrokenPipe);
    });
    startKeepAlive(connection);
    watchSending(connection);
    this.readControl(connection);
    if (link.phase !== 'running') return;
    if (connection.capabilities.speaks84) this.host.actions.drbd84.beginConnecting(connection);
    else beginConnecting(connection);
  }

  // --- packets

  private dispatch(connection: Connection, reader: PacketReader): void {
    const row = (connection.capabilities.speaks84 ? this.rows84 : this.rows).get(reader.command);
    if (row === undefined) return;
    let result: HandlerResult;
    if (row.connection !== undefined) result = row.connection(connection, reader);
    else if (row.volume === undefined) {
      const where = reader.stream === 'data' ? 'data' : 'meta';
      const command = reader.command.toString(16).padStart(4, '0');
      const text = `Unexpected ${where} packet ${row.name} (0x${command})`;
      result = peerFault(connection, 'unexpected-packet', text);
    } else {
      const peerDevice = connection.peerDevice(reader.volume);
      if (peerDevice === undefined) result = this.unknownVolume(connection, row.name, reader.volume);
      else result = row.volume(peerDevice, reader);
    }
    if (result === 'again') connection.link.postponePacket();
    else if (typeof result === 'object') this.breakOff(connection, result, reader.stream);
  }
  private unknownVolume(connection: Connection, name: PacketName, volume: number): HandlerResult {
    const text = `${name} packet received for volume ${volume}, which is not configured locally`;
    if (!IGNORED_FOR_UNKNOWN_VOLUME.has(name))
      return peerFault(connection, 'unknown-volume', text, 'warning');
    logLine(connection, 'warning', text);
    return 'ok';
  }
  private unreadable(connection: Connection, { fault, stream }: PacketReader): void {
    const text = fault === null ? 'Stream of packets ended' : describeFault(fault, stream);
    this.breakOff(connection, peerFault(connection, 'malformed', text), stream);
  }
  /** The peer has broken the protocol. */
  private breakOff(connection: Connection, fault: PeerFault, stream: Stream): void {
    this.host.reportPeerFault(fault);
    this.fail(connection, stream === 'data' ? ConnectionState.ProtocolError : ConnectionState.NetworkFailure);
  }
}
