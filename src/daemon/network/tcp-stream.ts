/** One TCP connection. What is written in a round of inputs is collected and leaves in one call. */
import net from 'node:net';
import { giveBack as giveBackCopy, pooledCopy } from '../../engine/disk/buffer-pool';
import { type ByteStream, type Endpoint, type SocketOptions, type StreamReceiver } from '../../engine/ports';
import { type InputQueue, type RoundEnd } from './input-queue';
import { errnoOf } from '../os-error';
import { type Outlet, SocketOutlet } from './outlet';
import { type LocalProxy, ProxyPages } from './proxy-pages';
import { isGreaterAddress } from './raw-address';
import { ReceiveMemory, type Slab, type SlabPool } from './receive-memory';
import { EAGER, LARGE, RoundTiming } from './round-timing';
import { setBuffers } from './socket-buffers';

/** Small writes are joined in pieces of this many bytes, 16 writes of 4 KiB to a peer for one; larger ones get a piece of their own. */
const PIECE = 80 * 1024;
/** So much at once is a stream of data: to wait for more without sleeping would take time from those who process it. */
const BULK = 128 * 1024;
/** `onDrained` comes when the queue has shrunk to this many bytes. */
const LOW_MARK = 64 * 1024;
const SPARE_PIECES = 32;
/** Pieces in one system call (IOV_MAX is 1024). */
const MOST_PIECES = 512;

/** Memory of joined pieces, and those to be used again; all streams share them. */
const joined = new WeakMap<ArrayBufferLike, Buffer>();
const spare: Buffer[] = [];
function takePiece(): Buffer {
  const used = spare.pop();
  if (used !== undefined) return used;
  const piece = Buffer.allocUnsafeSlow(PIECE);
  joined.set(piece.buffer, piece);
  return piece;
}
/** Pooled memory with copies of large pieces. Fresh memory would cost several times the copy. */
const copies = new WeakSet<ArrayBufferLike>();
function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = pooledCopy(bytes);
  copies.add(copy.buffer);
  return copy;
}
function giveBack({ buffer }: Uint8Array): void {
  if (copies.delete(buffer)) return giveBackCopy(new Uint8Array(buffer));
  const piece = joined.get(buffer);
  if (piece !== undefined && spare.length < SPARE_PIECES) spare.push(piece);
}
/** What waits for the socket. */
interface Waiting {
  readonly bytes: Uint8Array;
  /** Holds them, unless they are ours. */
  readonly slab: Slab | undefined;
}

/** Headers and acknowledgements are copied faster in a loop than by a call. */
const FEW = 64;
function put(bytes: Uint8Array, into: Uint8Array, at: number): void {
  const { length } = bytes;
  if (length > FEW) into.set(bytes, at);
  else for (let i = 0; i < length; i++) into[at + i] = bytes[i] ?? 0;
}

export class TcpStream implements ByteStream, RoundEnd {
  private receiver: StreamReceiver | undefined;
  private closed = false;
  private ending = false;
  private told = false;
  /** Full or large pieces of this round, in order. */
  private pieces: Uint8Array[] = [];
  private tail: Buffer | undefined;
  private tailUsed = 0;
  private held = 0;
  /** What the socket has and will call back for, oldest first. */
  private readonly written: Waiting[] = [];
  private aboveLowMark = false;
  private readonly timing: RoundTiming;
  private readonly socket: net.Socket;
  private readonly toSocket: SocketOutlet;
  private outlet: Outlet;
  private pages: ProxyPages | undefined;
  private readonly memory: ReceiveMemory;
  private arrived = 0;
  private reading = false;

