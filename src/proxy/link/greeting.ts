/**
 * The first frames on a socket between proxies. Both proxies connect, so that one open port is enough, and there may be
 * two sockets. The proxy with the greater identity leads: it chooses one.
 */
import { installedCodecs } from '../codecs/codecs';
import { PLUGINS } from '../../control/proxy-settings/plugins';
import { ProtocolError } from '../../control/proxy-settings/proxy-error';
import { type Channel, type Receiver } from '../sockets/channel';
import { type FrameHandler, FrameReader, MAGIC, type Message, messageFrame } from './frames';
import { type Greeted } from './link';

const VERSION = 1;
const HALF = 2 ** 24;
/** Identities are below this. */
export const IDENTITIES = HALF * HALF - 1;

export interface GreetingOwner {
  readonly identity: number;
  /** Whether there is a link to that proxy already. */
  isLinkedTo(identity: number): boolean;
  onGreeted(greeted: Greeted): void;
  /** Without a reason if the socket was only a second one. */
  onFailed(reason: string | undefined): void;
}

export class Greeting implements Receiver, FrameHandler {
  private readonly reader = new FrameReader(this);
  private peer: Greeted | undefined;

  constructor(
    private readonly channel: Channel,
    private readonly owner: GreetingOwner,
  ) {
    const { identity } = owner;
    const codecs = installedCodecs().reduce((bits, name) => bits | (1 << PLUGINS[name].id), 0);
    channel.receiver = this;
    channel.write([
      MAGIC,
      messageFrame('hello', VERSION, Math.floor(identity / HALF), identity % HALF, codecs),
    ]);
  }

  onBytes(bytes: Buffer): void {
    try {
      this.reader.push(bytes);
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
    const codecs = installedCodecs().filter((name) => (bits & (1 << PLUGINS[name].id)) !== 0);
    this.peer = { channel, reader, identity, codecs, isLeader: owner.identity > identity };
    if (!this.peer.isLeader) return;
    if (owner.isLinkedTo(identity)) return this.fail(undefined);
    channel.write([messageFrame('chosen')]);
    owner.onGreeted(this.peer);
  }
  private fail(reason: string | undefined): void {
    this.reader.handler = undefined;
    this.channel.close();
    this.owner.onFailed(reason);
  }
}
