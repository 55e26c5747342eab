/** The connection to the far proxy, once both have agreed on it. Only bulk data ever waits here. */
import { type ProxyEncryption } from '../../wire/encryption-offer';
import { type Loan } from '../buffer/pages';
import { type CodecName } from '../../options/proxy/plugins';
import { ProtocolError } from '../../options/proxy/proxy-error';
import { type Settings } from '../../options/proxy/settings';
import { type Channel, type Receiver } from '../sockets/channel';
import { RateLimit } from './rate-limit';
import {
  type FrameHandler,
  frameHead,
  type FrameReader,
  type Message,
  messageFrame,
  type StreamName,
} from './frames';
import { SendWindow } from './send-window';

/** Seconds of silence after which the link is lost, unless ping-timeout is longer. */
const SILENCE = 10;

/** A socket on which the greeting is over. */
export interface Greeted {
  readonly channel: Channel;
  readonly reader: FrameReader;
  readonly isLeader: boolean;
  /** Of the far proxy's connection; it changes when that is added again. */
  readonly identity: number;
  /** Those that both proxies have. */
  readonly codecs: readonly CodecName[];
  readonly encryption: ProxyEncryption | undefined;
  /** Both proxies tell their DRBD if the link is encrypted, so that it sends what can be compressed. */
  readonly marksOffers: boolean;
}

export interface LinkOwner extends FrameHandler {
  /** `room` may have grown. */
  onRoom(): void;
  onLost(reason: string): void;
}

export interface LinkCounters {
  linkSent: number;
  linkReceived: number;
}

export class Link implements Receiver, FrameHandler {
  private readonly window = new SendWindow();
  private readonly limit = new RateLimit();
  private readonly ticker = setInterval(() => this.tick(), 1000);
  private limitTimer: NodeJS.Timeout | undefined;
  /** Counted in ticks, so that a pause of this process is not held against the other. */
  private silentSeconds = 0;
  private unconfirmed = 0;

  constructor(
    readonly peer: Greeted,
    private readonly settings: Settings,
    private readonly counters: LinkCounters,
    private readonly owner: LinkOwner,
  ) {
    peer.channel.receiver = this;
    peer.reader.handler = this;
  }

  /** Milliseconds; 0 until data has been sent. */
  get roundTrip(): number {
    return this.window.roundTrip;
  }

  /** Bytes that it is expected to take in so many milliseconds. */
  takes(time: number): number {
    return this.window.takes(time);
  }

  say(name: Message, ...numbers: readonly number[]): void {
    this.write([messageFrame(name, ...numbers)]);
  }
  sendControl(bytes: Buffer): void {
    this.write([Buffer.concat([frameHead('control', bytes.length), bytes])]);
  }
  /** Bytes that `sendData` takes now. */
  room(): number {
    const now = performance.now();
    const wait = Math.max(this.limit.wait(now), this.window.wait(now));
    if (wait === 0)
      return Math.min(this.window.room(now), this.limit.longestPiece(this.settings.option('bwlimit')));
    this.limitTimer ??= setTimeout(() => {
      this.limitTimer = undefined;
      this.owner.onRoom();
    }, wait);
    return 0;
  }
  sendData(piece: Loan): void {
    const { bytes } = piece;
    this.window.onSent(bytes.length, performance.now());
    this.write([frameHead('data', bytes.length), bytes], () => piece.release());
  }
  private write(parts: readonly Buffer[], done?: () => void): void {
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    this.counters.linkSent += length;
    this.limit.onSent(length, this.settings.option('bwlimit'), performance.now());
    this.peer.channel.write(parts, done);
  }

  onBytes(bytes: Buffer): void {
    this.silentSeconds = 0;
    this.counters.linkReceived += bytes.length;
    try {
      this.peer.reader.push(bytes);
    } catch (error) {
      return this.fail(error);
    }
    if (this.unconfirmed > 0) this.confirm();
  }
  onMessage(name: Message, numbers: readonly number[]): void {
    if (name !== 'received') return this.owner.onMessage(name, numbers);
    this.window.onConfirmed(numbers[0] ?? 0, performance.now());
    this.owner.onRoom();
  }
  onStream(name: StreamName, bytes: Buffer): void {
    if (name === 'data') this.unconfirmed += bytes.length;
    this.owner.onStream(name, bytes);
  }
  private confirm(): void {
    this.say('received', this.unconfirmed);
    this.unconfirmed = 0;
  }
  private tick(): void {
    const patience = Math.max(SILENCE, this.settings.option('ping-timeout') / 10);
    if (++this.silentSeconds > patience) this.onClosed(`nothing came for ${patience} seconds`);
    else this.confirm();
  }

  /** Ends the link if `error` is the far proxy's fault. */
  fail(error: unknown): void {
    if (!(error instanceof ProtocolError)) throw error;
    this.onClosed(error.message);
  }
  onClosed(reason: string): void {
    if (this.peer.reader.handler === undefined) return;
    this.close();
    this.owner.onLost(reason);
  }
  close(): void {
    clearInterval(this.ticker);
    clearTimeout(this.limitTimer);
    this.peer.reader.handler = undefined;
    this.peer.channel.close();
  }
}
