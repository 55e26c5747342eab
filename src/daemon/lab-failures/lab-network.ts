/** The network of a lab's daemon: links to peers can be cut and slowed down while connections are open. */
import {
  type ByteStream,
  type ConnectAttempt,
  type ConnectWaiter,
  type Encryption,
  type EncryptionWaiter,
  type Endpoint,
  Errno,
  type IncomingWaiter,
  type KeyFiles,
  type Listener,
  type Network,
  type Retained,
  type Scheduler,
  type SocketOptions,
  type TimerHandle,
} from '../../engine/ports';
import { type Failures } from './failure-files';
import { LabLink, type LinkUser } from './lab-link';
import { LabStream } from './lab-stream';

/** Hosts of a lab are; with others nothing ever happens here. */
const isOfThisMachine = ({ host }: Endpoint): boolean => host.startsWith('127.');

/** Connects as soon as the link lets packets through in both directions. */
class LabAttempt implements ConnectAttempt, LinkUser {
  private inner: ConnectAttempt | undefined;
  private departure: TimerHandle | undefined;
  private readonly timer: TimerHandle;

  constructor(
    private readonly link: LabLink,
    private readonly scheduler: Scheduler,
    private readonly connect: () => ConnectAttempt,
    timeout: number,
    waiter: ConnectWaiter,
  ) {
    const onTimer = (): void => {
      this.cancel();
      waiter.onConnectFailed(Errno.ETIMEDOUT);
    };
    this.timer = scheduler.after(timeout, { onTimer });
    link.join(this);
    this.onLinkChanged();
  }
  onLinkChanged(): void {
    if (this.departure !== undefined || !this.link.sends || !this.link.receives) return;
    const onTimer = (): void => {
      this.departure = undefined;
      if (!this.link.sends || !this.link.receives) return;
      this.settle();
      this.inner = this.connect();
    };
    this.departure = this.scheduler.after(this.link.roundTrip, { onTimer });
  }
  private settle(): void {
    this.timer.cancel();
    this.departure?.cancel();
    this.link.leave(this);
  }
  cancel(): void {
    this.settle();
    this.inner?.cancel();
  }
}

export class LabNetwork implements Network {
  private readonly links = new Map<string, LabLink>();

  constructor(
    private readonly inner: Network,
    private readonly scheduler: Scheduler,
  ) {}

  change({ peers }: Failures): void {
    for (const address of peers.keys()) this.linkTo(address);
    for (const [address, link] of this.links) link.change(peers.get(address));
  }
  private linkTo(address: string): LabLink {
    const link = this.links.get(address) ?? new LabLink();
    this.links.set(address, link);
    return link;
  }
  private over(stream: ByteStream): ByteStream {
    if (!isOfThisMachine(stream.remote)) return stream;
    return new LabStream(stream, this.linkTo(stream.remote.host), this.scheduler);
  }

  listen(local: Endpoint, waiter: IncomingWaiter, options?: SocketOptions): Listener {
    return this.inner.listen(
      local,
      {
        onIncoming: (stream) => waiter.onIncoming(this.over(stream)),
        onListenFailed: (error) => waiter.onListenFailed(error),
      },
      options,
    );
  }
  connect(
    local: Endpoint,
    remote: Endpoint,
    timeout: number,
    waiter: ConnectWaiter,
    options?: SocketOptions,
  ): ConnectAttempt {
    if (!isOfThisMachine(remote)) return this.inner.connect(local, remote, timeout, waiter, options);
    const link = this.linkTo(remote.host);
    const connect = (): ConnectAttempt =>
      this.inner.connect(
        local,
        remote,
        timeout,
        {
          onConnected: (stream) => waiter.onConnected(this.over(stream)),
          onConnectFailed: (error) => waiter.onConnectFailed(error),
        },
        options,
      );
    if (link.sends && link.receives && link.roundTrip === 0) return connect();
    return new LabAttempt(link, this.scheduler, connect, timeout, waiter);
  }
  retain(bytes: Uint8Array): Retained | undefined {
    return this.inner.retain?.(bytes);
  }
  whyNotEncrypted(files: KeyFiles): string | undefined {
    return this.inner.whyNotEncrypted?.(files);
  }
  encrypt(
    stream: ByteStream,
    early: readonly Uint8Array[],
    encryption: Encryption,
    waiter: EncryptionWaiter,
  ): void {
    this.inner.encrypt?.(stream, early, encryption, waiter);
  }
}
