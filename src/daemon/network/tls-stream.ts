/** An encrypted stream over another one. What is written in a round of inputs shares its records, as it shares packets in TcpStream. */
import {
  type ByteStream,
  type Endpoint,
  Errno,
  type ErrnoCode,
  type SocketOptions,
  type StreamReceiver,
} from '../../engine/ports';
import { type Credentials, MOST_SEALED, TlsError, TlsSession } from '../../system/tls-session';
import { type InputQueue, type RoundEnd } from './input-queue';
import { ReceiveMemory, slabPool } from './receive-memory';
import { EAGER, LARGE, RoundTiming } from './round-timing';

export interface HandshakeWaiter {
  /** The certificate is in DER. */
  onSecure(peerCertificate: Uint8Array | undefined, binding: Uint8Array): void;
  /** The stream is gone. Without an error, the peer has closed it. */
  onFailed(error?: TlsError): void;
}

/** Memory in which small writes are joined. A stream has one only during a round. */
const spare: Uint8Array[] = [];
const SPARE_PIECES = 32;
/** Milliseconds that the peer has to read an alert. */
const LAST_BYTES = 2000;

export class TlsStream implements ByteStream, StreamReceiver, RoundEnd {
  /** Every byte is decrypted or copied at once, so the stream below may use its memory again. */
  readonly window = { kept: 0, missing: 0, moveTo: () => undefined };
  private session: TlsSession | undefined;
  private handshake: HandshakeWaiter | undefined;
  private receiver: StreamReceiver | undefined;
  /** What has come between the handshake and the first receiver. */
  private readonly early: Uint8Array[] = [];
  private isBehind = true;
  private earlyEnd: ErrnoCode | undefined;
  private readonly memory = new ReceiveMemory(slabPool);
  private readonly timing: RoundTiming;
  private tail: Uint8Array | undefined;
  private tailUsed = 0;
  private ending = false;
  private holdsBack = false;
  /** Bytes of records since the stream exists. */
  private sent = 0;
  /** For the records that wait below: where each batch ends in `sent`, and how much longer it is than its data. */
  private readonly waiting: { readonly end: number; readonly overhead: number }[] = [];
  private waitingOverhead = 0;

  constructor(
    queue: InputQueue,
    private readonly below: ByteStream,
  ) {
    this.timing = new RoundTiming(queue, this);
  }
  get local(): Endpoint {
    return this.below.local;
  }
  get remote(): Endpoint {
    return this.below.remote;
  }
  get localIsGreater(): boolean {
    return this.below.localIsGreater;
  }
  /** In bytes of data: a writer tells by them whether the network still takes any. */
  get queuedBytes(): number {
    const queued = this.forgetTaken();
    return this.tailUsed + (queued === 0 ? 0 : Math.max(1, queued - this.waitingOverhead));
  }
  /** Returns the bytes that wait below. */
  private forgetTaken(): number {
    const { waiting } = this;
    const queued = this.below.queuedBytes;
    while (waiting[0] !== undefined && waiting[0].end <= this.sent - queued)
      this.waitingOverhead -= waiting.shift()?.overhead ?? 0;
    return queued;
  }
  tune(options: SocketOptions): readonly string[] {
    this.timing.tune(options);
    return this.below.tune?.(options) ?? [];
  }

  // --- the handshake

