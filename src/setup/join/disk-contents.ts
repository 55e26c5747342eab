/** What is on a disk. Only reads. */
import fs from 'node:fs';
import { errorText } from '../../program/system-error';
import { dataExtent, HEAD_BYTES } from '../../metadata/data-extent';
import { INDEX_INTERNAL, INDEX_V07_INTERNAL, superblockByte } from '../../metadata/layout';
import { decodeRecord, type Format, isMagicOf, type MetaRecord } from '../../metadata/meta-record';
import { findDefect } from '../../metadata/superblock-check';
import { SUPERBLOCK_BYTES } from '../../metadata/superblock-flags';
import { SetupError } from '../../command/setup-error';
import { ask } from '../../command/programs';

export interface FoundMetaData {
  readonly format: Format;
  readonly record: MetaRecord;
  readonly superblockByte: number;
  /** The first byte of the meta-data; undefined if the superblock is damaged. */
  readonly start: number | undefined;
}

export interface DiskContents {
  readonly isFile: boolean;
  readonly bytes: number;
  /** Internal meta-data of any format; that at the very end of the disk comes first. */
  readonly metaData: readonly FoundMetaData[];
  /** What libblkid finds besides: `ext4`, `crypto_LUKS`, `gpt`. */
  readonly kinds: readonly string[];
  /** Where the last of these ends; undefined unless each of them tells. */
  readonly dataEnd: number | undefined;
}

const MIB = 1024 ** 2;
const SAMPLES = 256;

