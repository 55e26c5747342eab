/**
 * The stored generation identifiers of a device with a disk (engine.md 4.1, 4.2). Everything here changes the
 * superblock in memory and marks it dirty; when it is written is the caller's business.
 */
import { Role } from '../../control/contract/states';
import { type PeerSlot09, type Superblock09 } from '../../metadata/superblock-09';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { type Device } from '../objects';
import { setExposedUuid } from '../state/exposed-uuid';
import { lineageOf, remembers, sameUuid, withoutPrimaryBit } from './lineage';
import { type PeerUuids, readBitmapUuid } from './peer-uuids';

const PRIMARY_BIT = 1n;

export { UUID_JUST_CREATED };

export function superblockOf(device: Device): Superblock09 {
  const superblock = device.backing?.superblock;
  if (superblock === undefined) throw new Error(`drbd${device.minor} has no meta-data`);
  return superblock;
}

export function slotOf(superblock: Superblock09, nodeId: number): PeerSlot09 {
  const slot = superblock.peers[nodeId];
  if (slot === undefined) throw new Error(`no node ${nodeId} in the meta-data`);
  return slot;
}

export function markDirty(device: Device): void {
  device.resource.host.dataActions.markMetadataDirty(device);
}

const isCurrent = ({ currentUuid }: Superblock09, uuid: bigint): boolean => sameUuid(uuid, currentUuid);

/** Only real generation, nothing else ever: no history, no bitmap UUID. */
export function isDay0(superblock: Superblock09): boolean {
  return (
    superblock.currentUuid !== UUID_JUST_CREATED &&
    superblock.currentUuid !== 0n &&
    superblock.historyUuids.every((uuid) => uuid === 0n || isCurrent(superblock, uuid)) &&
    superblock.peers.every((slot) => slot.bitmapUuid === 0n)
  );
}

/** The primary bit follows the committed role; the exposed UUID follows silently. */
export function setCurrentUuid(device: Device, uuid: bigint): void {
  const superblock = superblockOf(device);
  const primary = device.resource.now.role === Role.Primary;
  superblock.currentUuid = primary ? uuid | PRIMARY_BIT : withoutPrimaryBit(uuid);
  setExposedUuid(device, superblock.currentUuid);
  markDirty(device);
}

/** `dagtag` is the position of the write stream at which the bitmap starts to count; the resource's own if not given. */
export function setBitmapUuid(
  device: Device,
  nodeId: number,
  uuid: bigint,
  dagtag: number | bigint = device.resource.dagtag,
): void {
  const slot = slotOf(superblockOf(device), nodeId);
  slot.bitmapUuid = uuid;
  slot.bitmapDagtag = uuid === 0n ? 0n : BigInt(dagtag);
  markDirty(device);
}

/** As `setBitmapUuid`; the previous value goes into history. */
export function setBitmapUuidWithHistory(device: Device, nodeId: number, uuid: bigint): void {
  const previous = slotOf(superblockOf(device), nodeId).bitmapUuid;
  setBitmapUuid(device, nodeId, uuid);
  if (previous !== 0n) pushHistory(device, previous);
}

/** All that a peer names as former, or as what others are at. */
export function pushHistoryOf(device: Device, { historyUuids, bitmapUuids }: PeerUuids): void {
  for (const uuid of historyUuids) pushHistory(device, uuid);
  for (const uuid of bitmapUuids) if (readBitmapUuid(uuid) === 'behind') pushHistory(device, uuid);
}

export function pushHistory(device: Device, uuid: bigint): void {
  const superblock = superblockOf(device);
  const value = withoutPrimaryBit(uuid);
  if (value === 0n || value === UUID_JUST_CREATED) return;
  if (isCurrent(superblock, value)) return;
  const { historyUuids } = superblock;
  markDirty(device);
  if (historyUuids[0] === 0n) {
    historyUuids[0] = value;
    return;
  }
  if (remembers(lineageOf(superblock), value)) return;
  historyUuids.pop();
  historyUuids.unshift(value);
}

/** The present generation is about to be a former one that no slot names. */
export function rememberCurrent(device: Device): void {
  const superblock = superblockOf(device);
  const { historyUuids, currentUuid } = superblock;
  if (historyUuids.some((uuid) => isCurrent(superblock, uuid))) return;
  if (historyUuids[0] !== 0n) {
    historyUuids.pop();
    historyUuids.unshift(0n);
  }
  historyUuids[0] = withoutPrimaryBit(currentUuid);
  markDirty(device);
}

/** The next write waits until node-data.ts has been asked, and the new current UUID created if one is needed. */
export function oweNewCurrentUuid(device: Device): void {
  device.newCurrentUuidOwed = true;
  device.newCurrentUuidReasons++;
}
