import {
  Errno,
  type ConnectAttempt,
  type ConnectWaiter,
  type Endpoint,
  type ErrnoCode,
  type IncomingWaiter,
  type Listener,
  type Network,
} from '../../engine/ports';
import { type HostLife } from './host-life';
import { NetworkLink } from './network-link';
import { type RandomStream } from './random-stream';
import { type SimulatedHost } from './simulated-host';
import { type Pipe, SimulatedStream } from './simulated-stream';
import { type World } from './world';

interface OpenListener {
  readonly local: Endpoint;
  readonly life: HostLife;
  readonly waiter: IncomingWaiter;
}

const endpointKey = (endpoint: Endpoint): string => `${endpoint.host} ${endpoint.port}`;

/** The raw comparison of engine.md 5.2: family, then port, then address (all simulated addresses are IPv4). */
function isGreater(one: Endpoint, two: Endpoint): boolean {
  if (one.port !== two.port) return one.port > two.port;
  const bytes = (host: string): number[] => host.split('.').map(Number);
  const [left, right] = [bytes(one.host), bytes(two.host)];
  for (let i = 0; i < 4; i++) {
    const difference = (left[i] ?? 0) - (right[i] ?? 0);
    if (difference !== 0) return difference > 0;
  }
  return false;
}

/** The cables between all hosts. */
export class SimulatedNetwork {
  private readonly machines = new Map<string, SimulatedHost>();
  private readonly links = new Map<string, NetworkLink>();
  private readonly listeners = new Map<string, OpenListener>();
  private readonly streams = new Set<SimulatedStream>();
  private readonly stalled = new Set<Pipe>();
  private created = 0;
  /** When a link was last cut or healed, or a host stopped; ms of the world's clock. */
  lastDisturbance = -Infinity;

  constructor(
    private readonly world: World,
    readonly random: RandomStream,
  ) {}

  addMachine(machine: SimulatedHost): void {
    for (const address of machine.addresses) this.machines.set(address, machine);
  }
  link(from: string, to: string): NetworkLink {
    const key = `${from}>${to}`;
    let link = this.links.get(key);
    if (link === undefined) {
      link = new NetworkLink(from, to, this.random.split(key));
      this.links.set(key, link);
    }
    return link;
  }

  // --- faults

  /** From now on nothing gets from `from` to `to`; nobody is told. */
  blackhole(from: string, to: string): void {
    this.world.trace.line(() => `the link from ${from} to ${to} swallows everything`);
    this.link(from, to).blackholed = true;
    this.lastDisturbance = this.world.now();
  }
  heal(from: string, to: string): void {
    this.world.trace.line(() => `the link from ${from} to ${to} heals`);
    this.link(from, to).blackholed = false;
    this.lastDisturbance = this.world.now();
    this.retryStalled();
  }
  /** Both ends of every stream between two addresses see a reset. */
  resetStreams(one: string, two: string): void {
    this.world.trace.line(() => `streams between ${one} and ${two} are reset`);
    for (const stream of this.streams) {
      const ends = [stream.local.host, stream.remote.host];
      if (ends.includes(one) && ends.includes(two))
        this.world.later(this.random.fraction() * 0.2, () => stream.receiveEnd(Errno.ECONNRESET));
    }
  }
  /** Only `one` sees its streams to `two` end. They stay half open, and swallow what `two` sends. */
  resetOneEnd(one: string, two: string): void {
    this.world.trace.line(() => `streams between ${one} and ${two} are reset at the first`);
    for (const stream of this.streams)
      if (stream.local.host === one && stream.remote.host === two)
        this.world.later(0, () => stream.receiveEnd(Errno.ECONNRESET));
  }

  /** What this address has sent and has not arrived yet is lost. */
  dropSentBy(address: string): void {
    for (const stream of this.streams) if (stream.local.host === address) stream.outgoing.discard();
  }
  retryStalled(): void {
    const pipes = [...this.stalled];
    this.stalled.clear();
    for (const pipe of pipes) pipe.retry();
  }
  /** A host's process ended. What it had open is closed by its kernel if there still is one. */
  lifeEnded(life: HostLife, machineRuns: boolean): void {
    this.lastDisturbance = this.world.now();
    for (const [key, listener] of this.listeners) if (listener.life === life) this.listeners.delete(key);
    for (const stream of [...this.streams]) if (stream.life === life) stream.lifeEnded(machineRuns);
  }

  // --- for streams

