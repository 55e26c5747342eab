/**
 * How much of the meta-data is the activity log. It is fixed when a resource is made: a disk that joined later with a
 * larger log would be too small for the data.
 */
import { alMaxExtents } from '../metadata/activity-log';
import { type ActivityLogGeometry } from '../metadata/layout';
import { type Cluster, diskfulNodes } from './cluster';

const MIB = 1024 ** 2;
const USUAL_BYTES = 32 * 1024;
/** Holds the largest al-extents. */
const LARGE_BYTES = 320 * 1024;

export const logGeometry = (logBytes = USUAL_BYTES): ActivityLogGeometry => ({
  alStripes: 1,
  alStripeSize4k: logBytes / 4096,
});

/** DRBD lowers a larger al-extents to this, without a word. */
export const extentsIn = (logBytes?: number): number => alMaxExtents(logGeometry(logBytes));

/** Undefined for the usual size. */
export const logBytesFor = (extents: number): number | undefined =>
  extents > extentsIn() ? LARGE_BYTES : undefined;

/** A log that covers the disks, if they are files. On a block device it would take room that existing data or a backup may need. */
export function defaultLogBytes(cluster: Cluster): number | undefined {
  const hasBlockDevice = diskfulNodes(cluster).some(({ disk = '' }) => disk.startsWith('/dev/'));
  return hasBlockDevice ? undefined : logBytesFor((cluster.size ?? 0) / (4 * MIB));
}

/** Undefined unless the log is too small for `extents`, or for the new size. */
export function logWarning(cluster: Cluster, extents: number, isResized: boolean): string | undefined {
  const { name, logBytes } = cluster;
  const most = extentsIn(logBytes);
  if (logBytes === LARGE_BYTES)
    return extents > most ? `${most} is the limit of al-extents, and DRBD uses no more.` : undefined;
  const isOutgrown = isResized && defaultLogBytes(cluster) !== undefined;
  if (extents <= most && !isOutgrown) return undefined;
  return `the meta-data of ${name} were made for al-extents ${most}, and DRBD uses no more. This small activity log stays: only a new resource gets a larger one.`;
}

/** The size of a disk file, or 0. A large log comes on top of `--size`, so that it never makes the device smaller. */
export const fileBytes = ({ size, logBytes }: Cluster): number =>
  size === undefined ? 0 : size + (logBytes === undefined ? 0 : MIB);

export const isLogSize = (bytes: number): boolean =>
  bytes >= USUAL_BYTES && bytes <= LARGE_BYTES && bytes % 4096 === 0;

/** For create-md. */
export const logArguments = (logBytes: number | undefined): string[] =>
  logBytes === undefined ? [] : [`--al-stripe-size-kB=${logBytes / 1024}`];
