/**
 * The first frames on a socket between proxies. Both proxies connect, so that one open port is enough, and there may be
 * two sockets. The proxy with the greater identity leads: it chooses one. TLS begins after `hello`, with the key
 * if both have one, and the greeting is repeated inside it.
 */
import { keyFromSecret } from '../../host-files/secret-key';
import { installedCodecs } from '../codecs/codecs';
import { PLUGINS } from '../../options/proxy/plugins';
import { ProtocolError } from '../../options/proxy/proxy-error';
import { type ProxyEncryption } from '../../wire/encryption-offer';
import { type Channel, type Receiver } from '../sockets/channel';
import { type FrameHandler, FrameReader, MAGIC, type Message, messageFrame } from './frames';
import { KeyedChannel } from './keyed-channel';
import { type Greeted } from './link';
import { type LinkKey } from './link-key';

const VERSION = 1;
/** Among the bits of the codecs, where udrbd 0.2 ignores them. */
const [HAS_KEY, MARKS_OFFERS, ENCRYPTS_WITHOUT_KEY, WANTS_ENCRYPTION] = [1 << 30, 1 << 29, 1 << 28, 1 << 27];
const HALF = 2 ** 24;
/** Identities are below this. */
export const IDENTITIES = HALF * HALF - 1;

export interface GreetingOwner {
  readonly identity: number;
  readonly linkKey: LinkKey;
  /** `UDRBD_ENCRYPT=no`. */
  readonly trustsNetwork: boolean;
  /** The channel to close from now on. */
  onEncrypting(channel: Channel): void;
  /** Whether there is a link to that proxy already. */
  isLinkedTo(identity: number): boolean;
  onGreeted(greeted: Greeted): void;
  /** Without a reason if the socket was only a second one. */
  onFailed(reason: string | undefined): void;
}

export class Greeting implements Receiver, FrameHandler {
  private readonly reader = new FrameReader(this);
  private peer: Greeted | undefined;
  private readonly key: string | undefined;
  private keyed: KeyedChannel | undefined;

  constructor(
    private readonly channel: Channel,
    private readonly owner: GreetingOwner,
    private readonly encryption: ProxyEncryption | undefined,
  ) {
    this.key = encryption === undefined ? owner.linkKey.key : undefined;
    const wish = ENCRYPTS_WITHOUT_KEY | (owner.trustsNetwork ? 0 : WANTS_ENCRYPTION);
    const offers = MARKS_OFFERS | wish | (this.key === undefined ? 0 : HAS_KEY);
    const { identity } = owner;
    const codecs = installedCodecs().reduce((bits, name) => bits | (1 << PLUGINS[name].id), 0);
    channel.receiver = this;
    channel.write([
      MAGIC,
      messageFrame('hello', VERSION, Math.floor(identity / HALF), identity % HALF, codecs | offers),
    ]);
  }

  onBytes(bytes: Buffer): void {
    try {
      const rest = this.reader.push(bytes);
      this.keyed?.onBytes(rest);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      // By now the socket may belong to a link.
      if (this.channel.receiver === this) this.fail(error.message);
      else this.channel.receiver?.onClosed(error.message);
    }
  }
  onClosed(reason: string): void {
    const advice = "It must be udrbd's drbd-proxy, with TLS on both sides or on neither. Its log tells more";
    this.fail(this.peer === undefined ? `${reason} before a greeting. ${advice}` : undefined);
  }
  onStream(): void {
    throw new ProtocolError('it sends data before a greeting');
  }
  onMessage(name: Message, numbers: readonly number[]): void {
    if (name === 'hello' && this.peer === undefined) this.onHello(numbers);
    else if (name === 'chosen' && this.peer?.isLeader === false) this.owner.onGreeted(this.peer);
    else throw new ProtocolError(`it sends '${name}' in place of a greeting`);
  }

  private onHello([version, high = 0, low = 0, bits = 0]: readonly number[]): void {
    const { channel, reader, owner } = this;
    const identity = high * HALF + low;
    if (version !== VERSION)
      throw new ProtocolError(
        `it speaks version ${version}, this proxy ${VERSION}: install the same release`,
      );
    if (identity === owner.identity)
      throw new ProtocolError('it is this proxy itself: the two outside addresses must differ');
    if (this.key !== undefined && (bits & HAS_KEY) !== 0) return this.encrypt(this.key, identity);
    const { encryption } = this;
    if (encryption === undefined) {
      const refusal = owner.linkKey.whyNoClearText;
      if (refusal !== undefined) throw new ProtocolError(refusal);
      const isWanted = !owner.trustsNetwork || (bits & WANTS_ENCRYPTION) !== 0;
      if (isWanted && (bits & ENCRYPTS_WITHOUT_KEY) !== 0) return this.encrypt(undefined, identity);
    }
    const marksOffers = (bits & MARKS_OFFERS) !== 0;
    const codecs = installedCodecs().filter((name) => (bits & (1 << PLUGINS[name].id)) !== 0);
    this.peer = {
      channel,
      reader,
      identity,
      codecs,
      encryption,
      marksOffers,
      isLeader: owner.identity > identity,
    };
    if (!this.peer.isLeader) return;
    if (owner.isLinkedTo(identity)) return this.fail(undefined);
    channel.write([messageFrame('chosen')]);
    owner.onGreeted(this.peer);
  }
  /** The identities are part of the key, so that two sockets of one proxy cannot be connected to each other. */
  private encrypt(key: string | undefined, farIdentity: number): void {
    const { owner } = this;
    const identities = [owner.identity, farIdentity].sort((one, other) => one - other);
    const psk = keyFromSecret(key ?? '', `link of ${identities.join(' and ')}`);
    const keyed = new KeyedChannel(this.channel, psk, owner.identity > farIdentity, () => {
      if (key !== undefined) owner.linkKey.remember();
      new Greeting(keyed, owner, key === undefined ? 'unauthenticated' : 'authenticated');
    });
    keyed.receiver = { onBytes: () => undefined, onClosed: (reason) => owner.onFailed(reason) };
    this.reader.handler = undefined;
    this.keyed = keyed;
    owner.onEncrypting(keyed);
  }
  private fail(reason: string | undefined): void {
    this.reader.handler = undefined;
    this.channel.close();
    this.owner.onFailed(reason);
  }
}
