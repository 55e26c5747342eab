import { type ErrnoCode } from '../../engine/ports';
import { type ExportedDevice, type IoWaiter, type Opener } from '../../engine/application-io';
import { sectorBytes } from '../checker/tagged-sectors';
import { type Write } from '../checker/ledger';
import { type Position } from '../checker/position';
import { type RandomStream } from '../world/random-stream';
import { type CheckedNode } from '../checker/checked-node';
import { steadyRead } from './steady-reads';
import { coveredByFlush } from '../checker/flushes';
import { Violation } from '../cluster/violation';

/** How often a flush follows a write: databases and file systems flush all the time. */
const COMMITS = 0.3;

/** Steady reads of one application in flight at a time. */
const MOST_STEADY_READS = 4;

/**
 * What runs on top of one node's device during one life of its host: it opens the device, writes recognisable data,
 * reads it back and checks what it gets.
 */
export class Application {
  private opener: Opener | undefined;
  private opening = false;
  private closing: (() => void) | undefined;
  private readonly writes = new Set<Write>();
  flushFailedAt: number | undefined;
  /** Flushes and reads in flight, without the steady reads. */
  private others = 0;
  private steadyReads = 0;
  private stopped = false;
  /** With its last acknowledged write. */
  private last: Position | undefined;
  /** Decides when it flushes, and changes no other random choice. */
  private readonly commits: RandomStream;

  constructor(private readonly node: CheckedNode) {
    this.commits = node.cluster.world.luck.split(`commits of ${node.name}, life ${node.machine.lives}`);
  }

  get isOpen(): boolean {
    return this.opener !== undefined && this.closing === undefined;
  }
  get isBusy(): boolean {
    return this.writes.size > 0 || this.others > 0 || this.opening || this.closing !== undefined;
  }
  /** It is to close, and something that was asked for has not completed yet. */
  get waitsToClose(): boolean {
    return this.closing !== undefined && this.inFlight + this.steadyReads > 0;
  }
  get isReading(): boolean {
    return this.steadyReads > 0;
  }
  get inFlight(): number {
    return this.writes.size + this.others;
  }

  /** `decided` is called when it is open, or refused. */
  open(device: ExportedDevice, decided: () => void = () => undefined): void {
    if (this.opener !== undefined || this.opening) return;
    this.opening = true;
    const waiter = {
      onOpened: (opener: Opener): void => {
        this.opening = false;
        this.opener = opener;
        this.node.cluster.histogram.count('open: done');
        decided();
      },
      onOpenFailed: (error: ErrnoCode): void => {
        this.opening = false;
        this.node.cluster.histogram.count(`open: errno ${error}`);
        decided();
      },
    };
    this.node.machine.input(() => device.open({ command: 'application', pid: 1 }, true, false, waiter));
  }
  /** Closes the device when nothing is in flight any more, then calls `done`. */
  close(done: () => void): void {
    if (this.opener === undefined) return done();
    this.closing = done;
    this.closeIfIdle();
  }
  private closeIfIdle(): void {
    const { closing, opener } = this;
    if (closing === undefined || opener === undefined || this.inFlight + this.steadyReads > 0) return;
    this.closing = undefined;
    this.opener = undefined;
    this.node.cluster.world.later(0, () => {
      if (this.stopped) return;
      this.node.machine.input(() => opener.close());
      // Closing may have been the moment at which the host stopped.
      if (this.node.alive) closing();
    });
  }
  /** The host stopped: what was in flight may have happened or not. */
  hostStopped(): void {
    this.stopped = true;
    this.opener = undefined;
    for (const record of this.writes) this.node.cluster.ledger.abandoned(record);
    this.writes.clear();
  }

