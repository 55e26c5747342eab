/**
 * Ours alone, in the last sector of a v09 superblock (metadata.md 2.1): sectors that a resync could not bring, and whose old
 * data must not be read. The list fills one sector, so a torn write leaves the old list or the new one.
 */
import { viewOf } from './field-table';

export interface LostRange {
  readonly sector: number;
  readonly sectors: number;
}

/** A resync adds nothing beyond these limits. The other entries are for writes that split a range. */
export const MOST_LOST_RANGES = 56;
export const MOST_LOST_SECTORS = 32768;

const OFFSET = 3584;
const TAG = 0x75626c00;
/** Behind the tag: a sector of 48 bits and a length of 16 bits each. Length 0 ends the list. */
const [ENTRIES, ENTRY_BYTES, LONGEST] = [63, 8, 0xffff];
const entryAt = (index: number): number => OFFSET + (index + 1) * ENTRY_BYTES;

export function decodeLostSectors(superblock: Uint8Array): LostRange[] {
  const view = viewOf(superblock);
  if (view.getUint32(OFFSET) !== TAG) return [];
  return Array.from({ length: ENTRIES }, (_, index) => ({
    sector: view.getUint16(entryAt(index)) * 2 ** 32 + view.getUint32(entryAt(index) + 2),
    sectors: view.getUint16(entryAt(index) + 6),
  })).filter(({ sectors }) => sectors > 0);
}

/** Where writes have split the ranges too often, the closest ones are joined: a read may then fail, but never gets old data. */
function fitted(ascending: readonly LostRange[]): readonly LostRange[] {
  const ranges = [...ascending];
  while (ranges.length > ENTRIES) {
    let best = { index: 0, gap: Infinity, sector: 0, sectors: 0 };
    for (const [index, { sector, sectors }] of ranges.entries()) {
      const next = ranges[index + 1] ?? { sector: Infinity, sectors: 0 };
      const [gap, together] = [next.sector - sector - sectors, next.sector + next.sectors - sector];
      if (gap < best.gap && together <= LONGEST) best = { index, gap, sector, sectors: together };
    }
    if (best.gap === Infinity) throw new Error(`${ranges.length} lost ranges do not fit into a superblock`);
    ranges.splice(best.index, 2, { sector: best.sector, sectors: best.sectors });
  }
  return ranges;
}

export function encodeLostSectors(ascending: readonly LostRange[], superblock: Uint8Array): void {
  const view = viewOf(superblock);
  view.setUint32(OFFSET, TAG);
  for (const [index, { sector, sectors }] of fitted(ascending).entries()) {
    view.setUint16(entryAt(index), Math.floor(sector / 2 ** 32));
    view.setUint32(entryAt(index) + 2, sector % 2 ** 32);
    view.setUint16(entryAt(index) + 6, sectors);
  }
}
