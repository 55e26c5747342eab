/** What udrbd keeps in the parts of a v09 superblock that DRBD leaves zero (metadata.md 2.1), and its form in dumps. */
import { type ChangeMarker, decodeChangeMarker, encodeChangeMarker } from './change-marker';
import { type CopyRecord, decodeCopyRecord, encodeCopyRecord } from './copy-record';
import { decodeLabel, type DiskLabel, encodeLabel } from './disk-label';
import { decodeDiskRecord, type DiskRecord, encodeDiskRecord } from './disk-record';
import { decodeLostSectors, encodeLostSectors, type LostRange } from './lost-sectors';
import { SUPERBLOCK_BYTES } from './superblock-flags';
import {
  decodeDisputed,
  decodeFindings,
  type DisputedBlocks,
  encodeDisputed,
  encodeFindings,
  type StoredFinding,
} from './verify-findings';

export interface OwnRecords {
  verifyFindings?: readonly StoredFinding[];
  disputed?: readonly DisputedBlocks[];
  lostSectors?: readonly LostRange[];
  changeMarker?: ChangeMarker | undefined;
  diskRecord?: DiskRecord | undefined;
  copyRecord?: CopyRecord | undefined;
  label?: DiskLabel;
}

export function decodeOwnRecords(bytes: Uint8Array): OwnRecords {
  const verifyFindings = decodeFindings(bytes);
  const disputed = decodeDisputed(bytes, verifyFindings.length);
  const lostSectors = decodeLostSectors(bytes);
  const changeMarker = decodeChangeMarker(bytes);
  const diskRecord = decodeDiskRecord(bytes);
  const copyRecord = decodeCopyRecord(bytes);
  const label = decodeLabel(bytes);
  return {
    ...(verifyFindings.length > 0 && { verifyFindings }),
    ...(disputed.length > 0 && { disputed }),
    ...(lostSectors.length > 0 && { lostSectors }),
    ...(changeMarker && { changeMarker }),
    ...(diskRecord && { diskRecord }),
    ...(copyRecord && { copyRecord }),
    ...(label && { label }),
  };
}

export function encodeOwnRecords(own: Readonly<OwnRecords>, bytes: Uint8Array): void {
  if (own.copyRecord) encodeCopyRecord(own.copyRecord, bytes);
  if (own.label) encodeLabel(own.label, bytes);
  if (own.changeMarker) encodeChangeMarker(own.changeMarker, bytes);
  if (own.verifyFindings) encodeFindings(own.verifyFindings, bytes);
  if (own.disputed) encodeDisputed(own.disputed, own.verifyFindings?.length ?? 0, bytes);
  if (own.diskRecord) encodeDiskRecord(own.diskRecord, bytes);
  if (own.lostSectors) encodeLostSectors(own.lostSectors, bytes);
}

/** A dump has the rows in comments that begin so, and DRBD's restore-md skips them. */
export const OWN_ROW_COMMENT = '# udrbd-bytes ';
const ROW_BYTES = 64;

/** `OFFSET HEX` for each row of the superblock in which these records have a byte that is not zero. */
export function ownRows(own: Readonly<OwnRecords>): string[] {
  const bytes = new Uint8Array(SUPERBLOCK_BYTES);
  encodeOwnRecords(own, bytes);
  const rows: string[] = [];
  for (let at = 0; at < bytes.length; at += ROW_BYTES) {
    const row = bytes.subarray(at, at + ROW_BYTES);
    if (row.some((byte) => byte !== 0)) rows.push(`${at} ${row.toHex()}`);
  }
  return rows;
}

/** Copies a row of `ownRows` to its place. False: it is no such row. */
export function putOwnRow(row: string, superblock: Uint8Array): boolean {
  const [, offset, hex] = /^(\d{1,4}) ([0-9a-f]{128})\s*$/i.exec(row) ?? [];
  if (hex === undefined || Number(offset) + ROW_BYTES > superblock.length) return false;
  superblock.set(Uint8Array.fromHex(hex), Number(offset));
  return true;
}