function withDisk<T>(disk: string, use: (fd: number) => T): T {
  let fd: number | undefined;
  try {
    fd = fs.openSync(disk, 'r');
    return use(fd);
  } catch (error) {
    throw new SetupError(`cannot read ${disk}: ${errorText(error)}`);
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}

/** Whether the first `bytes` hold only zeroes. Beyond `limit`, only both ends and samples between them are read. */
function isZero(fd: number, bytes: number, limit: number): boolean {
  const [buffer, zeroes] = [Buffer.alloc(MIB), Buffer.alloc(MIB)];
  const isZeroAt = (at: number, most: number): boolean => {
    const count = fs.readSync(fd, buffer, 0, Math.min(most, bytes - at), at);
    return buffer.subarray(0, count).equals(zeroes.subarray(0, count));
  };
  const end = bytes <= limit ? bytes : 8 * MIB;
  for (let at = 0; at < end; at += MIB) if (!isZeroAt(at, MIB)) return false;
  for (let sample = 1; end < bytes && sample <= SAMPLES; sample++)
    if (!isZeroAt(Math.floor(((bytes - MIB) / SAMPLES) * sample), sample < SAMPLES ? MIB / 16 : MIB))
      return false;
  return true;
}

const SAMPLED_BEYOND = 1024 * MIB;

/** `isEmpty` reads only samples of such a disk. */
export const isSampled = ({ isFile, bytes }: DiskContents): boolean => !isFile && bytes > SAMPLED_BEYOND;

/** Reads all that lies before the meta-data. The offset of the first MiB that is not zero; undefined if there is none. */
export function findData(
  disk: string,
  { bytes, metaData }: DiskContents,
  onRead: (bytes: number) => void,
): number | undefined {
  const [buffer, zeroes, end] = [Buffer.alloc(MIB), Buffer.alloc(MIB), metaData[0]?.start ?? bytes];
  return withDisk(disk, (fd) => {
    for (let at = 0; at < end;) {
      const count = fs.readSync(fd, buffer, 0, Math.min(MIB, end - at), at);
      if (count === 0 || !buffer.subarray(0, count).equals(zeroes.subarray(0, count))) return at;
      onRead((at += count));
    }
    return undefined;
  });
}

/** Before the meta-data. A file is read whole, unless it has no blocks at all. */
export function isEmpty(disk: string, { isFile, bytes, kinds, metaData }: DiskContents): boolean {
  const end = metaData[0]?.start ?? bytes;
  const hasNoData = (fd: number): boolean =>
    (isFile && fs.fstatSync(fd).blocks === 0) || isZero(fd, end, isFile ? end : SAMPLED_BEYOND);
  return kinds.length === 0 && withDisk(disk, hasNoData);
}

/** For the data area of a disk that has meta-data: nothing is found at its ends or in samples. */
export const looksUnused = (disk: string, bytes: number): boolean =>
  withDisk(disk, (fd) => isZero(fd, bytes, 64 * MIB));

function readAt(disk: string, at: number, bytes: number): Buffer {
  const buffer = Buffer.alloc(bytes);
  withDisk(disk, (fd) => fs.readSync(fd, buffer, 0, bytes, at));
  return buffer;
}

export const extentOn = (disk: string, kind: string): number | undefined =>
  dataExtent(kind, readAt(disk, 0, HEAD_BYTES));

const PLACES = [
  ['v09', INDEX_INTERNAL],
  ['v08', INDEX_INTERNAL],
  ['v07', INDEX_INTERNAL],
  ['v07', INDEX_V07_INTERNAL],
] as const;

function metaDataOf(disk: string, bytes: number): FoundMetaData[] {
  return PLACES.flatMap(([format, index]) => {
    const at = superblockByte(bytes, index);
    if (at < 0) return [];
    const record = decodeRecord(format, readAt(disk, at, SUPERBLOCK_BYTES));
    if (!isMagicOf(format, record.magic)) return [];
    const isValid = findDefect(format, record, index, bytes) === undefined;
    const start = at + Math.min(0, record.alOffset, record.bmOffset) * 512;
    return { format, record, superblockByte: at, start: isValid ? start : undefined };
  });
}

/** wipefs lists every signature. blkid would name one, or none if there are two. */
function kindsOn(disk: string): string[] {
  const found = ask('wipefs', '--no-act', '--noheadings', '--output', 'TYPE', disk);
  if (found === undefined)
    throw new SetupError(`'wipefs --no-act ${disk}' fails: install util-linux, and run join as root`);
  return [...new Set(found.split(/\s+/))].filter((kind) => !['', 'drbd', 'PMBR'].includes(kind));
}

/** Undefined if there is no such disk. */
export function contentsOf(disk: string): DiskContents | undefined {
  if (!fs.existsSync(disk)) return undefined;
  const status = fs.statSync(disk);
  const isFile = status.isFile();
  if (!isFile && !status.isBlockDevice())
    throw new SetupError(
      `${disk} is neither a block device nor a file. Name another disk: udrbd init --from FILE --disk NODE=DISK`,
    );
  const bytes = isFile ? status.size : Number(ask('blockdev', '--getsize64', disk));
  if (Number.isNaN(bytes)) throw new SetupError(`'blockdev --getsize64 ${disk}' fails; run join as root`);
  const head = readAt(disk, 0, HEAD_BYTES);
  const kinds = bytes === 0 ? [] : kindsOn(disk);
  const end = Math.max(...kinds.map((kind) => dataExtent(kind, head) ?? Infinity));
  const dataEnd = Number.isFinite(end) ? end : undefined;
  return { isFile, bytes, metaData: metaDataOf(disk, bytes), kinds, dataEnd };
}

const numberFrom = (said: string | undefined): number | undefined => Number(said) || undefined;

/** Bytes. */
export const sectorSizeOf = (disk: string): number =>
  (fs.statSync(disk, { throwIfNoEntry: false })?.isBlockDevice() === true
    ? numberFrom(ask('blockdev', '--getss', disk))
    : undefined) ?? 512;

/** The largest sectors on which the file system on the disk can be mounted, if it tells. */
export const largestSectorOn = (disk: string): number | undefined =>
  numberFrom(
    ask('blkid', '--probe', '--usages=filesystem', '--match-tag=BLOCK_SIZE', '--output=value', disk),
  );
