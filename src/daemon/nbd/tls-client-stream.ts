/** The connection of an NBD client that has started TLS. */
import { type TLSSocket } from 'node:tls';
import { type ByteStream, type Endpoint, type StreamReceiver } from '../../engine/ports';
import { type InputQueue } from '../network/input-queue';
import { errnoOf } from '../os-error';
import { isGreaterAddress } from '../network/raw-address';

/** `onDrained` comes when the queue has shrunk to this many bytes. */
const LOW_MARK = 64 * 1024;

export class TlsClientStream implements ByteStream {
  private receiver: StreamReceiver | undefined;
  private closed = false;
  private told = false;
  private aboveLowMark = false;
  private corked = false;

  constructor(
    private readonly queue: InputQueue,
    private readonly socket: TLSSocket,
    readonly local: Endpoint,
    readonly remote: Endpoint,
  ) {
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 30_000);
    socket.on('end', () => this.tellClosed(0));
    socket.on('error', (error) => this.tellClosed(errnoOf(error)));
    socket.on('close', () => this.tellClosed(0));
    socket.pause();
  }
  get localIsGreater(): boolean {
    return isGreaterAddress(this.local, this.remote);
  }
  get queuedBytes(): number {
    return this.closed ? 0 : this.socket.writableLength;
  }
  get stuckBytes(): number {
    return this.queuedBytes;
  }
  setReceiver(receiver: StreamReceiver): void {
    const first = this.receiver === undefined;
    this.receiver = receiver;
    if (!first || this.closed) return;
    // Each chunk has memory of its own.
    this.socket.on('data', (chunk: Buffer) =>
      this.queue.input(() => {
        if (!this.closed) this.receiver?.onBytes(chunk);
      }),
    );
    this.socket.resume();
  }
  writeShared(bytes: Uint8Array): void {
    this.write(bytes);
  }
  write(bytes: Uint8Array): void {
    if (this.closed || bytes.length === 0 || this.socket.writableEnded) return;
    // What is said in one turn leaves together.
    if (!this.corked) {
      this.corked = true;
      this.socket.cork();
      setImmediate(this.uncork);
    }
    // They are the caller's again before they are encrypted.
    this.socket.write(new Uint8Array(bytes), this.onWritten);
    if (this.socket.writableLength > LOW_MARK) this.aboveLowMark = true;
  }
  private readonly uncork = (): void => {
    this.corked = false;
    this.socket.uncork();
  };
  private readonly onWritten = (): void => {
    if (!this.aboveLowMark || this.queuedBytes > LOW_MARK) return;
    this.aboveLowMark = false;
    this.queue.later(() => {
      if (!this.closed) this.receiver?.onDrained();
    });
  };
  pauseReading(): void {
    this.socket.pause();
  }
  resumeReading(): void {
    if (!this.closed && this.receiver !== undefined) this.socket.resume();
  }
  end(): void {
    if (!this.closed) this.socket.end();
  }
  destroy(): void {
    if (this.closed) return;
    this.closed = this.told = true;
    this.receiver = undefined;
    this.socket.destroy();
  }
  private tellClosed(error: number): void {
    if (this.told) return;
    this.told = true;
    this.queue.unhurried(() => {
      if (this.closed) return;
      this.closed = true;
      this.receiver?.onClosed(error);
      if (!this.socket.writableEnded) this.socket.destroy();
    });
  }
}
