/** Histories from the search in which a resync or a verify was missing, needless or stuck. */
import { findingOn, tracedOn } from '../../simulation/on-layout';

test('a disk that has just become UpToDate resyncs a peer that attaches before it has heard so', () => {
  const steps =
    'luck 50445; slow-disk a 0.84,; lag a b 12 data,; lag a c 16 data,; slow-disk b 6.3,; lag b a 17 data,; lag b c 14 data,; slow-disk c 6.8,; lag c a 15 data,; lag c b 11 data,; wait, 200 ms; lag c a 1.3 data,; lag c b 1.3 data,; fail c, 280 ms; pull b; mend c,; slow-disk c 1.7,; wait, until change 6; wait, 0.21 ms; wait, 10 ms; mend b,; slow-disk b 1.2,; wait, 4300 ms; reload a, 1900 ms';
  expect(findingOn('three-disks', steps)).toBeUndefined();
});

test('an invalidated disk whose source fails at once gets all blocks from the third, and gives it none', () => {
  const { finding, trace } = tracedOn('three-disks-io-error', 'invalidate c,; pull a; mend a');
  expect(finding).toBeUndefined();
  expect(trace.find((line) => line.includes('Began resync'))).toMatch(/ c .* b: .*SyncTarget.*1056 bits/);
});

test.each([
  ['two-disks-client', 'wait, 20000 ms', 0],
  ['three-disks', 'detach a', 1],
])('writes to parts of blocks through a full activity log cause no resync (%s)', (layout, step, resyncs) => {
  const load = 'load writers=8 burst=16 later=6 eager=1 flushes=0.03 sectors=12 scatter=0.3 scattered=1';
  const { finding, trace } = tracedOn(layout, load, 'write', step);
  expect(finding).toBeUndefined();
  expect(trace.filter((line) => line.includes('Began resync as SyncTarget'))).toHaveLength(resyncs);
});

test('a node that the lost Primary had left earlier starts no reconciliation by itself', () => {
  const steps =
    'volumes 2; reload c, until change 11; pull a volume 1, until disk-operation 4; freeze c; mend a';
  const { finding, trace } = tracedOn('two-disks-client', steps);
  expect(finding).toBeUndefined();
  expect(trace.filter((line) => line.includes('No bitmap for the resync'))).toEqual([]);
});

test('a P_OUT_OF_SYNC that arrives after the end of the resync starts another', () => {
  const steps =
    'load seed=128 scatter=0.3; lag b a 240 data,; throttle 1; down a, 28 ms; crash c; up a; crash b';
  expect(findingOn('three-disks-io-error', steps)).toBeUndefined();
});

test("a node that has deleted a lost Primary's connection does not wait for positions in its writes", () => {
  const steps = 'lag a b 200 data,; wait, 0.066 ms; down b,; kill c';
  expect(findingOn('two-disks-client-both', steps)).toBeUndefined();
});

test.each(['', 'lag a b 400 data,;'])(
  "a verify between Secondaries ends, although the Primary's restart takes its position back (%s)",
  (lag) => {
    const steps = `${lag} lag a d 60 data,; lag d a 60 data,; write; write; throttle 400; verify a b, 500 ms; wait, 1 ms; reload d`;
    expect(findingOn('three-disks-client', steps)).toBeUndefined();
  },
);

test('a disk that attaches while the Primary seems to be Attaching is compared with its disk', () => {
  const steps =
    'manager b; slow-disk a 11,; fail b, until change 1; fail a, 420 ms; mend b,; slow-disk b 99,; wait, until change 4; mend a';
  expect(findingOn('tiebreaker-linstor', steps)).toBeUndefined();
});

test('a disk that has missed a failed write does not report a disconnected peer as in sync', () => {
  const steps =
    'manager b; fail b; force-disconnect e a; reset b e,; cut c b, until disk-operation 3; stop-service';
  expect(findingOn('five-disks', steps)).toBeUndefined();
});

test.each(['reset a c', 'unplug a c'])(
  "a node that goes back to a sync target's UUID keeps its bits for the writes that only the target got (%s)",
  (fault) => {
    const steps =
      'throttle 1; write,; reset b a, until disk-operation 1; invalidate-remote a c, until disk-operation 3; wait, 0.19 ms; invalidate-remote c d, until disk-operation 4; wait, 9.5 ms; reset a d, until disk-operation 2';
    expect(findingOn('four-disks-linstor', steps, fault)).toBeUndefined();
  },
);

describe('a write overtakes one that waits for the activity log, and the Primary is lost', () => {
  test.each([1, 2, 5, 7])('the remaining disks become equal (seed %i)', (seed) => {
    const load = `load seed=${seed} writers=4 burst=16 flushes=0.15 reads=0.2 cold=0.4`;
    const steps = `slow-disk b 3,; slow-disk c 3,; lag a c 5 data, ${seed === 7 ? 0.3 : 0.7} ms; kill a`;
    const { finding, trace } = tracedOn('three-disks', load, steps);
    expect(trace.join('\n')).toContain("No reconciliation resync even though 'a' disappeared");
    expect(finding).toBeUndefined();
  });

  test('also if the two writes are for different volumes', () => {
    const load =
      'luck 95924; volumes 2; load seed=695 writers=4 burst=16 later=6 think=10 flushes=0.15 scatter=0.3';
    const steps = 'slow-disk a 1.3,; lag c a 0.96,; crash c';
    expect(findingOn('two-disks-client-io-error', load, steps)).toBeUndefined();
  });
});

test.each(['crash a', 'kill a,; up a'])(
  'a Primary does not resync a node again and again while that one waits in vain for a bitmap (%s)',
  (loss) => {
    const before =
      'wait, 0.6 ms; crash c,; suspend-io a, until change 1; resume-io a, until disk-operation 1; refuse-writes b,; refuse-writes c';
    const attach = 'mend c,; mend b,; slow-disk b 2.8,; wait, until change 1; wait, 0.74 ms';
    const { finding, trace } = tracedOn('three-disks', before, attach, loss);
    expect(finding).toBeUndefined();
    expect(trace.join('\n')).toContain('No bitmap for the resync');
    expect(trace.filter((line) => line.includes('Began resync as SyncTarget')).length).toBeLessThan(10);
  },
);

test('a source that has not heard the end of a resync, and has had a new UUID since, resyncs by bitmap', () => {
  const steps = 'power-off a; up a, until packet 22; unplug a b; heal a b';
  expect(findingOn('two-disks-client', steps)).toBeUndefined();
});

test('a disk that failed while its peer was Outdated between two resyncs gets no full sync from that peer', () => {
  const steps = 'power-off b; up b, until packet 42; fail c; mend c';
  expect(findingOn('three-disks', steps)).toBeUndefined();
});
