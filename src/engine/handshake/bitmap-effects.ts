/** What a decided resync does to the bitmap before it starts (engine.md 5.9 step 12). */
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { isSync } from '../facts/derived';
import {
  isPartialSlot,
  mergeSlot,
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
import { type Strategy } from './strategy';

export function prepareBitmap(
  peerDevice: PeerDevice,
  strategy: Strategy,
  current: { readonly self: bigint; readonly peer: bigint },
): void {
  if (strategy.kind !== 'source' && strategy.kind !== 'target') return;
  const { device, bitmapSlot } = peerDevice;
  if (bitmapSlot < 0) return;
  switch (strategy.how) {
    case 'if-both-failed':
    case 'use-bitmap':
      return;
    case 'set-bitmap':
      setBitmap(peerDevice, strategy.kind, current);
      break;
    case 'copy-other-bitmap': {
      const own = device.backing?.slotOf(strategy.node) ?? -1;
      // For nodes without a slot of their own an unused slot stands in: it has all changes since day 0.
      const slot = own < 0 && device.backing ? unusedBitmapIndex(device.backing.superblock) : own;
      const alike = slotsWithSameUuid(device, strategy.node, peerDevice.peerNodeId);
      if (own >= 0 && alike.some((other) => isPartialSlot(device, other))) {
        const text = `Setting all bitmap bits, some were cleared for node_id=${strategy.node}`;
        logLine(peerDevice, 'info', text);
        setSlot(device, bitmapSlot);
      } else if (slot >= 0) {
        const text = `Copying bitmap of peer node_id=${strategy.node} (bitmap_index=${slot})`;
        logLine(peerDevice, 'info', text);
        // The peer's own bits stay: they may stand for last writes that were in flight to it, or to its sync source.
        mergeSlot(device, slot, bitmapSlot);
        for (const other of alike) mergeSlot(device, other, bitmapSlot);
      } else {
        logLine(
          peerDevice,
          'info',
          `Setting all bitmap bits, day0 bm not available node_id=${strategy.node}`,
        );
        setSlot(device, bitmapSlot);
      }
      // Without a bitmap UUID we would tell third nodes that the peer has our current UUID.
      if (slotOf(superblockOf(device), peerDevice.peerNodeId).bitmapUuid === 0n)
        setBitmapUuid(device, peerDevice.peerNodeId, current.peer);
      break;
    }
    case 'clear-bitmap':
      // Our bits for the source stay: we may hold the last writes of that node, or of a third one that resynced us, which the source never
      // got and knows nothing about.
      logLine(peerDevice, 'info', `Resync source provides bitmap (node_id=${strategy.node})`);
      break;
  }
  writeBitmap(device);
}

/** As sync source: would `prepareBitmap` set all bits? */
export function setsAllBits({ device, peerNodeId }: PeerDevice, strategy: Strategy): boolean {
  if (strategy.kind !== 'source' || device.backing === undefined) return false;
  if (strategy.how !== 'copy-other-bitmap') return strategy.how === 'set-bitmap';
  if (device.backing.slotOf(strategy.node) < 0) return unusedBitmapIndex(device.backing.superblock) < 0;
  return slotsWithSameUuid(device, strategy.node, peerNodeId).some((slot) => isPartialSlot(device, slot));
}

function setBitmap(
  peerDevice: PeerDevice,
  side: 'source' | 'target',
  current: { readonly self: bigint; readonly peer: bigint },
): void {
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
