/** An NBD server: the unix socket of one device in the run directory, or a TCP port for all devices. */
import dns from 'node:dns';
import fs from 'node:fs';
import net from 'node:net';
import { errorCode, errorText } from '../../program/system-error';
import { type ExportedDevice, type OpenerIdentity } from '../../engine/application-io';
import { type Endpoint, type Scheduler } from '../../engine/ports';
import { boundTcpSocket, ListeningSocket, listenPrivately } from '../../system/listening-socket';
import { duplicate } from '../../system/descriptors';
import { readIpAddress } from '../../system/socket-address';
import { type Accepted } from '../../system/sockets';
import { roomAfter, usedUp } from '../process/descriptor-limit';
import { type InputQueue } from '../network/input-queue';
import { slabPool } from '../network/receive-memory';
import { TcpStream } from '../network/tcp-stream';
import { TlsClientStream } from './tls-client-stream';
import { identityOf } from './client-identity';
import { type DeviceDirectory } from './device-directory';
import { type ClientStream, type KeptConnection, NbdConnection } from './nbd-connection';
import { isAllowed, type NetworkSettings } from './network-settings';
import { hostMemory } from '../process/memory-limit';
import { TlsEntrance } from './tls-entrance';

const MAX_CONNECTIONS = 128;
/** Milliseconds a client may take to choose an export. */
const PATIENCE = 30_000;
/** Milliseconds until the next try of a TCP address that is not ours yet, or still another's. */
const RETRY = 500;
/** Milliseconds until the log is told again that clients are turned away. */
const WARN_AGAIN = 60_000;
const nowhere: Endpoint = { family: 'ipv4', host: '0.0.0.0', port: 0 };

/** Who may come in over the network, and how. */
export interface NetworkAccess extends Pick<NetworkSettings, 'allowed' | 'tls'> {
  onRefused(client: string, reason: string): void;
}

/** A unix socket and its clients, as another daemon needs them. */
export interface KeptSocket {
  readonly listener: number;
  readonly clients: readonly (KeptConnection & { readonly fd: number })[];
}

const cannotListen = (where: string, error: unknown): string =>
  `listen ${errorCode(error)}: ${errorText(error)}: ${where}`;

export class NbdServer {
  private server: ListeningSocket | undefined;
  private readonly connections = new Set<NbdConnection>();
  private readonly descriptors = new WeakMap<NbdConnection, number>();
  /** Not encrypted yet. */
  private readonly arriving = new Set<net.Socket>();
  private access: NetworkAccess | undefined;
  private entrance: TlsEntrance | undefined;
  private closed = false;
  private lastWarning = -Infinity;
  private retry: NodeJS.Timeout | undefined;

  constructor(
    private readonly queue: InputQueue,
    private readonly scheduler: Scheduler,
    private readonly devices: DeviceDirectory,
    private readonly onError: (message: string) => void,
    private readonly budget = hostMemory,
  ) {}

  /** Listens on a unix socket that only its owner may use; a stale one is removed. `prepare` gets each client's socket. */
  listenUnix(path: string, prepare?: (fd: number) => void): void {
    // rmSync alone takes longer to find nothing.
    if (fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined) fs.rmSync(path, { force: true });
    try {
      this.server = listenPrivately(path, (client) => {
        prepare?.(client.fd);
        this.accept(client);
      });
    } catch (error) {
      this.onError(cannotListen(path, error));
    }
  }
  /**
   * Listens on a TCP address: without `access` whoever reaches it may read and write. An address that this machine does not
   * have, or that somebody else listens on, is waited for: it may move here together with the role of the Primary.
   */
  listenTcp(host: string, port: number, access?: NetworkAccess): void {
    this.access = access;
    if (access?.tls !== undefined)
      this.entrance = new TlsEntrance(
        access.tls,
        (socket, flags) =>
          this.serve(
            () => new TlsClientStream(this.queue, socket, nowhere, nowhere),
            (connection) => connection.start(flags),
          ),
        (client, reason) => access.onRefused(client, reason),
      );
    void this.keepTrying(host, port, false);
  }
  private async keepTrying(host: string, port: number, isTold: boolean): Promise<void> {
    try {
      const address = net.isIP(host) === 0 ? (await dns.promises.lookup(host)).address : host;
      if (this.closed) return;
      this.server = new ListeningSocket(boundTcpSocket(address, port, false), (client) =>
        this.accept(client),
      );
    } catch (error) {
      if (!isTold) this.onError(cannotListen(`${host}:${port}`, error));
      if (this.closed || !['EADDRINUSE', 'EADDRNOTAVAIL'].includes(errorCode(error))) return;
      this.retry = setTimeout(() => void this.keepTrying(host, port, true), RETRY);
    }
  }

