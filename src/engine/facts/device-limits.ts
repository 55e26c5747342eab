/** Block size and request size limits of a device, in bytes. */
import { ReplicationState } from '../../contract/states';
import { agreedSectorSize } from '../../metadata/sector-size';
import { FEATURE, LIMIT, maxBioSize as packetLimit, maxDiscardSize } from '../../wire/features';
import { type Device } from '../model/objects';
import { type DeviceOptions } from '../options';

const LARGEST_BLOCK = 4096;
const NOT_CONFIGURED = 0xffffffff;

/** 0: no discards. Undefined: as the disk below allows. */
export const configuredGranularity = ({ discardGranularity }: DeviceOptions): number | undefined =>
  discardGranularity === NOT_CONFIGURED ? undefined : discardGranularity;

export const largestOfPeers = ({ peerDevices }: Device): number =>
  Math.max(
    0,
    ...peerDevices.map(({ now, sizes }) => (now.repl > ReplicationState.Off ? sizes.blockSize : 0)),
  );

/** The largest of the configured, the disk's and the agreed block size. A diskless device uses its peers' in place of the last two. */
export function logicalBlockSize(device: Device): number {
  const { options, backing } = device;
  if (backing === undefined) return Math.max(options.blockSize, largestOfPeers(device));
  return Math.max(options.blockSize, backing.dataDisk.blockSize, agreedSectorSize(backing.superblock.flags));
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
    const trims = (agreedFeatures & FEATURE.TRIM) !== 0;
    most = Math.min(most, trims ? maxDiscardSize(agreedFeatures) : packetLimit(agreedProtocol));
  }
  return most;
}
