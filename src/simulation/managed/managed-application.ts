/** The application on one node, during one life of it: it commits (a write and a flush) and checks what it reads. */
import { type ExportedDevice, type IoWaiter, type Opener } from '../../engine/application-io';
import { type FindingKind } from './finding';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { WRITTEN_AREA } from './write-ledger';

export class ManagedApplication {
  /** It got an I/O error, and does nothing more. */
  hasFailed = false;
  /** The write of the present commit has completed, and its flush has not. */
  isFlushing = false;
  private opener: Opener | undefined;
  private isReading = false;
  private isCommitting = false;
  private wantsCommit = false;

  private readonly cluster: ManagedCluster;

  constructor(private readonly node: ManagedNode) {
    this.cluster = node.cluster;
  }

  get isOpen(): boolean {
    return this.opener !== undefined;
  }
  get isWaiting(): boolean {
    return this.isReading || this.isCommitting;
  }
  get isServing(): boolean {
    return this.isOpen && !this.hasFailed && !this.isWaiting && this.node.isPrimary;
  }

  start(device: ExportedDevice, done: () => void): void {
    const { node } = this;
    const onOpened = (opener: Opener): void =>
      node.later(0, () => {
        this.opener = opener;
        this.hasFailed = false;
        this.read('lost-write', () => this.commit());
        done();
      });
    const waiter = { onOpened, onOpenFailed: () => node.later(0, done) };
    node.machine.input(() => device.open({ command: 'application', pid: 1 }, true, false, waiter));
  }
  /** Nothing may be waiting. */
  stop(): void {
    const { opener } = this;
    this.opener = undefined;
    this.wantsCommit = false;
    if (opener !== undefined) this.node.machine.input(() => opener.close());
  }

  /** `kind`: what it means if the data are old. */
  read(kind: FindingKind, then = (): void => undefined): void {
    const { opener, cluster, node } = this;
    if (opener === undefined || this.hasFailed || this.isReading) return;
    this.isReading = true;
    const area = new Uint8Array(WRITTEN_AREA.length);
    const flushedBefore = cluster.ledger.flushedCount;
    const waiter = this.waiter((ok) => {
      this.isReading = false;
      if (!ok) return;
      const [missing] = cluster.ledger.missingIn(area, flushedBefore);
      if (missing !== undefined)
        cluster.report(kind, `${node.letter} is Primary and reads data from before flushed write ${missing}`);
      then();
    });
    node.machine.input(() => opener.read(WRITTEN_AREA.offset, area, waiter));
  }

  /** Now, or after the commit that is under way. */
  commit(): void {
    const { opener, cluster, node } = this;
    if (opener === undefined || this.hasFailed) return;
    this.wantsCommit = this.isCommitting;
    if (this.isCommitting) return;
    this.isCommitting = true;
    const write = cluster.ledger.issue();
    cluster.world.trace.line(() => `${node.letter} application: write ${write.id}`);
    const ended = (ok: boolean): void => {
      this.isCommitting = this.isFlushing = false;
      cluster.commitEnded(node, write, ok);
      if (this.wantsCommit) this.commit();
    };
    const written = this.waiter((ok) => {
      this.isFlushing = ok;
      if (ok) node.machine.input(() => opener.flush(this.waiter(ended)));
      else ended(false);
    });
    node.machine.input(() => opener.write(write.offset, write.bytes, false, written));
  }

  private waiter(done: (ok: boolean) => void): IoWaiter {
    return {
      onIoDone: (error) =>
        this.node.later(0, () => {
          if (error !== 0) this.hasFailed = true;
          done(error === 0);
          if (this.hasFailed) this.cluster.manager.lookAt(this.node);
        }),
    };
  }
}
