/** Ranges of sectors, and what is left of one without others. */

export interface SectorRange {
  readonly sector: number;
  readonly sectors: number;
}

export const overlap = (one: SectorRange, two: SectorRange): boolean =>
  one.sector < two.sector + two.sectors && two.sector < one.sector + one.sectors;

/** The parts of a range that none of the `others` overlaps, ascending. */
export function without(range: SectorRange, others: readonly SectorRange[]): SectorRange[] {
  const end = range.sector + range.sectors;
  const parts: SectorRange[] = [];
  let from = range.sector;
  for (const other of [...others].sort((one, two) => one.sector - two.sector)) {
    if (other.sector >= end) break;
    if (other.sector > from) parts.push({ sector: from, sectors: other.sector - from });
    from = Math.max(from, other.sector + other.sectors);
  }
  if (from < end) parts.push({ sector: from, sectors: end - from });
  return parts;
}

const MOST_RANGES = 256;

/** Adds a range, merging it with the last one if adjacent. Too many ranges are replaced by one that covers them all. */
export function addRange(ranges: readonly SectorRange[], range: SectorRange): readonly SectorRange[] {
  const last = ranges.at(-1);
  if (last !== undefined && last.sector + last.sectors === range.sector)
    return [...ranges.slice(0, -1), { sector: last.sector, sectors: last.sectors + range.sectors }];
  if (ranges.length < MOST_RANGES) return [...ranges, range];
  const all = [...ranges, range];
  const sector = Math.min(...all.map((one) => one.sector));
  return [{ sector, sectors: Math.max(...all.map((one) => one.sector + one.sectors)) - sector }];
}
