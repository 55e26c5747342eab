/**
 * The application on one node: it commits (a write and a flush) and checks what it reads. It outlives a reload or a crash
 * of the daemon, as under a block device: requests wait, and those that were not completed are sent again.
 */
import { type ExportedDevice, type IoWaiter, type Opener } from '../../engine/application-io';
import { type FindingKind } from './finding';
import { type ManagedNode } from './managed-node';
import { WRITTEN_AREA } from './write-ledger';

interface Request {
  readonly send: (opener: Opener, waiter: IoWaiter) => void;
  readonly done: (ok: boolean) => void;
  /** Undefined while it is held back. */
  sentTo?: Opener;
}

export class ManagedApplication {
  isOpen = false;
  /** It got an I/O error, and does nothing more. */
  hasFailed = false;
  /** The write of the present commit has completed, and its flush has not. */
  isFlushing = false;
  private opener: Opener | undefined;
  private readonly requests = new Set<Request>();
  private isHeld = false;
  private isReading = false;
  private isCommitting = false;
  private wantsCommit = false;

  constructor(private readonly node: ManagedNode) {}

  get isWaiting(): boolean {
    return this.requests.size > 0;
  }

  get isServing(): boolean {
    return this.isOpen && !this.hasFailed && !this.isWaiting && this.node.isPrimary;
  }

  get hasRequestsInEngine(): boolean {
    return [...this.requests].some(({ sentTo }) => sentTo !== undefined);
  }

  start(device: ExportedDevice, done: () => void): void {
    this.open(device, () => {
      [this.isOpen, this.hasFailed] = [this.opener !== undefined, false];
      this.read('lost-write', () => this.commit());
      done();
    });
  }

  private open(device: ExportedDevice, done: () => void): void {
    const { node } = this;
    const ended = (opener?: Opener): void => node.later(0, () => ((this.opener = opener), done()));
    const waiter = { onOpened: ended, onOpenFailed: () => ended() };
    node.machine.input(() => device.open({ command: 'application', pid: 1 }, true, false, waiter));
  }

  /** Nothing may be waiting. */
  stop(): void {
    this.isOpen = this.wantsCommit = false;
    this.closeDevice();
  }

  closeDevice(): void {
    const { opener } = this;
    this.opener = undefined;
    if (opener !== undefined) this.node.machine.input(() => opener.close());
  }

  hold(): void {
    this.isHeld = true;
  }

  release(): void {
    this.isHeld = false;
    for (const request of [...this.requests])
      if (request.sentTo !== this.opener || !this.opener) this.send(request);
  }

  /** With the next daemon. Without a device its requests fail. */
  resume(device: ExportedDevice | undefined, done: () => void): void {
    const goOn = (): void => {
      this.release();
      done();
    };
    this.opener = undefined;
    if (device === undefined || !this.isOpen) goOn();
    else this.open(device, goOn);
  }

  /** `kind`: what it means if the data are old. */
  read(kind: FindingKind, then = (): void => undefined): void {
    const { cluster, letter } = this.node;
    if (!this.isOpen || this.hasFailed || this.isReading) return;
    this.isReading = true;
    const area = new Uint8Array(WRITTEN_AREA.length);
    const flushedBefore = cluster.ledger.flushedCount;
    this.submit(
      (opener, waiter) => opener.read(WRITTEN_AREA.offset, area, waiter),
      (ok) => {
        this.isReading = false;
        if (!ok) return;
        const [missing] = cluster.ledger.missingIn(area, flushedBefore);
        if (missing !== undefined)
          cluster.report(kind, `${letter} is Primary and reads data from before flushed write ${missing}`);
        then();
      },
    );
  }

  /** Now, or after the commit that is under way. */
  commit(): void {
    const { node } = this;
    if (!this.isOpen || this.hasFailed) return;
    this.wantsCommit = this.isCommitting;
    if (this.isCommitting) return;
    this.isCommitting = true;
    const write = node.cluster.ledger.issue();
    node.cluster.world.trace.line(() => `${node.letter} application: write ${write.id}`);
    const ended = (ok: boolean): void => {
      this.isCommitting = this.isFlushing = false;
      node.cluster.commitEnded(node, write, ok);
      if (this.wantsCommit) this.commit();
    };
    this.submit(
      (opener, waiter) => opener.write(write.offset, write.bytes, false, waiter),
      (ok) => {
        this.isFlushing = ok;
        if (ok) this.submit((opener, waiter) => opener.flush(waiter), ended);
        else ended(false);
      },
    );
  }

  private submit(send: Request['send'], done: Request['done']): void {
    const request = { send, done };
    this.requests.add(request);
    if (!this.isHeld) this.send(request);
  }

  private send(request: Request): void {
    const { node, opener } = this;
    const end = (ok: boolean): void =>
      node.later(0, () => {
        this.requests.delete(request);
        if (!ok) this.hasFailed = true;
        if (!ok) node.cluster.availability.check(node, 'gets an I/O error');
        request.done(ok);
        if (this.hasFailed) node.cluster.manager.lookAt(node);
      });
    if (opener === undefined) return end(false);
    request.sentTo = opener;
    node.machine.input(() => request.send(opener, { onIoDone: (error) => end(error === 0) }));
  }
}
