/**
 * The stored UUIDs of a device with a disk (engine.md 4.1, 4.2). Everything here changes the superblock in memory and
 * makes it dirty; the caller decides when it is written.
 */
import { DiskState, Role } from '../../contract/states';
import { type PeerSlot09 } from '../../metadata/superblock-09';
import { isRealUuid } from '../facts/data-trust';
import { isAnnounced, remembers, sameUuid, withoutPrimaryBit } from '../model/lineage';
import { markDirty, slotOf, superblockOf } from '../model/meta-data';
import { type Device } from '../model/objects';
import { type PeerUuids, readBitmapUuid } from '../model/peer-uuids';
import { setExposedUuid } from '../state/exposed-uuid';

const PRIMARY_BIT = 1n;

/** The entries of the other nodes that exist, with their node ids. */
export const otherNodeSlots = (device: Device): [number, PeerSlot09][] =>
  [...superblockOf(device).peers.entries()].filter(
    ([node, slot]) => node !== device.resource.nodeId && isAnnounced(slot),
  );

/** The primary bit follows the committed role. The exposed UUID follows without a log line, except on an Inconsistent Primary. */
export function setCurrentUuid(device: Device, uuid: bigint): void {
  const superblock = superblockOf(device);
  const primary = device.resource.now.role === Role.Primary;
  superblock.currentUuid = primary ? uuid | PRIMARY_BIT : withoutPrimaryBit(uuid);
  if (!primary || device.now.disk !== DiskState.Inconsistent) setExposedUuid(device, superblock.currentUuid);
  markDirty(device);
}

/** `dagtag` is the position in the write stream from which the bitmap records changes; by default the resource's own. */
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
  pushHistory(device, previous);
}

/**
 * Adds a peer's history UUIDs and bitmap UUIDs to our history, oldest first: a full history drops what was added first, and an absent node
 * most likely has one of the newest. What we lack is decided beforehand, or each dropped UUID would be added again and drop the next.
 */
export function pushHistoryOf(device: Device, { historyUuids, bitmapUuids }: PeerUuids): void {
  const own = superblockOf(device).historyUuids;
  const lacking = historyUuids.filter((uuid) => !own.some((entry) => sameUuid(entry, uuid)));
  for (const uuid of lacking.reverse()) pushHistory(device, uuid);
  for (const uuid of bitmapUuids) if (readBitmapUuid(uuid) === 'behind') pushHistory(device, uuid);
}

export function pushHistory(device: Device, uuid: bigint): void {
  const superblock = superblockOf(device);
  const value = withoutPrimaryBit(uuid);
  if (!isRealUuid(value) || sameUuid(value, superblock.currentUuid)) return;
  const { historyUuids } = superblock;
  markDirty(device);
  if (historyUuids[0] === 0n) {
    historyUuids[0] = value;
    return;
  }
  // The entries of unused node ids are not sent. A third node that still has such a UUID would find unrelated data.
  const peers = device.peerDevices.length > 1 ? superblock.peers.filter(isAnnounced) : superblock.peers;
  if (remembers({ historyUuids, bitmapUuids: peers.map(({ bitmapUuid }) => bitmapUuid) }, value)) return;
  historyUuids.pop();
  historyUuids.unshift(value);
}

/** Puts the current UUID into the history, before it is replaced without becoming any node's bitmap UUID. */
export function rememberCurrent(device: Device): void {
  const { historyUuids, currentUuid } = superblockOf(device);
  if (historyUuids.some((uuid) => sameUuid(uuid, currentUuid))) return;
  if (historyUuids[0] !== 0n) {
    historyUuids.pop();
    historyUuids.unshift(0n);
  }
  historyUuids[0] = withoutPrimaryBit(currentUuid);
  markDirty(device);
}
