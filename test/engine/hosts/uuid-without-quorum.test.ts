/** A Primary that has lost quorum still creates a new current UUID, and its diskless peers expose it. None of them votes for it. */
import { layouts } from '../../../src/simulation/explorer/layouts';
import { parseHistory } from '../../../src/simulation/history/parse-history';
import { playHistory } from '../../../src/simulation/history/play-history';

const failureOf = (...steps: string[]): string | undefined =>
  playHistory(parseHistory([...(layouts.get('three-disks-io-error') ?? []), ...steps].join('; ')));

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
