/**
 * Watches every request to a device's disks, so that none can block the device forever (engine.md 10.12). When the oldest has waited too
 * long, the disks are abandoned: all present and later requests fail with EIO.
 */
import {
  type Disk,
  type DiskOpenWaiter,
  type Disks,
  type DiskWaiter,
  Errno,
  type ErrnoCode,
  type Scheduler,
  type TimerHandle,
} from '../ports';
import { AgeList } from './age-list';
import { forAll } from './disk-batch';
import { FailedReads } from './failed-reads';

/** Milliseconds between two checks while requests are in flight: the limits can change at any time. */
const LOOK = 500;

/** Milliseconds; Infinity: no limit. */
export interface Patience {
  /** The longest wait for one request. */
  readonly age: number;
  /** The longest time in which the disks complete no request at all. */
  readonly silence: number;
}

export interface DiskWatchOwner {
  readonly scheduler: Scheduler;
  /** The limits that apply now. */
  patience(): Patience;
  /** Called before the requests fail, with the limit that was exceeded. */
  onDiskHangs(limit: number): void;
  /** A disk was gone for a moment with unflushed writes. Called before the requests fail that have ended since. */
  onCacheLost(): void;
  /** `isExamining` has changed. */
  onExamination(): void;
  /** The waiter of a request has thrown. */
  onException(error: unknown): void;
}

/** An entry in the list of requests in flight, which is ordered by age. */
class Watched implements DiskWaiter {
  older: Watched | undefined;
  newer: Watched | undefined;
  constructor(
    private readonly watch: DiskWatch,
    readonly since: number,
    readonly waiter: DiskWaiter,
    readonly changesData: boolean,
    readonly cachedOn: WatchedDisk | undefined,
  ) {}
  onDiskDone(error: ErrnoCode): void {
    this.watch.ended(this, error);
  }
}

export class DiskWatch {
  gaveUp = false;
  /** The error of the request that failed last. */
  lastError: ErrnoCode = 0;
  /** In doubt once a write or a flush has failed: the disk may have dropped data that no later flush restores. Lost if we detach for it. */
  cache: 'intact' | 'in-doubt' | 'lost' = 'intact';
  private readonly disks = new Set<Disk>();
  private requests = new AgeList<Watched>();
  private timer: TimerHandle | undefined;
  private answeredAt = -Infinity;
  /** When we last waited for room without a limit. That time does not count against the disk. */
  private excusedAt = -Infinity;
  /** Failed reads whose cause is being sought, and the results that wait for that. */
  private examinations = 0;
  private held: { readonly request: Watched; readonly error: ErrnoCode }[] = [];

  constructor(readonly owner: DiskWatchOwner) {}

  /** Milliseconds for which the oldest request has been under way. */
  get longestWait(): number {
    const { oldest } = this.requests;
    return oldest === undefined ? 0 : this.owner.scheduler.now() - oldest.since;
  }

  get isOutOfRoom(): boolean {
    return this.disks.values().some((disk) => disk.isOutOfRoom === true);
  }

  open(disks: Disks, path: string, claim: string, waiter: WatchedOpenWaiter): void {
    let report = (): void => waiter.onDiskOpenFailed({ kind: 'cannot-open', errno: Errno.ETIMEDOUT });
    const request = this.begin({ onDiskDone: () => report() });
    if (request === undefined) return;
    const end = (outcome: () => void): void => {
      if (!this.gaveUp) report = outcome;
      request.onDiskDone(0);
    };
    disks.open(path, claim, {
      onDiskOpenFailed: (failure) => end(() => waiter.onDiskOpenFailed(failure)),
      onDiskOpened: (disk) => {
        if (this.gaveUp) return disk.close({ onDiskDone: () => undefined });
        this.disks.add(disk);
        end(() => waiter.onDiskOpened(new WatchedDisk(disk, this)));
      },
    });
  }
  close(disk: Disk, waiter: DiskWaiter): void {
    this.disks.delete(disk);
    disk.close(this.begin(waiter) ?? { onDiskDone: () => undefined });
  }