  /**
   * Takes over `descriptor`, a connected socket. `slabs`: the receiver counts its views of what it is given there.
   * `proxy` may be the other end; it is asked once.
   */
  constructor(
    private readonly queue: InputQueue,
    private readonly descriptor: number,
    readonly local: Endpoint,
    readonly remote: Endpoint,
    private readonly slabs?: SlabPool,
    private proxy?: LocalProxy,
  ) {
    this.timing = new RoundTiming(queue, this);
    const memory = new ReceiveMemory(slabs);
    this.memory = memory;
    const onread: net.OnReadOpts = {
      buffer: () => memory.space(),
      callback: (length) => {
        // A large write ends with a short read.
        const isBulk = Math.max(length, this.arrived) >= BULK;
        this.arrived = length;
        queue.data(this.delivery, !isBulk);
        return true;
      },
    };
    const options = { fd: descriptor, readable: true, writable: true, onread };
    this.socket = new net.Socket(options);
    this.outlet = this.toSocket = new SocketOutlet(descriptor, this.socket);
    this.socket.setNoDelay(true);
    this.socket.setKeepAlive(true, 30_000);
    this.socket.on('end', () => this.tellClosed(0));
    this.socket.on('error', (error) => this.tellClosed(errnoOf(error)));
    this.socket.on('close', () => this.tellClosed(0));
    this.socket.pause();
  }
  private readonly delivery = { run: () => this.deliver() };
  private deliver(): void {
    const { memory, receiver } = this;
    // An input that was queued earlier may have closed the stream, and its memory with it.
    if (this.closed) return;
    const bytes = memory.filled(this.arrived);
    receiver?.onBytes(bytes);
    // One that came meanwhile knows nothing of what the other has kept.
    memory.makeRoom(receiver === this.receiver ? receiver?.window : undefined);
  }

  get localIsGreater(): boolean {
    return isGreaterAddress(this.local, this.remote);
  }
  get queuedBytes(): number {
    return this.held + this.stuckBytes;
  }
  /** What was to be sent and did not fit into the socket. */
  get stuckBytes(): number {
    return this.written.length === 0 ? 0 : this.outlet.stream.writableLength;
  }
  tune(options: SocketOptions): readonly string[] {
    this.timing.tune(options);
    return this.socket.destroyed ? [] : setBuffers(this.descriptor, options);
  }
  setReceiver(receiver: StreamReceiver): void {
    const first = this.receiver === undefined;
    this.receiver = receiver;
    if (first && !this.closed) this.read(true);
  }
  private read(reading: boolean): void {
    // Asked for with every packet.
    if (reading === this.reading) return;
    this.reading = reading;
    if (reading) this.socket.resume();
    else this.socket.pause();
  }

