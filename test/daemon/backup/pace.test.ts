import { Pace } from '../../../src/daemon/backup/pace';
import { type Scheduler, type TimerWaiter } from '../../../src/engine/ports';

/** The share of the time in which a disk reads for the backup, when a read takes 2 ms. */
function shareOfBackup(writesPerSecond: number): number {
  const [READS, TAKES] = [500, 2];
  const due: { at: number; waiter: TimerWaiter }[] = [];
  let [now, diskFreeAt] = [0, 0];
  const after = (delay: number, waiter: TimerWaiter): void => void due.push({ at: now + delay, waiter });
  const scheduler = { now: () => now, after } as unknown as Scheduler;
  const pace = new Pace(scheduler, () => Math.floor((writesPerSecond * now) / 1000));
  for (let count = 0; count < READS; count++)
    pace.whenDue(1 << 20, (onTimer) =>
      after((diskFreeAt = Math.max(now, diskFreeAt) + TAKES) - now, { onTimer }),
    );
  for (let next; (next = due.sort((one, two) => one.at - two.at).shift()); next.waiter.onTimer())
    now = next.at;
  return (READS * TAKES) / diskFreeAt;
}

test.each([
  [0, 1, 1],
  [20, 0.8, 1],
  [1000, 0.045, 0.055],
  [50_000, 0.045, 0.055],
])('beside %i writes a second the backup has the disk for %f to %f of the time', (writes, least, most) => {
  expect(shareOfBackup(writes)).toBeGreaterThanOrEqual(least);
  expect(shareOfBackup(writes)).toBeLessThanOrEqual(most);
});
