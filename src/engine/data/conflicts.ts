/** Work that waits for overlapping work of the same device (engine.md 10.13). */
import { IntervalKind } from '../model/interval-set';
import { type Device, type PeerDevice } from '../model/objects';
import { ResyncInterval } from '../model/resync-run';
import { type SectorRange } from '../sector-range';

/** An interval was removed: the waiting requests check again, in a task of their own. */
export function wakeConflicts(device: Device): void {
  const { io } = device;
  if (io.conflicts.length === 0) return;
  io.conflictTask.soon(device.resource.scheduler, {
    run: () => {
      const waiting = io.conflicts;
      io.conflicts = [];
      for (const waiter of waiting) waiter.retryAfterConflict();
    },
  });
}

const NOTED =
  IntervalKind.ResyncRequest |
  IntervalKind.ResyncWrite |
  IntervalKind.Verify |
  IntervalKind.Watch |
  IntervalKind.SettlingRead;
/**
 * A write goes to disk where a resync request is in flight: the reply may be older than the write, and must not overwrite it. Not so if
 * `sender` is the source: its replies follow its writes in order, so they include this write, and later ones that were only set out of
 * sync.
 */
export function noteOverwritten(device: Device, { sector, sectors }: SectorRange, sender?: PeerDevice): void {
  // Fast path: nearly no write overlaps a resync or verify request.
  if (device.io.intervals.find(sector, sectors, NOTED) === undefined) return;
  device.io.intervals.forEach(sector, sectors, NOTED, (interval) => {
    if (interval instanceof ResyncInterval && interval.source === sender) return;
    if ('skipped' in interval) interval.skipped = true;
    if ('overwritten' in interval && Array.isArray(interval.overwritten))
      interval.overwritten.push({ sector, sectors });
  });
}
