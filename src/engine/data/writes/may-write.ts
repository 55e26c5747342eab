/** May requests of a device go on, and does its disk take writes? */
import { type Device } from '../../objects';
import { ConnectionState, DiskState } from '../../../control/contract/states';

/** New requests of this device have to wait (engine.md 1.5, "blocked:upper"). */
export const isBlocked = (device: Device): boolean =>
  !device.cachedErrIo && (device.io.repeating > 0 || isSuspended(device));
export const isSuspended = ({ resource, io, cachedUnstable }: Device): boolean =>
  resource.cachedSuspended || resource.violation !== undefined || io.suspendCount > 0 || cachedUnstable;

/** A disk that takes writes: what get_ldev is to the kernel. */
export const writableBacking = (device: Device) =>
  device.now.disk >= DiskState.Inconsistent ? device.backing : undefined;

/** Bytes that may wait for the network, unless sndbuf-size is more. */
const SEND_BUFFER = 4 << 20;

/** Under protocol A no ack holds a writer back: full buffers do, ours and the peer's, or a slow link or disk would fill the memory. */
export function isSendBufferFull({ resource }: Device): boolean {
  for (const { options, link, now, io } of resource.connections) {
    if (options.protocol !== 'A' || now.cstate !== ConnectionState.Connected) continue;
    const room = Math.max(SEND_BUFFER, options.sndbufSize);
    const unconfirmed = (resource.dagtag - (io.sentWrites.first()?.dagtag ?? resource.dagtag)) * 512;
    if (link.queuedDataBytes > room || unconfirmed > room + options.maxBuffers * 4096) return true;
  }
  return false;
}
