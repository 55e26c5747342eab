/** One of a connection's two streams, spread over a socket on each path (wire-protocol.md 4.6). */
import { CHUNK_HEADER_BYTES, type ChunkPiece, ChunkReader, writeChunkHeader } from '../../wire/chunks';
import { type HeldStream } from '../model/held-stream';
import {
  type ByteStream,
  type Endpoint,
  Errno,
  type ErrnoCode,
  type Path,
  type Scheduler,
  type SocketOptions,
  type StreamReceiver,
  type TimerHandle,
} from '../ports';

/** Bytes that go over one path before the next is chosen. */
const QUANTUM = 64 * 1024;
/** Limits for data that arrive out of order on one socket; beyond them the socket is not read. */
const MOST_EARLY_BYTES = 4 << 20;
const MOST_EARLY_PIECES = 16 * 1024;

/** The socket on one path. */
class Flow {
  readonly reader = new ChunkReader();
  readonly pieces: ChunkPiece[] = [];
  earlyBytes = 0;
  ended = false;
  /** The socket's path was deleted. It is still read, since the peer may keep using it. */
  retired = false;
  constructor(readonly held: HeldStream) {}
}

const header = new Uint8Array(CHUNK_HEADER_BYTES);
const headerView = new DataView(header.buffer);

/** A chunk that is lost with its socket is not sent again, so the end of any socket is the end of the stream. */
export class BalancedStream implements ByteStream {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  readonly localIsGreater: boolean;
  private readonly flows: Flow[] = [];
  private receiver: StreamReceiver | undefined;
  private options: SocketOptions | undefined;
  private sending: Flow;
  private sentInTurn = 0;
  private sendSequence = 1;
  private expected = 1;
  private paused = false;
  private delivering = false;
  private closed = false;
  private graceTimer: TimerHandle | undefined;
  private failure: ErrnoCode | undefined;

  constructor(
    first: HeldStream,
    private readonly scheduler: Scheduler,
    /** Milliseconds that the other sockets may still deliver when one has ended. */
    private readonly grace: number,
    private readonly onFirstChunk?: (path: Path) => void,
  ) {
    ({ local: this.local, remote: this.remote, localIsGreater: this.localIsGreater } = first.stream);
    this.sending = this.attach(first);
  }

  add(held: HeldStream): void {
    if (this.closed) held.destroy();
    else this.attach(held);
  }
  retire(path: Path): void {
    for (const flow of this.flows) if (flow.held.path === path) flow.retired = true;
    this.changePath();
  }
  private attach(held: HeldStream): Flow {
    const flow = new Flow(held);
    this.flows.push(flow);
    if (this.options) held.stream.tune?.(this.options);
    held.handTo({
      onBytes: (bytes) => {
        flow.reader.read(bytes, flow.pieces);
        flow.earlyBytes += bytes.length;
        this.deliver();
      },
      onClosed: (error) => this.onFlowClosed(flow, error),
      onDrained: () => this.receiver?.onDrained(),
    });
    this.regulate();
    return flow;
  }

  // --- sending

