/**
 * Completed writes that are still in the cache of the Primary's own disk. A disk that fails may drop them, and takes the next flush
 * without a word when it is attached again.
 */
import { DiskState, Role } from '../../../control/contract/states';
import { type Device } from '../../objects';
import { logLine } from '../../state/object-log';
import { type DeviceChange } from '../../state/state-change';
import { writableBacking } from './may-write';
import { type WriteRequest } from './write-request';

export function noteCachedWrite({ device: { io }, backing, localOk, fua }: WriteRequest): void {
  if (!localOk || fua || backing === undefined) return;
  io.cachedOn = backing.dataDisk;
  io.cachedMark = backing.dataDisk.flushMark;
}

/** The disk is gone, and no flush has succeeded on it since its last write. */
export function mayHaveLostCache(device: Device): boolean {
  const { cachedOn, cachedMark } = device.io;
  if (cachedOn === undefined || cachedOn === writableBacking(device)?.dataDisk) return false;
  return !cachedOn.isFlushedSince(cachedMark);
}

/** After every change of state. A disk that returns beside an UpToDate peer gets these blocks from there, by the activity log. */
export function followOwnCache({ device, old, new: now, peers }: DeviceChange): void {
  const { io, resource } = device;
  if (resource.now.role !== Role.Primary) io.failsNextFlush = false;
  const isAttached = old.disk < DiskState.Inconsistent && now.disk >= DiskState.Inconsistent;
  const isDetachedInOrder = old.disk === DiskState.Detaching && device.backing?.aborted === false;
  const isServed = peers.some((peer) => peer.new.pdsk === DiskState.UpToDate);
  if (isAttached && !isServed && resource.now.role === Role.Primary && mayHaveLostCache(device)) {
    logLine(device, 'error', 'The disk failed with writes that were not flushed: the next flush fails.');
    io.failsNextFlush = true;
  }
  if (
    isAttached ||
    (isDetachedInOrder && now.disk === DiskState.Diskless) ||
    resource.now.role !== Role.Primary
  )
    io.cachedOn = undefined;
}
