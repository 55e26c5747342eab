/** A device and its disk, from the attach to the close: the disk, its options, and the peers' slots in its bitmap. */
import { type BackingDevice } from '../disk/backing-device';
import { type DiskOptions } from '../options';
import { type Device, type PeerDevice } from './objects';

export function beginAttach(device: Device, options: DiskOptions): void {
  device.attaching = true;
  device.forceDetach = false;
  device.diskOptions = options;
}
export function adoptDisk(device: Device, backing: BackingDevice): void {
  if (device.backing !== undefined) throw new Error(`drbd${device.minor} has a disk already`);
  device.backing = backing;
}
export function endAttach(device: Device, outcome: 'asked-peers' | 'failed'): void {
  device.attaching = false;
  if (outcome === 'failed') device.diskOptions = undefined;
}

export function changeOptionsOfDisk(device: Device, changed: Partial<DiskOptions>): void {
  device.diskOptions &&= { ...device.diskOptions, ...changed };
}
/** After a change of the slots in the meta-data. */
export function lookUpBitmapSlot(peer: PeerDevice): void {
  peer.bitmapSlot = peer.device.backing?.slotOf(peer.peerNodeId) ?? -1;
}

export function noteForcedDetach(device: Device): void {
  device.forceDetach = true;
}
/** The device is Diskless, and its disk may not be closed yet. */
export function dropBitmapSlots({ peerDevices }: Device): void {
  for (const peer of peerDevices) peer.bitmapSlot = -1;
}
export function noteDiskClosed(device: Device): void {
  device.backing?.scope.end();
  device.backing = undefined;
  device.io.resetDiskCounters();
  dropBitmapSlots(device);
}
