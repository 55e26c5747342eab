/**
 * Brings up the two TCP streams of a connection: both nodes connect and both accept, until each holds one data and
 * one control stream on the same path (wire-protocol.md 4.2, engine.md 5.2).
 */
import { HeldStream } from '../model/held-stream';
import { type Connection } from '../model/objects';
import { forgetRefusal, noteRefusal } from '../model/refusals';
import {
  type ByteStream,
  type ConnectAttempt,
  type ConnectWaiter,
  Errno,
  type ErrnoCode,
  type LogLevel,
  type Path,
  type TimerHandle,
} from '../ports';
import { type ArrivalWaiter, ArrivingStreams, initialPacket, type StreamKind } from './arriving-streams';
import { type IncomingInterest, type IncomingStreams } from './incoming-streams';

export interface EstablishedStreams {
  readonly data: HeldStream;
  readonly control: HeldStream;
  readonly path: Path;
}
export interface EstablishWaiter {
  onEstablished(streams: EstablishedStreams): void;
  onNoPath(): void;
}

/** Tenths of a second. A peer with the default ping-timeout waits 2 s for our first packet, and would never connect. */
const LONGEST_CHECK = 15;
const KINDS = ['data', 'control'] as const;

export function logTransport({ resource, name, options }: Connection, level: LogLevel, text: string): void {
  const transport = options.loadBalancePaths ? 'lb-tcp' : 'tcp';
  resource.host.ports.log.write(level, `drbd ${resource.name} ${transport}:${name}: ${text}`);
}

export class EstablishStreams implements ConnectWaiter {
  private held: Partial<Record<StreamKind, HeldStream>> = {};
  private readonly arriving: ArrivingStreams;
  private readonly isBalanced = this.balancedPath !== undefined;
  private interests: IncomingInterest[] = [];
  private pathIndex = 0;
  private attempt: ConnectAttempt | undefined;
  private timer: TimerHandle | undefined;
  private stage: 'connecting' | 'accepting' | 'checking' | 'stopped' = 'connecting';
  /** Subjects that are not logged again at every retry. */
  private readonly logged = new Set<string>();

  constructor(
    private readonly connection: Connection,
    private readonly incoming: IncomingStreams,
    private readonly waiter: EstablishWaiter,
    /** With load-balance-paths each path is established by itself. */
    private readonly balancedPath?: Path,
  ) {
    const { scheduler } = connection.resource;
    const arrivals: ArrivalWaiter = {
      onArrived: () => this.acceptNext(),
      onNotArrived: () => {
        if (this.stage === 'accepting') this.acceptFailed();
      },
      onOtherFraming: () => this.refuseFraming(),
    };
    const patience = connection.options.pingTimeout * 4 * 100;
    this.arriving = new ArrivingStreams(scheduler, patience, arrivals, this.isBalanced);
  }
  private get hasBoth(): boolean {
    return this.held.data !== undefined && this.held.control !== undefined;
  }
  private get paths(): readonly Path[] {
    return this.balancedPath === undefined ? this.connection.paths : [this.balancedPath];
  }

  start(): void {
    this.interests = this.paths.map((path) => ({
      path,
      options: this.connection.options,
      onIncoming: (stream: ByteStream) => this.arriving.add(stream, path),
      onListenFailed: (error: ErrnoCode) => this.onListenFailed(path, error),
      onListeningAgain: () => this.forgetListenFailure(),
    }));
    for (const interest of this.interests) this.incoming.add(interest);
    this.tryConnect();
  }
  /** Our own connects go on meanwhile, and may be enough. */
  private onListenFailed({ local }: Path, error: ErrnoCode): void {
    const cause = error === Errno.EADDRINUSE ? 'the port is in use' : `error ${error}`;
    const text = `listening on ${local.host}:${local.port} fails: ${cause}`;
    this.logOnce('listen', 'error', `Failed to initiate connection, err=-${error}: ${text}; trying again`);
    noteRefusal(this.connection, { kind: 'cannot-listen', text });
  }
  private forgetListenFailure(): void {
    if (this.connection.refusal?.kind === 'cannot-listen') forgetRefusal(this.connection);
  }

  /** Drops everything; the waiter is not called any more. */
  stop(): void {
    if (this.stage === 'stopped') return;
    this.finish();
    this.dropBoth();
  }

  get holdsStream(): boolean {
    return KINDS.some((kind) => this.held[kind]?.closed === false);
  }

  // --- ConnectWaiter

