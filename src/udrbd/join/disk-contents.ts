/** What is on a disk. Only reads. */
import fs from 'node:fs';
import { errorCode, errorText } from '../../control/program/system-error';
import { INDEX_INTERNAL, MIN_DEVICE_BYTES, superblockByte } from '../../metadata/layout';
import { decodeRecord, isMagicOf } from '../../metadata/meta-record';
import { SUPERBLOCK_BYTES, UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { SetupError } from '../setup-error';
import { ask } from './programs';

export interface DiskContents {
  readonly isFile: boolean;
  readonly bytes: number;
  /** Of DRBD 9, at the end of the disk. */
  readonly metaData: { readonly deviceUuid: bigint; readonly isJustCreated: boolean } | undefined;
  /** What blkid(8) calls the data: `ext4`, `crypto_LUKS`, `gpt`. */
  readonly kind: string | undefined;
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

/** A file is read whole, unless it has no blocks at all; a block device of more than 1 GiB is sampled. */
export const isEmpty = (disk: string, { isFile, bytes }: DiskContents): boolean =>
  withDisk(
    disk,
    (fd) => (isFile && fs.fstatSync(fd).blocks === 0) || isZero(fd, bytes, isFile ? bytes : 1024 * MIB),
  );

/** For the data area of a disk that has meta-data: nothing is found at its ends or in samples. */
export const looksUnused = (disk: string, bytes: number): boolean =>
  withDisk(disk, (fd) => isZero(fd, bytes, 64 * MIB));

function metaDataOf(disk: string, bytes: number): DiskContents['metaData'] {
  if (bytes < MIN_DEVICE_BYTES) return undefined;
  const raw = Buffer.alloc(SUPERBLOCK_BYTES);
  withDisk(disk, (fd) => fs.readSync(fd, raw, 0, raw.length, superblockByte(bytes, INDEX_INTERNAL)));
  const { magic, deviceUuid, currentUuid } = decodeRecord('v09', raw);
  return isMagicOf('v09', magic)
    ? { deviceUuid, isJustCreated: currentUuid === UUID_JUST_CREATED }
    : undefined;
}

/** Undefined if there is no such disk. */
export function contentsOf(disk: string): DiskContents | undefined {
  if (!fs.existsSync(disk)) return undefined;
  const status = fs.statSync(disk);
  const isFile = status.isFile();
  if (!isFile && !status.isBlockDevice())
    throw new SetupError(`${disk} is neither a block device nor a file`);
  const bytes = isFile ? status.size : Number(ask('blockdev', '--getsize64', disk));
  if (Number.isNaN(bytes)) throw new SetupError(`'blockdev --getsize64 ${disk}' fails; run join as root`);
  // Meta-data beside a file system would make its answer ambiguous.
  const kind = ask('blkid', '-p', '-n', 'nodrbd', '-o', 'value', '-s', 'TYPE', '-s', 'PTTYPE', disk);
  return { isFile, bytes, metaData: metaDataOf(disk, bytes), kind: kind?.split('\n')[0] || undefined };
}

/** Mounted, or below a loop device, LVM or RAID. */
export function isInUse(disk: string, { isFile }: DiskContents): boolean {
  if (isFile) return Boolean(ask('losetup', '--associated', disk));
  try {
    fs.closeSync(fs.openSync(disk, fs.constants.O_RDONLY | fs.constants.O_EXCL));
    return false;
  } catch (error) {
    return errorCode(error) === 'EBUSY';
  }
}
