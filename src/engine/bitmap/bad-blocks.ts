/**
 * The blocks of a disk that have no usable data, until a write or a peer's copy replaces them.
 *
 * - Unreadable: the disk fails to read them, and no peer had a copy. The disk is asked again each time, so an error that
 *   passes loses nothing. They are not stored.
 * - Lost: a resync could not bring them. The disk would return old data, so it is never asked. The superblock stores them.
 * - Damaged: the majority of the disks has other data. They are stored as lost. Until somebody needs one, only a scrub reads it, so that
 *   the administrator can still see and save what the disk holds.
 */
import { type LostRange, MOST_LOST_RANGES, MOST_LOST_SECTORS } from '../../metadata/lost-sectors';
import { type Superblock09 } from '../../metadata/superblock-09';
import { type BitRange, DeviceBitmap } from './device-bitmap';

/** Limits the list, since a disk that fails every read has any number of bad blocks. */
const MOST_LISTED = 1024;

const [UNTOUCHED, UNSTORED] = [0, 1];

const endOf = ({ sector, sectors }: LostRange): number => sector + sectors;
const between = (sector: number, end: number): LostRange[] =>
  sector < end ? [{ sector, sectors: end - sector }] : [];

const inSectors = ({ from, end }: BitRange): LostRange[] => between(from * 8, end * 8);
const without = (whole: LostRange, parts: readonly LostRange[]): LostRange[] =>
  parts.reduce(
    (rest, part) =>
      rest.flatMap((one) => [
        ...between(one.sector, Math.min(part.sector, endOf(one))),
        ...between(Math.max(one.sector, endOf(part)), endOf(one)),
      ]),
    [whole],
  );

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
  /** Slot `UNTOUCHED`: damaged, stored as lost, and not needed so far. Slot `UNSTORED`: damaged, without room in the superblock. */
  private damaged: DeviceBitmap | undefined;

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
    return this.holdsWrongData(sector, sectors) || this.unreadable?.anyInRange(0, sector, sectors) === true;
  }
  holdsWrongData(sector: number, sectors: number): boolean {
    return (
      this.findLost(sector, sectors) !== undefined ||
      this.damaged?.anyInRange(UNSTORED, sector, sectors) === true
    );
  }
  /** All that is wrong in these sectors is damage that has not been needed so far. */
  isOnlyUntouched(sector: number, sectors: number): boolean {
    const isWithin = (range: LostRange): boolean => range.sector < sector + sectors && sector < endOf(range);
    return !this.neededLost().some(isWithin) && this.damaged?.anyInRange(UNSTORED, sector, sectors) !== true;
  }
  private neededLost(): LostRange[] {
    const untouched = [...(this.damaged?.runs(UNTOUCHED) ?? [])].flatMap(inSectors);
    return this.lost.flatMap((range) => without(range, untouched));
  }
  /** The unreadable and the lost ranges, ascending. */
  ranges(): LostRange[] {
    const all = this.neededLost();
    for (const runs of [this.unreadable?.runs(0), this.damaged?.runs(UNSTORED)])
      for (const run of runs ?? []) {
        if (all.length >= MOST_LISTED) break;
        all.push(...inSectors(run));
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
  /** True if the superblock in memory has them now. If not, they have to be repaired at once. */
  addDamaged(range: LostRange): boolean {
    const isStored = this.lost.length < MOST_LOST_RANGES / 2 && this.addLost([range]);
    this.damaged ??= new DeviceBitmap(this.sectors, 2, 4096);
    this.damaged.setRange(isStored ? UNTOUCHED : UNSTORED, range.sector, range.sectors);
    return isStored;
  }
  /** Somebody needs these sectors, so their damage becomes a lost block like any other. False: there was none. */
  touchDamaged(sector: number, sectors: number): boolean {
    const blocks = [Math.floor(sector / 8), Math.ceil((sector + sectors) / 8)] as const;
    return (this.damaged?.clearBits(UNTOUCHED, ...blocks) ?? 0) > 0;
  }
  /** True if the superblock in memory has changed. */
  noteWritten(sector: number, sectors: number): boolean {
    for (const slot of [UNTOUCHED, UNSTORED]) this.damaged?.clearRange(slot, sector, sectors);
    this.noteReadable(sector, sectors);
    if (this.findLost(sector, sectors) === undefined) return false;
    this.setLost(this.lost.flatMap((lost) => without(lost, [{ sector, sectors }])));
    return true;
  }
  private setLost(lost: readonly LostRange[]): void {
    if (lost.length > 0) this.superblock.lostSectors = lost;
    else delete this.superblock.lostSectors;
  }
}
