/** The block size of a device follows those of the disks. */
import { DiskState } from '../../contract/states';
import { withSectorSize } from '../../metadata/sector-size';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { isOpenForWriting } from '../facts/derived';
import { largestOfPeers, logicalBlockSize } from '../facts/device-limits';
import { sameUuid } from '../model/lineage';
import { logLine } from '../model/object-log';
import { type Device } from '../model/objects';
import { type DeviceChange } from '../model/state-change';
import { announcedBacking, hasOurSizes, sendSizes } from '../send/announce';

/** Tells the exports when a disk with large sectors is attached or detached. */
export function followBlockSize({ device, old, new: now, peers }: DeviceChange): void {
  agreeOnBlockSize(device);
  const attached = old.disk === DiskState.Attaching && now.disk > DiskState.Attaching;
  const mayDiffer = peers.some(
    (peer) =>
      peer.peerDevice.sizes.blockSize > device.options.blockSize &&
      (attached || (now.disk === DiskState.Diskless && peer.old.pdsk !== peer.new.pdsk)),
  );
  if (mayDiffer) device.resource.host.deviceResized(device);
}

/** A device adopts a peer's larger sectors only while it has no data: a file system made for small ones could not be mounted. */
function agreeOnBlockSize(device: Device): void {
  const { io, resource } = device;
  const backing = announcedBacking(device);
  if (backing === undefined) return;
  const bytes = largestOfPeers(device);
  const hasData = !sameUuid(backing.attachedUuid, UUID_JUST_CREATED) || io.writtenSectors > 0;
  if (bytes <= logicalBlockSize(device) || hasData || isOpenForWriting(device)) return;
  backing.superblock.flags = withSectorSize(backing.superblock.flags, bytes);
  backing.markDirty();
  logLine(device, 'info', `Using the peer's logical block size of ${bytes} bytes`);
  resource.host.deviceResized(device);
  for (const peer of device.peerDevices) if (hasOurSizes(peer)) sendSizes(peer, 0);
}
