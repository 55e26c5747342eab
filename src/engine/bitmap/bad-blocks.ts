/**
 * The blocks of a disk that have no usable data, until a write or a peer's copy replaces them.
 *
 * - Unreadable: the disk fails to read them, and no peer had a copy. The disk is asked again each time, so an error that
 *   passes loses nothing. They are not stored.
 * - Lost: a resync could not bring them. The disk would return old data, so it is never asked. The superblock stores them.
 */
import { type LostRange, MOST_LOST_RANGES, MOST_LOST_SECTORS } from '../../metadata/lost-sectors';
import { type Superblock09 } from '../../metadata/superblock-09';
import { DeviceBitmap } from './device-bitmap';

/** Limits the list, since a disk that fails every read has any number of bad blocks. */
const MOST_LISTED = 1024;

const endOf = ({ sector, sectors }: LostRange): number => sector + sectors;
const between = (sector: number, end: number): LostRange[] =>
  sector < end ? [{ sector, sectors: end - sector }] : [];

/** Sorts the ranges, and merges those that touch. */
function joined(ranges: readonly LostRange[]): LostRange[] {
  const result: LostRange[] = [];
  for (const next of ranges.toSorted((one, two) => one.sector - two.sector)) {
    const last = result.at(-1);
    if (last === undefined || endOf(last) < next.sector) result.push(next);
    else result.splice(-1, 1, ...between(last.sector, Math.max(endOf(last), endOf(next))));
  }
  return result;
}

export class BadBlocks {
  private unreadable: DeviceBitmap | undefined;

  constructor(
    private readonly superblock: Superblock09,
    private readonly sectors: number,
  ) {}

  private get lost(): readonly LostRange[] {
    return this.superblock.lostSectors ?? [];
  }
  /** The first lost range that overlaps these sectors. */
  findLost(sector: number, sectors: number): LostRange | undefined {
    return this.superblock.lostSectors?.find(
      (lost) => lost.sector < sector + sectors && sector < endOf(lost),
    );
  }
  overlaps(sector: number, sectors: number): boolean {
    return (
      this.findLost(sector, sectors) !== undefined || this.unreadable?.anyInRange(0, sector, sectors) === true
    );
  }
  /** The unreadable and the lost ranges, ascending. */
  ranges(): LostRange[] {
    const all = [...this.lost];
    for (const { from, end } of this.unreadable?.runs(0) ?? []) {
      if (all.length >= MOST_LISTED) break;
      all.push(...between(from * 8, end * 8));
    }
    return joined(all).flatMap((range) => between(range.sector, Math.min(this.sectors, endOf(range))));
  }

  addUnreadable(sector: number, sectors: number): void {
    this.unreadable ??= new DeviceBitmap(this.sectors, 1, 4096);
    this.unreadable.setRange(0, sector, sectors);
  }
  noteReadable(sector: number, sectors: number): void {
    this.unreadable?.clearRange(0, sector, sectors);
  }

  /** Adds the ranges to the superblock in memory. False: it has no room for them. */
  addLost(ranges: readonly LostRange[]): boolean {
    const before = this.lost;
    const lost = joined([...before, ...ranges]);
    const total = lost.reduce((sum, { sectors }) => sum + sectors, 0);
    if (lost.length > Math.max(before.length, MOST_LOST_RANGES) || total > MOST_LOST_SECTORS) return false;
    this.setLost(lost);
    return true;
  }
  /** True if the superblock in memory has changed. */
  noteWritten(sector: number, sectors: number): boolean {
    this.noteReadable(sector, sectors);
    if (this.findLost(sector, sectors) === undefined) return false;
    this.setLost(
      this.lost.flatMap((lost) => [
        ...between(lost.sector, Math.min(sector, endOf(lost))),
        ...between(Math.max(lost.sector, sector + sectors), endOf(lost)),
      ]),
    );
    return true;
  }
  private setLost(lost: readonly LostRange[]): void {
    if (lost.length > 0) this.superblock.lostSectors = lost;
    else delete this.superblock.lostSectors;
  }
}
