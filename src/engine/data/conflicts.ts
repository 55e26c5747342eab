/** Work that waits for overlapping work of the same device (engine.md 10.13). */
import { type Interval, IntervalKind } from '../model/interval-set';
import { type Device, type PeerDevice } from '../model/objects';
import { type ResyncRequest } from '../model/resync-run';
import { type SectorRange } from '../model/sector-range';

/** An interval is gone: whoever waited looks again, in a task of its own. */
export function wakeConflicts(device: Device): void {
  const { io } = device;
  if (io.conflicts.length === 0) return;
  io.conflictTask.soon(device.resource.host.ports.scheduler, {
    run: () => {
      const waiting = io.conflicts;
      io.conflicts = [];
      for (const waiter of waiting) waiter.retryAfterConflict();
    },
  });
}

const isResyncRequest = (interval: Interval): interval is ResyncRequest =>
  interval.intervalKind === IntervalKind.ResyncRequest;

const NOTED = IntervalKind.ResyncRequest | IntervalKind.Verify | IntervalKind.Watch;
/**
 * A write is going to disk where a resync request is on its way: the reply may be older than the write and must not
 * overwrite it. What the source itself sends is in the order of its own writes: a reply that comes after one of `sender`'s has that,
 * and what was only set out of sync since then.
 */
export function noteOverwritten(device: Device, { sector, sectors }: SectorRange, sender?: PeerDevice): void {
  // Nearly every write finds none.
  if (device.io.intervals.find(sector, sectors, NOTED) === undefined) return;
  device.io.intervals.forEach(sector, sectors, IntervalKind.ResyncRequest, (interval) => {
    if (isResyncRequest(interval) && interval.source !== sender)
      interval.overwritten.push({ sector, sectors });
  });
  device.io.intervals.forEach(sector, sectors, IntervalKind.Verify, (interval) => {
    if ('skipped' in interval) interval.skipped = true;
  });
  device.io.intervals.forEach(sector, sectors, IntervalKind.Watch, (interval) => {
    if ('overwritten' in interval && Array.isArray(interval.overwritten))
      interval.overwritten.push({ sector, sectors });
  });
}
