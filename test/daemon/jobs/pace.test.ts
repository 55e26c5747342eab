import { BACKUP_PACE } from '../../../src/daemon/backup/image';
import { Pace } from '../../../src/daemon/jobs/pace';
import { type Scheduler, type TimerWaiter } from '../../../src/engine/ports';

/** The share of the time in which a disk reads for the backup, when a read takes 2 ms and the client has eight under way. */
function shareOfBackup(writesPerSecond: number, storingTakes = 0): number {
  const [READS, TAKES] = [500, 2];
  const due: { at: number; waiter: TimerWaiter }[] = [];
  let [now, diskFreeAt] = [0, 0];
  const after = (delay: number, waiter: TimerWaiter): void => void due.push({ at: now + delay, waiter });
  const scheduler = { now: () => now, after } as unknown as Scheduler;
  const pace = new Pace(scheduler, () => Math.floor((writesPerSecond * now) / 1000), BACKUP_PACE);
  let asked = 0;
  const ask = (): void => {
    if (asked++ >= READS) return;
    pace.whenDue(1 << 20, (onTimer) => {
      diskFreeAt = Math.max(now, diskFreeAt) + TAKES;
      after(diskFreeAt - now, { onTimer });
      after(diskFreeAt - now + storingTakes, { onTimer: ask });
    });
  };
  for (let count = 0; count < 8; count++) ask();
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

test.each([
  [0, 2, 1, 1],
  [20, 2, 0.8, 1],
  [1000, 2, 0.024, 0.028],
  [1000, 30, 0.01, 0.012],
])(
  'beside %i writes a second, and with %i ms to store a piece, for %f to %f',
  (writes, storing, least, most) => {
    expect(shareOfBackup(writes, storing)).toBeGreaterThanOrEqual(least);
    expect(shareOfBackup(writes, storing)).toBeLessThanOrEqual(most);
  },
);
