/** One client of an export: negotiation, opening the device, transmission, closing. */
import { type ExportedDevice, type Opener, type OpenerIdentity } from '../../engine/application-io';
import { Errno, type ByteStream, type ErrnoCode, type StreamReceiver } from '../../engine/ports';
import { ByteReader } from './byte-reader';
import { type Agreement, Negotiation } from './negotiation';
import { type DeviceDirectory } from './device-directory';
import { hostMemory } from '../process/memory-limit';
import { Transmission } from './transmission';
import { type SlabPool } from '../network/receive-memory';
import { UnflushedWrites } from './unflushed-writes';

const openErrors: Readonly<Record<number, string>> = {
  [Errno.EROFS]: 'read-only: the resource cannot become Primary here',
  [Errno.EMEDIUMTYPE]:
    'wrong medium type: a peer is Primary, or this node may not serve data yet (see drbdadm why)',
  [Errno.ENODATA]: 'no data available: no up-to-date disk, or no quorum',
  [Errno.EAGAIN]: 'temporarily unavailable',
  [Errno.EACCES]: 'permission denied',
  [Errno.ENOTRECOVERABLE]: 'the device fails all I/O until every program has closed it',
};
const openError = (error: ErrnoCode): string => openErrors[error] ?? `cannot open the device: errno ${error}`;

/** Unread answers at which a client that has not chosen yet is not heard. */
const MAX_UNREAD = 1024 * 1024;

export interface ClientStream extends ByteStream {
  /** Bytes that the network did not take. `onDrained` follows where they are more than a few. */
  readonly stuckBytes: number;
}

/** A connection between two requests, as another daemon needs it. */
export interface KeptConnection {
  readonly exportName: string;
  readonly agreement: Agreement;
  readonly identity: OpenerIdentity;
  readonly write: boolean;
  /** What was read from the socket and not taken yet, in base64. */
  readonly unread: string;
}

export class NbdConnection implements StreamReceiver {
  private readonly reader = new ByteReader();
  private readonly negotiation: Negotiation;
  private transmission: Transmission | undefined;
  private opener: Opener | undefined;
  private unflushed: UnflushedWrites | undefined;
  private chosen: Pick<KeptConnection, 'exportName' | 'agreement'> | undefined;
  private isOpening = false;
  private paused = false;
  private advancing = false;
  private ending = false;
  private gone = false;
  private finished = false;

  /** `onGone`: stream and opener are closed. `slabs`: where the stream's memory comes from. */
  constructor(
    private readonly devices: DeviceDirectory,
    private readonly stream: ClientStream,
    private readonly onGone: (connection: NbdConnection) => void,
    private readonly slabs?: SlabPool,
    private readonly identity: OpenerIdentity = { command: 'nbd', pid: 0 },
    private readonly budget = hostMemory,
  ) {
    this.negotiation = new Negotiation(devices, {
      send: (bytes) => this.send(bytes),
      onChosen: (name, agreement, accept, refuse) => this.choose(name, agreement, accept, refuse),
      onEnd: () => this.end(),
    });
  }
  /** `clientFlags`: what a client that was greeted already has answered. */
  start(clientFlags?: number): void {
    if (clientFlags === undefined) this.negotiation.start();
    else this.negotiation.resume(clientFlags);
    this.stream.setReceiver(this);
  }
  /** Instead of `start`: goes on where another daemon has stopped. */
  resume({ exportName, agreement, write, unread }: KeptConnection): void {
    this.reader.push(Buffer.from(unread, 'base64'));
    const accept = (): void => this.stream.setReceiver(this);
    this.choose(exportName, agreement, accept, () => this.end(), write);
  }
  /** While it is held, no further request is begun. */
  hold(held: boolean): void {
    if (this.transmission === undefined) return;
    this.transmission.held = held;
    this.advance();
  }
  get isAtRest(): boolean {
    return !this.ending && this.transmission?.isAtRest === true && this.stream.queuedBytes === 0;
  }
  /** Of one that is held and idle: closes stream and device without a word to the client. */
  giveUp(): KeptConnection | undefined {
    const { chosen, identity, reader } = this;
    const unread = Buffer.from(reader.take(reader.available) ?? []).toString('base64');
    const kept = chosen && { ...chosen, identity, write: this.opener?.writable === true, unread };
    this.stream.destroy();
    this.onClosed();
    return kept;
  }
  /** True before the device is open. */
  get negotiating(): boolean {
    return this.transmission === undefined;
  }
  /** The client has chosen, and waits for the device: that may take as long as a promotion. */
  get opening(): boolean {
    return this.isOpening;
  }
  /** The device to which the client has written what it has not flushed. */
  get unflushedDevice(): ExportedDevice | undefined {
    return !this.gone && this.unflushed?.any === true ? this.unflushed.device : undefined;
  }

