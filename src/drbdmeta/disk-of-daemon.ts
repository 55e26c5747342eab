/*
 * Files that a daemon uses are locked (block-store.ts). Other disks are not, or not for good: a block device is opened
 * anyway with --force, one below a stacked resource is used within the daemon, and a meta-data disk with indexes is shared.
 * Of those the daemon knows which are its own.
 */
import fs from 'node:fs';
import { errorCode } from '../program/system-error';
import { majorOf } from './block-store';
import { type DiskInDaemon } from './host';
import { refuse, type Tool } from './tool';

/** Of loop and of ublk devices. */
const DAEMON_MAJORS = [7, 259];

const statOf = (file: string): fs.Stats | undefined => {
  try {
    return fs.statSync(file);
  } catch {
    return undefined;
  }
};
const isSame = (one: fs.Stats, other: fs.Stats | undefined): boolean =>
  other !== undefined &&
  (one.isBlockDevice()
    ? other.isBlockDevice() && one.rdev === other.rdev
    : one.dev === other.dev && one.ino === other.ino);

function isBusy(device: string): boolean {
  try {
    fs.closeSync(fs.openSync(device, fs.constants.O_RDONLY | fs.constants.O_EXCL));
    return false;
  } catch (error) {
    return errorCode(error) === 'EBUSY';
  }
}

/** Refuses a command that changes a disk of this host's daemon. */
export async function refuseDiskOfDaemon(tool: Tool): Promise<void> {
  const { deviceName, index, host } = tool;
  // Calls that bring up a disk are followed by the daemon's own look.
  if (!tool.modifies || host.disks === undefined || host.handover !== undefined) return;
  const disk = statOf(deviceName);
  if (disk === undefined) return;
  const mayBeUsed =
    disk.isBlockDevice() && (DAEMON_MAJORS.includes(majorOf(disk.rdev)) || isBusy(deviceName));
  if (index < 0 && !mayBeUsed) return;
  const overlaps = ({ data, meta, metaIndex }: DiskInDaemon): boolean =>
    isSame(disk, statOf(data)) ||
    (isSame(disk, statOf(meta)) && (index < 0 || metaIndex < 0 || metaIndex === index));
  const user = (await host.disks()).find(overlaps);
  if (user !== undefined)
    refuse(
      20,
      `'${deviceName}' is a disk of the running resource '${user.resource}' (minor ${user.minor}). Take that resource down first.\n`,
    );
}
