/** What a decided resync does to the bitmap before it starts (engine.md 5.9 step 12). */
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { isSync } from '../facts/derived';
import {
  isPartialSlot,
  mergeSlot,
  outOfSyncBits,
  setAllSlots,
  setSlot,
  slotOf,
  superblockOf,
  unusedBitmapIndex,
  writeBitmap,
} from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { slotsWithSameUuid } from '../uuid/slots-with-uuid';
import { setBitmapUuid, setBitmapUuidWithHistory } from '../uuid/stored-uuids';
import { isResync, type Strategy } from './strategy';
import { UUID_FLAG } from '../../wire/uuids110';
import { isDayZeroUuid } from '../uuid/day-zero';
import { hasRecordedDisk } from '../facts/positions';
import { recordPeerDisk } from '../uuid/disk-record';

/** The current UUIDs that were compared. */
interface CurrentUuids {
  readonly self: bigint;
  readonly peer: bigint;
}

export function prepareBitmap(peerDevice: PeerDevice, strategy: Strategy, current: CurrentUuids): void {
  if (!isResync(strategy) || peerDevice.bitmapSlot < 0) return;
  setBitsFor(peerDevice, strategy, current);
  if (strategy.kind === 'source') recordPeerDisk(peerDevice);
}

function setBitsFor(
  peerDevice: PeerDevice,
  strategy: Extract<Strategy, { how: unknown }>,
  current: CurrentUuids,
): void {
  if (strategy.how === 'set-bitmap') setBitmap(peerDevice, strategy.kind, current);
  else if (strategy.how === 'copy-other-bitmap') copyBitmap(peerDevice, strategy.node, current.peer);
  // Our bits for the source stay: we may hold the last writes of that node, or of a third one that resynced us, which the source never
  // got and knows nothing about.
  else if (strategy.how === 'clear-bitmap')
    logLine(peerDevice, 'info', `Resync source provides bitmap (node_id=${strategy.node})`);
  else if (strategy.kind !== 'source' || !addBitsSinceDayZero(peerDevice)) return;
  writeBitmap(peerDevice.device);
}

/**
 * All new thin disks have the UUID of day 0. So our bitmap UUID can match although bits were cleared for the peer's former disk, which
 * keeps that UUID as long as no stable source has resynced it. Returns whether any bit was added.
 */
function addBitsSinceDayZero(peerDevice: PeerDevice): boolean {
  const { device, uuids, bitmapSlot } = peerDevice;
  // A disk whose resync was interrupted has bits of its own.
  const mayBeBlank = uuids?.dirtyBits === 0 && (uuids.flags & UUID_FLAG.INCONSISTENT) !== 0n;
  if (!mayBeBlank || hasRecordedDisk(peerDevice) || !isDayZeroUuid(device, uuids.currentUuid)) return false;
  const [before, unused] = [outOfSyncBits(peerDevice), unusedBitmapIndex(superblockOf(device))];
  if (unused >= 0) mergeSlot(device, unused, bitmapSlot);
  else if (isPartialSlot(device, bitmapSlot)) setSlot(device, bitmapSlot);
  if (outOfSyncBits(peerDevice) === before) return false;
  logLine(peerDevice, 'info', 'The peer has a new disk: resyncing all that has changed since day 0');
  return true;
}

function copyBitmap(peerDevice: PeerDevice, node: number, peersUuid: bigint): void {
  const { device, bitmapSlot, peerNodeId } = peerDevice;
  const superblock = superblockOf(device);
  const own = slotOf(superblock, node).bitmapIndex;
  if (setsAllBits(peerDevice, { kind: 'source', how: 'copy-other-bitmap', node })) {
    const why = own >= 0 ? 'some were cleared for' : 'day0 bm not available';
    logLine(peerDevice, 'info', `Setting all bitmap bits, ${why} node_id=${node}`);
    setSlot(device, bitmapSlot);
  } else {
    // For nodes without a slot of their own an unused slot stands in: it has all changes since day 0.
    const slot = own >= 0 ? own : unusedBitmapIndex(superblock);
    logLine(peerDevice, 'info', `Copying bitmap of peer node_id=${node} (bitmap_index=${slot})`);
    // The peer's own bits stay: they may stand for last writes that were in flight to it, or to its sync source.
    for (const from of [slot, ...slotsWithSameUuid(device, node, peerNodeId)])
      mergeSlot(device, from, bitmapSlot);
    // A write enters those slots only with its peer ack, and this disk is not the one that the peer has written to.
    for (const write of peerDevice.connection.io.awaitingPeerAck())
      if (write.peerDevice === peerDevice) write.setBitsFor(peerDevice);
  }
  // Without a bitmap UUID we would tell third nodes that the peer has our current UUID.
  if (slotOf(superblock, peerNodeId).bitmapUuid === 0n) setBitmapUuid(device, peerNodeId, peersUuid);
}

/** As sync source: would `prepareBitmap` set all bits? */
export function setsAllBits({ device, peerNodeId }: PeerDevice, strategy: Strategy): boolean {
  if (strategy.kind !== 'source') return false;
  if (strategy.how !== 'copy-other-bitmap') return strategy.how === 'set-bitmap';
  const superblock = superblockOf(device);
  if (slotOf(superblock, strategy.node).bitmapIndex < 0) return unusedBitmapIndex(superblock) < 0;
  return slotsWithSameUuid(device, strategy.node, peerNodeId).some((slot) => isPartialSlot(device, slot));
}

function setBitmap(peerDevice: PeerDevice, side: 'source' | 'target', current: CurrentUuids): void {
  const { device, bitmapSlot } = peerDevice;
  if (current.self === UUID_JUST_CREATED) {
    if (device.peerDevices.some((other) => other !== peerDevice && isSync(other.now.repl))) return;
    logLine(peerDevice, 'info', 'Setting and writing the whole bitmap, fresh node');
    setAllSlots(device);
    return;
  }
  logLine(peerDevice, 'info', 'Setting and writing one bitmap slot, after drbd_sync_handshake');
  setSlot(device, bitmapSlot);
  if (side === 'source' && current.peer !== UUID_JUST_CREATED) {
    // The former bitmap UUID enters the history: some node may still have it, and no other slot may record it.
    setBitmapUuidWithHistory(device, peerDevice.peerNodeId, current.peer);
  }
}