  /** Keeps what arrives until `shakeHands`. `early` has arrived already. */
  listen(early: readonly Uint8Array[], waiter: HandshakeWaiter): void {
    this.handshake = waiter;
    this.early.push(Buffer.concat(early));
    this.below.setReceiver(this);
  }
  shakeHands(credentials: Credentials, isServer: boolean): void {
    if (this.handshake === undefined) return;
    this.guarded(() => {
      this.session = new TlsSession(credentials, isServer, this.send);
      this.below.resumeReading();
      this.shake(this.session, Buffer.concat(this.early.splice(0)));
    });
  }
  private shake(session: TlsSession, bytes: Uint8Array): void {
    // A copy: what follows the handshake is read from it when there is a receiver.
    session.receive(Buffer.from(bytes));
    if (!session.shake()) return;
    const [{ handshake }, binding] = [this, session.binding()];
    this.handshake = undefined;
    this.below.pauseReading();
    handshake?.onSecure(session.peerCertificate(), binding);
  }
  private guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof TlsError)) throw error;
      // The peer is to read the alert.
      const { below } = this;
      below.end();
      this.timing.queue.after(LAST_BYTES, { onTimer: () => below.destroy() });
      this.closed(Errno.EILSEQ, error);
    }
  }

  // --- receiving

  setReceiver(receiver: StreamReceiver): void {
    const isFirst = this.receiver === undefined;
    this.receiver = receiver;
    if (!isFirst || this.session === undefined) return;
    this.timing.queue.soon({ run: () => this.catchUp() });
  }
  private catchUp(): void {
    if (!this.isBehind) return;
    this.isBehind = false;
    this.below.resumeReading();
    this.guarded(this.deliver);
    for (const bytes of this.early.splice(0)) this.onBytes(bytes);
    if (this.earlyEnd !== undefined) this.closed(this.earlyEnd);
  }
  onBytes(bytes: Uint8Array): void {
    const { session } = this;
    if (this.handshake !== undefined && session !== undefined) this.guarded(() => this.shake(session, bytes));
    else if (this.isBehind) {
      this.early.push(Buffer.from(bytes));
      this.below.pauseReading();
    } else if (session !== undefined) {
      session.receive(bytes);
      this.guarded(this.deliver);
    }
  }
  private readonly deliver = (): void => {
    const { memory } = this;
    while (this.session !== undefined) {
      const space = memory.space();
      const length = this.session.open(space);
      if (length === 0) return;
      const { receiver } = this;
      receiver?.onBytes(memory.filled(length));
      if (this.session === undefined) return;
      memory.makeRoom(receiver === this.receiver ? receiver?.window : undefined);
      if (length < space.length) return;
    }
  };
  onClosed(error: ErrnoCode): void {
    if (this.handshake === undefined && this.isBehind) this.earlyEnd = error;
    else this.closed(error);
  }
  onDrained(): void {
    this.receiver?.onDrained();
  }
  pauseReading(): void {
    this.below.pauseReading();
  }
  resumeReading(): void {
    if (this.receiver !== undefined) this.below.resumeReading();
  }

  // --- sending

  writeShared(bytes: Uint8Array): void {
    this.write(bytes);
  }
  write(bytes: Uint8Array): void {
    if (this.session === undefined || this.ending) return;
    if (bytes.length >= LARGE) return this.writeLarge(bytes);
    (this.tail ??= spare.pop() ?? new Uint8Array(EAGER + LARGE)).set(bytes, this.tailUsed);
    this.tailUsed += bytes.length;
    if (this.tailUsed >= EAGER) this.sealTail();
    else this.timing.ask(this.tailUsed);
  }
  private writeLarge(bytes: Uint8Array): void {
    // Its header leaves with the first records.
    this.holdsBack = true;
    this.sealTail();
    this.holdsBack = false;
    for (let at = 0; at < bytes.length; at += MOST_SEALED)
      this.seal(bytes.subarray(at), Math.min(MOST_SEALED, bytes.length - at));
  }
  endRound(): void {
    if (this.timing.isDue()) this.sealTail();
  }
  private sealTail(): void {
    const { tail, tailUsed } = this;
    if (tail === undefined) return;
    this.tail = undefined;
    this.tailUsed = 0;
    if (tailUsed > 0) this.seal(tail, tailUsed);
    if (spare.length < SPARE_PIECES) spare.push(tail);
  }
  private seal(bytes: Uint8Array, length: number): void {
    const before = this.sent;
    try {
      this.session?.seal(bytes, length);
    } catch (error) {
      if (!(error instanceof TlsError)) throw error;
      this.ending = true;
      this.below.destroy();
      // Never from within a call of the receiver.
      return this.timing.queue.later(() => this.closed(Errno.EIO));
    }
    if (this.forgetTaken() === 0) return;
    const overhead = this.sent - before - length;
    this.waiting.push({ end: this.sent, overhead });
    this.waitingOverhead += overhead;
  }
  private readonly send = (records: Uint8Array): void => {
    const { below } = this;
    this.sent += records.length;
    if (this.holdsBack || below.flush === undefined) return below.write(records);
    below.writeShared(records);
    below.flush();
  };

  // --- the end

  end(): void {
    if (this.ending) return;
    this.sealTail();
    this.ending = true;
    this.session?.close();
    this.below.end();
  }
  reset(): void {
    this.below.reset?.();
    if (this.below.reset !== undefined) this.destroy();
  }
  destroy(): void {
    this.release();
    this.below.destroy();
  }
  private closed(errno: ErrnoCode, error?: TlsError): void {
    const { handshake, receiver } = this;
    this.release();
    handshake?.onFailed(error);
    receiver?.onClosed(errno);
  }
  private release(): void {
    this.session?.free();
    this.session = this.handshake = this.receiver = this.tail = undefined;
    this.tailUsed = this.early.length = 0;
    this.isBehind = false;
    this.memory.close();
  }
}
