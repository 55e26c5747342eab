/** What `add connection` makes: a link to the far proxy, and on it one DRBD session after the other. */
import { setTimeout as pause } from 'node:timers/promises';
import { type PageLine } from '../channel/page-line';
import { usable } from './codecs/choose';
import { codecOf, LIBRARIES } from './codecs/codecs';
import { Inside, type InsideOwner } from './drbd/inside';
import { receiveWindow, Session, type SessionOwner } from './drbd/session';
import { type Message, type StreamName } from './link/frames';
import { type Greeted, Link, type LinkOwner } from './link/link';
import { Outside, type OutsideOwner, type Surroundings } from './link/outside';
import { LinkKey } from './link/link-key';
import { ConnectionLog } from './log';
import { ProtocolError } from '../options/proxy/proxy-error';
import { type Settings } from '../options/proxy/settings';
import { type Address, addressText } from './sockets/address';
import { type SocketChannel } from './sockets/channel';

export interface Addresses {
  readonly inside: Address;
  readonly far: Address;
  readonly outside: Address;
  readonly drbd: Address;
}

/** Milliseconds that DRBD gets to notice that a socket is closed, and to open the right stream after the wrong one. */
const [NOTICE, CROSSED] = [50, 500];

export const STATUSES = ['Connecting', 'ProxyConnected', 'Connected'] as const;

export class Connection implements InsideOwner, OutsideOwner, LinkOwner, SessionOwner {
  readonly log: ConnectionLog;
  readonly linkKey: LinkKey;
  readonly counters = {
    linkSent: 0,
    linkReceived: 0,
    linksLost: 0,
    original: 0,
    compressed: 0,
    taken: { data: 0, control: 0 },
    given: { data: 0, control: 0 },
  };
  private readonly inside: Inside;
  private readonly outside: Outside;
  link: Link | undefined;
  session: Session | undefined;
  /** The receive window of each proxy that has said `ready` for the next session. */
  private ready: { own?: number; far?: number } = {};
  /** Why the last session ended before DRBD had both sockets. */
  private failedStart: string | undefined;
  /** To open a stream to DRBD; only the last one counts. */
  private attempts = 0;

  /** Throws ProxyError if an address cannot be listened on. */
  constructor(
    readonly name: string,
    readonly addresses: Addresses,
    readonly settings: Settings,
    readonly surroundings: Surroundings,
    key: string | undefined,
  ) {
    this.log = new ConnectionLog(name);
    this.linkKey = new LinkKey(name, this.log, key);
    this.inside = new Inside(addresses.inside, addresses.drbd, this);
    try {
      this.outside = new Outside(addresses.outside, addresses.far, surroundings, this);
    } catch (error) {
      this.inside.close();
      throw error;
    }
  }

  close(): void {
    this.dropLink();
    this.inside.close();
    this.outside.close();
  }

  get status(): (typeof STATUSES)[number] {
    if (this.link === undefined) return 'Connecting';
    return this.session?.isConnected === true ? 'Connected' : 'ProxyConnected';
  }
  /** What keeps it from being Connected, if that is known. */
  get problem(): string | undefined {
    if (this.link === undefined) return this.outside.problem;
    if (this.status === 'Connected') return undefined;
    const isWaiting = this.ready.own !== undefined;
    const far = "waits for the far DRBD: see 'drbd-proxy-ctl show connections' on that side";
    return this.inside.problem ?? this.failedStart ?? (isWaiting ? far : undefined);
  }
  get linkedTo(): number | undefined {
    return this.link?.peer.identity;
  }

  onSettingsChanged(): void {
    this.session?.advance();
    const [wanted, codecs] = [this.settings.compression, this.link?.peer.codecs];
    if (wanted === undefined || codecs === undefined || usable(wanted, codecs) === wanted) return;
    const where = codecOf(wanted.codec) === undefined ? 'this machine' : "the far proxy's machine";
    this.log.complain(
      `zlib is used in place of ${wanted.codec}: install ${LIBRARIES[wanted.codec]} on ${where}`,
    );
  }

  /** A link that is authenticated stays, with the key that it has agreed on. */
  setKey(key: string): void {
    const isFirst = this.linkKey.key === undefined;
    this.linkKey.key = key;
    if (isFirst && this.link !== undefined && this.link.peer.encryption !== 'authenticated')
      this.onLost('it is to be encrypted with the shared-secret from now on');
  }

