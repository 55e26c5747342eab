/** An NBD server: the unix socket of one device in the run directory, or a TCP port for all devices. */
import fs from 'node:fs';
import net from 'node:net';
import { type ExportedDevice, type OpenerIdentity } from '../../engine/application-io';
import { type Endpoint, type Scheduler } from '../../engine/ports';
import { roomAfter } from '../process/descriptor-limit';
import { type InputQueue } from '../network/input-queue';
import { slabPool } from '../network/receive-memory';
import { descriptorOf } from '../network/socket-handle';
import { TcpStream } from '../network/tcp-stream';
import { TlsStream } from '../network/tls-stream';
import { identityOf } from './client-identity';
import { type DeviceDirectory } from './device-directory';
import { type ClientStream, NbdConnection } from './nbd-connection';
import { isAllowed, type NetworkSettings } from './network-settings';
import { replyBudget } from './reply-budget';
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

export class NbdServer {
  private readonly server = net.createServer({ pauseOnConnect: true });
  private readonly connections = new Set<NbdConnection>();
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
    private readonly budget = replyBudget,
  ) {
    this.server.on('connection', (socket) => this.accept(socket));
    this.server.on('error', (error) => this.onError(error.message));
  }

  /** Listens on a unix socket that only its owner may use; a stale one is removed. */
  listenUnix(path: string): void {
    // rmSync alone takes longer to find nothing.
    if (fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined) fs.rmSync(path, { force: true });
    const umask = process.umask(0o177);
    try {
      this.server.listen(path);
    } finally {
      process.umask(umask);
    }
  }
  /**
   * Listens on a TCP address: without `access` whoever reaches it may read and write. An address that this machine does not
   * have, or that somebody else listens on, is waited for: it may move here together with the role of the Primary. Throws what
   * is wrong with keys for TLS.
   */
  listenTcp(host: string, port: number, access?: NetworkAccess): void {
    this.access = access;
    if (access?.tls !== undefined)
      this.entrance = new TlsEntrance(
        access.tls,
        (socket, flags) => this.serve(() => new TlsStream(this.queue, socket, nowhere, nowhere), flags),
        (client, reason) => access.onRefused(client, reason),
      );
    const listen = (): void => void this.server.listen({ host, port, exclusive: true });
    let told = false;
    this.server.removeAllListeners('error');
    this.server.on('error', (error: NodeJS.ErrnoException) => {
      if (!told) this.onError(error.message);
      told = true;
      if (this.closed || !['EADDRINUSE', 'EADDRNOTAVAIL'].includes(error.code ?? '')) return;
      this.retry = setTimeout(listen, RETRY);
    });
    this.server.on('listening', () => (told = false));
    listen();
  }

  private accept(socket: net.Socket): void {
    socket.on('error', () => undefined);
    const { access, entrance } = this;
    const isWelcome = access === undefined || isAllowed(access, socket.remoteAddress);
    if (!isWelcome) access.onRefused(socket.remoteAddress ?? 'a client', 'its address is not allowed');
    if (!isWelcome || this.closed || this.connections.size + this.arriving.size >= MAX_CONNECTIONS) {
      socket.destroy();
      return;
    }
    if (!this.hasRoom(socket)) {
      socket.destroy();
      return;
    }
    if (entrance === undefined) {
      const identity = identityOf(socket);
      this.serve(() => new TcpStream(this.queue, socket, nowhere, nowhere, slabPool), undefined, identity);
      return;
    }
    this.arriving.add(socket);
    const patience = setTimeout(() => socket.destroy(), PATIENCE);
    entrance.accept(socket, () => {
      clearTimeout(patience);
      this.arriving.delete(socket);
    });
  }
  /** Tools, disks and peers need descriptors, too. */
  private hasRoom(socket: net.Socket): boolean {
    const { limit, scarce, reserved } = roomAfter(descriptorOf(socket));
    if (scarce && Date.now() > this.lastWarning + WARN_AGAIN) {
      this.lastWarning = Date.now();
      this.onError(
        `the daemon's file descriptors are used up (limit ${limit}): clients are turned away. Raise the limit (LimitNOFILE, ulimit -n)`,
      );
    }
    return !reserved;
  }
  private serve(open: () => ClientStream, clientFlags?: number, identity?: OpenerIdentity): void {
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
      connection.start(clientFlags);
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
    this.server.close();
    for (const socket of this.arriving) socket.destroy();
    for (const connection of [...this.connections]) connection.end();
  }
}
