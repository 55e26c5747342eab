import { type ErrnoCode } from '../../engine/ports';
import { type ExportedDevice, type Opener } from '../../engine/application-io';
import { recognise, sectorBytes, taggedSectors } from '../model/tagged-sectors';
import { type Position, type WriteRecord } from '../model/write-history';
import { type RandomStream } from '../world/random-stream';
import { type CheckedCluster } from './checked-cluster';
import { type CheckedNode } from './checked-node';
import { SteadyReads } from './steady-reads';
import { coveredByFlush } from './flushes';
import { Violation } from '../cluster/violation';

/** How often a flush follows a write: databases and file systems flush all the time. */
const COMMITS = 0.3;

/** A range of sectors that an operation in flight touches. */
interface Busy {
  readonly firstSector: number;
  readonly sectors: number;
}

/**
 * What runs on top of one node's device during one life of its host: it opens the device, writes recognisable data,
 * reads it back and checks what it gets.
 */
export class Application {
  private opener: Opener | undefined;
  private opening = false;
  private closing: (() => void) | undefined;
  private readonly writes = new Map<WriteRecord, Busy>();
  private others = 0;
  private stopped = false;
  private readonly steadyReads: SteadyReads;
  /** With its last acknowledged write. */
  private last: Position | undefined;
  /** Decides when it flushes, and changes no other random choice. */
  private readonly commits: RandomStream;

  constructor(
    private readonly cluster: CheckedCluster,
    private readonly node: CheckedNode,
  ) {
    this.steadyReads = new SteadyReads(cluster, node);
    this.commits = cluster.world.luck.split(`commits of ${node.name}, life ${node.machine.lives}`);
  }

