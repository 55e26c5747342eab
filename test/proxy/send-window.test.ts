/** The send window on a simulated link with an endless queue, which TCP would fill. */
import { SendWindow } from '../../src/proxy/link/send-window';

interface Stretch {
  /** Mbit/s, and the round trip in milliseconds. */
  readonly rate: number;
  readonly trip: number;
}
const STRETCH = 30_000;

/** Over the second half of the last stretch: the share of the rate that was used, and the longest wait in the queue. */
function simulate(...stretches: readonly Stretch[]): { used: number; queue: number } {
  const window = new SendWindow();
  const onTheWay: { length: number; confirmedAt: number }[] = [];
  let [busyUntil, busy, queue] = [0, 0, 0];
  const end = stretches.length * STRETCH;
  for (let now = 0; now < end; now++) {
    const { rate, trip } = stretches[Math.floor(now / STRETCH)] ?? { rate: 0, trip: 0 };
    while ((onTheWay[0]?.confirmedAt ?? Infinity) <= now)
      window.onConfirmed(onTheWay.shift()?.length ?? 0, now);
    for (let length = window.room(now); length > 0 && window.wait(now) === 0; length = window.room(now)) {
      window.onSent(length, now);
      busyUntil = Math.max(busyUntil, now) + length / (125 * rate);
      onTheWay.push({ length, confirmedAt: busyUntil + trip });
    }
    if (now < end - STRETCH / 2) continue;
    busy += Number(busyUntil > now);
    queue = Math.max(queue, busyUntil - now);
  }
  return { used: busy / (STRETCH / 2), queue };
}

test.each<readonly Stretch[]>([
  [{ rate: 1, trip: 30 }],
  [{ rate: 20, trip: 100 }],
  [{ rate: 100, trip: 300 }],
  [{ rate: 1000, trip: 20 }],
  [
    { rate: 100, trip: 5 },
    { rate: 20, trip: 200 },
  ],
  [
    { rate: 5, trip: 200 },
    { rate: 100, trip: 20 },
  ],
])('the link is kept busy, and a ping waits less than 150 ms: %j', (...stretches) => {
  const { used, queue } = simulate(...stretches);
  expect(used).toBeGreaterThan(0.93);
  expect(queue).toBeLessThan(150);
});