  // --- The link
  onGreeted(greeted: Greeted): void {
    if (this.link !== undefined) this.onLost('the far proxy has connected again');
    this.link = new Link(greeted, this.settings, this.counters, this);
    const how = {
      authenticated: 'with TLS',
      unauthenticated: 'encrypted but not authenticated',
      none: 'not encrypted',
    }[greeted.encryption ?? 'none'];
    this.log.forget();
    this.log.write('info', `linked to the proxy at ${addressText(this.addresses.far)}, ${how}`);
    this.onSettingsChanged();
    this.awaitDrbd();
  }
  onLost(reason: string): void {
    const dropped = this.session?.backlog.bytes ?? 0;
    const loss = dropped === 0 ? '' : `; ${dropped} bytes were not delivered, DRBD will resync them`;
    this.counters.linksLost++;
    this.log.write('warning', `lost the link to ${addressText(this.addresses.far)}: ${reason}${loss}`);
    this.dropLink();
  }
  private dropLink(): void {
    this.inside.stopProbing();
    this.session?.stop('close');
    this.link?.close();
    this.session = this.link = undefined;
    this.ready = {};
  }
  onRoom(): void {
    this.session?.advance();
  }
  onStream(name: StreamName, bytes: Buffer): void {
    if (this.session === undefined) throw new ProtocolError('it sends data outside of a session');
    this.session.onStream(name, bytes);
  }
  onMessage(name: Message, numbers: readonly number[]): void {
    const session = this.session?.hasHeardClose === false ? this.session : undefined;
    if (name === 'delivered' && session !== undefined) session.onDelivered(numbers);
    else if (name === 'close' && session !== undefined) session.onClose();
    else if (name === 'ready' && session === undefined && this.ready.far === undefined) {
      this.ready.far = numbers[0] ?? 0;
      this.beginSession();
    } else throw new ProtocolError(`it sends '${name}' out of turn`);
  }

  // --- Sessions
  /** The stream that this proxy opens to its DRBD. */
  private get ownStream(): StreamName {
    return this.link?.peer.isLeader === true ? 'control' : 'data';
  }
  private awaitDrbd(): void {
    this.inside.awaitDrbd(this.ownStream, () => {
      this.ready.own = receiveWindow(this.settings.memlimit);
      this.link?.say('ready', this.ready.own);
      this.beginSession();
    });
  }
  private beginSession(): void {
    const { link } = this;
    const { own, far } = this.ready;
    if (link === undefined || own === undefined || far === undefined) return;
    const session = new Session(link, { own, far }, this);
    this.session = session;
    this.ready = {};
    this.inside.stopProbing();
    void this.openOwnStream(session);
  }
  /** A new socket wakes DRBD, which would else open the other stream only after connect-int. */
  private async openOwnStream(session: Session): Promise<void> {
    const { ownStream } = this;
    if (!session.isOpening) return;
    const attempt = ++this.attempts;
    const isWanted = (): boolean => session.isOpening && attempt === this.attempts;
    session.detach(ownStream);
    await pause(NOTICE);
    const channel = await this.inside.open(ownStream, isWanted);
    if (channel !== undefined) this.attach(ownStream, channel);
    else if (isWanted()) session.endLocally('the local DRBD does not listen');
  }
  onStreamOpened(name: StreamName, channel: SocketChannel, early: Buffer): boolean {
    const { session } = this;
    if (session?.isOpening !== true) {
      this.inside.setRefusing(true);
      return false;
    }
    if (name !== this.ownStream) this.attach(name, channel, early);
    // It has crossed with ours. DRBD tosses a coin then, and may go on waiting for another.
    else setTimeout(() => void this.openOwnStream(session), CROSSED);
    return name !== this.ownStream;
  }
  private attach(name: StreamName, channel: SocketChannel, early?: Buffer): void {
    this.session?.attach(name, channel, early);
    if (this.status !== 'Connected') return;
    this.failedStart = undefined;
    this.log.write('info', 'DRBD is connected');
  }
  /** Takes over `line`, if `name` is that of DRBD's data socket. */
  lendPages(name: string, line: PageLine): boolean {
    if (this.session?.lendPages(name, line) !== true) return false;
    this.log.write('info', 'drbdd may write straight into the buffer');
    return true;
  }
  onSessionOver(reason: string, hadBothSockets: boolean): void {
    this.session = undefined;
    if (hadBothSockets) this.log.write('info', `DRBD is disconnected: ${reason}`);
    else this.log.complain((this.failedStart = `no DRBD connection: ${reason}`));
    this.awaitDrbd();
  }
}