  // --- StreamReceiver

  get window(): ByteReader {
    return this.reader;
  }
  onBytes(bytes: Uint8Array): void {
    if (this.ending) return;
    this.reader.push(bytes);
    this.advance();
  }
  onClosed(): void {
    this.gone = true;
    this.end();
  }
  onDrained(): void {
    this.advance();
  }

  private send(bytes: Uint8Array): void {
    if (!this.gone) this.stream.write(bytes);
  }
  private advance(): void {
    // Answers that come while requests are being taken ask for more: once is enough.
    if (this.ending || this.advancing) return;
    this.advancing = true;
    if (this.transmission === undefined) this.negotiation.advance(this.reader);
    this.transmission?.advance(this.reader);
    this.advancing = false;
    if (!this.gone) this.pauseOrResume();
  }
  /** The socket is not read while requests wait for others to finish, or for the device to open. */
  private pauseOrResume(): void {
    const full =
      this.transmission?.saturated ??
      (this.reader.available > 1024 * 1024 || this.stream.stuckBytes > MAX_UNREAD);
    if (full === this.paused) return;
    this.paused = full;
    if (full) this.stream.pauseReading();
    else this.stream.resumeReading();
  }

  private choose(
    name: string,
    agreement: Agreement,
    accept: () => void,
    refuse: (reason: string) => void,
    write = false,
  ): void {
    const choice = this.devices.choose(name);
    if (choice === undefined) {
      refuse('no such export');
      return;
    }
    const { device, readOnly } = choice;
    this.isOpening = true;
    this.chosen = { exportName: name, agreement };
    device.open(this.identity, write, false, {
      onOpened: (opener) => {
        this.isOpening = false;
        if (this.ending) {
          opener.close();
          this.finish();
          return;
        }
        this.opener = opener;
        accept();
        this.unflushed = new UnflushedWrites(device);
        const target = {
          opener,
          size: () => device.size,
          blockSize: device.blockSize,
          readOnly,
          slabs: this.slabs,
          unflushed: this.unflushed,
          budget: this.budget,
        };
        this.transmission = new Transmission(target, agreement, {
          send: (bytes) => this.send(bytes),
          sendShared: (bytes) => {
            if (!this.gone) this.stream.writeShared(bytes);
          },
          unreadBytes: () => (this.gone ? 0 : this.stream.stuckBytes),
          queuedBytes: () => (this.gone ? 0 : this.stream.queuedBytes),
          onEnd: () => this.end(),
          onBroken: () => {
            this.stream.destroy();
            this.onClosed();
          },
          onAnswered: () => this.answered(),
        });
        this.advance();
      },
      onOpenFailed: (error) => {
        this.isOpening = false;
        if (this.ending) return;
        refuse(openError(error));
        this.advance();
      },
    });
  }
  private answered(): void {
    if (this.ending) this.finish();
    else if (this.paused) this.advance();
  }

  /** No further request is taken; what is in flight is finished. */
  end(): void {
    if (this.ending) return;
    this.ending = true;
    this.transmission?.stop();
    this.finish();
  }
  private finish(): void {
    if (this.finished || (this.transmission?.inFlight ?? 0) > 0) return;
    this.finished = true;
    const { opener } = this;
    this.opener = undefined;
    opener?.close();
    if (!this.gone) this.stream.end();
    this.gone = true;
    this.onGone(this);
  }
}
