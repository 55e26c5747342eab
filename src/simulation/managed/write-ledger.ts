/** Where the sectors of a managed cluster's ledger lie: they are numbered through the written areas of all volumes. */
import { Ledger, type Range } from '../checker/ledger';
import { sectorBytes, sectorsPerBlock } from '../checker/tagged-sectors';

export type { Range, Write } from '../checker/ledger';

export const ACTIVE_BLOCKS = 32;
/**
 * The application writes only behind the first activity-log extent. So the resync after a crash stays small, and one that
 * covers the first extent is a full sync.
 */
export const UNTOUCHED_BLOCKS = 1024;
export const DEVICE_BLOCKS = UNTOUCHED_BLOCKS + ACTIVE_BLOCKS;
export const AREA_SECTORS = ACTIVE_BLOCKS * sectorsPerBlock;

export const areaOf = (volume: number): Range => ({ first: volume * AREA_SECTORS, count: AREA_SECTORS });
export const volumeOf = ({ first }: Range): number => Math.floor(first / AREA_SECTORS);
/** Bytes from the start of its volume. */
export const offsetOf = ({ first }: Range): number =>
  (UNTOUCHED_BLOCKS * sectorsPerBlock + (first % AREA_SECTORS)) * sectorBytes;

export const newLedger = (): Ledger =>
  new Ledger((range) => ({ volume: volumeOf(range), offset: offsetOf(range) }));
