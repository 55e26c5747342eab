/** The shortest histories in which two or three faults once lost a write, read old data, needed an operator or cost a full sync. */
import { promisedLayouts } from '../../../src/simulation/explorer/layouts';
import { parseHistory } from '../../../src/simulation/history/parse-history';
import { playHistory } from '../../../src/simulation/history/play-history';
import { findingOn } from '../../simulation/on-layout';

test.each([
  ['tiebreaker', 'unplug a b, until packet 4; unplug a c'],
  ['tiebreaker', 'unplug a c, until packet 18; unplug a b; heal a b; heal a c'],
  ['tiebreaker', 'isolate a,; fail a; mend a; heal a b'],
  ['tiebreaker', 'power-off b; up b,; fail a; mend a'],
  ['tiebreaker', 'fail a,; fail b; mend a; mend b'],
  ['tiebreaker', 'isolate a; power-off b; heal a b; heal a c; up b,; fail b'],
  ['tiebreaker-both', 'isolate a; power-off b; heal a b; up b,; fail b'],
  ['tiebreaker', 'unplug a b, until packet 10; fail a; heal a b; mend a'],
  ['tiebreaker', 'power-off b; up b, until packet 21; pull a; mend a'],
  ['tiebreaker', 'fail b, until a peer-disk b Diskless; fail a; mend b; mend a'],
  ['three-disks', 'isolate a; write,; power-off c; heal a c; up c,; fail b; heal a b'],
  ['three-disks', 'isolate a,; fail b; fail a; heal a b; mend b; heal a c'],
  ['three-disks', 'power-off a; up a, until packet 25; power-off a; up a'],
  ['three-disks', 'power-off b, until packet 3; unplug a c; up b'],
  ['three-disks', 'power-off b, until packet 5; fail a; mend a'],
  ['three-disks', 'kill b, until packet 2; kill c; up b; up c'],
  ['three-disks', 'unplug a b, until packet 1; fail c; heal a b; mend c'],
  ['three-disks', 'isolate b; heal a b, until packet 12; unplug a b; heal b c'],
  ['three-disks', 'power-off a; up a,; isolate b'],
  ['three-disks-client', 'power-off d; up d,; isolate a'],
  ['tiebreaker', 'unplug a c, until packet 4; unplug a b'],
  ['two-disks-client', 'isolate c; heal b c, until packet 13; unplug a b'],
  ['two-disks-client', 'unplug a c, until packet 6; fail b'],
  ['two-disks-client', 'power-off a; up a, until packet 20; fail a; mend a'],
  ['two-disks-client', 'power-off a; up a, until packet 22; kill b; up b'],
  ['two-disks-client', 'fail a, until packet 2; fail b; mend a; mend b'],
  ['two-disks-client', 'unplug a c, until packet 9; power-off b; up b; heal a c'],
  ['two-disks-client', 'isolate a, until packet 6; kill b; heal a c; up b'],
  ['two-disks-client', 'unplug a c, until packet 22; unplug b c; heal a c; heal b c'],
  ['three-disks-client', 'unplug a d; unplug b d; heal a d'],
  ['three-disks-client', 'isolate a; heal a b,; unplug b d; heal a d'],
  ['two-disks-client-io-error', 'power-off a,; fail b; mend b; up a'],
])('%s: %s', (layout, steps) => {
  expect(
    playHistory(parseHistory([...(promisedLayouts.get(layout) ?? []), steps].join('; '))),
  ).toBeUndefined();
});

test.each([
  ['three-disks-io-error', 'resize a'],
  ['four-disks-client-two-copies', 'reload e'],
  ['tiebreaker-io-error', 'fail a; reload a; mend a'],
  ['two-disks-client-io-error', 'write,; isolate b; heal a b; heal b c,; power-off c,; up c'],
  ['two-disks-client-io-error', 'fail a,; fail b; mend a,; mend b'],
  ['tiebreaker-io-error', 'power-off b,; resize a; up b,; unplug a c; heal a c'],
  ['tiebreaker-io-error', 'power-off c; up c,; unplug a b; crash c'],
  ['three-disks-io-error', 'power-off a; up a,; fail c; mend c,; resize a'],
  ['two-disks-client-both', 'isolate a,; fail b; heal a c; mend b; heal a b'],
])('with all options and the promise of availability, %s: %s', (layout, steps) => {
  expect(findingOn(layout, steps)).toBeUndefined();
});
