/**
 * Writes that reach our disk after their Primary was lost or demoted by force. No barrier need follow them, and the next Primary must not
 * read data that a lost cache would take back. So they end, and let overlapping reads begin, only when they are flushed.
 */
import { Role } from '../../../contract/states';
import { type BackingDevice } from '../../disk/backing-device';
import { type Done } from '../../disk/disk-batch';
import { type PeerDevice } from '../../model/objects';
import { flushData } from '../disk/disk-errors';

export const isLate = ({ connection, resource }: PeerDevice): boolean =>
  connection.now.peerRole !== Role.Primary && resource.io.writeOrdering === 'flush';

/** One flush at a time, for all writes that are on the disk by then. */
export function flushLateWrite(peerDevice: PeerDevice, backing: BackingDevice, done: Done): void {
  const { lateWrites } = peerDevice.io;
  const flush = (count: number): void =>
    flushData(peerDevice.device, backing, (error) => {
      const flushed = lateWrites.splice(0, count);
      if (lateWrites.length > 0) flush(lateWrites.length);
      for (const end of flushed) end(error);
    });
  if (lateWrites.push(done) === 1) flush(1);
}