  write(bytes: Uint8Array): void {
    if (this.closed || this.ending || bytes.length === 0) return;
    this.ask(bytes.length);
    if (bytes.length >= LARGE) this.push(copyOf(bytes));
    else this.append(bytes);
  }
  writeShared(bytes: Uint8Array): void {
    if (bytes.length < LARGE) this.write(bytes);
    else if (!this.closed && !this.ending) {
      this.push(bytes);
      this.ask(bytes.length);
    }
  }
  private push(piece: Uint8Array): void {
    this.closeTail();
    this.pieces.push(piece);
  }
  private ask(length: number): void {
    this.held += length;
    // Also if the socket then takes all of it at once: a writer that has seen `queuedBytes` may be waiting.
    if (this.queuedBytes > LOW_MARK) this.aboveLowMark = true;
    this.timing.ask(this.held);
  }
  private append(bytes: Uint8Array): void {
    if (this.tail !== undefined && this.tailUsed + bytes.length > this.tail.length) this.closeTail();
    if (this.tail === undefined) {
      this.tail = takePiece();
      this.tailUsed = 0;
    }
    put(bytes, this.tail, this.tailUsed);
    this.tailUsed += bytes.length;
    // What the socket does not take waits for the end of the round: it is full.
    if (this.tailUsed >= EAGER && this.pieces.length === 0 && !this.writeTail()) this.closeTail();
  }
  private closeTail(): void {
    if (this.tail === undefined) return;
    this.pieces.push(this.tail.subarray(0, this.tailUsed));
    this.tail = undefined;
  }
  flush(): void {
    this.endRound();
  }
  endRound(): void {
    if (!this.timing.isDue()) return;
    if (this.timing.isProtocolA && this.pieces.length > 0 && this.outlet === this.toSocket) this.tryPages();
    if (this.pieces.length > 0 || !this.writeTail()) this.writePieces();
    this.tellIfDrained();
  }
  /** Large writes may be the beginning of a burst. TCP carries them until the proxy has answered. */
  private tryPages(): void {
    if (this.proxy !== undefined) this.pages = ProxyPages.ask(this.proxy, this.descriptor, this.socket);
    this.proxy = undefined;
    if (this.written.length === 0 && this.pages?.begin(this.toSocket.bytesWritten) === true)
      this.outlet = this.pages;
  }
  private writePieces(): void {
    this.closeTail();
    const { pieces } = this;
    this.pieces = [];
    this.held = 0;
    if (this.closed) return;
    const { stream } = this.outlet;
    const rest = stream.writableLength === 0 ? this.writeDirectly(pieces) : pieces.map(this.own);
    if (rest.length > 1) stream.cork();
    for (const piece of rest) {
      this.written.push(piece);
      stream.write(piece.bytes, this.onWritten);
    }
    if (rest.length > 1) stream.uncork();
    if (this.ending) stream.end();
  }
  /** The usual case: one piece, which the kernel takes whole, so that it can be filled again. */
  private writeTail(): boolean {
    const { tail, tailUsed, outlet } = this;
    if (tail === undefined || this.closed || this.ending) return false;
    if (outlet.stream.destroyed || outlet.stream.writableLength > 0) return false;
    const taken = outlet.writePartNow(tail, tailUsed);
    if (taken === tailUsed) {
      this.held = 0;
      this.tail = undefined;
      if (spare.length < SPARE_PIECES) spare.push(tail);
      return true;
    }
    if (taken > 0) tail.copyWithin(0, taken, tailUsed);
    this.tailUsed -= taken;
    return false;
  }
  /** Shared bytes must not wait, for their owner will use them for something else; unless they lie in a slab. */
  private readonly own = (piece: Uint8Array): Waiting => {
    if (joined.has(piece.buffer) || copies.has(piece.buffer)) return { bytes: piece, slab: undefined };
    const slab = this.slabs?.hold(piece);
    return { bytes: slab === undefined ? copyOf(piece) : piece, slab };
  };
  /** Returns what the kernel did not take. */
  private writeDirectly(pieces: readonly Uint8Array[]): Waiting[] {
    if (this.outlet.stream.destroyed) return pieces.map(this.own);
    let first = 0;
    while (first < pieces.length) {
      const batch = pieces.length <= MOST_PIECES ? pieces : pieces.slice(first, first + MOST_PIECES);
      let taken = this.outlet.writeNow(batch);
      for (const piece of batch) {
        if (taken < piece.length) {
          return [piece.subarray(taken), ...pieces.slice(first + 1)].map(this.own);
        }
        taken -= piece.length;
        giveBack(piece);
        first++;
      }
    }
    return [];
  }
  private readonly onWritten = (): void => {
    const piece = this.written.shift();
    if (piece !== undefined) {
      giveBack(piece.bytes);
      if (piece.slab !== undefined) this.slabs?.release(piece.slab);
    }
    this.tellIfDrained();
  };
  private tellIfDrained(): void {
    if (!this.aboveLowMark || this.queuedBytes > LOW_MARK) return;
    this.aboveLowMark = false;
    this.queue.later(() => {
      if (!this.closed) this.receiver?.onDrained();
    });
  }

  pauseReading(): void {
    this.read(false);
  }
  resumeReading(): void {
    if (!this.closed && this.receiver !== undefined) this.read(true);
  }
  end(): void {
    if (this.closed || this.ending) return;
    this.ending = true;
    if (!this.timing.isAsked) this.outlet.stream.end();
  }
  reset(): void {
    if (!this.closed && !this.socket.destroyed) this.socket.resetAndDestroy();
    this.destroy();
  }
  destroy(): void {
    if (this.closed) return;
    this.closed = true;
    this.told = true;
    this.receiver = undefined;
    this.held = 0;
    this.memory.close();
    this.socket.destroy();
  }

  private tellClosed(error: number): void {
    if (this.told) return;
    this.told = true;
    this.queue.unhurried(() => {
      if (this.closed) return;
      this.closed = true;
      this.held = 0;
      this.receiver?.onClosed(error);
      // Nobody to read the rest, nobody to write to.
      if (!this.ending) this.socket.destroy();
      this.memory.close();
    });
  }
}
