/** suspend-io (engine.md 10.6): when it returns, a snapshot of the backing disks holds all that was written. */
import { ErrorCode } from '../../contract/codes';
import { type SuspendIo } from '../../contract/requests';
import { DiskState } from '../../contract/states';
import { handleFlushError } from '../data/disk/disk-errors';
import { writesGoOn } from '../data/writes/drain-writes';
import { hasIncompleteWrites } from '../data/writes/lost-peer-writes';
import { type Done, forAll } from '../disk/disk-batch';
import { type Device, type Resource } from '../model/objects';
import { type DiskWaiter, flushUnsupported } from '../ports';
import { afterDeferred, setState } from '../state/transaction';
import { type Answer, refuse } from './answer';

/** Milliseconds between two checks whether I/O has drained. */
const DRAIN_LOOK = 5;
const NOT_FLUSHED = refuse(ErrorCode.MetaIo, 'I/O is suspended, but a disk could not be flushed.');

export function suspendIo(device: Device, request: SuspendIo, answer: Answer): void {
  const { resource } = device;
  const code = setState(resource, { suspUser: true }, { tag: 'suspend-io' });
  const flushed: Done = (error) =>
    answer(error === 0 || flushUnsupported(error) ? refuse(code) : NOT_FLUSHED);
  const flushAll = (): void => forAll(resource.devices, flushDisks, flushed);
  const isBusy = request.flushToPeers === false ? hasIncompleteWrites : writesGoOn;
  afterDeferred(resource, () => whenDrained(resource, isBusy, flushAll));
}

/** Waits for the disk and the connected peers, never for a lost one, or until the suspension ends. */
function whenDrained(resource: Resource, isBusy: (resource: Resource) => boolean, done: () => void): void {
  if (!resource.now.suspUser || !isBusy(resource)) return done();
  resource.after(DRAIN_LOOK, () => whenDrained(resource, isBusy, done));
}

/** Flushes even with `disk-flushes no` or `md-flushes no`: those concern the disk's cache, but a snapshot also misses the page cache. */
export function flushDisks(device: Device, waiter: DiskWaiter): void {
  const { backing } = device;
  if (backing === undefined || device.now.disk < DiskState.Inconsistent) return waiter.onDiskDone(0);
  backing.hold();
  const flushed: Done = (error) => {
    handleFlushError(device, error);
    backing.release();
    waiter.onDiskDone(error);
  };
  backing.syncSuperblock(() => forAll(backing.disks, (disk, each) => disk.flush(each), flushed));
}
