/** Where the sectors of a managed cluster's ledger lie: they are numbered through the written areas of all volumes. */
import { Ledger, type Range } from '../checker/ledger';
import { sectorBytes, sectorsPerBlock } from '../checker/tagged-sectors';
import { type Layout } from '../cluster/layout';

export type { Range, Write } from '../checker/ledger';

/** A workload writes to so many blocks, at the end of the device. */
export const ACTIVE_BLOCKS = 32;
/**
 * On a device of the usual size they lie behind the first activity-log extent. So the resync after a crash stays small, and one
 * that covers the first extent is a full sync.
 */
export const UNTOUCHED_BLOCKS = 1024;
export const AREA_SECTORS = ACTIVE_BLOCKS * sectorsPerBlock;

export const deviceBlocks = ({ blocks, isByHand }: Layout): number =>
  blocks ?? (isByHand === true ? 16 : UNTOUCHED_BLOCKS + ACTIVE_BLOCKS);

export const areaOf = (volume: number): Range => ({ first: volume * AREA_SECTORS, count: AREA_SECTORS });

/** A history by hand may write to any block of its one volume. */
export function newLedger(layout: Layout): Ledger {
  if (layout.isByHand === true)
    return new Ledger(({ first }) => ({ volume: 0, offset: first * sectorBytes }));
  const before = deviceBlocks(layout) - ACTIVE_BLOCKS;
  return new Ledger(({ first }) => ({
    volume: Math.floor(first / AREA_SECTORS),
    offset: (before * sectorsPerBlock + (first % AREA_SECTORS)) * sectorBytes,
  }));
}
