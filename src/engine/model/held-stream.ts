import { type ByteStream, type Path, type StreamReceiver } from '../ports';

/** What may be waiting on a stream before its reader starts: handshake packets only. */
const MAX_HELD_BYTES = 64 * 1024;

/** Gets the first 8-byte packet, or 'failed' if the stream ended before it was complete. */
type FirstPacketWaiter = (first: Uint8Array | 'failed') => void;

/**
 * A stream of the connect phase: keeps what arrives until the connection's reader takes over, and notices when the
 * peer has closed it (which is how a node learns that the peer preferred another stream, wire-protocol.md 4.2).
 */
export class HeldStream implements StreamReceiver {
  closed = false;
  private readonly chunks: Uint8Array[] = [];
  private held = 0;
  private firstPacket: FirstPacketWaiter | undefined;
  private onNews: (() => void) | undefined;

  constructor(
    readonly stream: ByteStream,
    readonly path: Path,
    /** The peer opened the stream. */
    readonly accepted = false,
    /** The stream may join a running connection, so the peer may send data before we take it over. */
    private readonly mayCarryData = false,
  ) {
    stream.setReceiver(this);
  }

  /** For an accepted stream: `waiter` gets the initial packet, which is then taken out of what is held. */
  awaitFirstPacket(waiter: FirstPacketWaiter): void {
    this.firstPacket = waiter;
    this.deliverFirstPacket();
  }

  /** Calls `onNews` when the peer has sent something more, or has closed the stream. */
  awaitNews(onNews: () => void): void {
    this.onNews = onNews;
    if (this.closed || this.held > 0) this.tellNews();
  }
  private tellNews(): void {
    const tell = this.onNews;
    this.onNews = undefined;
    tell?.();
  }

  onBytes(bytes: Uint8Array): void {
    const isFull = this.held + bytes.length > MAX_HELD_BYTES;
    if (isFull && this.mayCarryData) this.stream.pauseReading();
    else if (isFull) {
      this.destroy();
      return this.onClosed();
    }
    this.chunks.push(bytes);
    this.held += bytes.length;
    this.deliverFirstPacket();
    this.tellNews();
  }
  onClosed(): void {
    this.closed = true;
    const waiter = this.firstPacket;
    this.firstPacket = undefined;
    waiter?.('failed');
    this.tellNews();
  }
  onDrained(): void {}

  /** Hands the stream over: `receiver` gets what was held, then everything that follows. */
  handTo(receiver: StreamReceiver): void {
    this.stream.setReceiver(receiver);
    for (const chunk of this.release()) receiver.onBytes(chunk);
    if (this.closed) receiver.onClosed(0);
  }
  /** After `handTo`. `unread` is what that receiver has left. */
  takeBack(unread: Uint8Array): void {
    this.chunks.push(unread);
    this.stream.setReceiver(this);
  }
  /** Returns the held bytes; the caller takes the stream over. */
  release(): readonly Uint8Array[] {
    return this.chunks.splice(0);
  }
  destroy(): void {
    this.firstPacket = undefined;
    this.onNews = undefined;
    this.stream.destroy();
  }

  private deliverFirstPacket(): void {
    if (this.firstPacket === undefined || this.held < 8) return;
    const all = new Uint8Array(this.held);
    let at = 0;
    for (const chunk of this.chunks.splice(0)) {
      all.set(chunk, at);
      at += chunk.length;
    }
    if (all.length > 8) this.chunks.push(all.slice(8));
    this.held -= 8;
    const waiter = this.firstPacket;
    this.firstPacket = undefined;
    waiter(all.slice(0, 8));
  }
}
