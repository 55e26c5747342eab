/**
 * Ranges of one device that are being worked on: application writes, writes of peers, resync and verify (engine.md
 * 10.13). Each has a serial number. A range waits only for *earlier* overlapping ones of a kind that it conflicts with,
 * so overlapping work runs in order of arrival and cannot deadlock.
 *
 * Ranges are held in buckets of 128 KiB: a usual request touches one or two. Buckets far from each other share a list,
 * which stays when it is empty, so nothing is allocated for a request. Large discards and holes, which would be in
 * every list, have one of their own.
 */
export const IntervalKind = {
  /** An application write that the local disk is working on. */
  AppWrite: 1,
  PeerWrite: 2,
  /** A resync request sent, its reply not here yet. */
  ResyncRequest: 4,
  /** A resync reply that is to be written. */
  ResyncWrite: 8,
  /** A `ResyncWrite` that the local disk is working on. */
  ResyncWriteOnDisk: 264,
  /** A read for a peer's resync. */
  ResyncRead: 16,
  /** A block of an online verify. */
  Verify: 32,
  /** An application write that waits for its turn, or for peers. A peer may hold it until a resync reply is written, so none waits for it. */
  AppWriteWaiting: 64,
  /** Copies are being compared (data/reads/copies.ts). No request waits for this kind. */
  Watch: 128,
  /** A Primary's read that makes the copies equal (data/reads/settle-read.ts). Only another such read waits for it. */
  SettlingRead: 512,
} as const;
export type IntervalKind = (typeof IntervalKind)[keyof typeof IntervalKind];

/** Application writes from their admission to their completion. */
export const APP_WRITES = IntervalKind.AppWrite | IntervalKind.AppWriteWaiting;

export const RESYNC_ON_DISK = IntervalKind.ResyncWriteOnDisk & ~IntervalKind.ResyncWrite;

export interface Interval {
  readonly sector: number;
  readonly sectors: number;
  readonly intervalKind: IntervalKind;
  /** Given by `insert`. 0 = not in a set. */
  serial: number;
}

const BUCKET_SECTORS = 256;
/** The number of lists; a power of two. */
const LISTS = 256;
/** 4 MiB. */
const WIDE_SECTORS = 8192;
const bucketOf = (sector: number): number => Math.floor(sector / BUCKET_SECTORS);
const meets = (a: Interval, sector: number, sectors: number, kinds: number): boolean =>
  (a.intervalKind & kinds) !== 0 && a.sector < sector + sectors && sector < a.sector + a.sectors;
/** The last bucket of a range to look at: a range that is longer than that touches every list. */
const lastBucket = (sector: number, sectors: number): number =>
  Math.min(bucketOf(sector + sectors - 1), bucketOf(sector) + LISTS - 1);

export class IntervalSet {
  private readonly lists: Interval[][] = [];
  private readonly wide: Interval[] = [];
  private lastSerial = 0;
  size = 0;

  private list(bucket: number): readonly Interval[] {
    return this.lists[bucket % LISTS] ?? NONE;
  }

  insert(interval: Interval): void {
    interval.serial = ++this.lastSerial;
    if (this.lists.length === 0) for (let i = 0; i < LISTS; i++) this.lists.push([]);
    this.size++;
    if (interval.sectors >= WIDE_SECTORS) return void this.wide.push(interval);
    const last = lastBucket(interval.sector, interval.sectors);
    for (let bucket = bucketOf(interval.sector); bucket <= last; bucket++)
      this.lists[bucket % LISTS]?.push(interval);
  }
  /** Does nothing if the interval is not in the set. */
  remove(interval: Interval): void {
    if (interval.serial === 0) return;
    interval.serial = 0;
    this.size--;
    if (interval.sectors >= WIDE_SECTORS) return void this.wide.splice(this.wide.indexOf(interval), 1);
    const last = lastBucket(interval.sector, interval.sectors);
    for (let bucket = bucketOf(interval.sector); bucket <= last; bucket++) {
      const list = this.lists[bucket % LISTS];
      if (list === undefined) continue;
      // A list has only a few entries, so this loop is faster than a call of indexOf.
      let at = list.length - 1;
      while (at >= 0 && list[at] !== interval) at--;
      if (at < 0) continue;
      const moved = list.pop();
      if (moved !== undefined && moved !== interval) list[at] = moved;
    }
  }
  /** Does `interval` overlap an earlier one of the kinds? */
  mustWait(interval: Interval, kinds: number): boolean {
    return this.find(interval.sector, interval.sectors, kinds, interval.serial) !== undefined;
  }
  /** Some interval of the kinds that overlaps the range, with a serial number below `before`. */
  find(sector: number, sectors: number, kinds: number, before = this.lastSerial + 1): Interval | undefined {
    if (this.size === 0) return undefined;
    const last = lastBucket(sector, sectors);
    for (let bucket = bucketOf(sector); bucket <= last; bucket++)
      for (const other of this.list(bucket))
        if (other.serial < before && meets(other, sector, sectors, kinds)) return other;
    for (const other of this.wide)
      if (other.serial < before && meets(other, sector, sectors, kinds)) return other;
    return undefined;
  }
  /** Calls `visit` once for each interval of the kinds that overlaps the range. `visit` may change the set. */
  forEach(sector: number, sectors: number, kinds: number, visit: (interval: Interval) => void): void {
    let found: Set<Interval> | undefined;
    const last = lastBucket(sector, sectors);
    for (let bucket = bucketOf(sector); bucket <= last; bucket++)
      for (const other of this.list(bucket))
        if (meets(other, sector, sectors, kinds)) (found ??= new Set()).add(other);
    for (const other of this.wide) if (meets(other, sector, sectors, kinds)) (found ??= new Set()).add(other);
    found?.forEach(visit);
  }
}
const NONE: readonly Interval[] = [];