  get queuedBytes(): number {
    let sum = 0;
    for (const { held } of this.flows) sum += held.stream.queuedBytes;
    return sum;
  }
  /** Never split: the kernel module reads headers and small payloads from one socket, wherever the chunk ends. */
  write(bytes: Uint8Array): void {
    if (bytes.length > 0) this.beginChunk(bytes.length).write(bytes);
  }
  writeShared(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += QUANTUM) {
      const part = bytes.subarray(at, at + QUANTUM);
      this.beginChunk(part.length).writeShared(part);
    }
  }
  flush(): void {
    for (const { held } of this.flows) held.stream.flush?.();
  }
  private beginChunk(length: number): ByteStream {
    if (this.sentInTurn >= QUANTUM) this.changePath();
    this.sentInTurn += length;
    const { stream } = this.sending.held;
    writeChunkHeader(headerView, this.sendSequence, length);
    this.sendSequence = (this.sendSequence + 1) >>> 0;
    stream.write(header);
    return stream;
  }
  /** To the socket with the shortest queue; among equal ones, to the next. */
  changePath(): void {
    const { flows } = this;
    const last = flows.indexOf(this.sending);
    let shortest = Infinity;
    for (let step = 1; step <= flows.length; step++) {
      const flow = flows[(last + step) % flows.length];
      if (flow === undefined || flow.retired || flow.held.stream.queuedBytes >= shortest) continue;
      shortest = flow.held.stream.queuedBytes;
      this.sending = flow;
    }
    this.sentInTurn = 0;
  }

  // --- receiving

  setReceiver(receiver: StreamReceiver): void {
    this.receiver = receiver;
    this.deliverSoon();
  }
  pauseReading(): void {
    this.paused = true;
  }
  resumeReading(): void {
    if (!this.paused) return;
    this.paused = false;
    this.deliverSoon();
  }
  private deliverSoon(): void {
    if (!this.delivering) this.scheduler.soon({ run: () => this.deliver() });
  }
  private deliver(): void {
    if (this.delivering) return;
    this.delivering = true;
    while (this.flows.some((flow) => this.deliverFrom(flow)));
    this.delivering = false;
    if (this.closed) return;
    this.regulate();
    // Sequence numbers only grow, so a chunk older than the expected one can never be delivered.
    if (this.flows.some(({ pieces: [next] }) => next && ((next.sequence - this.expected) | 0) < 0))
      this.failure ??= Errno.EIO;
    if (this.paused || this.receiver === undefined) return;
    if (this.failure === undefined && !this.flows.every(({ ended }) => ended)) return;
    const { receiver } = this;
    this.close(this.failure === undefined ? 'end' : 'destroy');
    receiver.onClosed(this.failure ?? 0);
  }
  /** False if this socket does not have the next bytes. */
  private deliverFrom(flow: Flow): boolean {
    let taken = 0;
    for (const { sequence, bytes, isLast } of flow.pieces) {
      if (sequence !== this.expected || this.paused || this.receiver === undefined) break;
      if (sequence === 1) this.onFirstChunk?.(flow.held.path);
      taken++;
      flow.earlyBytes -= bytes.length + (isLast ? CHUNK_HEADER_BYTES : 0);
      if (isLast) this.expected = (this.expected + 1) >>> 0;
      if (bytes.length > 0) this.receiver.onBytes(bytes);
    }
    flow.pieces.splice(0, taken);
    return taken > 0;
  }
  private regulate(): void {
    for (const { held, earlyBytes, pieces } of this.flows) {
      if (earlyBytes > MOST_EARLY_BYTES || pieces.length > MOST_EARLY_PIECES) held.stream.pauseReading();
      else held.stream.resumeReading();
    }
  }
  private onFlowClosed(flow: Flow, error: ErrnoCode): void {
    if (this.closed) return;
    flow.ended = true;
    if (error !== 0) this.failure ??= error;
    // A peer that disconnects closes all sockets, and its last packet may be on another one.
    this.graceTimer ??= this.scheduler.after(this.grace, {
      onTimer: () => {
        this.failure ??= 0;
        this.deliver();
      },
    });
    this.deliver();
  }

  // --- all sockets at once

  tune(options: SocketOptions): readonly string[] {
    this.options = options;
    return this.flows.flatMap(({ held }) => held.stream.tune?.(options) ?? []);
  }
  end(): void {
    this.close('end');
  }
  destroy(): void {
    this.close('destroy');
  }
  reset(): void {
    this.close('reset');
  }
  private close(how: 'end' | 'destroy' | 'reset'): void {
    this.closed = true;
    this.receiver = undefined;
    this.graceTimer?.cancel();
    for (const { held } of this.flows) {
      // Further data are read and dropped, so that the end of each socket is seen.
      if (how === 'end') {
        held.stream.setReceiver(NOBODY);
        held.stream.resumeReading();
      }
      held.stream[how]?.();
    }
  }
}

const NOBODY: StreamReceiver = {
  onBytes: () => undefined,
  onClosed: () => undefined,
  onDrained: () => undefined,
};