  /** Returns the waiter to give to the disk. Undefined: the disks were abandoned, and `waiter` gets an error. */
  begin(waiter: DiskWaiter, changesData = false, cachedOn?: WatchedDisk): DiskWaiter | undefined {
    const { scheduler } = this.owner;
    if (this.gaveUp) {
      scheduler.soon({ run: () => waiter.onDiskDone(Errno.EIO) });
      return undefined;
    }
    const request = new Watched(this, scheduler.now(), waiter, changesData, cachedOn);
    this.requests.pushNewest(request);
    this.timer ??= scheduler.after(Math.min(LOOK, this.owner.patience().age), this);
    return request;
  }
  ended(request: Watched, error: ErrnoCode): void {
    if (this.gaveUp) return;
    this.answeredAt = this.owner.scheduler.now();
    if (this.examinations > 0) return void this.held.push({ request, error });
    request.cachedOn?.noteCachedWrite();
    if (error !== 0) {
      this.lastError = error;
      if (request.changesData && error !== Errno.ENOSPC && error !== Errno.ENODATA) this.doubtCache();
    }
    this.requests.unlink(request);
    try {
      request.waiter.onDiskDone(error);
    } catch (exception) {
      this.owner.onException(exception);
    }
  }

  doubtCache(): void {
    if (this.cache === 'intact') this.cache = 'in-doubt';
  }
  noteFailed(): void {
    if (this.cache === 'in-doubt') this.cache = 'lost';
  }

  /** Until as many calls of `releaseResults`, no flush succeeds and no read returns data: the disk may have lost its cache. */
  holdResults(): void {
    if (this.examinations++ === 0) this.owner.onExamination();
  }
  get isExamining(): boolean {
    return this.examinations > 0;
  }
  releaseResults(isCacheLost: boolean): void {
    if (isCacheLost && this.cache !== 'lost' && !this.gaveUp) {
      this.cache = 'lost';
      this.lastError = Errno.EIO;
      this.owner.onCacheLost();
    }
    if (--this.examinations > 0) return;
    this.owner.onExamination();
    const failure = this.cache === 'lost' ? Errno.EIO : 0;
    for (const { request, error } of this.held.splice(0)) this.ended(request, error || failure);
  }

  onTimer(): void {
    const { scheduler } = this.owner;
    this.timer = undefined;
    if (this.requests.oldest === undefined) return;
    const { since } = this.requests.oldest;
    const { age, silence } = this.owner.patience();
    if (age === Infinity && this.isOutOfRoom) this.excusedAt = scheduler.now();
    const tooOld = Math.max(since, this.excusedAt) + age;
    const tooSilent = Math.max(since, this.answeredAt) + silence;
    const left = Math.min(tooOld, tooSilent) - scheduler.now();
    if (left > 0) this.timer = scheduler.after(Math.min(LOOK, Math.ceil(left)), this);
    else this.giveUp(tooOld <= tooSilent ? age : silence);
  }
  private giveUp(limit: number): void {
    const { oldest } = this.requests;
    this.gaveUp = true;
    this.requests = new AgeList();
    this.owner.onDiskHangs(limit);
    const failAll = (): void => {
      for (let request = oldest; request; request = request.newer)
        this.owner.scheduler.soon({ run: request.waiter.onDiskDone.bind(request.waiter, Errno.EIO) });
    };
    forAll(this.disks, (disk, waiter) => disk.abandon(waiter), failAll);
  }
}

export interface WatchedOpenWaiter extends Pick<DiskOpenWaiter, 'onDiskOpenFailed'> {
  onDiskOpened(disk: WatchedDisk): void;
}

/** A disk as the engine uses it. It also counts flushes, so that one that would cover nothing new can be left out. */
export class WatchedDisk implements Omit<Disk, 'abandon' | 'seek'> {
  readonly path = this.port.path;
  /** Flushes that were asked for so far. */
  flushMark = 0;
  private flushedMark = 0;
  /** Writes without FUA: how many are in flight, and `flushMark` when the last one ended. */
  private writesToCache = 0;
  private cachedMark = -1;
  private readonly failedReads = new FailedReads(
    this.port,
    this.watch.owner.scheduler,
    () => this.watch.gaveUp,
  );

