/** TLS 1.3 with a pre-shared key, on a channel that has begun in clear text. */
import { MOST_SEALED, TlsError, TlsSession } from '../../system/tls-session';
import { noteGarbage } from '../buffer/garbage';
import { type Channel, type Receiver } from '../sockets/channel';

/** Serve all channels: every receiver copies what it keeps. */
const opened = Buffer.allocUnsafeSlow(MOST_SEALED);
const joined = Buffer.allocUnsafeSlow(MOST_SEALED);

export class KeyedChannel implements Channel, Receiver {
  receiver: Receiver | undefined;
  private session: TlsSession | undefined;
  private readonly records: Buffer[] = [];
  private isSecure = false;

  /** `onSecure` may write, and has to set the receiver. */
  constructor(
    private readonly inner: Channel,
    key: Uint8Array,
    isServer: boolean,
    private readonly onSecure: () => void,
  ) {
    inner.receiver = this;
    this.session = new TlsSession({ key }, isServer, (bytes) => {
      this.records.push(Buffer.from(bytes));
      noteGarbage(bytes.length);
    });
  }
  get remoteHost(): string {
    return this.inner.remoteHost;
  }

  /** The first call begins the handshake, with whatever has come already. */
  onBytes(bytes: Buffer): void {
    try {
      this.session?.receive(bytes);
      if (!this.isSecure && this.session?.shake() === true) {
        this.isSecure = true;
        this.onSecure();
      }
      this.sendRecords();
      for (let length = this.open(); length > 0; length = this.open())
        this.receiver?.onBytes(opened.subarray(0, length));
    } catch (error) {
      this.fail(error);
    }
  }
  private open(): number {
    return this.isSecure ? (this.session?.open(opened) ?? 0) : 0;
  }
  onClosed(reason: string): void {
    const { receiver } = this;
    this.close();
    receiver?.onClosed(reason);
  }
  private fail(error: unknown): void {
    if (!(error instanceof TlsError)) throw error;
    this.sendRecords();
    const isWrongKey = !this.isSecure && error.isWrongKey;
    this.onClosed(
      isWrongKey ? 'the shared-secret is not the same at both sites' : `TLS failed: ${error.message}`,
    );
  }

  /** A frame's head shares a record with its payload. */
  write(parts: readonly Buffer[], done?: () => void): void {
    let filled = 0;
    try {
      for (const part of parts)
        for (let at = 0; at < part.length;) {
          const count = part.copy(joined, filled, at);
          [at, filled] = [at + count, (filled + count) % MOST_SEALED];
          if (filled === 0) this.session?.seal(joined, MOST_SEALED);
        }
      if (filled > 0) this.session?.seal(joined, filled);
    } catch (error) {
      setImmediate(() => this.fail(error));
    }
    this.sendRecords(done);
  }
  private sendRecords(done?: () => void): void {
    if (this.records.length > 0) this.inner.write(this.records.splice(0), done);
    else if (done !== undefined) setImmediate(done);
  }
  close(): void {
    this.receiver = undefined;
    this.session?.free();
    this.session = undefined;
    this.inner.close();
  }
}