  private overlaps(firstSector: number, sectors: number): boolean {
    for (const busy of this.writes) {
      if (firstSector < busy.first + busy.count && busy.first < firstSector + sectors) return true;
    }
    return false;
  }
  /** False if a write in flight overlaps: a well-behaved application does not do that. */
  write(firstSector: number, sectors: number, kind: 'write' | 'write-fua' | 'discard' | 'zero-out'): boolean {
    const { opener } = this;
    if (opener === undefined || !this.isOpen || this.overlaps(firstSector, sectors)) return false;
    const { ledger, histogram, world } = this.node.cluster;
    const zero = kind === 'discard' || kind === 'zero-out';
    const record = ledger.issue({ first: firstSector, count: sectors }, zero);
    this.writes.add(record);
    histogram.count(kind);
    world.trace.line(
      () => `${this.node.name} application: ${kind} ${record.id} to ${firstSector}+${sectors}`,
    );
    const { bytes } = record;
    const lives = this.node.cluster.livesOfAll();
    const onIoDone = (error: ErrnoCode): void => {
      if (!this.writes.delete(record)) throw new Violation(`write ${record.id} completed twice`);
      // The buffer is ours again: an engine that still uses it gets garbage.
      bytes?.fill(0xee);
      this.written(record, error, lives);
    };
    const offset = firstSector * sectorBytes;
    const length = sectors * sectorBytes;
    this.node.machine.input(() => {
      if (bytes !== undefined) opener.write(offset, bytes, kind === 'write-fua', { onIoDone });
      else if (kind === 'discard') opener.discard(offset, length, { onIoDone });
      else opener.zeroOut(offset, length, true, { onIoDone });
    });
    return true;
  }
  private written(record: Write, error: ErrnoCode, lives: readonly number[]): void {
    const { cluster } = this.node;
    cluster.world.trace.line(() => `${this.node.name} application: write ${record.id} ended, error ${error}`);
    if (error !== 0) {
      cluster.ledger.abandoned(record);
      cluster.histogram.count(`write: errno ${error}`);
    } else {
      cluster.histogram.count('write: acknowledged');
      this.last = cluster.writeAcknowledged(this.node, record, lives) ?? this.last;
      if (this.commits.chance(COMMITS)) cluster.world.later(0, () => this.flush());
    }
    this.closeIfIdle();
  }

  flush(): void {
    const { opener, node } = this;
    if (opener === undefined || !this.isOpen) return;
    // What had completed before the flush was asked for is covered.
    const covered = coveredByFlush(node, this.last);
    const waiter = this.waiterFor('flush', () => {
      const position = covered();
      if (position !== undefined) node.cluster.flushCompleted(node, position);
    });
    node.machine.input(() => opener.flush(waiter));
  }
  read(firstSector: number, sectors: number): void {
    const { opener, node } = this;
    if (opener === undefined || !this.isOpen) return;
    const { ledger, positions } = node.cluster;
    const bytes = new Uint8Array(sectors * sectorBytes);
    const source = node.dataSource;
    const remains = source && positions.whatRemainsOf(source.name);
    const wrongIn = ledger.beginRead({ first: firstSector, count: sectors });
    const waiter = this.waiterFor('read', () => {
      if (remains === undefined || positions.diverged) return;
      const wrong = wrongIn(bytes, [remains()]);
      if (wrong !== undefined) throw new Violation(`a read on ${node.name}: ${wrong.text}`);
    });
    node.machine.input(() => opener.read(firstSector * sectorBytes, bytes, waiter));
  }
  /** Counts a request as in flight until it completes. */
  private waiterFor(kind: 'flush' | 'read', onSuccess: () => void): IoWaiter {
    const { histogram } = this.node.cluster;
    this.others++;
    histogram.count(kind);
    const onIoDone = (error: ErrnoCode): void => {
      this.others--;
      if (error === 0) onSuccess();
      else histogram.count(`${kind}: errno ${error}`);
      if (error !== 0 && kind === 'flush') this.flushFailedAt = this.node.cluster.world.now();
      this.closeIfIdle();
    };
    return { onIoDone };
  }
  /** Beside all other requests: only `close` waits for it. */
  readAside(random: RandomStream): void {
    if (this.opener === undefined || !this.isOpen || this.steadyReads >= MOST_STEADY_READS) return;
    this.steadyReads++;
    steadyRead(this.node, this.opener, random, () => {
      this.steadyReads--;
      this.closeIfIdle();
    });
  }
}
