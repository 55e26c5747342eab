/**
 * Streams accepted from the peer's address, until their initial packet arrives. All are waited for at once, so a silent one delays no
 * other; it is closed after a timeout, or when there are too many.
 */
import { CHUNK_HEADER_BYTES, writeChunkHeader } from '../../wire/chunks';
import { HeldStream } from '../model/held-stream';
import { type ByteStream, type Path, type Scheduler, type TimerHandle } from '../ports';

/** Twice what a listener accepts in one event-loop iteration, so the peer's packet is read before its stream is the oldest. */
const MOST = 128;

export type StreamKind = 'data' | 'control';
const MAGIC_80 = 0x83740267;
const INITIAL_META = 0xfff1;
const INITIAL_DATA = 0xfff2;

/** `balanced`: as chunk number 0 (wire-protocol.md 4.6). */
export function initialPacket(kind: StreamKind, balanced: boolean): Uint8Array {
  const at = balanced ? CHUNK_HEADER_BYTES : 0;
  const packet = new Uint8Array(at + 8);
  const view = new DataView(packet.buffer);
  if (balanced) writeChunkHeader(view, 0, 8);
  view.setUint32(at, MAGIC_80);
  view.setUint16(at + 4, kind === 'data' ? INITIAL_DATA : INITIAL_META);
  return packet;
}
const isInitialChunkHeader = (bytes: Uint8Array): boolean =>
  bytes.every((byte, i) => byte === (i === 7 ? 8 : 0));
function kindOfInitialPacket(packet: Uint8Array): StreamKind | undefined {
  const view = new DataView(packet.buffer, packet.byteOffset, packet.byteLength);
  if (view.getUint32(0) !== MAGIC_80 || view.getUint16(6) !== 0) return undefined;
  const command = view.getUint16(4);
  if (command === INITIAL_DATA) return 'data';
  return command === INITIAL_META ? 'control' : undefined;
}

export interface ArrivalWaiter {
  /** A stream is ready to be taken. */
  onArrived(): void;
  /** A stream was closed before its initial packet, or is not DRBD's. */
  onNotArrived(): void;
  /** A stream is DRBD's, but with another value of load-balance-paths. `onNotArrived` follows. */
  onOtherFraming(): void;
}

export class ArrivingStreams {
  /** Streams that have sent no initial packet yet, oldest first. */
  private readonly silent = new Map<HeldStream, TimerHandle>();
  private readonly arrived: { readonly held: HeldStream; readonly kind: StreamKind }[] = [];

  /** `patience`: milliseconds for the first packet. */
  constructor(
    private readonly scheduler: Scheduler,
    private readonly patience: number,
    private readonly waiter: ArrivalWaiter,
    private readonly balanced: boolean,
  ) {}

  add(stream: ByteStream, path: Path): void {
    if (this.silent.size + this.arrived.length >= MOST) {
      const [oldest] = this.silent.keys();
      if (oldest === undefined) return stream.destroy();
      this.drop(oldest);
    }
    const held = new HeldStream(stream, path, true, this.balanced);
    this.silent.set(held, this.scheduler.after(this.patience, { onTimer: () => this.drop(held) }));
    held.awaitFirstPacket((first) => this.onFirstBytes(held, first));
  }
  /** One of the streams that are ready to be taken is still open. */
  get hasOpenStream(): boolean {
    return this.arrived.some(({ held }) => !held.closed);
  }
  take() {
    return this.arrived.shift();
  }
  clear(): void {
    for (const held of [...this.silent.keys()]) this.drop(held);
    for (const { held } of this.arrived.splice(0)) held.destroy();
  }

  private onFirstBytes(held: HeldStream, first: Uint8Array | 'failed'): void {
    if (first === 'failed') return this.onFirstPacket(held, first);
    const isChunk = isInitialChunkHeader(first);
    if (isChunk && this.balanced) return held.awaitFirstPacket((packet) => this.onFirstPacket(held, packet));
    if (isChunk || (this.balanced && kindOfInitialPacket(first) !== undefined)) this.waiter.onOtherFraming();
    this.onFirstPacket(held, this.balanced ? 'failed' : first);
  }
  private onFirstPacket(held: HeldStream, first: Uint8Array | 'failed'): void {
    const kind = first === 'failed' ? undefined : kindOfInitialPacket(first);
    if (kind === undefined) {
      this.drop(held);
      return this.waiter.onNotArrived();
    }
    this.forget(held);
    this.arrived.push({ held, kind });
    this.waiter.onArrived();
  }
  private drop(held: HeldStream): void {
    this.forget(held);
    held.destroy();
  }
  private forget(held: HeldStream): void {
    this.silent.get(held)?.cancel();
    this.silent.delete(held);
  }
}
