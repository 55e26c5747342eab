/** In which pieces a device wants to be written and discarded. Bytes. */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { type Device } from '../objects';
import { type DeviceOptions } from '../options';
import { type DeviceChange } from '../state/state-change';
import { FEATURE, LIMIT, maxBioSize as packetLimit, maxDiscardSize } from '../../wire/features';

const LARGEST_BLOCK = 4096;
const NOT_CONFIGURED = 0xffffffff;

/** 0: no discards. Undefined: as the disk below allows. */
export const configuredGranularity = ({ discardGranularity }: DeviceOptions): number | undefined =>
  discardGranularity === NOT_CONFIGURED ? undefined : discardGranularity;

/** What was configured, or the disk's sectors where they are larger; without a disk, those of the disks that it writes to. */
export function logicalBlockSize({ options, backing, peerDevices }: Device): number {
  if (backing !== undefined) return Math.max(options.blockSize, backing.dataDisk.blockSize);
  const connected = peerDevices.filter(({ now }) => now.repl > ReplicationState.Off);
  return Math.max(options.blockSize, ...connected.map(({ sizes }) => sizes.blockSize));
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
  const attached = old.disk === DiskState.Attaching && now.disk > DiskState.Attaching;
  const mayDiffer = peers.some(
    (peer) =>
      peer.peerDevice.sizes.blockSize > device.options.blockSize &&
      (attached || (now.disk === DiskState.Diskless && peer.old.pdsk !== peer.new.pdsk)),
  );
  if (mayDiffer) device.resource.host.deviceResized(device);
}
