/** A verify of a large disk takes hours. Here it stands still. */
import { findingOn } from '../../simulation/on-layout';

function play(layout: string, steps: string): string | undefined {
  return findingOn(layout, 'throttle 1', steps);
}

describe.each(['verify b c', 'verify c b'])('%s', (verify) => {
  test('gives way to the resync that a fail-over needs', () => {
    const steps = 'unplug a c; power-off a; expect c replication b SyncTarget';
    expect(play('three-disks', `${verify}; ${steps}`)).toBeUndefined();
  });

  test("gives way to the resync of a lost Primary's last writes", () => {
    const steps = 'lag a c 20, 5 ms; power-off a; expect c replication b SyncTarget';
    expect(play('three-disks', `${verify}; ${steps}`)).toBeUndefined();
  });
});

test.each([
  ['three-disks', 'kill c; up c'],
  ['three-disks', 'reload c'],
  ['three-disks', 'invalidate c'],
  ['tiebreaker', 'isolate c; heal'],
  ['two-disks-client', 'stop-service; start-service'],
])('a verify goes on while its two disks need no resync (%s: %s)', (layout, steps) => {
  const goesOn = 'expect a replication b VerifyS; expect b replication a VerifyT';
  expect(play(layout, `verify a b; ${steps}; ${goesOn}`)).toBeUndefined();
});
