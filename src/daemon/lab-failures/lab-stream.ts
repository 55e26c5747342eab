/**
 * A connection over a link that a lab can cut and slow down. What is written waits here until it would be there; while
 * the link is cut it waits on, as TCP would send it again and again, and nothing is heard of the peer: not even that it
 * has closed the connection. A connection that is given up here lives on until the peer can hear of it.
 */
import {
  type ByteStream,
  type Endpoint,
  type ErrnoCode,
  type Scheduler,
  type SocketOptions,
  type StreamReceiver,
  type TimerHandle,
} from '../../engine/ports';
import { type LabLink, type LinkUser } from './lab-link';

/** Bytes on their way that count as taken by the network, as those in a socket's buffer do. */
const IN_FLIGHT = 1024 * 1024;
/** `onDrained` comes when the queue has shrunk to this many bytes. */
const LOW_MARK = 64 * 1024;
/** Milliseconds that the socket has for them when a connection is given up. */
const LAST_BYTES = 1000;
/** Pieces are no larger, so that a slow link does not deliver in jumps. */
const PIECE = 16 * 1024;

interface Waiting {
  /** The end of the connection has none. */
  readonly bytes: Uint8Array | undefined;
  readonly due: number;
}

export class LabStream implements ByteStream, LinkUser {
  private receiver: StreamReceiver | undefined;
  private readonly waiting: Waiting[] = [];
  private waitingBytes = 0;
  private lastDue = 0;
  private timer: TimerHandle | undefined;
  private aboveLowMark = false;
  private isPaused = false;
  /** Nobody here wants to hear of it any more. */
  private isLeft = false;
  private isEnding = false;
  private isGone = false;
  /** The peer's end of it, which cannot be heard yet. */
  private closing: ErrnoCode | undefined;

  constructor(
    private readonly inner: ByteStream,
    private readonly link: LabLink,
    private readonly scheduler: Scheduler,
  ) {
    link.join(this);
  }
  get local(): Endpoint {
    return this.inner.local;
  }
  get remote(): Endpoint {
    return this.inner.remote;
  }
  get localIsGreater(): boolean {
    return this.inner.localIsGreater;
  }
  get queuedBytes(): number {
    return this.isLeft ? 0 : this.inner.queuedBytes + Math.max(0, this.waitingBytes - IN_FLIGHT);
  }
  tune(options: SocketOptions): readonly string[] {
    return this.inner.tune?.(options) ?? [];
  }

  setReceiver(receiver: StreamReceiver): void {
    this.receiver = receiver;
    this.inner.setReceiver({
      ...(receiver.window && { window: receiver.window }),
      onBytes: (bytes) => receiver.onBytes(bytes),
      onClosed: (error) => this.closedBelow(error),
      onDrained: () => this.drainedBelow(),
    });
    this.listen();
  }
  pauseReading(): void {
    this.isPaused = true;
    this.listen();
  }
  resumeReading(): void {
    this.isPaused = false;
    this.listen();
  }
  private listen(): void {
    if (this.isPaused || this.isLeft || !this.link.receives) this.inner.pauseReading();
    else this.inner.resumeReading();
  }

  write(bytes: Uint8Array): void {
    if (this.isDirect) this.inner.write(bytes);
    else this.hold(bytes);
    this.noteLevel();
  }
  writeShared(bytes: Uint8Array): void {
    if (this.isDirect) this.inner.writeShared(bytes);
    else this.hold(bytes);
    this.noteLevel();
  }
  flush(): void {
    this.inner.flush?.();
  }
  private noteLevel(): void {
    if (this.queuedBytes > LOW_MARK) this.aboveLowMark = true;
  }
  private get isDirect(): boolean {
    return this.waiting.length === 0 && this.link.sends && !this.link.isSlow;
  }
  private hold(bytes: Uint8Array): void {
    if (this.isLeft || this.isEnding) return;
    for (let at = 0; at < bytes.length; at += PIECE) this.push(bytes.slice(at, at + PIECE));
    this.noteLevel();
    this.deliver();
  }
  private push(bytes: Uint8Array | undefined): void {
    const length = bytes?.length ?? 0;
    // TCP keeps the order, whatever the network does.
    this.lastDue = Math.max(this.lastDue, this.link.arrival(this.scheduler.now(), length));
    this.waiting.push({ bytes, due: this.lastDue });
    this.waitingBytes += length;
  }
  /** Gives on what is there by now. */
  private deliver(): void {
    this.timer?.cancel();
    this.timer = undefined;
    if (!this.link.sends || this.isGone) return;
    const now = this.scheduler.now();
    let count = 0;
    for (const { bytes, due } of this.waiting) {
      if (due > now) break;
      count++;
      if (bytes !== undefined) {
        this.waitingBytes -= bytes.length;
        this.inner.write(bytes);
      } else if (!this.isLeft) this.inner.end();
    }
    this.waiting.splice(0, count);
    this.drainedBelow();
    const [next] = this.waiting;
    if (next !== undefined)
      this.timer = this.scheduler.after(next.due - now, { onTimer: () => this.deliver() });
    else if (this.isLeft) this.leaveSoon();
  }
  private drainedBelow(): void {
    if (!this.aboveLowMark || this.queuedBytes > LOW_MARK) return;
    this.aboveLowMark = false;
    // Never from within a call of the receiver.
    this.scheduler.soon({ run: () => !this.isLeft && this.receiver?.onDrained() });
  }

  end(): void {
    if (this.isLeft || this.isEnding) return;
    this.isEnding = true;
    if (this.isDirect) this.inner.end();
    else {
      this.push(undefined);
      this.deliver();
    }
  }
  destroy(): void {
    if (this.isLeft) return;
    this.isLeft = true;
    if (this.isDirect) this.leave();
    else {
      this.listen();
      this.push(undefined);
      this.deliver();
    }
  }
  private leave(): void {
    this.isGone = true;
    this.timer?.cancel();
    this.link.leave(this);
    this.inner.destroy();
  }
  /** The last bytes are on their way to the socket. */
  private leaveSoon(): void {
    this.inner.end();
    this.timer = this.scheduler.after(LAST_BYTES, { onTimer: () => this.leave() });
  }

  private closedBelow(error: ErrnoCode): void {
    if (!this.link.receives && !this.isLeft) {
      this.closing = error;
      return;
    }
    this.isGone = true;
    this.timer?.cancel();
    this.link.leave(this);
    if (!this.isLeft) this.receiver?.onClosed(error);
    this.isLeft = true;
  }
  onLinkChanged(): void {
    const { closing } = this;
    if (closing !== undefined) {
      if (this.link.receives) this.closedBelow(closing);
      return;
    }
    this.listen();
    this.deliver();
  }
}