  /** True if packets for that stream reach a running machine. */
  reaches(pipe: Pipe): boolean {
    return !pipe.link.blackholed && this.machines.get(pipe.link.to)?.running === true;
  }
  /** The pipe is to be looked at again when a link heals or a machine starts. */
  stall(pipe: Pipe): void {
    this.stalled.add(pipe);
  }
  forget(stream: SimulatedStream): void {
    this.streams.delete(stream);
  }

  // --- listening and connecting

  addListener(listener: OpenListener): ErrnoCode {
    const key = endpointKey(listener.local);
    if (this.listeners.has(key)) return Errno.EADDRINUSE;
    this.listeners.set(key, listener);
    return 0;
  }
  removeListener(listener: OpenListener): void {
    const key = endpointKey(listener.local);
    if (this.listeners.get(key) === listener) this.listeners.delete(key);
  }

  /** The first packet of a connection arrived at its target's machine. */
  acceptAttempt(attempt: OpenAttempt): void {
    const there = this.link(attempt.local.host, attempt.remote.host);
    const back = this.link(attempt.remote.host, attempt.local.host);
    const machine = this.machines.get(attempt.remote.host);
    if (attempt.isOver || there.blackholed || machine?.running !== true) return;
    const listener = this.listeners.get(endpointKey(attempt.remote));
    if (listener === undefined || !listener.life.alive) {
      this.answer(attempt, back, () => attempt.failed(Errno.ECONNREFUSED));
      return;
    }
    const { local, remote } = attempt;
    const source: Endpoint = { ...local, port: 40000 + (this.created % 20000) };
    const client = this.newStream(attempt.life, source, remote, isGreater(local, remote));
    const server = this.newStream(listener.life, remote, source, isGreater(remote, source));
    SimulatedStream.connect(client, server, there, back);
    this.answer(attempt, back, () => {
      if (attempt.isOver) client.destroy();
      else attempt.connected(client);
    });
    listener.life.input(() => listener.waiter.onIncoming(server));
  }
  private answer(attempt: OpenAttempt, back: NetworkLink, action: () => void): void {
    this.world.later(back.delay(0), () => {
      if (!back.blackholed) attempt.life.input(action);
    });
  }
  private newStream(
    life: HostLife,
    local: Endpoint,
    remote: Endpoint,
    localIsGreater: boolean,
  ): SimulatedStream {
    const stream = new SimulatedStream(++this.created, life, local, remote, localIsGreater, this.world);
    this.streams.add(stream);
    return stream;
  }
}

class OpenAttempt implements ConnectAttempt {
  isOver = false;
  constructor(
    readonly local: Endpoint,
    readonly remote: Endpoint,
    readonly life: HostLife,
    private readonly waiter: ConnectWaiter,
  ) {}
  connected(stream: SimulatedStream): void {
    this.isOver = true;
    this.waiter.onConnected(stream);
  }
  failed(error: ErrnoCode): void {
    if (this.isOver) return;
    this.isOver = true;
    this.waiter.onConnectFailed(error);
  }
  cancel(): void {
    this.isOver = true;
  }
}

/** The network as one life of a host sees it. */
export class HostNetwork implements Network {
  constructor(
    private readonly world: World,
    private readonly machine: SimulatedHost,
    private readonly life: HostLife,
  ) {}

  listen(local: Endpoint, waiter: IncomingWaiter): Listener {
    const { world, life } = this;
    const listener = { local, life, waiter };
    const error = this.machine.addresses.includes(local.host)
      ? world.network.addListener(listener)
      : Errno.EADDRNOTAVAIL;
    if (error !== 0) world.later(0, () => life.input(() => waiter.onListenFailed(error)));
    return { close: () => world.network.removeListener(listener) };
  }
  connect(local: Endpoint, remote: Endpoint, timeout: number, waiter: ConnectWaiter): ConnectAttempt {
    const { world, life } = this;
    const attempt = new OpenAttempt(local, remote, life, waiter);
    life.countCall();
    if (!this.machine.addresses.includes(local.host)) {
      world.later(0, () => life.input(() => attempt.failed(Errno.EADDRNOTAVAIL)));
      return attempt;
    }
    world.later(world.network.link(local.host, remote.host).delay(0), () => {
      if (life.alive) world.network.acceptAttempt(attempt);
    });
    world.later(timeout, () => {
      if (!attempt.isOver) life.input(() => attempt.failed(Errno.ETIMEDOUT));
    });
    return attempt;
  }
}
