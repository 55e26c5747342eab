/** Histories from the search that need a new current UUID, a vote for one, or its withdrawal. */
import { playStep, withCluster } from '../../../src/simulation/managed/play-managed';
import { findingOn, historyOn, tracedOn } from '../../simulation/on-layout';

test.each([
  ['c', 'three-disks-client', 'isolate a, until d: sending new; power-off b; heal a b; up b'],
  ['e', 'five-disks-linstor', 'isolate a e,; fail a, 14000 ms'],
  ['a', 'five-disks-linstor', 'isolate a e,; fail a, 14000 ms; mend a; heal e d; down b; heal'],
  [
    'c',
    'three-disks-client-linstor',
    'luck 1; cut d b, until d: sending new; isolate d c; kill d; stop-service; start-service; heal b c; fail b; kill a; cut a b; heal a c; up a',
  ],
  ['e', 'five-disks-linstor', 'isolate a e,; fail a; detach b; heal e c; heal; attach b'],
])(
  '%s has the unused UUID of a minority, and gets a partial resync without an operator',
  (_, layout, steps) => {
    expect(findingOn(layout, steps)).toBeUndefined();
  },
);

test('an old Primary loses the vote of a node whose newer disk is detached', () => {
  const partition =
    'connect-int 1; isolate a e,; fail a, 14000 ms; cut a e,; isolate c,; force-detach c, 13000 ms; attach c,';
  const steps =
    'heal a c, 5000 ms; detach c, 1000 ms; heal a e, 5000 ms; mend a, 5000 ms; expect a quorum no';
  const { layout, steps: all } = historyOn('five-disks-linstor', partition, steps);
  const { findings } = withCluster(layout, (cluster) => all.forEach((step) => playStep(cluster, step)));
  expect(findings).toEqual([]);
});

test.each(['kill', 'power-off'])(
  'a flush waits for a new UUID if I/O resumes while a lost connection is still being closed (%s)',
  (fault) => {
    const steps = `lag a b 5.1 data,; lag a c 5.1 data,; write,; refuse-writes a,; ${fault} b`;
    expect(findingOn('three-disks', steps)).toBeUndefined();
  },
);

test.each(['refuse-writes', 'pull', 'hang'])(
  'a node that was promoted during its resync creates a new UUID when its disk fails (%s)',
  (fault) => {
    const steps =
      'load seed=112 writers=4 burst=6 later=2 flushes=0.03 reads=0.4 sectors=40; slow-disk a 2.4,; lag a b 13,; lag a c 9 control,; lag c a 20 data,; jitter c a 20,; down c; stop-service; up c; start-service; down c; up c, until completion 2; wait, 110 ms; down a, 0.068 ms; crash b; up a, until completion 2; down c,; crash b';
    expect(findingOn('two-disks-client', steps, `${fault} a`)).toBeUndefined();
  },
);

test.each([
  ['tiebreaker-io-error', 'stop-service; cut a b; start-service'],
  ['tiebreaker-io-error', 'stop-service; cut a c; start-service'],
  ['three-disks-io-error', 'stop-service; cut a b; start-service'],
  ['three-disks-client-io-error', 'manager b; power-off b'],
])('under quorum, a node is promoted once it has fenced its absent peer (%s: %s)', (layout, steps) => {
  expect(findingOn(layout, 'fencing resource-only', steps, 'expect a role Primary')).toBeUndefined();
});

test('a diskless Secondary that kept a withdrawn UUID trusts all disks again once one of them is resynced', () => {
  const steps =
    'luck 30350; load seed=139 writers=8 burst=6 later=2 think=0 eager=1 flushes=0.03 fua=0 zeros=0 reads=0.3 overlaps=1 blocks=16 sectors=0 scatter=0.3 scattered=1; kill d; up d; busy, until completion 3; refuse-writes c, 2.3 ms; pull a; power-off b, 600 ms; wait, 3 ms; mend c,; isolate b';
  expect(findingOn('three-disks-client', steps)).toBeUndefined();
});

describe('a disk that went on alone returns, and attaches slowly: the diskless node is not promoted on the older disk meanwhile', () => {
  const goesOnAlone =
    'slow-attach a 3000; power-off a; up a, until change 13; wait, 0.43 ms; crash c, until change 9; power-off b,; up b, until disk-operation 4; crash c,; write,';
  test.each([
    'refuse-writes a; power-off a; up a, until change 3; wait, 0.071 ms; mend a',
    'refuse-writes a; power-off a; up a, 600 ms; mend a',
    'refuse-writes a; power-off a; up a; mend a',
  ])('%s', (steps) => {
    expect(findingOn('tiebreaker-linstor', goesOnAlone, steps)).toBeUndefined();
  });
});

test('a node without its disk keeps a Primary whose new UUID it learns from a peer first', () => {
  const steps =
    'lag e b 190 data,; lag e c 170 data,; lag e d 120 data,; wait; half-reset c e, until disk-operation 3; pull d, until disk-operation 4; half-reset a d, until change 13; mend d';
  expect(findingOn('four-disks-client', steps)).toBeUndefined();
});

