/** Extents of 4 MiB, and their slots in the activity log. */
import { AL_FREE } from '../../metadata/activity-log';
import { type DeviceBitmap } from '../bitmap/device-bitmap';

export const AL_EXTENT_SECTORS = 8192;
export const extentOfSector = (sector: number): number => Math.floor(sector / AL_EXTENT_SECTORS);

export class Slot {
  extent = AL_FREE;
  references = 0;
  /** In a transaction that is not on disk yet. */
  pending = false;
  /** The data disk's flush mark when the last write to the extent had ended. */
  idleSince = 0;
  /** The log's tick at that moment. */
  idleTick = 0;
  newer: Slot | undefined;
  older: Slot | undefined;
  constructor(public index: number) {}
}

/** Dirty pages of the bitmap that hold bits of the extents, ascending. */
export function pagesOfExtents(bitmap: DeviceBitmap, extents: readonly number[]): number[] {
  const pages = new Set<number>();
  for (const extent of extents) {
    const from = extent * AL_EXTENT_SECTORS;
    if (from >= bitmap.sectors) continue;
    const { first, last } = bitmap.pagesOf(from, Math.min(from + AL_EXTENT_SECTORS, bitmap.sectors));
    for (let page = first; page <= last; page++) if (bitmap.dirty.changesOf(page) !== 0) pages.add(page);
  }
  return [...pages].sort((a, b) => a - b);
}
