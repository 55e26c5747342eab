/**
 * The two streams of one connection: sending packets, cutting received bytes into packets, pausing the data stream.
 * What the packets mean is the business of receiver.ts and the handlers it calls.
 */
import { type LinkEncryption } from '../../contract/snapshot';
import { type EncryptionOffer, NO_ENCRYPTION } from '../../wire/encryption-offer';
import { encodePacket, packetSize } from '../../wire/encode';
import { BEFORE_FEATURES, type ProtocolOffer, type WireContext } from '../../wire/features';
import { type Packet, type PacketOf } from '../../wire/packets';
import { PacketReader } from '../../wire/reader';
import { OFFER } from '../capabilities';
import {
  type ByteStream,
  type ErrnoCode,
  type ReceiveWindow,
  type SocketOptions,
  type TimerHandle,
} from '../ports';
import { type HandshakeTurn } from './handshake-turns';
import { type HeldStream } from './held-stream';
import { countedOfQueue, type MemoryShare } from '../memory-budget';
import { Scope } from '../scope';

/** The phase of a connection's two TCP streams (engine.md 5.1-5.3). */
export type LinkPhase =
  | 'down'
  | 'establishing'
  | 'features'
  | 'challenge'
  | 'response'
  | 'running'
  /** The streams are being closed, and the peer's requests cleaned up (engine.md 6.1). */
  | 'cleanup';

/** The events of the two streams, for connection/receiver.ts; set anew for each pair of streams. */
export interface LinkEvents {
  /** Sending is possible; nothing was read yet. */
  onAdopted(): void;
  onDataReadable(): void;
  onControlReadable(): void;
  onDataClosed(error: ErrnoCode): void;
  onControlClosed(error: ErrnoCode): void;
}

/** Bytes given to a stream since it exists, and those of them that the network has not taken. */
export interface StreamLevel {
  readonly accepted: number;
  readonly queued: number;
}

/** What protects one pair of streams. */
export interface LinkSecurity {
  readonly offer: EncryptionOffer;
  /** The peer has encrypted with the shared secret before, so anything less is refused. */
  readonly wasEncrypted: boolean;
  /** The TLS that the offers have led to. `by` follows once its handshake is over. */
  agreed?: 'shared-secret' | 'unauthenticated';
  by?: LinkEncryption | undefined;
  /** The same on both nodes only if nobody sits between their TLS sessions. */
  binding?: Uint8Array;
  /** The peer knows P_SECRET_PROOF (connection/secret-proof.ts). */
  peerChecksSecret?: boolean;
  /** Our credentials as of the handshake, or of our last P_SECRET_PROOF. */
  toldCredentials: string;
  hasSentProof?: boolean;
  peersProof?: Uint8Array;
}

export type PeerSettings = Pick<
  PacketOf<'P_PROTOCOL'>,
  'afterSb0p' | 'afterSb1p' | 'afterSb2p' | 'integrityAlg'
>;

type LinkTimer = 'retry' | 'connect' | 'data-wait' | 'ping' | 'stall';

const SCRATCH_BYTES = 4096;

export class PeerLink {
  phase: LinkPhase = 'down';
  context: WireContext = BEFORE_FEATURES;
  establishing: { readonly holdsStream: boolean; stop(): void } | undefined;
  balanced: { followPaths(): void; beforePing(): void; stop(): void } | undefined;
  turn: HandshakeTurn | undefined;
  dataReader = new PacketReader('data');
  controlReader = new PacketReader('control');

  // handshake, engine.md 5.3-5.4
  offer: ProtocolOffer = OFFER;
  encryption: LinkSecurity = { offer: NO_ENCRYPTION, wasEncrypted: false, toldCredentials: '' };
  /** From the peer's last P_PROTOCOL or P_PROTOCOL_UPDATE. */
  peerSettings: PeerSettings | undefined;
  myChallenge: Uint8Array | undefined;

  /** An orderly disconnect. `asked`: DRBD 8.4 has not replied yet, and the end of its data stream may overtake the reply. */
  disconnect: 'asked' | 'agreed' | undefined;

  /** The next attempt begins with a pause: this one failed in a way that may repeat itself. */
  private pauseBeforeRetry = false;
  /** Such attempts since the connection was last Connected or StandAlone. */
  failures = 0;
  /** This attempt ends with our refusal, and the peer is to read our packets, from which it derives the same reason. */
  isRefusing = false;
  /** Handshakes that were repeated since the connection was last Connected. */
  repeatedHandshakes = 0;

  /** From the peer's P_SYNC_PARAM89. */
  peerVerifyAlg = '';
  /** Of the digests that the peer sends. It differs from ours once `net-options` has changed it on one side. */
  peerIntegrityAlg = '';

