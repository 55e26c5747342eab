/** Log lines that show UUIDs (engine.md 15.3). */
import { slotOf } from '../model/meta-data';
import { hex16, logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { uuidAt } from './uuid-entries';

/** `TEXT current:bitmap:history0:history1` of our own set towards this peer; without a disk the exposed UUID. */
export function logOwnUuids(peerDevice: PeerDevice, text: string): void {
  const { device } = peerDevice;
  const superblock = device.backing?.superblock;
  if (superblock === undefined)
    return logLine(peerDevice, 'info', `${text} exposed data uuid: ${hex16(device.exposedUuid)}`);
  const { currentUuid, historyUuids } = superblock;
  const bitmap = slotOf(superblock, peerDevice.peerNodeId).bitmapUuid;
  logLine(peerDevice, 'info', `${text} ${uuidFields(currentUuid, bitmap, historyUuids)}`);
}

export function uuidFields(current: bigint, bitmap: bigint, history: readonly bigint[]): string {
  return [current, bitmap, uuidAt(history, 0), uuidAt(history, 1)].map(hex16).join(':');
}
