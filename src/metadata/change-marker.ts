/**
 * Ours alone, in one unused sector of a v09 superblock (metadata.md 2.1): changes are being tracked for backups. A kernel and
 * earlier releases zero the sector when they attach the disk, which tells us that writes may have been missed.
 */
import { decodeFields, encodeFields, type RecordOf, viewOf } from './field-table';

const [OFFSET, HEAD_BYTES, SECTOR] = [1536, 64, 512];
const MAGIC = 0x75636274;
export const MARKER_REGIONS = 8 * (SECTOR - HEAD_BYTES);

const HEAD = {
  magic: { offset: 0, type: 'u32' },
  /** How often the file had been brought up to date. One that says less is an old copy. */
  saves: { offset: 4, type: 'u32' },
  /** Names the file with the changes since the last checkpoint. */
  file: { offset: 8, type: 'u64' },
  /** Another one before the first write after each attach. */
  session: { offset: 16, type: 'u64' },
  /** Bytes of the device at the last checkpoint. */
  size: { offset: 24, type: 'size' },
} as const;

export interface ChangeMarker extends Readonly<Omit<RecordOf<typeof HEAD>, 'magic'>> {
  /** A bit for each region of the device that may have changes which are not in the file. */
  readonly regions: Uint8Array;
}

export function decodeChangeMarker(superblock: Uint8Array): ChangeMarker | undefined {
  if (viewOf(superblock).getUint32(OFFSET) !== MAGIC) return undefined;
  const { saves, file, session, size } = decodeFields(HEAD, superblock.subarray(OFFSET));
  const regions = Uint8Array.from(superblock.subarray(OFFSET + HEAD_BYTES, OFFSET + SECTOR));
  return { saves, file, session, size, regions };
}

export function encodeChangeMarker(marker: ChangeMarker, superblock: Uint8Array): void {
  superblock.set(encodeFields(HEAD, { ...marker, magic: MAGIC }, HEAD_BYTES), OFFSET);
  superblock.set(marker.regions, OFFSET + HEAD_BYTES);
}
