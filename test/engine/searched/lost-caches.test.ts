/** Histories from the search in which a disk drops writes that it has completed. */
import { findingOn, tracedOn } from '../../simulation/on-layout';

test("a diskless Primary's second crash does not make it forget that a disk has lost its cache", () => {
  const steps = 'write,; crash c,; power-off a,; power-off b,; up a, 1500 ms; crash c,; up b';
  const { finding, trace } = tracedOn('two-disks-client', steps);
  expect(finding).toBeUndefined();
  expect(trace.filter((line) => line.includes('after the crash'))).toEqual([
    expect.stringContaining('each disk with its data was attached anew'),
  ]);
});

test('a daemon that crashes just after its disk has lost the cache resyncs the activity log', () => {
  const steps = 'load later=2; pull a, until change 1; crash a, 2.8 ms; mend a';
  expect(findingOn('tiebreaker-io-error', steps)).toBe(
    'a gets an I/O error although a majority is well and connected',
  );
});

test.each(['power-off', 'kill', 'pull'])(
  'a diskless Primary that resumes after a crash beside one disk does not trust the other, which lost its cache (%s)',
  (fault) => {
    const load =
      'load writers=2 later=6 think=10 overlaps=1 blocks=4; slow-disk a 5.8,; slow-disk b 5,; wait, 45 ms';
    const steps = `crash c, until packet 3; power-off a, until c: role( Secondary -> Primary; ${fault} b`;
    expect(findingOn('two-disks-client', load, steps)).toBeUndefined();
  },
);

test('writes that a failed disk has lost get no peer ack, and cause no resyncs after its return', () => {
  const steps =
    'load scatter=1; wait; refuse-writes c,; refuse-writes d; stop-service; mend c; mend d; invalidate c';
  const { finding, trace } = tracedOn('four-disks-io-error', steps);
  expect(finding).toBeUndefined();
  // One for each attach, and one for `invalidate`.
  expect(trace.filter((line) => line.includes('Began resync as SyncTarget'))).toHaveLength(3);
});

test.each(['two-disks-client', 'two-disks-client-io-error'])(
  'a write that its only disk has dropped is resent, also if that disk returns after one that it has resynced (%s)',
  (layout) => {
    const steps =
      'luck 3; no-take-over; slow-disk a 1.7,; slow-disk b 0.98,; write; reset c b, until change 11; reset b c, until disk-operation 3; pull a, until change 1; mend a';
    expect(findingOn(layout, steps)).toBeUndefined();
  },
);

test.each([2, 3])(
  'what the next Primary has read of a late write of a demoted one survives the loss of that cache (%i)',
  (change) => {
    const steps = `luck 83270; load seed=484 writers=4 burst=6 later=2 think=10 eager=1 flushes=0.03 fua=0 zeros=0 reads=0.4 overlaps=0 blocks=4 sectors=40 scatter=0 scattered=1; slow-disk a 15,; slow-disk b 38,; wait, 0.25 ms; refuse-writes a,; detach a, until disk-operation 2; mend a,; slow-disk a 8.2,; wait, until disk-operation 13; attach a, until disk-operation 20; reset a b, until change ${change}; down c, until change 14; refuse-writes b`;
    expect(findingOn('two-disks-client', steps)).toBeUndefined();
  },
);

test('a failed disk that has zeros by chance does not count as the copy of a discard that another one has dropped', () => {
  const steps =
    'luck 16311; load seed=95 writers=8 burst=6 later=2 zeros=0.2 sectors=40; wait, 0.11 ms; refuse-writes a, until disk-operation 19; reset a b,; reset c b, until change 5; wait, 23 ms; wait, until disk-operation 1; pull c';
  expect(findingOn('three-disks-linstor', steps)).toBeUndefined();
});

test('the next flush fails for the lost cache of an attaching disk, although a peer has returned meanwhile', () => {
  const steps =
    'load seed=423 writers=8 burst=16 later=0 think=10 eager=1 flushes=0.03 fua=0 zeros=0 reads=0.1 overlaps=1 blocks=32 sectors=0 scatter=0 scattered=1; wait, until disk-operation 2; power-off c, until disk-operation 13; up c, until change 1; refuse-writes a,; refuse-writes c, until disk-operation 2; wait, 0.78 ms; mend a,; pull b, until disk-operation 2; reload b, until disk-operation 9; mend b';
  expect(findingOn('tiebreaker', steps)).toBeUndefined();
});

test('a crashed daemon does not resume its users after its failed disk has resynced a peer', () => {
  const steps =
    'manager b; load seed=175 flushes=0.4 sectors=40; slow-disk a 0.29,; lag a b 15 data,; lag a c 14 data,; lag b a 9.1 data,; lag b c 47,; lag c a 19 data,; lag c b 18 data,; wait, 36 ms; invalidate-remote c a, until change 1; refuse-writes b,; crash b, until change 13; refuse-writes c, until change 1; mend b,; crash a,; crash c, until disk-operation 13; mend c';
  expect(findingOn('three-disks-linstor', steps)).toBeUndefined();
});

test.each([40, 57])(
  'a read waits for an earlier one that writes its copy back, although the disks have become equal since (%i)',
  (slow) => {
    const world = `load seed=884 eager=1 flushes=0.03 reads=0.4 sectors=40; lag a b 43,; lag a c 69 data,; lag b c 6.7,; slow-disk b ${slow},`;
    const steps =
      'isolate e; pull c; fail d; power-off a; mend c,; slow-disk a 24,; wait, 960 ms; mend d,; up a, 830 ms; detach d';
    expect(findingOn('four-disks-client', world, steps)).toBeUndefined();
  },
);

test.each([14, 30])(
  'a resync ack that takes %i ms clears no bits on a source that has lost its cache and attached again',
  (lag) => {
    const world = `load seed=491 writers=2 burst=16 eager=0.2 flushes=0.03 reads=0.4; lag a b 42,; lag b a ${lag} control,; jitter b a 11,`;
    const resync =
      'remove c; kill a; kill b; up a; up b,; pull b,; write,; wait, until disk-operation 2; wait, 0.94 ms; mend b,; wait, until change 1';
    const failure = 'wait, 250 ms; pull a, until disk-operation 2; mend a';
    expect(findingOn('tiebreaker-linstor', world, resync, failure)).toBeUndefined();
  },
);
