/** An open socket, plain or encrypted, whose receiver can be replaced. */
import net from 'node:net';
import { connectionName } from '../../channel/page-line';
import { setOption } from '../../system/sockets';
import { noteGarbage } from '../buffer/garbage';
import { reasonOf } from './tcp';

export interface Receiver {
  /** `bytes` are valid only during the call. */
  onBytes(bytes: Buffer): void;
  /** Not after `close` or `end`. */
  onClosed(reason: string): void;
}

export interface Channel {
  receiver: Receiver | undefined;
  readonly remoteHost: string;
  /** `done` comes when the bytes are no longer needed, whether they were sent or not. */
  write(parts: readonly Buffer[], done?: () => void): void;
  close(): void;
}

/** Milliseconds that the other end gets to take the last bytes. */
const LINGER = 10_000;

/** Serves all sockets: every receiver copies what it keeps. */
const readBuffer = Buffer.allocUnsafeSlow(1024 * 1024);
const shortRead = readBuffer.subarray(0, 256 * 1024);
/** Less than `readBuffer`, so that one read empties the socket. */
const GATHERED = 768 * 1024;

export class SocketChannel implements Channel {
  receiver: Receiver | undefined;
  readonly remoteHost: string;
  private readonly socket: net.Socket;
  private isPaused = false;
  private isGathering = false;

  /** Takes over a descriptor, or a socket of Node's. */
  constructor(private readonly source: number | net.Socket) {
    this.socket = typeof source === 'number' ? this.open(source) : this.adopt(source);
    this.remoteHost = this.socket.remoteAddress ?? 'a closed socket';
    this.socket.setNoDelay(true);
    this.socket.on('error', (error) => this.closed(reasonOf(error)));
    this.socket.on('end', () => this.closed('closed by the other end'));
  }
  private open(fd: number): net.Socket {
    const callback = (length: number): boolean => {
      this.receiver?.onBytes(readBuffer.subarray(0, length));
      return true;
    };
    const buffer = (): Buffer => (this.isGathering ? readBuffer : shortRead);
    const options = { fd, readable: true, writable: true, onread: { buffer, callback } };
    return new net.Socket(options);
  }
  private adopt(socket: net.Socket): net.Socket {
    return socket.on('data', (bytes: Buffer) => {
      this.receiver?.onBytes(bytes);
      noteGarbage(bytes.length);
    });
  }
  /** Bytes since it was opened. */
  get received(): number {
    return this.socket.bytesRead;
  }
  /** What a drbdd at the other end calls it. */
  get name(): string | undefined {
    return typeof this.source === 'number' ? connectionName(this.source, this.socket) : undefined;
  }
  private closed(reason: string): void {
    const { receiver } = this;
    this.close();
    receiver?.onClosed(reason);
  }

  write(parts: readonly Uint8Array[], done?: () => void): void {
    this.socket.cork();
    parts.forEach((part, index) => this.socket.write(part, index === parts.length - 1 ? done : undefined));
    this.socket.uncork();
  }
  setPaused(paused: boolean): void {
    if (paused === this.isPaused) return;
    this.isPaused = paused;
    if (paused) this.socket.pause();
    else this.socket.resume();
  }
  /** While it gathers, Linux holds bytes back until there are many, or the stream ends: that saves most wake-ups. */
  setGathering(gathering: boolean): void {
    if (gathering === this.isGathering || typeof this.source !== 'number' || this.socket.destroyed) return;
    this.isGathering = gathering;
    setOption(this.source, 'SO_RCVLOWAT', gathering ? GATHERED : 1);
  }
  /** Closes when everything written is sent. */
  end(): void {
    this.receiver = undefined;
    // Closing with unread input would reset the connection, and the other end would lose the last bytes.
    this.setPaused(false);
    this.socket.end();
    setTimeout(() => this.close(), LINGER).unref();
  }
  close(): void {
    this.receiver = undefined;
    this.socket.destroy();
  }
}