  get isOpen(): boolean {
    return this.opener !== undefined && this.closing === undefined;
  }
  get isBusy(): boolean {
    return this.writes.size > 0 || this.others > 0 || this.opening || this.closing !== undefined;
  }
  /** It is to close, and something that was asked for is not answered yet. */
  get waitsToClose(): boolean {
    return this.closing !== undefined && this.inFlight + this.steadyReads.underWay > 0;
  }
  get isReading(): boolean {
    return this.steadyReads.underWay > 0;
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
        this.cluster.histogram.count('open: done');
        decided();
      },
      onOpenFailed: (error: ErrnoCode): void => {
        this.opening = false;
        this.cluster.histogram.count(`open: errno ${error}`);
        decided();
      },
    };
    this.node.machine.input(() => device.open({ command: 'application', pid: 1 }, true, false, waiter));
  }
  /** Closes the device when nothing is in flight any more, then calls `done`. */
  close(done: () => void): void {
    if (this.opener === undefined) {
      done();
      return;
    }
    this.closing = done;
    this.closeIfIdle();
  }
  private closeIfIdle(): void {
    const { closing, opener } = this;
    if (closing === undefined || opener === undefined || this.inFlight + this.steadyReads.underWay > 0)
      return;
    this.closing = undefined;
    this.opener = undefined;
    this.cluster.world.later(0, () => {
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
    for (const record of this.writes.keys()) this.cluster.history.end(record);
    this.writes.clear();
  }

  private overlaps(firstSector: number, sectors: number): boolean {
    for (const busy of this.writes.values()) {
      if (firstSector < busy.firstSector + busy.sectors && busy.firstSector < firstSector + sectors)
        return true;
    }
    return false;
  }
  /** False if a write in flight overlaps: a well-behaved application does not do that. */
  write(firstSector: number, sectors: number, kind: 'write' | 'write-fua' | 'discard' | 'zero-out'): boolean {
    const { opener } = this;
    if (opener === undefined || !this.isOpen || this.overlaps(firstSector, sectors)) return false;
    const { history, histogram } = this.cluster;
    const zero = kind === 'discard' || kind === 'zero-out';
    const record = history.issue(firstSector, sectors, zero);
    this.writes.set(record, { firstSector, sectors });
    histogram.count(kind);
    const { trace } = this.cluster.world;
    trace.line(() => `${this.node.name} application: ${kind} ${record.id} to ${firstSector}+${sectors}`);
    const bytes = zero ? undefined : taggedSectors(record.id, firstSector, sectors);
    const lives = this.cluster.livesOfAll();
    const waiter = {
      onIoDone: (error: ErrnoCode): void => {
        if (!this.writes.delete(record)) throw new Violation(`write ${record.id} completed twice`);
        // The buffer is ours again: an engine that still uses it gets garbage.
        bytes?.fill(0xee);
        this.written(record, error, lives);
      },
    };
    const offset = firstSector * sectorBytes;
    const length = sectors * sectorBytes;
    this.node.machine.input(() => {
      if (bytes !== undefined) opener.write(offset, bytes, kind === 'write-fua', waiter);
      else if (kind === 'discard') opener.discard(offset, length, waiter);
      else opener.zeroOut(offset, length, true, waiter);
    });
    return true;
  }
  private written(record: WriteRecord, error: ErrnoCode, lives: readonly number[]): void {
    const { cluster } = this;
    cluster.world.trace.line(() => `${this.node.name} application: write ${record.id} ended, error ${error}`);
    if (error !== 0) {
      cluster.history.end(record);
      cluster.histogram.count(`write: errno ${error}`);
    } else {
      cluster.histogram.count('write: acknowledged');
      this.last = cluster.writeAcknowledged(this.node, record, lives) ?? this.last;
      if (this.commits.chance(COMMITS)) cluster.world.later(0, () => this.flush());
    }
    this.closeIfIdle();
  }

  flush(): void {
    const { opener } = this;
    if (opener === undefined || !this.isOpen) return;
    const { node, cluster } = this;
    // What had completed before the flush was asked for is covered.
    const covered = coveredByFlush(cluster, node, this.last);
    this.others++;
    cluster.histogram.count('flush');
    const waiter = {
      onIoDone: (error: ErrnoCode): void => {
        this.others--;
        const position = covered();
        if (error !== 0) cluster.histogram.count(`flush: errno ${error}`);
        else if (position !== undefined) cluster.flushAnswered(node, position);
        this.closeIfIdle();
      },
    };
    node.machine.input(() => opener.flush(waiter));
  }
  read(firstSector: number, sectors: number): void {
    const { opener } = this;
    if (opener === undefined || !this.isOpen) return;
    const { cluster, node } = this;
    const bytes = new Uint8Array(sectors * sectorBytes);
    const source = cluster.dataSource(node);
    const remains = source === undefined ? undefined : cluster.positions.whatRemainsOf(source);
    const asOf = cluster.history.now;
    this.others++;
    cluster.histogram.count('read');
    const waiter = {
      onIoDone: (error: ErrnoCode): void => {
        this.others--;
        if (error !== 0) cluster.histogram.count(`read: errno ${error}`);
        else if (remains !== undefined) this.check(bytes, firstSector, remains(), asOf);
        this.closeIfIdle();
      },
    };
    node.machine.input(() => opener.read(firstSector * sectorBytes, bytes, waiter));
  }
  /** Beside all else: nobody waits for it, but who closes the device. */
  readAside(random: RandomStream): void {
    if (this.opener !== undefined && this.isOpen)
      this.steadyReads.read(this.opener, random, () => this.closeIfIdle());
  }
  private check(bytes: Uint8Array, firstSector: number, position: Position, asOf: number): void {
    if (this.cluster.positions.diverged) return;
    for (let i = 0; i * sectorBytes < bytes.length; i++) {
      const sector = firstSector + i;
      const wrong = this.cluster.history.contradiction(position, asOf, sector, recognise(bytes, i, sector));
      if (wrong !== undefined) throw new Violation(`a read on ${this.node.name}: ${wrong}`);
    }
  }
}
