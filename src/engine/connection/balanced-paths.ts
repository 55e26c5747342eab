/** `load-balance-paths yes`: the first path that comes up starts the connection, and the others join it (wire-protocol.md 4.6). */
import { HeldStream } from '../model/held-stream';
import { type Connection } from '../model/objects';
import { type Path, type TimerHandle } from '../ports';
import { BalancedStream } from './balanced-stream';
import { encryptStreams } from './encrypt-streams';
import {
  type EstablishedStreams,
  EstablishStreams,
  type EstablishWaiter,
  logTransport,
} from './establish-streams';
import { type IncomingStreams } from './incoming-streams';

export interface BalancedWaiter extends EstablishWaiter {
  onPathJoined(path: Path): void;
  /** The control socket of another path decides which node breaks ties. */
  onControlChosen(isAccepted: boolean): void;
  onNotEncrypted(reason: string): void;
}

/** A path is being established, waits for another attempt, or is in use. */
type PathState =
  | { readonly kind: 'establishing'; readonly streams: EstablishStreams }
  | { readonly kind: 'failed'; readonly timer: TimerHandle }
  | { readonly kind: 'up'; readonly acceptedControl: boolean };

export class BalancedPaths {
  private readonly states = new Map<Path, PathState>();
  private streams: { readonly data: BalancedStream; readonly control: BalancedStream } | undefined;
  private stopped = false;

  constructor(
    private readonly connection: Connection,
    private readonly incoming: IncomingStreams,
    private readonly waiter: BalancedWaiter,
  ) {}

  /** At the start, and when a path was added or deleted. */
  followPaths(): void {
    const { paths } = this.connection;
    for (const path of [...this.states.keys()]) {
      if (paths.includes(path)) continue;
      this.forget(path);
      this.streams?.data.retire(path);
      this.streams?.control.retire(path);
    }
    for (const path of paths) if (!this.states.has(path)) this.establish(path);
  }
  /** No further path joins. The streams belong to the link. */
  stop(): void {
    this.stopped = true;
    for (const path of [...this.states.keys()]) this.forget(path);
  }
  /** Each ping takes another path, so that one that has gone silent is noticed. */
  beforePing(): void {
    this.streams?.control.changePath();
  }

  private forget(path: Path): void {
    const state = this.states.get(path);
    if (state?.kind === 'establishing') state.streams.stop();
    if (state?.kind === 'failed') state.timer.cancel();
    this.states.delete(path);
  }
  private establish(path: Path): void {
    if (this.stopped) return;
    const waiter: EstablishWaiter = {
      onEstablished: (streams) => this.secure(streams),
      onNoPath: () => this.waiter.onNoPath(),
    };
    const streams = new EstablishStreams(this.connection, this.incoming, waiter, path);
    this.states.set(path, { kind: 'establishing', streams });
    streams.start();
  }
  /** `onAllFailed` is called if every path has failed. */
  private retryLater(path: Path, onAllFailed: () => void): void {
    const { options, resource, paths } = this.connection;
    const timer = resource.after(options.connectInt * 1000, () => this.establish(path));
    this.states.set(path, { kind: 'failed', timer });
    if (!this.streams && paths.every((one) => this.states.get(one)?.kind === 'failed')) onAllFailed();
  }
  private secure(streams: EstablishedStreams): void {
    if (!this.connection.options.tls) return this.join(streams);
    encryptStreams(this.connection, streams, {
      isWanted: () => this.states.has(streams.path),
      onEncrypted: (encrypted) => this.join(encrypted),
      onFailed: (reason) => {
        const text = `TLS handshake with ${streams.path.remote.host} failed: ${reason}`;
        logTransport(this.connection, 'warning', text);
        this.retryLater(streams.path, () => this.waiter.onNotEncrypted(reason));
      },
    });
  }
  private join({ data, control, path }: EstablishedStreams): void {
    const { connection } = this;
    this.states.set(path, { kind: 'up', acceptedControl: control.accepted });
    if (this.streams !== undefined) {
      this.waiter.onPathJoined(path);
      this.streams.data.add(data);
      this.streams.control.add(control);
      return;
    }
    const { scheduler } = connection.resource;
    const grace = connection.options.pingTimeout * 100;
    this.streams = {
      data: new BalancedStream(data, scheduler, grace, (first) => this.agreeOn(first)),
      control: new BalancedStream(control, scheduler, grace),
    };
    this.waiter.onEstablished({
      data: new HeldStream(this.streams.data, path),
      control: new HeldStream(this.streams.control, path, control.accepted),
      path,
    });
  }
  /** The nodes may have started with different paths. Exactly one may break ties, so the first path of the lower node id counts. */
  private agreeOn(peersFirst: Path): void {
    const { connection } = this;
    const state = this.states.get(peersFirst);
    if (state?.kind === 'up' && connection.peerNodeId < connection.resource.nodeId)
      this.waiter.onControlChosen(state.acceptedControl);
  }
}
