/** Activates extents before they are needed: those ahead of a sequential writer, and those around the writes of a scattered one. */
import { type Scheduler } from '../ports';
import { AL_EXTENT_SECTORS, extentOfSector } from './extents';

/** The most extents that are activated ahead of a sequential writer, and the fewest that it must have written in a row. */
const [MOST_AHEAD, LEAST_AHEAD] = [16, 2];
/** Writes count as scattered when SCATTERED of them have waited for the log within SCATTERED_WITHIN milliseconds. */
const [SCATTERED, SCATTERED_WITHIN] = [64, 10_000];
/** A scattered write activates its whole group of GROUP extents, if USED_OF_GROUP of them are in the log already. */
const [GROUP, USED_OF_GROUP] = [32, 2];

interface Log {
  has(extent: number): boolean;
  /** There is room without an eviction, even if each waiting write takes `count` extents. */
  hasRoomFor(count: number): boolean;
  mayReference(count: number): boolean;
  activate(first: number, end: number): void;
}

export class ExtentForecast {
  /** The sectors that the latest run of sequential writes has covered. */
  private runStart = 0;
  private runEnd = 0;
  /** The extent up to which that run was activated ahead. */
  private aheadUpTo = 0;
  /** Writes that have had to wait since `missesSince`. */
  private misses = 0;
  private missesSince = 0;

  constructor(
    private readonly log: Log,
    private readonly scheduler: Scheduler,
  ) {}

  /** `isActive`: the write did not have to wait for the log. */
  noteWrite(sector: number, sectors: number, isActive: boolean): void {
    if (sector !== this.runEnd) {
      this.runStart = sector;
      this.aheadUpTo = 0;
      if (!isActive) this.activateAround(extentOfSector(sector));
    }
    this.runEnd = sector + sectors;
    if (sector - this.runStart >= LEAST_AHEAD * AL_EXTENT_SECTORS) this.activateAhead();
  }
  /** Activates the next extents while half of the previous batch is still ahead of the writer. */
  private activateAhead(): void {
    const next = extentOfSector(this.runEnd - 1) + 1;
    const count = Math.min(MOST_AHEAD, extentOfSector(this.runEnd - this.runStart));
    if (this.aheadUpTo - next > count / 2 || !this.log.mayReference(count)) return;
    const first = Math.max(next, this.aheadUpTo);
    this.aheadUpTo = next + count;
    this.log.activate(first, this.aheadUpTo);
  }
  /** Otherwise a log that starts empty would cost a transaction for each of its extents. Nothing is evicted for a guess. */
  private activateAround(extent: number): void {
    if (this.log.has(extent)) return;
    const now = this.scheduler.now();
    if (now - this.missesSince > SCATTERED_WITHIN) [this.misses, this.missesSince] = [0, now];
    if (++this.misses < SCATTERED || !this.log.hasRoomFor(GROUP) || !this.log.mayReference(GROUP)) return;
    const first = extent - (extent % GROUP);
    let used = 0;
    for (let other = first; other < first + GROUP; other++) if (this.log.has(other)) used++;
    if (used >= USED_OF_GROUP) this.log.activate(first, first + GROUP);
  }
}