  onConnected(stream: ByteStream): void {
    this.attempt = undefined;
    const path = this.currentPath();
    if (path === undefined) return stream.destroy();
    this.dropDead();
    this.leaveOtherPath(path, 'A');
    const { data, control } = this.held;
    let kind: StreamKind = stream.localIsGreater ? 'data' : 'control';
    if (data !== undefined) kind = 'control';
    else if (control !== undefined) kind = 'data';
    stream.write(initialPacket(kind, this.isBalanced));
    this.held[kind]?.destroy();
    this.held[kind] = new HeldStream(stream, path, false, this.isBalanced);
    if (this.hasBoth) this.waitForCrossing();
    else this.waitForIncoming();
  }
  onConnectFailed(error: ErrnoCode): void {
    this.attempt = undefined;
    if (error === Errno.EADDRNOTAVAIL) {
      const seconds = this.connection.options.connectInt;
      const text = `Configured local address not found, retrying every ${seconds} sec, err=-${error}`;
      this.logOnce('address', 'warning', text);
    }
    if (this.held.data === undefined && this.held.control === undefined) this.pathIndex++;
    this.waitForIncoming();
  }

  private currentPath(): Path | undefined {
    const { paths } = this;
    return paths[this.pathIndex % Math.max(1, paths.length)];
  }
  private tryConnect(): void {
    const path = this.currentPath();
    if (path === undefined) {
      this.stop();
      return this.waiter.onNoPath();
    }
    const { options, resource } = this.connection;
    const timeout = options.connectInt * 1000;
    this.stage = 'connecting';
    this.attempt = resource.host.ports.network.connect(path.local, path.remote, timeout, this, options);
  }
  /** Waits a little, then checks that the peer has kept both streams too. */
  private waitForCrossing(): void {
    const { socketCheckTimeout, pingTimeout } = this.connection.options;
    this.stage = 'checking';
    this.setTimer((socketCheckTimeout || Math.min(pingTimeout, LONGEST_CHECK)) * 100, () => {
      this.dropDead();
      const { data, control } = this.held;
      if (data !== undefined && control !== undefined) {
        this.finish();
        return this.waiter.onEstablished({ data, control, path: data.path });
      }
      // Through a forwarded port every connect succeeds, even when the peer has both streams and no longer listens.
      if (this.arriving.hasOpenStream) this.waitForIncoming();
      else this.tryConnect();
    });
  }
  private waitForIncoming(): void {
    const wait = this.connection.options.connectInt * 1000;
    const jitter = Math.floor(wait / 7) * (this.coin() ? 1 : -1);
    this.stage = 'accepting';
    this.setTimer(wait + jitter, () => this.tryConnect());
    this.acceptNext();
  }
  private acceptNext(): void {
    const next = this.stage === 'accepting' ? this.arriving.take() : undefined;
    if (next === undefined) return;
    const { held, kind } = next;
    this.dropDead();
    if (held.closed) return this.acceptFailed();
    this.leaveOtherPath(held.path, 'P');
    this.pathIndex = Math.max(0, this.paths.indexOf(held.path));
    const older = this.held[kind];
    this.held[kind] = held;
    if (older !== undefined) {
      logTransport(this.connection, 'warning', `initial packet ${kind === 'data' ? 'S' : 'M'} crossed`);
      older.destroy();
      if (this.coin()) return this.acceptNext();
    }
    this.leaveAccept();
  }
  /** The peer may have given up this attempt: chance decides which side waits and which connects. */
  private acceptFailed(): void {
    this.logOnce('stranger', 'warning', 'Error receiving initial packet: -5');
    if (this.coin()) this.acceptNext();
    else this.leaveAccept();
  }
  private refuseFraming(): void {
    this.logOnce('stranger', 'error', 'load-balance-paths is not the same on both hosts');
    noteRefusal(this.connection, { kind: 'setting', option: 'load-balance-paths' });
  }
  private leaveAccept(): void {
    this.timer?.cancel();
    if (this.hasBoth) this.waitForCrossing();
    else this.tryConnect();
  }

  private logOnce(subject: 'address' | 'listen' | 'stranger', level: LogLevel, text: string): void {
    if (!this.logged.has(subject)) logTransport(this.connection, level, text);
    this.logged.add(subject);
  }
  private coin(): boolean {
    return this.connection.resource.host.ports.random.below(2) === 0;
  }
  private setTimer(delay: number, then: () => void): void {
    this.timer?.cancel();
    this.timer = this.connection.resource.after(delay, then);
  }
  /** `side`: whether the new stream was opened by us (active) or by the peer (passive). */
  private leaveOtherPath(path: Path, side: 'A' | 'P'): void {
    const held = this.held.data ?? this.held.control;
    if (held === undefined || held.path === path) return;
    logTransport(this.connection, 'info', `initial paths crossed ${side} - fail over`);
    this.dropBoth();
  }
  private dropDead(): void {
    for (const kind of KINDS) if (this.held[kind]?.closed) delete this.held[kind];
  }
  private dropBoth(): void {
    for (const kind of KINDS) this.held[kind]?.destroy();
    this.held = {};
  }
  private finish(): void {
    this.stage = 'stopped';
    this.timer?.cancel();
    this.attempt?.cancel();
    this.arriving.clear();
    this.forgetListenFailure();
    for (const interest of this.interests) this.incoming.remove(interest);
    this.interests = [];
  }
}