test('a disk whose refusals overtake its report that it is Consistent is left behind with a new current UUID', () => {
  const steps =
    'lag b a 210 data,; refuse-writes a; refuse-writes b; mend a; mend b; slow-disk b 4.6,; kill c, until change 1; refuse-writes b, until disk-operation 4; up c';
  expect(findingOn('tiebreaker', steps)).toBeUndefined();
});

test.each(['heal a b', 'heal b c'])(
  'a replaced Primary withdraws the unused UUID of a disk that was attaching when its peer returned (%s)',
  (heal) => {
    const steps = `manager b; slow-attach b 8400; lag b a 16 data,; lag b c 16 data,; fail b, 0.56 ms; isolate b; mend b,; ${heal}`;
    expect(findingOn('three-disks', steps)).toBeUndefined();
  },
);

test.each([
  ['three-disks-client', 'slow-votes a 90,; slow-votes c 120,; kill b, 20 ms; up b'],
  ['four-disks-client-io-error', 'slow-votes a 250,; slow-votes c 280,; freeze d, 4.5 ms; crash b'],
])(
  "a returning disk catches up, although its sources are slow to store the Primary's UUIDs (%s)",
  (layout, steps) => {
    expect(findingOn(layout, 'load seed=750 later=2 eager=1 reads=0.1 sectors=40', steps)).toBeUndefined();
  },
);

test('a disk that returns with a withdrawn UUID is resynced, although its entry for a fourth node has the present one', () => {
  const steps =
    'slow-votes c 450; crash c; power-off d, until change 12; up d, until disk-operation 18; pull b, until disk-operation 4; mend b,; refuse-writes a, until change 4; throttle 400, 1 ms; mend a';
  expect(findingOn('three-disks-client', steps)).toBeUndefined();
});

test.each(['power-off b', 'isolate b'])(
  'a lost sync target may have ended its resync, although the device has grown since (%s)',
  (fault) => {
    const steps =
      'load burst=16 flushes=0.03; lag b a 240 data,; kill b; resize-clean a; up b, until disk-operation 25; power-off a, until change 1; up a, until disk-operation 2; power-off c,; power-off b; up b, until change 1; wait, 2.3 ms; up c, until change 1; write,';
    expect(findingOn('three-disks-io-error', steps, fault)).toBeUndefined();
  },
);

test('a disk votes for the new UUID of an UpToDate peer to which it has offered a resync', () => {
  const steps =
    'luck 17340; volumes 2; slow-disk a 2,; slow-disk c 2.2,; isolate b; heal b c; wait; isolate b a, 2900 ms; invalidate d; heal a b; reset e d, until packet 4; hold c e';
  expect(findingOn('four-disks-client-linstor', steps)).toBeUndefined();
});

test('a Primary creates a new UUID after its disk has taken the exposed one in a failed attach', () => {
  const steps =
    'manager b; slow-attach b 1200; refuse-writes b, until change 1; half-reset b a, until disk-operation 7; wait, 30 ms; mend b,; wait, until change 1; refuse-writes b,; wait, until disk-operation 2; mend b,; wait, until disk-operation 1; half-reset b a';
  expect(findingOn('tiebreaker-linstor', steps)).toBeUndefined();
});

describe("the UUID of a demoted Primary does not cross the next Primary's", () => {
  const steps = 'lag b a 150 data,; lag b c 130 data,';
  test.each([
    ['is on its way at the vote for the promotion', `slow-disk b 87,; ${steps}`],
    ['is stored between the vote and the commit', `slow-disk b 180,; ${steps}; lag c b 60 data,`],
  ])('if it %s', (_, delays) => {
    expect(findingOn('three-disks-io-error', 'manager b', delays, 'down b, 8.2 ms; crash a')).toBeUndefined();
  });

  test('beside a tiebreaker', () => {
    const delays = 'slow-disk b 145,; lag b c 101 data,; lag b a 56 data,; lag a b 159,';
    expect(findingOn('tiebreaker', 'manager b', delays, 'down b, 8 ms; reset b c')).toBeUndefined();
  });
});

describe('a voter loses its disk between two handshakes, and its vote overtakes the packets of the second', () => {
  const stepsWith = (lag: number): string =>
    `slow-disk a 1.4,; lag c a 150 data,; lag c b ${lag} data,; power-off b; up b, until disk-operation 4; replace c, until change 4; force-disconnect a c, until disk-operation 2; power-off a, until disk-operation 3; refuse-writes c`;

  test.each([90, 210, 700])('the older disk is not promoted (%i ms)', (lag) => {
    expect(findingOn('three-disks-linstor', stepsWith(lag))).toBeUndefined();
  });

  test('both compare again', () => {
    const { trace } = tracedOn('three-disks-linstor', stepsWith(210));
    expect(trace.join('\n')).toContain("The peer's disk has changed during the handshake");
  });
});
