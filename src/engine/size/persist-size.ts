/** The size of a device, and the effective size in the meta-data (engine.md 9.9). Sizes in sectors. */
import { servedSize, sizeText } from '../facts/device-size';
import { logLine } from '../model/object-log';
import { type Device } from '../model/objects';

/**
 * The bitmap is only read up to the effective size, so the bits of new storage have to be on disk before that size. Otherwise a power cut
 * in between would declare that storage in sync.
 */
export function persistSize(device: Device): void {
  const { backing, size } = device;
  if (backing === undefined || size === 0 || backing.superblock.effectiveSize === size) return;
  if (backing.sizeToPersist === size) return;
  backing.sizeToPersist = size;
  logLine(device, 'info', `persisting effective size = ${sizeText(size)}`);
  backing.bitmapWriter.writeDirty((error) => {
    if (backing.sizeToPersist !== size) return;
    backing.sizeToPersist = undefined;
    if (error !== 0 || backing.scope.isOver) return;
    backing.superblock.effectiveSize = size;
    backing.writeSuperblock();
  });
}

/** False: the device has that size already. */
export function setSize(device: Device, size: number): boolean {
  if (device.size === size) return false;
  // A device grows only when all disks have room, so the peers' last reported sizes may be out of date.
  if (device.size > 0)
    for (const { sizes } of device.peerDevices)
      if (sizes.maxSize > 0) sizes.maxSize = Math.max(sizes.maxSize, size);
  device.size = size;
  logLine(device, 'info', `size = ${sizeText(size)}`);
  return true;
}

/** Sets a size other than the present one; blocks that a disk gains are set out of sync. */
export function resizeDevice(device: Device, size: number): void {
  const { host } = device.resource;
  device.backing?.resizeBitmap(size, size > device.size);
  setSize(device, size);
  host.deviceResized(device);
  host.notices.deviceChanged(device);
}

/** Part of every commit. A diskless node ignores the growth of a disk that is not UpToDate, and catches up here once it is. */
export function followServedSize(device: Device): void {
  const size = servedSize(device);
  if (device.backing === undefined && size > device.size) resizeDevice(device, size);
}