  constructor(
    readonly port: Disk,
    readonly watch: DiskWatch,
  ) {}

  get blockSize(): number {
    return this.port.blockSize;
  }
  get size(): number {
    return this.port.size;
  }
  get discardZeroes(): boolean {
    return this.port.discardZeroes;
  }
  get canDiscard(): boolean {
    return this.port.canDiscard;
  }
  get discardGranularity(): number {
    return this.port.discardGranularity;
  }
  get needsWriteBack(): boolean {
    return this.port.needsWriteBack === true;
  }
  /** True if all writes that had completed when `flushMark` was `mark` are on stable storage. */
  isFlushedSince(mark: number): boolean {
    return this.flushedMark > mark;
  }
  private get hasUnflushedWrites(): boolean {
    return this.writesToCache > 0 || !this.isFlushedSince(this.cachedMark);
  }
  private beginCachedWrite(waiter: DiskWaiter): DiskWaiter | undefined {
    this.writesToCache++;
    return this.watch.begin(waiter, true, this);
  }
  noteCachedWrite(): void {
    this.writesToCache--;
    this.cachedMark = this.flushMark;
  }

  read(offset: number, into: Uint8Array, waiter: DiskWaiter): void {
    const watched = this.watch.begin(waiter);
    if (watched === undefined) return;
    const onDiskDone = (error: ErrnoCode): void => {
      // A read that was in flight when the cache was lost may have got the blocks from before.
      if (this.watch.cache === 'lost') return watched.onDiskDone(error || Errno.EIO);
      if (error === 0 || this.watch.gaveUp) return watched.onDiskDone(error);
      this.watch.holdResults();
      watched.onDiskDone(error);
      this.failedReads.examine(offset, into, error, (isBadRange) =>
        this.watch.releaseResults(!isBadRange && this.hasUnflushedWrites),
      );
    };
    this.port.read(offset, into, { onDiskDone });
  }
  write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void {
    const watched = fua ? this.watch.begin(waiter, true) : this.beginCachedWrite(waiter);
    if (watched) this.port.write(offset, from, fua, watched);
  }
  flush(waiter: DiskWaiter): void {
    const mark = ++this.flushMark;
    const watched = this.watch.begin({
      onDiskDone: (error) => {
        if (error !== 0) this.watch.doubtCache();
        if (this.watch.cache === 'intact') this.flushedMark = Math.max(this.flushedMark, mark);
        waiter.onDiskDone(error);
      },
    });
    if (watched) this.port.flush(watched);
  }
  discard(offset: number, length: number, waiter: DiskWaiter): void {
    const watched = this.beginCachedWrite(waiter);
    if (watched) this.port.discard(offset, length, watched);
  }
  zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void {
    const watched = this.beginCachedWrite(waiter);
    if (watched) this.port.zeroOut(offset, length, mayUnmap, watched);
  }
  /** A disk that cannot tell has data everywhere. */
  seek(offset: number, what: 'data' | 'hole', onFound: (offset: number) => void): void {
    let found = what === 'data' ? offset : this.size;
    const watched = this.watch.begin({ onDiskDone: () => onFound(found) });
    if (watched === undefined) return;
    this.port.seek(offset, what, {
      onFound: (at) => {
        if (!this.watch.gaveUp) found = at;
        watched.onDiskDone(0);
      },
    });
  }
  refreshSize(waiter: DiskWaiter): void {
    const watched = this.watch.begin(waiter);
    if (watched) this.port.refreshSize(watched);
  }
  dropCache(): void {
    if (!this.watch.gaveUp) this.port.dropCache?.();
  }
  close(waiter: DiskWaiter): void {
    this.watch.close(this.port, waiter);
  }
}
