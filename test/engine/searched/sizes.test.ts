/** Histories from the search in which nodes disagree on the size of the device for a while. */
import { parseHistory } from '../../../src/simulation/history/parse-history';
import { playHistory } from '../../../src/simulation/history/play-history';
import { findingOn } from '../../simulation/on-layout';

test('a blank disk that only one of its peers lets grow costs a resync, and breaks no bitmap exchange', () => {
  const steps =
    'load think=100; write,; replace a, until disk-operation 24; replace a, until disk-operation 2; resize b, until disk-operation 4; power-off c, until change 13; up c, until change 5; crash a';
  expect(findingOn('four-disks', steps)).toBe('d is synced as a whole');
});

test('a disk that fails before it has stored a larger size does not hold a new disk to the former one', () => {
  const steps =
    'manager b; volumes 2; slow-disk a 10,; slow-disk b 17,; wait; reset c a, until disk-operation 14; write,; power-off b, until disk-operation 1; up b,; power-off b,; power-off c, until disk-operation 6; resize a,; wait; wait; up c, until disk-operation 6; up b, until change 14; refuse-writes a, until change 2; maybe replace c';
  expect(findingOn('three-disks', steps)).toBeUndefined();
});

test('a reconciliation begins before one of its nodes has the commit of a resize', () => {
  const steps =
    'luck 69385; load later=2 eager=0.2 reads=0.1 scatter=0.3; slow-disk a 8,; lag e b 0.24 data,; reset e b, 18000 ms; reset e a; resize b, 58 ms; reset a e,; reset d e,; reset b e';
  expect(findingOn('four-disks-client-two-copies', steps)).toBeUndefined();
});

test.each([
  'hosts 3; primary a; lag b c 80 data,; resize b, 104 ms; write a 20; expect c block 20 write-1',
  'hosts 3; primary a; lag b c 80 data,; resize b, 104 ms; write a 20, 5 ms; cut b c; expect c block 20 write-1',
  'hosts 4; diskless d; quorum majority; primary d; lag b c 80 data,; resize-clean b, 104 ms; read d 20,; read d 21,; read d 22; expect d unanswered 0',
])('new storage is used before a node has the commit of the resize: %s', (history) => {
  expect(playHistory(parseHistory(history))).toBeUndefined();
});

test("a diskless Primary keeps a peer whose old size arrives after another's new one", () => {
  const steps =
    'lag b c 220 data,; refuse-writes b; mend b,; wait, until disk-operation 3; half-reset b a, until disk-operation 5; resize a';
  expect(findingOn('two-disks-client-both', steps)).toBeUndefined();
});
