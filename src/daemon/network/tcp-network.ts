/** DRBD's TCP connections on a real machine. */
import fs from 'node:fs';
import {
  Errno,
  type ByteStream,
  type ConnectAttempt,
  type ConnectWaiter,
  type Encryption,
  type EncryptionWaiter,
  type Endpoint,
  type ErrnoCode,
  type IncomingWaiter,
  type KeyFiles,
  type Listener,
  type Network,
  type Retained,
  type SocketOptions,
  type TimerHandle,
} from '../../engine/ports';
import { systemError } from '../../system/libc';
import { boundTcpSocket, ListeningSocket } from '../../system/listening-socket';
import { inNetworkNamespace } from '../../system/network-namespaces';
import { ipAddress, readIpAddress } from '../../system/socket-address';
import { type Accepted, connect, optionOf, prepared } from '../../system/sockets';
import { type DescriptorWatch, watchDescriptor } from '../../system/watch-descriptor';
import { type InputQueue } from './input-queue';
import { type NamedNamespace, stillExists } from '../namespaces/named-namespace';
import { roomAfter } from '../process/descriptor-limit';
import { errnoOf } from '../os-error';
import { encryptStream, whyNotEncrypted } from './peer-encryption';
import { type Slab, slabPool } from './receive-memory';
import { setBuffers } from './socket-buffers';
import { type LocalProxy } from './proxy-pages';
import { TcpStream } from './tcp-stream';

const EAFNOSUPPORT = 97;

/** The network namespace of a local endpoint; undefined: the daemon's own. */
export type NamespaceOf = (local: Endpoint) => NamedNamespace | undefined;

/** TCP over IP is what we have: neither SDP nor SuperSockets. */
const isSupported = (endpoint: Endpoint): boolean => endpoint.family === 'ipv4' || endpoint.family === 'ipv6';

class TcpListener implements Listener {
  private socket: ListeningSocket | undefined;
  private closed = false;

  /** `open` makes the bound socket, or throws. `streamOf` takes over an accepted one. */
  constructor(
    private readonly queue: InputQueue,
    private readonly local: Endpoint,
    private readonly waiter: IncomingWaiter,
    open: () => number,
    private readonly streamOf: (fd: number, remote: Endpoint) => TcpStream,
  ) {
    try {
      this.socket = new ListeningSocket(open(), (connection) => this.accept(connection));
    } catch (error) {
      queue.later(() => {
        if (!this.closed) waiter.onListenFailed(errnoOf(error));
      });
    }
  }
  private accept({ fd, from }: Accepted): void {
    if (roomAfter(fd, 'peer').reserved) return fs.closeSync(fd);
    const remote: Endpoint = { ...this.local, ...readIpAddress(from) };
    const stream = this.streamOf(fd, remote);
    this.queue.input(() => {
      if (this.closed) stream.destroy();
      else this.waiter.onIncoming(stream);
    });
  }
  close(): void {
    this.closed = true;
    this.socket?.close();
  }
}

class TcpAttempt implements ConnectAttempt {
  private over = false;
  private pending: { readonly fd: number; readonly watch: DescriptorWatch } | undefined;
  private timer: TimerHandle | undefined;

  /** `open` makes the socket and begins to connect it, or throws. `onConnected` takes it over. */
  constructor(
    private readonly queue: InputQueue,
    private readonly timeout: number,
    open: () => number,
    private readonly onConnected: (fd: number) => void,
    private readonly onFailed: (error: ErrnoCode) => void,
  ) {
    // Who asked for many connections at once gets all answers before the first is tried.
    setImmediate(() => this.begin(open));
  }
  private begin(open: () => number): void {
    const { over, queue, timeout } = this;
    if (over) return;
    try {
      const fd = open();
      this.pending = { fd, watch: watchDescriptor(fd, () => queue.input(() => this.ended(fd)), 'writable') };
    } catch (error) {
      queue.later(() => this.failed(errnoOf(error)));
      return;
    }
    this.timer = queue.after(timeout, { onTimer: () => this.failed(Errno.ETIMEDOUT) });
  }
  private ended(fd: number): void {
    if (this.over) return;
    const error = optionOf(fd, 'SO_ERROR');
    if (error !== 0) return this.failed(error);
    this.finish();
    this.onConnected(fd);
  }
  private failed(error: ErrnoCode): void {
    if (this.over) return;
    this.cancel();
    this.onFailed(error);
  }
  private finish(): void {
    this.over = true;
    this.timer?.cancel();
    this.pending?.watch.close();
  }
  cancel(): void {
    if (this.over) return;
    this.finish();
    if (this.pending !== undefined) fs.closeSync(this.pending.fd);
  }
}

class RetainedView implements Retained {
  constructor(private readonly slab: Slab) {}
  release(): void {
    slabPool.release(this.slab);
  }
}

export class TcpNetwork implements Network {
  constructor(
    private readonly queue: InputQueue,
    private readonly namespaceOf?: NamespaceOf,
    private readonly proxy?: LocalProxy,
  ) {}

  private streamOf(fd: number, local: Endpoint, remote: Endpoint): TcpStream {
    return new TcpStream(this.queue, fd, local, remote, slabPool, this.proxy);
  }

  /** A socket that is bound to `local` and, with `remote`, has begun to connect. Throws the system's error. */
  private open(local: Endpoint, options: SocketOptions | undefined, remote?: Endpoint): number {
    if (!isSupported(local) || !isSupported(remote ?? local)) throw systemError(-EAFNOSUPPORT, 'socket');
    const make = (): number =>
      prepared(
        boundTcpSocket(local.host, remote === undefined ? local.port : 0, remote === undefined),
        (fd) => {
          // What cannot be set is said when the connection is established.
          if (options !== undefined) setBuffers(fd, options);
          if (remote !== undefined) connect(fd, ipAddress(remote.host, remote.port));
        },
      );
    const namespace = this.namespaceOf?.(local);
    if (namespace === undefined) return make();
    if (!stillExists(namespace)) throw systemError(-Errno.EADDRNOTAVAIL, 'setns', namespace.file);
    return inNetworkNamespace(namespace.file, make);
  }

  listen(local: Endpoint, waiter: IncomingWaiter, options?: SocketOptions): Listener {
    return new TcpListener(
      this.queue,
      local,
      waiter,
      () => this.open(local, options),
      (fd, remote) => this.streamOf(fd, local, remote),
    );
  }
  retain(bytes: Uint8Array): Retained | undefined {
    const slab = slabPool.hold(bytes);
    return slab && new RetainedView(slab);
  }
  whyNotEncrypted(files: KeyFiles): string | undefined {
    return whyNotEncrypted(files);
  }
  encrypt(
    stream: ByteStream,
    early: readonly Uint8Array[],
    encryption: Encryption,
    waiter: EncryptionWaiter,
  ): void {
    encryptStream(this.queue, stream, early, encryption, waiter);
  }
  connect(
    local: Endpoint,
    remote: Endpoint,
    timeout: number,
    waiter: ConnectWaiter,
    options?: SocketOptions,
  ): ConnectAttempt {
    return new TcpAttempt(
      this.queue,
      timeout,
      () => this.open(local, options, remote),
      // Who opens which stream is decided by the configured addresses, not by the port the kernel chose.
      (fd) => waiter.onConnected(this.streamOf(fd, local, remote)),
      (error) => waiter.onConnectFailed(error),
    );
  }
}
