/**
 * One listener per local endpoint, shared by all paths that have it; an accepted stream goes to the path whose remote
 * host it comes from (wire-protocol.md 4.1).
 */
import { isSameHost } from '../../contract/host-address';
import { addressKey } from '../model/endpoints';
import {
  type ByteStream,
  type EnginePorts,
  type ErrnoCode,
  type IncomingWaiter,
  type Listener,
  type Path,
  type TimerHandle,
} from '../ports';
import { type NetOptions } from '../options';
import { retryPause } from './retry-pause';

export interface IncomingInterest {
  readonly path: Path;
  readonly options: NetOptions;
  onIncoming(stream: ByteStream): void;
  onListenFailed(error: ErrnoCode): void;
  /** After a failure. `onListenFailed` follows if the cause lasts. */
  onListeningAgain(): void;
}

class SharedListener implements IncomingWaiter {
  readonly interests = new Set<IncomingInterest>();
  private listener: Listener | undefined;
  private failures = 0;
  private timer: TimerHandle | undefined;

  constructor(private readonly ports: EnginePorts) {}

  listen(): void {
    const [first] = this.interests;
    if (first !== undefined) this.listener = this.ports.network.listen(first.path.local, this, first.options);
  }
  close(): void {
    this.timer?.cancel();
    this.listener?.close();
  }

  onIncoming(stream: ByteStream): void {
    for (const interest of this.interests)
      if (isSameHost(interest.path.remote.host, stream.remote.host)) return interest.onIncoming(stream);
    this.ports.log.write('notice', `drbd: Closing unexpected connection from ${stream.remote.host}`);
    stream.destroy();
  }
  onListenFailed(error: ErrnoCode): void {
    const connectInt = Math.min(...[...this.interests].map(({ options }) => options.connectInt));
    this.close();
    this.timer = this.ports.scheduler.after(retryPause(++this.failures, connectInt), this);
    for (const interest of this.interests) interest.onListenFailed(error);
  }
  onTimer(): void {
    for (const interest of this.interests) interest.onListeningAgain();
    this.listen();
  }
}

export class IncomingStreams {
  private readonly shared = new Map<string, SharedListener>();

  constructor(private readonly ports: EnginePorts) {}

  add(interest: IncomingInterest): void {
    const key = addressKey(interest.path.local);
    const known = this.shared.get(key);
    const entry = known ?? new SharedListener(this.ports);
    this.shared.set(key, entry);
    entry.interests.add(interest);
    if (!known) entry.listen();
  }
  remove(interest: IncomingInterest): void {
    const key = addressKey(interest.path.local);
    const entry = this.shared.get(key);
    if (entry === undefined) return;
    entry.interests.delete(interest);
    if (entry.interests.size > 0) return;
    this.shared.delete(key);
    entry.close();
  }
}
