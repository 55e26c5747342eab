/**
 * The application on one node: it runs a workload and checks what it reads. It outlives a reload or a crash of the daemon,
 * as under a block device: requests wait, and those that were not completed are sent again.
 */
import { type ExportedDevice, type IoWaiter, type Opener } from '../../engine/application-io';
import { sectorBytes, sectorsPerBlock } from '../checker/tagged-sectors';
import { Violation } from '../cluster/violation';
import { type FindingKind } from './finding';
import { type ManagedNode } from './managed-node';
import { Bursts, Commits, type Requests, type Workload, type WriteKind } from './workloads';
import { areaOf, type Range, type Write } from './write-ledger';

interface Request {
  readonly volume: number;
  readonly send: (opener: Opener, waiter: IoWaiter) => void;
  readonly done: (ok: boolean) => void;
  /** Undefined while it is held back. */
  sentTo?: Opener;
}

/** From a start of the application to the next. */
interface Session {
  readonly number: number;
  readonly workload: Workload;
  unflushed: readonly Write[];
}

function sendWrite(kind: WriteKind, write: Write, opener: Opener, waiter: IoWaiter): void {
  const [offset, length] = [write.offset, write.count * sectorBytes];
  if (write.bytes !== undefined) opener.write(offset, write.bytes, kind === 'fua', waiter);
  else if (kind === 'discard') opener.discard(offset, length, waiter);
  else opener.zeroOut(offset, length, write.id % 2 === 0, waiter);
}

export class ManagedApplication implements Requests {
  isOpen = false;
  isStarting = false;
  /** It got an I/O error, and does nothing more. */
  hasFailed = false;
  /** By volume. */
  private openers: readonly Opener[] = [];
  private readonly requests = new Set<Request>();
  private isHeld = false;
  private isReading = false;
  private afterLastRequest: (() => void) | undefined;
  private session = this.newSession(0);

  constructor(private readonly node: ManagedNode) {}

  private newSession(number: number): Session {
    const workload = (): Workload => {
      const { load, isShared } = this.node.cluster.layout;
      if (load === undefined) return new Commits(this);
      // A cluster file system locks what it writes.
      return new Bursts(
        this,
        isShared === true ? { ...load, overlaps: 0, scatter: 0, cold: 0 } : load,
        number,
      );
    };
    return {
      number,
      workload: number === 0 ? new Commits(this) : workload(),
      unflushed: [],
    };
  }

  /** It only makes the requests that the history names. */
  private get isByHand(): boolean {
    return this.node.cluster.layout.isByHand === true;
  }
  get isRunning(): boolean {
    return this.isOpen && !this.hasFailed;
  }
  get isWaiting(): boolean {
    return this.requests.size > 0;
  }
  get isServing(): boolean {
    return this.isRunning && !this.isWaiting && this.node.isPrimary;
  }
  get hasUnflushed(): boolean {
    return this.session.workload.hasUnflushed;
  }
  get hasRequestsInEngine(): boolean {
    return [...this.requests].some(({ sentTo }) => sentTo !== undefined);
  }
  get volumes(): number {
    return this.node.cluster.volumes.length;
  }
  get issued(): number {
    return this.node.cluster.ledger.last?.id ?? 0;
  }

  // --- its life

  start(done: () => void): void {
    this.isStarting = true;
    this.open(() => {
      this.isStarting = false;
      [this.isOpen, this.hasFailed] = [this.openers.length > 0, false];
      if (this.isOpen) this.session = this.newSession(this.nextSession());
      this.read('lost-write', () => this.work('step'));
      done();
    });
  }

  /** A cluster file system is one application on all nodes. */
  private nextSession(): number {
    const { cluster, peers } = this.node;
    const partner =
      cluster.layout.isShared === true && peers.find(({ application }) => application.isRunning);
    return partner ? partner.application.session.number : cluster.ledger.newSession();
  }

  /** What was not flushed before the error is promised no more. */
  ignoreFailure(): void {
    if (this.hasFailed) this.session = this.newSession(this.nextSession());
    this.hasFailed = false;
  }

  /** All volumes, or none. */
  private open(done: () => void, opened: readonly Opener[] = []): void {
    const { node } = this;
    const device: ExportedDevice | undefined = node.exports[opened.length];
    if (device === undefined) {
      this.openers = opened;
      if (opened.length < this.volumes) this.closeDevice();
      return done();
    }
    const onOpened = (opener: Opener): void => node.later(0, () => this.open(done, [...opened, opener]));
    const onOpenFailed = (): void =>
      node.later(0, () => ((this.openers = opened), this.closeDevice(), done()));
    node.machine.input(() =>
      device.open({ command: 'application', pid: 1 }, true, false, { onOpened, onOpenFailed }),
    );
  }

  /** Nothing may be waiting. */
  stop(): void {
    this.isOpen = false;
    this.closeDevice();
  }

  get isClosing(): boolean {
    return this.afterLastRequest !== undefined;
  }

  stopWhenDone(stopped: () => void): void {
    this.afterLastRequest = this.isWaiting ? stopped : undefined;
    if (this.isWaiting) return;
    this.stop();
    if (this.node.alive) stopped();
  }

  closeDevice(): void {
    const { openers } = this;
    this.openers = [];
    if (openers.length > 0) this.node.machine.input(() => openers.forEach((opener) => opener.close()));
  }

  hold(): void {
    this.isHeld = true;
  }

  release(): void {
    this.isHeld = false;
    for (const request of [...this.requests])
      if (request.sentTo === undefined || request.sentTo !== this.openers[request.volume]) this.send(request);
  }

