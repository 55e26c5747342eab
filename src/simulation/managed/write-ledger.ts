/** Which writes the application was told are flushed, and whether some bytes still hold them. */
import { recognise, sectorBytes, sectorsPerBlock, taggedSectors } from '../model/tagged-sectors';

export const ACTIVE_BLOCKS = 32;
/**
 * The application writes only behind the first activity-log extent. So the resync after a crash stays small, and one that
 * covers the first extent is a full sync.
 */
export const UNTOUCHED_BLOCKS = 1024;
export const DEVICE_BLOCKS = UNTOUCHED_BLOCKS + ACTIVE_BLOCKS;
const BLOCK_BYTES = sectorsPerBlock * sectorBytes;
export const WRITTEN_AREA = { offset: UNTOUCHED_BLOCKS * BLOCK_BYTES, length: ACTIVE_BLOCKS * BLOCK_BYTES };

export interface Write {
  /** 1, 2, ... in the order in which they were issued, on whichever node. */
  readonly id: number;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

const firstSectorOf = (id: number): number => (UNTOUCHED_BLOCKS + (id % ACTIVE_BLOCKS)) * sectorsPerBlock;

export class WriteLedger {
  private issued = 0;
  private readonly flushedIds: number[] = [];

  issue(): Write {
    const id = ++this.issued;
    const sector = firstSectorOf(id);
    return { id, offset: sector * sectorBytes, bytes: taggedSectors(id, sector, sectorsPerBlock) };
  }
  flushed({ id }: Write): void {
    this.flushedIds.push(id);
  }
  get flushedCount(): number {
    return this.flushedIds.length;
  }
  /** Those of the first `count` flushed writes that the written area holds neither itself nor overwritten by a later one. */
  missingIn(area: Uint8Array, count = this.flushedCount): number[] {
    return this.flushedIds.slice(0, count).filter((id) => {
      const found = recognise(area, (id % ACTIVE_BLOCKS) * sectorsPerBlock, firstSectorOf(id));
      return found.kind !== 'written' || found.write < id;
    });
  }
}
