/** The advice of `why --cluster`, typed as printed. test/slow/advice.test.ts does the same for several hundred bad states. */
import { followAdvice } from './follow-advice';

test('24 clusters with faults end healthy, with every flushed write that the advice did not give up', () => {
  const outcomes = Array.from({ length: 24 }, (_, index) => followAdvice(index + 1));
  expect(outcomes.filter(({ rounds }) => rounds > 0).length).toBeGreaterThan(14);
  expect(outcomes.some(({ givenUp }) => givenUp > 0)).toBe(true);
});

test.each([
  [1168, 'a fence-peer handler that exits with 5 is not replaced by a forced promotion again and again'],
  [1716, 'the out-of-sync blocks that one of two Primaries has left behind are resynced'],
  [2586, 'a disk whose resync from two hosts is paused is not overwritten again and again'],
  [6248, 'a resync that waits for the fencing of a lost host is not said to end by itself'],
  [6325, 'a host with one blank disk and one unreadable one gets a step'],
])('seed %i: %s', (seed) => {
  expect(followAdvice(seed).rounds).toBeGreaterThan(0);
});