  /** With the next daemon. Unless that has the same data, its requests fail. */
  resume(hasSameData: boolean, done: () => void): void {
    const goOn = (): void => {
      this.release();
      done();
    };
    this.openers = [];
    if (hasSameData && this.isOpen) this.open(goOn);
    else goOn();
  }

  // --- its requests

  work(cause: 'step' | 'status'): void {
    if (this.node.cluster.isIdle || this.isByHand) return;
    if (this.isRunning) this.session.workload.work(cause);
  }

  after(milliseconds: number, action: () => void): void {
    const { node, session } = this;
    node.cluster.world.later(milliseconds, () => {
      if (node.application === this && this.session === session && node.alive) node.later(0, action);
    });
  }

  /** All that it writes to. `kind`: what it means if the data are old. */
  read(kind: FindingKind, then = (): void => undefined): void {
    if (!this.isRunning || this.isReading || this.isByHand) return;
    this.isReading = true;
    const next = (volume: number): void => {
      const ended = (ok: boolean): void => {
        if (ok && volume + 1 < this.volumes) return next(volume + 1);
        this.isReading = false;
        if (ok) then();
      };
      this.readRange(areaOf(volume), ended, kind);
    };
    next(0);
  }

  readRange(range: Range, done: Request['done'], kind: FindingKind = 'lost-write'): void {
    const { cluster, letter } = this.node;
    const { number } = this.session;
    const bytes = new Uint8Array(range.count * sectorBytes);
    const { volume, offset } = cluster.ledger.placeOf(range);
    const wrongIn = cluster.ledger.beginRead(range, number);
    const check = (): void => {
      const { missing, text } = wrongIn(bytes) ?? {};
      if (missing !== undefined)
        cluster.report(
          missing.session > number && cluster.layout.load !== undefined ? 'stale-read' : kind,
          `${letter} is Primary and reads data from before flushed write ${missing.id}`,
        );
      else if (text !== undefined) cluster.report('changed-read', `${letter} is Primary and reads ${text}`);
    };
    this.submit(
      volume,
      (opener, waiter) => opener.read(offset, bytes, waiter),
      (ok) => {
        if (ok && !this.hasFailed) check();
        done(ok);
      },
    );
  }

  isBeingWritten(range: Range): boolean {
    return this.node.cluster.ledger.isBeingWritten(range, this.session.number);
  }

  write(kind: WriteKind, range: Range, done: Request['done']): Write {
    const { node, session } = this;
    const { cluster } = node;
    const write = cluster.ledger.issue(range, kind === 'zero-out' || kind === 'discard', session.number);
    this.trace(() => `${kind} ${write.id} at ${write.offset}+${write.count * sectorBytes}`);
    const completed = cluster.watchWrite(node, write);
    const ended = (ok: boolean): void => {
      // The buffer is the application's again: an engine that still uses it gets garbage.
      write.bytes?.fill(0xee);
      this.trace(() => `${kind} ${write.id} ${ok ? 'has completed' : 'failed'}`);
      if (ok) {
        completed();
        if (kind === 'fua') cluster.writesFlushed(node, [write]);
        else session.unflushed = [...session.unflushed, write];
      }
      done(ok);
    };
    this.submit(write.volume, (opener, waiter) => sendWrite(kind, write, opener, waiter), ended);
    return write;
  }

  scatter(volume: number, blocks: number, done: Request['done']): void {
    const bytes = new Uint8Array(blocks * sectorsPerBlock * sectorBytes);
    this.submit(volume, (opener, waiter) => opener.write(0, bytes, false, waiter), done);
  }

  flush(volume: number, done: Request['done']): void {
    const { node, session } = this;
    const writes = session.unflushed.filter((write) => write.volume === volume);
    const ended = (ok: boolean): void => {
      this.trace(() => `flush of ${writes.map(({ id }) => id).join(' ')} ${ok ? 'has completed' : 'failed'}`);
      // As with fsync, the loss of cached writes is reported once: a flush that ends after that promises nothing.
      if (ok && !this.hasFailed) {
        session.unflushed = session.unflushed.filter((write) => !writes.includes(write));
        node.cluster.writesFlushed(node, writes);
      }
      done(ok);
    };
    this.submit(volume, (opener, waiter) => opener.flush(waiter), ended);
  }

  commitEnded(write: Write, ok: boolean): void {
    this.node.cluster.watcher?.commitEnded(this.node, write, ok);
  }

  private trace(text: () => string): void {
    this.node.cluster.world.trace.line(() => `${this.node.letter} application: ${text()}`);
  }

  private submit(volume: number, send: Request['send'], done: Request['done']): void {
    const request = { volume, send, done };
    this.node.cluster.requestCount++;
    this.requests.add(request);
    if (!this.isHeld) this.send(request);
  }

  private send(request: Request): void {
    const { node } = this;
    const opener = this.openers[request.volume];
    const end = (ok: boolean): void =>
      node.later(0, () => {
        if (!this.requests.delete(request))
          throw new Violation(`a request on ${node.name} has completed twice`);
        if (!ok) this.hasFailed = true;
        if (!ok) node.cluster.requestFailed(node);
        request.done(ok);
        if (this.afterLastRequest !== undefined) this.stopWhenDone(this.afterLastRequest);
        if (this.hasFailed) node.cluster.manager.lookAt(node);
      });
    if (opener === undefined) return end(false);
    if (!node.alive) return;
    request.sentTo = opener;
    node.machine.input(() => request.send(opener, { onIoDone: (error) => end(error === 0) }));
  }
}
