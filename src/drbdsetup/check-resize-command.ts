// check-resize: remembers size and name of a disk with internal meta-data, so that drbdmeta finds the meta-data
// again after the disk was changed while DRBD was down (drbdsetup.md 2.3).
import fs from 'node:fs';
import { lastKnownDiskFile, rememberDisk } from '../host-files/last-known-disk';
import { MetaIndex } from '../contract/states';
import { errorText } from '../program/system-error';
import { type Command } from './invocation';
import { CommandExit } from './io';
import { theDevice } from './query-commands';

/** Size in bytes of a block device or file; throws CommandExit. */
function sizeOf(device: string): number {
  try {
    const descriptor = fs.openSync(device, 'r');
    try {
      const stat = fs.fstatSync(descriptor);
      return stat.isBlockDevice() ? blockDeviceSize(stat.rdev) : stat.size;
    } finally {
      fs.closeSync(descriptor);
    }
  } catch (error) {
    throw new CommandExit(1, `Could not open ${device}: ${errorText(error)}.\n`);
  }
}

/** The kernel tells the size of a block device in sectors of 512 bytes. */
function blockDeviceSize(rdev: number): number {
  const major = (rdev >> 8) & 0xfff;
  const minor = (rdev & 0xff) | ((rdev >> 12) & 0xfff00);
  return Number(fs.readFileSync(`/sys/dev/block/${major}:${minor}/size`, 'latin1')) * 512;
}

export const checkResize: Command = async (invocation) => {
  const { device } = await theDevice(invocation);
  const { disk } = device;
  if (disk === undefined) return 1;
  const file = lastKnownDiskFile(invocation.directory, device.minor);
  if (disk.metaIndex >= 0 || disk.metaIndex === MetaIndex.FlexExternal) {
    fs.rmSync(file, { force: true });
    return 0;
  }
  const bytes = sizeOf(disk.backingDevice);
  try {
    rememberDisk(file, bytes, disk.backingDevice);
  } catch (error) {
    throw new CommandExit(1, `Could not open ${file}: ${errorText(error)}.\n`);
  }
  return 0;
};