  private accept(client: Accepted): void {
    const { access, entrance } = this;
    const { fd } = client;
    const address = readIpAddress(client.from)?.host;
    const isWelcome = access === undefined || isAllowed(access, address);
    if (!isWelcome) access.onRefused(address ?? 'a client', 'its address is not allowed');
    if (!isWelcome || this.connections.size + this.arriving.size >= MAX_CONNECTIONS || !this.hasRoom(fd))
      return fs.closeSync(fd);
    if (entrance === undefined) {
      this.servePlain(fd, identityOf(client), (connection) => connection.start());
      return;
    }
    const socket = new net.Socket({ fd, readable: true, writable: true });
    socket.on('error', () => undefined);
    this.arriving.add(socket);
    const patience = setTimeout(() => socket.destroy(), PATIENCE);
    entrance.accept(socket, () => {
      clearTimeout(patience);
      this.arriving.delete(socket);
    });
  }
  /** Tools, disks and peers need descriptors, too. */
  private hasRoom(fd: number): boolean {
    const { limit, scarce, reserved } = roomAfter(fd, 'user');
    if (scarce && performance.now() > this.lastWarning + WARN_AGAIN) {
      this.lastWarning = performance.now();
      this.onError(`clients are turned away: ${usedUp(limit)}`);
    }
    return !reserved;
  }
  private servePlain(fd: number, identity: OpenerIdentity, start: (connection: NbdConnection) => void): void {
    const begin = (connection: NbdConnection): void => {
      this.descriptors.set(connection, fd);
      start(connection);
    };
    this.serve(() => new TcpStream(this.queue, fd, nowhere, nowhere, slabPool), begin, identity);
  }
  private serve(
    open: () => ClientStream,
    start: (connection: NbdConnection) => void,
    identity?: OpenerIdentity,
  ): void {
    this.queue.input(() => {
      const stream = open();
      const onGone = (gone: NbdConnection): void => {
        patience.cancel();
        this.connections.delete(gone);
      };
      const connection = new NbdConnection(this.devices, stream, onGone, slabPool, identity, this.budget);
      const look = {
        onTimer: () => {
          if (connection.opening) patience = this.scheduler.after(PATIENCE, look);
          else if (connection.negotiating) connection.end();
        },
      };
      let patience = this.scheduler.after(PATIENCE, look);
      this.connections.add(connection);
      start(connection);
    });
  }

  /** Clients that have the device open. */
  get users(): number {
    return [...this.connections].filter((connection) => !connection.negotiating).length;
  }
  /** For each client that has written what it has not flushed, the device. */
  unflushedDevices(): readonly ExportedDevice[] {
    return [...this.connections].flatMap(({ unflushedDevice }) => unflushedDevice ?? []);
  }
  /** Stops listening (which removes the socket) and ends all connections once what is in flight is answered. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    clearTimeout(this.retry);
    this.server?.close();
    for (const socket of this.arriving) socket.destroy();
    for (const connection of [...this.connections]) connection.end();
  }
  get hasConnections(): boolean {
    return this.connections.size > 0;
  }
  get isClosed(): boolean {
    return this.closed;
  }

  // --- from one daemon to the next

  get listener(): number | undefined {
    return this.server?.fd;
  }
  /** Instead of `listenUnix`. */
  adopt(path: string, { listener, clients }: KeptSocket): void {
    this.server = new ListeningSocket(listener, (client) => this.accept(client), path);
    for (const kept of clients)
      this.servePlain(kept.fd, kept.identity, (connection) => connection.resume(kept));
  }
  stopAccepting(): void {
    this.server?.pause();
  }
  get isNegotiating(): boolean {
    return this.users < this.connections.size;
  }
  /** No further request is begun; who has not chosen an export yet is disconnected. */
  hold(): void {
    this.queue.input(() => {
      for (const connection of [...this.connections]) {
        if (connection.negotiating) connection.end();
        else connection.hold(true);
      }
    });
  }
  get isAtRest(): boolean {
    return [...this.connections].every(({ isAtRest }) => isAtRest);
  }
  release(): void {
    this.server?.resume();
    this.queue.input(() => this.connections.forEach((connection) => connection.hold(false)));
  }
  /** Outside of an input. The descriptors stay open, and are the caller's. */
  giveUp(): KeptSocket | undefined {
    const { server } = this;
    server?.pause();
    this.server = undefined;
    this.closed = true;
    const clients: KeptSocket['clients'][number][] = [];
    this.queue.input(() => {
      for (const connection of [...this.connections].filter(({ isAtRest }) => isAtRest)) {
        const fd = duplicate(this.descriptors.get(connection) ?? -1);
        const kept = connection.giveUp();
        if (kept === undefined) fs.closeSync(fd);
        else clients.push({ ...kept, fd });
      }
    });
    return server && { listener: server.fd, clients };
  }
}
