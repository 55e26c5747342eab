/**
 * One DRBD connection, from its two sockets to their end. Every byte is passed on unchanged, and none is made up: all
 * acknowledgements and answers to pings come from the far DRBD.
 */
import { OfferMarker } from '../../wire/encryption-offer';
import { type PageLine } from '../../channel/page-line';
import { Backlog } from '../buffer/backlog';
import { Inbound } from '../buffer/inbound';
import { Outbound } from '../buffer/outbound';
import { type Page, PAGE } from '../buffer/pages';
import { chooseCompression, lightest } from '../codecs/choose';
import { LONGEST_PIECE, type StreamName } from '../link/frames';
import { type Link } from '../link/link';
import { ProtocolError } from '../../options/proxy/proxy-error';
import { type Settings } from '../../options/proxy/settings';
import { type SocketChannel } from '../sockets/channel';
import { LentPages } from './lent-pages';

/** Bytes of the control stream that may be undelivered before DRBD is no longer read. One more read may follow. */
const CONTROL_WINDOW = PAGE;
/** Milliseconds for DRBD to open its second socket (it may be asleep for ping-timeout), and to close it after the first. */
const [OPENING, CLOSING] = [35_000, 2000];

/** Compressed bytes that a proxy takes from the other ahead of its DRBD. More than a block, or that would never be whole. */
export const receiveWindow = (memlimit: number): number =>
  Math.floor(Math.min(32 * PAGE, Math.max(2 * PAGE, memlimit / 4)));

export interface SessionCounters {
  /** The data stream before and after compression. */
  original: number;
  compressed: number;
  /** By stream: bytes from the local DRBD, and to it. */
  readonly taken: Record<StreamName, number>;
  readonly given: Record<StreamName, number>;
}

export interface SessionOwner {
  readonly settings: Settings;
  readonly counters: SessionCounters;
  /** Both proxies have said `close`, and DRBD has got all that it could. */
  onSessionOver(reason: string, hadBothSockets: boolean): void;
}

export class Session {
  readonly backlog = new Backlog();
  private readonly outbound: Outbound;
  private readonly inbound: Inbound;
  private readonly sockets: Partial<Record<StreamName, SocketChannel>> = {};
  private readonly closed = new Set<StreamName>();
  /** Until there are both sockets. */
  private readonly earlyControl: Buffer[] = [];
  /** Bytes that the far proxy has not delivered yet, and bytes of its control stream that we have not. */
  private readonly undelivered = { data: 0, control: 0, here: 0 };
  private lent: LentPages | undefined;
  private timer: NodeJS.Timeout;
  /** Why nothing more comes from the local DRBD. */
  private localEnd: string | undefined;
  private saidClose = false;
  private heardClose = false;
  private isOver = false;

  constructor(
    private readonly link: Link,
    private readonly windows: { readonly own: number; readonly far: number },
    private readonly owner: SessionOwner,
  ) {
    const { settings, counters } = owner;
    this.timer = setTimeout(() => this.endLocally('DRBD did not connect to the inside address'), OPENING);
    this.outbound = new Outbound({
      compressionOf: (block, isRush) =>
        chooseCompression(
          block,
          isRush ? lightest(settings.compression) : settings.compression,
          link.peer.codecs,
        ),
      isRoomShort: () => this.isRoomShort,
      onRested: () => this.advance(),
      linkTakes: (time) => link.takes(time),
      onPacked: (length, packedLength) => {
        counters.original += length;
        counters.compressed += packedLength;
        this.advance();
      },
    });
    const { marksOffers, encryption } = link.peer;
    const marker = marksOffers && encryption !== undefined ? new OfferMarker(encryption) : undefined;
    this.inbound = new Inbound({
      write: (bytes, done) => this.give('data', marker?.pass(bytes) ?? bytes, done),
      onDelivered: (length, packedLength) => this.tellDelivered(packedLength, length, 0),
      onDamaged: (error) => link.fail(error),
    });
  }

  /** Bytes that count against memlimit. */
  get held(): number {
    return this.outbound.held + this.inbound.held;
  }
  private get isRoomShort(): boolean {
    return this.held + 2 * PAGE > this.owner.settings.memlimit;
  }
  get isConnected(): boolean {
    return this.hasBothSockets && !this.isEnding;
  }
  private get isEnding(): boolean {
    return this.localEnd !== undefined || this.heardClose || this.isOver;
  }
  private get hasBothSockets(): boolean {
    return this.sockets.data !== undefined && this.sockets.control !== undefined;
  }
  /** Until it has both sockets nothing is written to them, so they can be replaced. */
  get isOpening(): boolean {
    return !this.hasBothSockets && !this.isEnding;
  }