  // keep-alive, engine.md 6.3
  /** One ping at a time: a kernel module may answer two with one P_PING_ACK. The ack releases the first `waiters` of `pingWaiters`. */
  pingInFlight: { readonly sentAt: number; readonly waiters: number } | undefined;
  /** Scheduler time at which the last answered ping was sent. The peer still had this connection then. */
  answeredPingSentAt = -Infinity;

  /** While there is a waiter, the connection ends if the ping is not answered in time. */
  readonly pingWaiters: (() => void)[] = [];
  /** Scheduler time by which something must come on the control stream. */
  controlDeadline = 0;

  /** The current data packet is handled again when reading resumes. */
  private retryPacket = false;

  /** Ends when the next attempt to connect begins. */
  attempt = new Scope();
  /** Ends when the streams are dropped or replaced. */
  streams = new Scope();
  /** All these timers end with the streams. */
  private readonly timers = new Map<LinkTimer, TimerHandle | undefined>();
  private data: ByteStream | undefined;
  private control: ByteStream | undefined;
  private dataBytes = 0;
  private controlBytes = 0;
  private dataPauses = 0;
  private scratch = new Uint8Array(SCRATCH_BYTES);
  private scratchView = new DataView(this.scratch.buffer);

  /** `unsent`: what the data stream has queued. */
  constructor(private readonly unsent: MemoryShare) {}

  /** The data stream has queued more than its share of the host's memory. */
  get exceedsShare(): boolean {
    this.countUnsent();
    return this.unsent.room < 0;
  }
  private countUnsent(): void {
    this.unsent.hold(countedOfQueue(this.queuedDataBytes));
  }
  get up(): boolean {
    return this.data !== undefined;
  }
  /** Also true while the two streams are still being established. */
  get hasReachedPeer(): boolean {
    return this.up || this.establishing?.holdsStream === true;
  }
  /** Bytes the data stream has accepted and the network has not yet taken. */
  get queuedDataBytes(): number {
    return this.data?.queuedBytes ?? 0;
  }
  get dataLevel(): StreamLevel {
    return { accepted: this.dataBytes, queued: this.queuedDataBytes };
  }
  get controlLevel(): StreamLevel {
    return { accepted: this.controlBytes, queued: this.control?.queuedBytes ?? 0 };
  }
  get dataPaused(): boolean {
    return this.dataPauses > 0;
  }

  get expectsEnd(): boolean {
    return this.disconnect !== undefined;
  }

  /** Returns whether the attempt has to begin with a pause. */
  beginAttempt(): boolean {
    const { pauseBeforeRetry } = this;
    [this.pauseBeforeRetry, this.isRefusing, this.disconnect] = [false, false, undefined];
    this.attempt = this.attempt.renewed();
    return pauseBeforeRetry;
  }
  delayNextAttempt(isRefusing = false): void {
    if (!this.pauseBeforeRetry) this.failures++;
    this.pauseBeforeRetry = true;
    this.isRefusing ||= isRefusing;
  }
  forgetFailures(): void {
    this.failures = 0;
  }
  noteDisconnect(stage: 'asked' | 'agreed' | 'called-off'): void {
    this.disconnect = stage === 'called-off' ? undefined : stage;
  }

  adopt(data: HeldStream, control: HeldStream, events: LinkEvents): void {
    this.context = BEFORE_FEATURES;
    this.dataReader = new PacketReader('data');
    this.controlReader = new PacketReader('control');
    this.dataPauses = 0;
    this.retryPacket = false;
    this.data = data.stream;
    this.control = control.stream;
    const streams = (this.streams = this.streams.renewed());
    const live = (): boolean => !streams.isOver;
    events.onAdopted();
    this.read(control, this.controlReader, live, events.onControlReadable, events.onControlClosed);
    if (live()) this.read(data, this.dataReader, live, events.onDataReadable, events.onDataClosed);
  }

  /** Gives the streams back to those that were adopted, with the bytes that follow the last packet. */
  giveBack(data: HeldStream, control: HeldStream): void {
    this.streams = this.streams.renewed();
    this.forget();
    data.takeBack(this.dataReader.takeBacklog());
    control.takeBack(this.controlReader.takeBacklog());
  }

  /** Returns warnings about options that the streams cannot take. */
  tune(options: SocketOptions): ReadonlySet<string> {
    return new Set([this.data, this.control].flatMap((stream) => stream?.tune?.(options) ?? []));
  }

  setContext(context: WireContext): void {
    this.context = context;
    this.dataReader.setContext(context);
    this.controlReader.setContext(context);
  }

