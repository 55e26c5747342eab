/** What kind of thing an opened disk is, and what it can do. Nothing here waits on the event loop. */
import fs from 'node:fs';
import { blockDeviceUnder } from '../../program/file-system-of';
import { BLOCK_SIZES } from '../../contract/option-refusals';
import { type Disk } from '../../engine/ports';
import { onlyTargetOf } from '../../system/device-mapper';
import { directAlignmentOf, logicalBlockSizeOf, sizeOf } from '../../system/file-calls';
import { checked } from '../../system/libc';
import { isReserved } from '../../system/reserved-files';
import { type IoSizes } from '../../system/ublk';

export interface Geometry {
  /** `memory`: a file on tmpfs or ramfs. */
  readonly kind: 'block-device' | 'file' | 'memory';
  /** Bytes, as all figures here. */
  readonly size: number;
  /** 512 to 4096. */
  readonly blockSize: number;
  /** Of direct I/O; 0 if there is none. */
  readonly alignment: number;
  /** A write with RWF_DSYNC is known to be on stable storage when it returns. On FUSE, for one, a direct write is not. */
  readonly hasDurableWrites: boolean;
  readonly canDiscard: boolean;
  readonly discardGranularity: number;
  /** A file that keeps its space at a discard. */
  readonly isReserved?: boolean;
  readonly isOnNfs?: boolean;
  /** Undefined for a file. */
  readonly ioSizes?: IoSizes | undefined;
  /**
   * Of a thin volume of LVM. A discarded chunk reads as zeros, but a pool without zeroing (`lvcreate -Zn`) shows old data
   * around the next small write to it. A pool that cannot be asked counts as one of those.
   */
  readonly thinPool: 'zeroing' | 'not-zeroing' | undefined;
}

/** The engine has no use for them, so its port does not name them. */
export const ioSizesOf = (disk?: Disk & Pick<Geometry, 'ioSizes'>): IoSizes | undefined => disk?.ioSizes;

/** Magic numbers of statfs(2). */
const [TMPFS, RAMFS, NFS] = [0x01021994, 0x858458f6, 0x6969];
const [EXT4, XFS, BTRFS] = [0xef53, 0x58465342, 0x9123683e];
/** File systems that punch holes. The last four are f2fs, bcachefs, zfs and overlayfs. */
const PUNCHING = [EXT4, XFS, BTRFS, TMPFS, 0xf2f52010, 0xca451a4e, 0x2fc12fc1, 0x794c7630];
/** Where a file system does not say what direct I/O needs, this is enough. */
const SAFE_ALIGNMENT = 4096;

/** Major and minor number as Linux packs them into `st_rdev`. */
export function deviceNumbers(rdev: number): { major: number; minor: number } {
  const packed = BigInt(rdev);
  const major = ((packed >> 8n) & 0xfffn) | ((packed >> 32n) & 0xfffff000n);
  const minor = (packed & 0xffn) | ((packed >> 12n) & 0xffffff00n);
  return { major: Number(major), minor: Number(minor) };
}

/** In whole sectors. */
export async function usableSizeOf(fd: number): Promise<number> {
  const size = checked(await sizeOf(fd), 'lseek');
  return size - (size % 512);
}

/** `stat` is that of a regular file or a block device. `sysfs` is `/sys` but in tests. */
export function geometryOf(fd: number, stat: fs.Stats, sysfs = '/sys'): Promise<Geometry> {
  if (stat.isFile()) return fileGeometry(fd);
  const { major, minor } = deviceNumbers(stat.rdev);
  return deviceGeometry(fd, `${sysfs}/dev/block/${major}:${minor}`);
}

async function fileGeometry(fd: number): Promise<Geometry> {
  const type = await fs.promises.statfs(`/proc/self/fd/${fd}`).then(
    (found) => found.type >>> 0,
    () => 0,
  );
  const inMemory = type === TMPFS || type === RAMFS;
  return {
    kind: inMemory ? 'memory' : 'file',
    size: await usableSizeOf(fd),
    blockSize: 512,
    alignment: inMemory ? 0 : ((await directAlignmentOf(fd)) ?? SAFE_ALIGNMENT),
    hasDurableWrites: [EXT4, XFS, BTRFS].includes(type),
    canDiscard: PUNCHING.includes(type),
    discardGranularity: 512,
    isReserved: await isReserved(`/proc/self/fd/${fd}`),
    ...(type === NFS && { isOnNfs: true }),
    thinPool: undefined,
  };
}

async function deviceGeometry(fd: number, folder: string): Promise<Geometry> {
  // A partition has no queue of its own.
  const limit = async (name: string): Promise<number> =>
    Number((await attribute(`${folder}/queue/${name}`)) || (await attribute(`${folder}/../queue/${name}`)));
  const logical = checked(await logicalBlockSizeOf(fd), 'ioctl');
  return {
    kind: 'block-device',
    size: await usableSizeOf(fd),
    blockSize: BLOCK_SIZES.includes(logical) ? logical : 512,
    alignment: logical,
    hasDurableWrites: true,
    canDiscard: (await limit('discard_max_bytes')) > 0,
    discardGranularity: Math.max(logical, await limit('discard_granularity')),
    ioSizes: {
      physical: await limit('physical_block_size'),
      optimal: await limit('optimal_io_size'),
      minimum: await limit('minimum_io_size'),
    },
    thinPool: await thinPoolBelow(folder),
  };
}

/** A volume with an external origin has a second device below, whose data a discard would bring back. */
async function thinPoolBelow(folder: string): Promise<Geometry['thinPool']> {
  const below = await devicesBelow(folder);
  const uuids = await Promise.all(below.map((lower) => attribute(`${lower}/dm/uuid`)));
  const pool = uuids.find((uuid) => /^LVM-.*-tpool$/.test(uuid));
  if (pool === undefined) return undefined;
  const target = below.length === 1 ? await onlyTargetOf(pool) : undefined;
  return target?.[0] === 'thin-pool' && !target.includes('skip_block_zeroing') ? 'zeroing' : 'not-zeroing';
}

/** Whether `dmsetup suspend` holds up the I/O of this block device, or of one below it. */
export async function isMapperSuspended(disk: string, sysfs = '/sys'): Promise<boolean> {
  const stat = await fs.promises.stat(disk).catch(() => undefined);
  if (stat === undefined) return false;
  const { major, minor } = deviceNumbers(stat.isBlockDevice() ? stat.rdev : stat.dev);
  const below = stat.isBlockDevice() ? undefined : blockDeviceUnder(disk);
  return hasSuspendedLayer(`${sysfs}/dev/block/${below ?? `${major}:${minor}`}`);
}
async function hasSuspendedLayer(folder: string): Promise<boolean> {
  if ((await attribute(`${folder}/dm/suspended`)) === '1') return true;
  const below = await devicesBelow(folder);
  return (await Promise.all(below.map(hasSuspendedLayer))).includes(true);
}

/** Their folders in sysfs. */
async function devicesBelow(folder: string): Promise<string[]> {
  const names = await fs.promises.readdir(`${folder}/slaves`).catch(() => []);
  return names.map((name) => `${folder}/slaves/${name}`);
}

/** Empty if there is no such attribute, or no sysfs. */
const attribute = (file: string): Promise<string> =>
  fs.promises.readFile(file, 'latin1').then(
    (text) => text.trim(),
    () => '',
  );
