/** A Primary that has lost quorum still creates a new current UUID, and its diskless peers expose it. None of them votes for it. */
import { findingOn } from '../../simulation/on-layout';

const failureOf = (...steps: string[]): string | undefined => findingOn('three-disks-io-error', ...steps);

test.each(['power-off a; mend b', 'mend b,; isolate a'])(
  'a repaired disk that lacks only that UUID takes over with the third (%s)',
  (steps) => {
    const tookOver = 'expect b role Primary; expect c disk UpToDate';
    expect(failureOf('fail b,; down c', steps, 'up c', tookOver)).toBeUndefined();
  },
);

test('a repaired disk that lacks a UUID for which its node has voted waits for a disk that has it', () => {
  const waits = 'expect b disk Consistent; expect b role Secondary';
  expect(failureOf('fail b; power-off c,; power-off a; mend b', waits)).toBeUndefined();
});