  sendData(packet: Packet): void {
    this.send(this.data, packet);
  }
  sendControl(packet: Packet): void {
    this.send(this.control, packet);
  }
  /** Ready-made bytes (header and payload) of hot packets; copied before the call returns. */
  sendDataBytes(bytes: Uint8Array): void {
    this.dataBytes += bytes.length;
    this.data?.write(bytes);
    if (bytes.length >= 512) this.countUnsent();
  }
  /** As `sendDataBytes`; `bytes` stay as they are until the inputs under way are handled. */
  sendSharedData(bytes: Uint8Array): void {
    this.dataBytes += bytes.length;
    this.data?.writeShared(bytes);
    this.countUnsent();
  }
  sendControlBytes(bytes: Uint8Array): void {
    this.controlBytes += bytes.length;
    this.control?.write(bytes);
  }

  /** The next data packet waits until as many `resumeData` calls came. */
  pauseData(): void {
    this.dataPauses++;
    if (this.dataPauses === 1) this.data?.pauseReading();
  }
  /** True: the last pause has ended, and the caller (receiver.ts) continues to read. */
  resumeData(): boolean {
    if (this.dataPauses === 0 || --this.dataPauses > 0) return false;
    this.data?.resumeReading();
    return true;
  }

  /** Lets what is queued leave, then closes; used when the peer is to read the last packet. */
  closeGently(): void {
    this.streams = this.streams.renewed();
    // The control stream first: the peer treats its loss as a network failure, which is what we want it to see.
    this.control?.end();
    this.data?.end();
    this.forget();
  }
  /** As `closeGently`, but the control stream stays open until the returned function is called. */
  closeDataFirst(): () => void {
    const { control } = this;
    this.control = undefined;
    this.closeGently();
    return () => control?.end();
  }

  /** Before a forced disconnect: discards unsent acks, so that a delayed one cannot complete a write long after we have left. */
  withdrawAcks(): void {
    this.control?.reset?.();
  }
  close(): void {
    this.streams = this.streams.renewed();
    this.control?.destroy();
    this.data?.destroy();
    this.forget();
  }
  postponePacket(): void {
    this.retryPacket = true;
  }
  takePostponedPacket(): boolean {
    const { retryPacket } = this;
    this.retryPacket = false;
    return retryPacket;
  }
  awaitTurn(turn: HandshakeTurn): void {
    this.turn = turn;
    turn.request();
  }
  /** The handshake is over, whatever came of it. */
  endTurn(): void {
    const { turn } = this;
    this.turn = undefined;
    turn?.end();
  }
  /** Replaces the timer of that name; undefined only cancels it. */
  setTimer(name: LinkTimer, timer: TimerHandle | undefined): void {
    this.timers.get(name)?.cancel();
    this.timers.set(name, timer);
  }
  cancelTimers(): void {
    for (const timer of this.timers.values()) timer?.cancel();
    this.timers.clear();
  }

  private forget(): void {
    this.data = undefined;
    this.control = undefined;
    this.dataPauses = 0;
    this.countUnsent();
  }
  private send(stream: ByteStream | undefined, packet: Packet): void {
    if (stream === undefined) return;
    const size = packetSize(packet, this.context);
    if (size > this.scratch.length) {
      this.scratch = new Uint8Array(size);
      this.scratchView = new DataView(this.scratch.buffer);
    }
    const end = encodePacket(packet, this.context, this.scratchView, 0);
    if (stream === this.data) this.dataBytes += end;
    else this.controlBytes += end;
    stream.write(this.scratch.subarray(0, end));
  }
  private read(
    held: HeldStream,
    reader: PacketReader,
    live: () => boolean,
    readable: () => void,
    closed: (error: ErrnoCode) => void,
  ): void {
    const { stream } = held;
    const retryPending = (): boolean => this.retryPacket;
    const window: ReceiveWindow = {
      // A packet that is to be handled again has already been consumed, so its payload must be kept as well.
      get kept() {
        return retryPending() ? Infinity : reader.backlog;
      },
      get missing() {
        return reader.missing;
      },
      moveTo: (bytes) => reader.moveTo(bytes),
    };
    held.handTo({
      window,
      onBytes: (bytes) => {
        if (!live()) return;
        if (!reader.push(bytes)) stream.pauseReading();
        readable();
        if (live() && !(reader === this.dataReader && this.dataPaused) && reader.backlog < 1 << 16)
          stream.resumeReading();
      },
      onClosed: (error) => {
        if (live()) closed(error);
      },
      onDrained: () => this.countUnsent(),
    });
  }
}