  // --- The local DRBD
  attach(name: StreamName, channel: SocketChannel, early?: Buffer): void {
    this.detach(name);
    this.sockets[name] = channel;
    channel.receiver = {
      onBytes: (bytes) => this.take(name, bytes),
      onClosed: (reason) => this.onSocketClosed(name, reason),
    };
    if (early !== undefined && early.length > 0) this.take(name, early);
    if (!this.hasBothSockets) return;
    clearTimeout(this.timer);
    this.inbound.start();
    for (const bytes of this.earlyControl.splice(0)) this.giveControl(bytes);
  }
  detach(name: StreamName): void {
    this.sockets[name]?.close();
    delete this.sockets[name];
  }
  private take(name: StreamName, bytes: Buffer): void {
    if (this.saidClose) return;
    this.owner.counters.taken[name] += bytes.length;
    if (name === 'data') {
      this.outbound.push(bytes);
      this.backlog.add(bytes.length);
    } else {
      this.undelivered.control += bytes.length;
      for (let at = 0; at < bytes.length; at += LONGEST_PIECE)
        this.link.sendControl(bytes.subarray(at, at + LONGEST_PIECE));
    }
    this.advance();
  }
  /** Takes over `line`, if its drbdd is the one at the other end of the data socket. */
  lendPages(name: string, line: PageLine): boolean {
    const { data } = this.sockets;
    if (!this.isConnected || this.lent !== undefined || data?.name !== name) return false;
    this.lent = new LentPages(line, {
      received: () => data.received,
      onFilled: (page, start, end) => this.takeFilled(page, start, end),
      onWoken: () => this.advance(),
    });
    this.advance();
    return true;
  }
  private takeFilled(page: Page, start: number, end: number): void {
    if (this.saidClose) return;
    this.owner.counters.taken.data += end - start;
    this.outbound.adopt(page, start, end);
    this.backlog.add(end - start);
  }
  private give(name: StreamName, bytes: Uint8Array, done: () => void): void {
    this.owner.counters.given[name] += bytes.length;
    this.sockets[name]?.write([bytes], done);
  }
  private giveControl(bytes: Buffer): void {
    this.give('control', bytes, () => {
      this.undelivered.here -= bytes.length;
      this.tellDelivered(0, 0, bytes.length);
    });
  }
  /** The other socket may still hold DRBD's last packets. */
  private onSocketClosed(name: StreamName, reason: string): void {
    const end = (): void => this.endLocally(`the local DRBD left (${reason})`);
    this.closed.add(name);
    clearTimeout(this.timer);
    if (this.closed.size === Object.keys(this.sockets).length) end();
    else this.timer = setTimeout(end, CLOSING);
  }
  /** What is in the buffer is still sent: after a crash of the Primary, these are writes that its applications made. */
  endLocally(reason: string): void {
    this.lent?.catchUp();
    if (this.isOver) return;
    this.localEnd ??= reason;
    for (const socket of Object.values(this.sockets)) socket.close();
    this.advance();
  }

  // --- The far proxy
  onStream(name: StreamName, bytes: Buffer): void {
    const isTooMuch =
      name === 'data'
        ? this.inbound.held + bytes.length > this.windows.own
        : this.undelivered.here + bytes.length > 2 * CONTROL_WINDOW;
    if (isTooMuch || this.heardClose)
      throw new ProtocolError(`it sends more of the ${name} stream than it may`);
    if (name === 'data') return this.inbound.push(bytes);
    this.undelivered.here += bytes.length;
    if (!this.hasBothSockets) this.earlyControl.push(Buffer.from(bytes));
    else this.giveControl(Buffer.from(bytes));
  }
  onDelivered([packed = 0, original = 0, control = 0]: readonly number[]): void {
    if (packed > this.undelivered.data || control > this.undelivered.control || original > this.backlog.bytes)
      throw new ProtocolError('it confirms more than was sent');
    this.undelivered.data -= packed;
    this.undelivered.control -= control;
    this.backlog.remove(original);
    this.advance();
  }
  onClose(): void {
    this.heardClose = true;
    this.outbound.clear();
    this.advance();
  }
  get hasHeardClose(): boolean {
    return this.heardClose;
  }
  private tellDelivered(packed: number, original: number, control: number): void {
    if (!this.saidClose && !this.isOver) this.link.say('delivered', packed, original, control);
    this.advance();
  }

  /** Does whatever has become possible. */
  advance(): void {
    if (this.isOver) return;
    this.lent?.collect();
    this.send();
    this.outbound.compress();
    this.admit();
    if (!this.saidClose && this.isEnding && this.outbound.held === 0) {
      this.saidClose = true;
      this.link.say('close');
    }
    if (this.heardClose && (this.inbound.isIdle || this.localEnd !== undefined)) {
      this.stop('end');
      this.owner.onSessionOver(this.localEnd ?? 'the far DRBD left', this.hasBothSockets);
    }
  }
  /** Lets DRBD send as much as there is room for. */
  private admit(): void {
    const { memlimit } = this.owner.settings;
    // Half of the buffer is always open to DRBD: it may not read before it has written.
    const room = Math.max(memlimit - this.held, memlimit / 2 - this.outbound.held);
    const canWait = this.outbound.canWait && !this.isRoomShort && this.closed.size === 0;
    this.sockets.data?.setPaused(room <= 0);
    this.sockets.data?.setGathering(canWait && this.lent === undefined);
    this.sockets.control?.setPaused(this.undelivered.control >= CONTROL_WINDOW);
    this.lent?.lend(room, canWait);
  }
  private send(): void {
    while (this.outbound.ready > 0) {
      const room = Math.min(this.link.room(), this.windows.far - this.undelivered.data);
      if (room <= 0) return;
      const piece = this.outbound.take(room);
      this.undelivered.data += piece.bytes.length;
      this.link.sendData(piece);
    }
  }

  /** Drops the buffers. DRBD resyncs what it has no acknowledgement for. */
  stop(how: 'end' | 'close'): void {
    this.isOver = true;
    clearTimeout(this.timer);
    this.outbound.clear();
    this.inbound.clear();
    this.lent?.end();
    for (const socket of Object.values(this.sockets)) socket[how]();
  }
}
