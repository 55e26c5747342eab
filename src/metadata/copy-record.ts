/** Ours alone, in the padding of a v09 superblock (metadata.md 2.1): this disk was copied from others, and may have their damage. */
import { decodeFields, encodeFields, type RecordOf, viewOf } from './field-table';

const [OFFSET, BYTES] = [1520, 16];
const MAGIC = 0x75636f70;

const FIELDS = {
  magic: { offset: 0, type: 'u32' },
  /** Bit n: node n was a source of the full resync. */
  sources: { offset: 4, type: 'u32' },
  /** Up to this sector a scrub has since found all disks equal. */
  comparedUpTo: { offset: 8, type: 'size' },
} as const;

export type CopyRecord = Readonly<Omit<RecordOf<typeof FIELDS>, 'magic'>>;

export function decodeCopyRecord(superblock: Uint8Array): CopyRecord | undefined {
  if (viewOf(superblock).getUint32(OFFSET) !== MAGIC) return undefined;
  const { sources, comparedUpTo } = decodeFields(FIELDS, superblock.subarray(OFFSET));
  return { sources, comparedUpTo };
}

export function encodeCopyRecord(record: CopyRecord, superblock: Uint8Array): void {
  superblock.set(encodeFields(FIELDS, { ...record, magic: MAGIC }, BYTES), OFFSET);
}
