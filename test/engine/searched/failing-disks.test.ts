/** Histories from the search about failed requests, late writes and the activity log. */
import { findingOn, tracedOn } from '../../simulation/on-layout';

test.each([
  ['pull a', 'the disk may have lost unflushed writes.'],
  ['fail a reads', 'The disk fails every read.'],
])('a disk that has failed every read for a moment is detached (%s)', (fault, reason) => {
  const steps = `load reads=0.9 writers=8 burst=40 think=100; hang b, 100 ms; ${fault}, 2000 ms; mend a, 2000 ms; mend b`;
  const { finding, trace } = tracedOn('three-disks-io-error', steps);
  expect(trace.join('\n')).toContain(reason);
  expect(finding).toBeUndefined();
});

test('a node does not drop and accept an older disk in turns', () => {
  const { trace } = tracedOn('tiebreaker-io-error', 'hang b, 83 ms; fail a');
  const drops = trace.filter((line) => line.includes('conn( Connected -> NetworkFailure )'));
  expect(drops.length).toBeLessThan(10);
});

test.each([7, 8, 9, 10, 11, 12, 13, 14, 15, 16])(
  'a power cut at disk operation %i after a crash leaves a usable activity log',
  (operation) => {
    const steps = `manager b; luck 86402; load seed=703 writers=8 burst=16 think=10 flushes=0.03 reads=0.1 overlaps=1 blocks=4 sectors=12 scatter=0.3 scattered=1024; invalidate a, until disk-operation 9; crash b, until disk-operation ${operation}; power-off b`;
    expect(findingOn('tiebreaker', steps)).toBeUndefined();
  },
);

test('what a Primary reads from a peer while its disk is Consistent stays when that disk is UpToDate', () => {
  const steps =
    'slow-disk a 3.2,; lag b a 0.2 data,; lag b c 1.4,; jitter b c 1.2,; wait, 1.6 ms; lag a b 18 data,; lag a c 18 data,; refuse-writes a,; pull b; mend a,; wait, 180 ms; mend b,; slow-disk b 2.9,';
  expect(findingOn('two-disks-client-io-error', steps)).toBeUndefined();
});

test.each([
  ['b', 'c'],
  ['c', 'b'],
])(
  'a new diskless Primary compares the copies until %s has reported the failed write that %s lacks',
  (has, lacks) => {
    const steps = `lag d ${has} 15,; lag ${has} a 200 data,; hold d ${lacks}, 27 ms; pull a`;
    expect(findingOn('three-disks-client-io-error', steps)).toBeUndefined();
  },
);

test('a sync source that fails every read is detached, so that its target turns to another', () => {
  expect(findingOn('three-disks-io-error', 'down c; unplug a b; fail a reads; up c')).toBeUndefined();
});

test('a write that waits for the activity log is not submitted after a forced demotion', () => {
  const steps =
    'load writers=4; lag a b 79,; hold c a, 33 ms; kill c; up c; heal a c; slow-disk a 8.6,; pull b; resize a; mend b,; hold b a; heal a b,; lag a b 12,; slow-disk b 75,; wait; fail a';
  expect(findingOn('two-disks-client-both', steps)).toBeUndefined();
});

test("a slow node's report does not clear the bit of a write that the Primary's failed disk lacks", () => {
  const world =
    'load seed=336 writers=8 burst=0 later=2 eager=1 flushes=0.4 reads=0.4 sectors=12 scatter=0.3; lag a d 1.4 control,; jitter a d 0.89,; slow-disk c 53,; slow-helpers a 950; slow-helpers b 2800; slow-helpers c 1100,';
  const steps = 'wait, 230 ms; freeze e; wait, 66000 ms; refuse-writes a';
  expect(findingOn('four-disks-client-linstor', world, steps)).toBeUndefined();
});
