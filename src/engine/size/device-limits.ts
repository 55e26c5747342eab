/** In which pieces a device wants to be written and discarded. Bytes. */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { type Device } from '../objects';
import { type DeviceOptions } from '../options';
import { type DeviceChange } from '../state/state-change';
import { FEATURE, LIMIT, maxBioSize as packetLimit, maxDiscardSize } from '../../wire/features';
import { agreedSectorSize, withSectorSize } from '../../metadata/sector-size';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { logLine } from '../state/object-log';
import { sameUuid } from '../uuid/lineage';

const LARGEST_BLOCK = 4096;
const NOT_CONFIGURED = 0xffffffff;

/** 0: no discards. Undefined: as the disk below allows. */
export const configuredGranularity = ({ discardGranularity }: DeviceOptions): number | undefined =>
  discardGranularity === NOT_CONFIGURED ? undefined : discardGranularity;

const largestOfPeers = ({ peerDevices }: Device): number =>
  Math.max(
    0,
    ...peerDevices.map(({ now, sizes }) => (now.repl > ReplicationState.Off ? sizes.blockSize : 0)),
  );

/** The largest of what was configured, the disk's sectors and what was agreed; without a disk, those of the disks that it writes to. */
export function logicalBlockSize(device: Device): number {
  const { options, backing } = device;
  if (backing === undefined) return Math.max(options.blockSize, largestOfPeers(device));
  return Math.max(options.blockSize, backing.dataDisk.blockSize, agreedSectorSize(backing.superblock.flags));
}

/** A device takes over the larger sectors of a peer while it has no data: a file system made for small ones could not be mounted afterwards. */
function agreeOnBlockSize(device: Device): void {
  const { backing, io, resource } = device;
  const bytes = largestOfPeers(device);
  if (bytes === 0 || backing === undefined || device.now.disk < DiskState.Negotiating) return;
  const hasData = !sameUuid(backing.attachedUuid, UUID_JUST_CREATED) || io.writtenSectors > 0;
  if (bytes <= logicalBlockSize(device) || hasData || (device.openCount > 0 && device.writable)) return;
  backing.superblock.flags = withSectorSize(backing.superblock.flags, bytes);
  backing.markDirty();
  logLine(device, 'info', `Using the peer's logical block size of ${bytes} bytes`);
  resource.host.deviceResized(device);
  for (const peer of device.peerDevices)
    if (peer.now.repl > ReplicationState.Off || peer.inHandshake)
      resource.host.peerActions.sendSizes(peer, 0);
}

/** max-bio-size in whole blocks: larger reads and writes are split. */
export function largestRequest(device: Device): number {
  let { maxBioSize } = device.options;
  for (const { connection } of device.peerDevices)
    maxBioSize = Math.min(maxBioSize, packetLimit(connection.agreedProtocol));
  if (maxBioSize % LARGEST_BLOCK === 0) return maxBioSize;
  const block = logicalBlockSize(device);
  return Math.max(block, maxBioSize - (maxBioSize % block));
}

/** A peer without P_TRIM is sent zeros. */
export function largestDiscard({ peerDevices }: Device): number {
  let most: number = LIMIT.MAX_DISCARD;
  for (const { connection } of peerDevices) {
    const { agreedFeatures, agreedProtocol, capabilities } = connection;
    if (!capabilities.speaks84) continue;
    most = Math.min(
      most,
      agreedFeatures & FEATURE.TRIM ? maxDiscardSize(agreedFeatures) : packetLimit(agreedProtocol),
    );
  }
  return most;
}

/** Exports hear of it when a disk with large sectors comes or goes. */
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
