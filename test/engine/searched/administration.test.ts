/** Ordinary administration with a single fault: hosts are added and removed one node at a time, a guest migrates, a volume grows. */
import { findingOn } from '../../simulation/on-layout';

const WITH_SPARE = 'promise data; hosts 4; spares d; changes degraded init';

describe('a third disk is added to two disks and a tiebreaker', () => {
  test('it does not vote while the Primary has the old file, so a split leaves one writer', () => {
    const steps = [
      'join-disk d; apply d; apply b; expect b connection d Connected; expect b voters ab+c',
      'isolate a c; expect a quorum yes; expect b quorum no; expect d quorum no',
    ];
    expect(findingOn('tiebreaker', WITH_SPARE, ...steps)).toBeUndefined();
  });

  test('it votes once all disks have it in their files, also for a node that does not', () => {
    const steps = 'join-disk d; apply d; apply b; apply a; expect a voters abd+c; expect c voters abd+c';
    expect(findingOn('tiebreaker', WITH_SPARE, steps)).toBeUndefined();
  });

  test('the Primary keeps its quorum while the new host is not up, although the other disk is lost', () => {
    const steps = 'join-disk d; power-off b; apply a; apply c; expect a quorum yes; expect a voters ab+c';
    expect(
      findingOn('tiebreaker-linstor', 'promise data; hosts 4; spares d; changes degraded', steps),
    ).toBeUndefined();
  });

  test('it is not refused for a UUID that it got while the Primary did not know it', () => {
    const steps =
      'join-disk d; apply d; apply b; apply c; unplug a b; heal; apply a; expect a peer-disk d UpToDate';
    expect(findingOn('tiebreaker', WITH_SPARE, steps)).toBeUndefined();
  });
});

test('a tiebreaker moves to another node', () => {
  const steps = [
    'join-diskless d; apply a; apply b; apply c; apply d; expect a voters ab+cd',
    'retire c; apply c; apply a; expect a voters ab+cd; apply b; expect a voters ab+d',
    'power-off b; expect a quorum yes',
  ];
  expect(findingOn('tiebreaker', WITH_SPARE, ...steps)).toBeUndefined();
});

test('a tiebreaker gets a disk, and another node gives its disk up', () => {
  const steps = [
    'toggle c; apply a; apply b; expect a voters ab+c; apply c; expect a voters abc',
    'toggle b; apply b; apply a; expect a voters abc; apply c; expect b voters ac+b',
  ];
  expect(findingOn('tiebreaker-linstor', 'promise data; changes healthy; thin', ...steps)).toBeUndefined();
});

test('I/O goes on while only the Primary expects a disk on the tiebreaker', () => {
  const steps = [
    'promise data; hosts 4; spares d; changes healthy; volumes 2; load later=2 think=10 eager=1 fua=0.6 reads=0.4 blocks=4',
    'toggle c; apply a; expect a unanswered 0',
  ];
  expect(findingOn('tiebreaker-linstor', ...steps)).toBeUndefined();
});

test('a disk that is lost just before it is configured away does not keep the current UUID', () => {
  const steps = 'toggle c; crash c,; apply a, until change 1; apply a';
  expect(findingOn('three-disks-io-error', WITH_SPARE, steps)).toBeUndefined();
});

test('a diskless node that a guest migrates to follows the UUID of the other Primary', () => {
  const steps = [
    'promise data; allow-two-primaries yes; no-take-over; second-primary c; unplug a b; idle; hand-over c; end-migration a',
    'expect c role Primary; expect a role Secondary; expect b disk Outdated',
  ];
  expect(findingOn('tiebreaker', ...steps)).toBeUndefined();
});

describe('a Primary whose last link is cut silently reads nothing old', () => {
  const CUT_OFF = 'ping-int 1; ping-timeout 30; unplug a c; wait, 10 ms';
  test.each([
    ['the daemon of its peer crashes', 'unplug a b,; crash b'],
    ['its peer drops it early', 'hold b a,; half-reset b a,; unplug a b'],
    ['the operator disconnects its peer by force', 'unplug a b,; force-disconnect b a'],
  ])('when %s', (_, steps) => {
    expect(
      findingOn('three-disks-io-error', CUT_OFF, 'reaches a role Primary and c role Primary', steps),
    ).toBeUndefined();
  });
});

test('a diskless node that missed a growth beside an Outdated disk has the new size when it is promoted', () => {
  const steps = [
    'promise data; manager b; disconnect a b; stop-service; grow-all; detach b; attach b; connect a b',
    'start-service; switch-over c; expect c role Primary',
  ];
  expect(findingOn('tiebreaker', ...steps)).toBeUndefined();
});

test('a diskless Primary that gets a thin disk while it writes gets those writes on it too', () => {
  const steps = [
    'promise data; hosts 5; spares e; changes healthy; thin; load writers=2 burst=2 think=100 eager=1 flushes=1 blocks=32 sectors=12 scattered=1',
    'toggle d; write,; apply a,; apply b,; apply c; apply d; expect d disk UpToDate',
  ];
  expect(findingOn('three-disks-client-linstor', ...steps)).toBeUndefined();
});

test("a Primary's new thin disk gets the last writes of its old one", () => {
  const steps = 'promise data; changes healthy; thin; write,; wait, 8 ms; idle,; replace a';
  expect(findingOn('three-disks-linstor', steps)).toBeUndefined();
});

test('a Primary that alone expects a disk on a node that it does not reach makes no endless new UUIDs', () => {
  const steps =
    'promise data; changes degraded; thin; unplug c a, 47 ms; toggle c, 180 ms; apply a, 260 ms; crash a';
  expect(findingOn('tiebreaker-linstor', steps)).toBeUndefined();
});

test('two diskless Primaries whose new UUIDs cross fall quiet', () => {
  const steps =
    'promise data; allow-two-primaries yes; hosts 5; diskless e; second-primary e; unplug d c, 17 ms; invalidate-remote c a';
  expect(findingOn('three-disks-client-io-error', steps)).toBeUndefined();
});

test("a second Primary's new disk is not UpToDate while it does not reach the Primary that writes", () => {
  const steps = [
    'promise data; allow-two-primaries yes; no-take-over',
    'load seed=560 writers=1 burst=6 later=2 think=1 eager=0 flushes=0.4 fua=0.1 zeros=0 reads=0.1 overlaps=1 blocks=32 sectors=40 scatter=0 scattered=1024 cold=0',
    'slow-disk a 1.6,; slow-disk b 0.43,; slow-disk c 0.53,; lag c a 190 data,; lag c b 210 data,; wait, 1.5 ms',
    'second-primary b; idle; hand-over b; maybe write,; end-migration a; maybe write,; busy; second-primary c',
    'unplug c b, 52 ms; pull b; replace c; maybe write,',
  ];
  expect(findingOn('three-disks-io-error', ...steps)).toBeUndefined();
});

test('a new thin disk gets all that was written since day 0, also from a node that was itself added as one', () => {
  const steps = [
    'promise data; hosts 5; spares d e; changes healthy; thin; luck 56615',
    'load seed=371 writers=8 burst=0 later=0 think=100 eager=1 flushes=1 fua=0.6 zeros=0 reads=0.1 overlaps=1 blocks=32 sectors=0 scatter=0 scattered=1 cold=0.5',
    'slow-disk a 0.5,; lag b c 3 control,; lag c a 7.7 control,; lag c b 1.2 data,; slow-disk d 1.1,; wait, 0.82 ms',
    'join-diskless e,; maybe write,; maybe apply b, until packet 1; wait, 0.0096 ms; maybe idle, until partial-write 1',
    'maybe apply a,; maybe apply c, until completion 1; wait, 0.047 ms; maybe apply e, until completion 4; busy,; toggle e,',
    'maybe apply e, until partial-write 1; wait, 20 ms; maybe apply a, until packet 12; maybe apply b, until partial-write 1',
    'maybe apply c, until partial-write 1; isolate c; maybe apply e, until partial-write 2; maybe replace b',
    'maybe replace e, until change 8; kill a; maybe up a, until packet 12; wait, 1.2 ms; heal b c,; lag c b 0.77 data,',
    'maybe wait, until packet 9; maybe write,; maybe idle, until partial-write 2; wait, 0.021 ms; heal a c,; lag a c 7.6 data,',
    'lag c a 4.8 control,; maybe write,; maybe wait, until packet 2; busy,; heal c e,; lag c e 2.4 control,',
    'maybe wait, until packet 1; wait, 0.11 ms; isolate b; maybe replace a; maybe replace a,; power-off e',
    'maybe idle, until packet 10; wait, 0.012 ms; busy,; maybe write,; maybe up e, until packet 1; wait, 0.0088 ms; heal a b,',
    'slow-disk a 0.78,; maybe wait, until completion 1; wait, 2.6 ms; idle,; busy,; heal b c,; slow-disk b 0.13,',
    'maybe wait, until completion 4; wait, 2.2 ms; maybe stop-service, until partial-write 2',
    'maybe start-service, until completion 4; idle,; maybe busy, until partial-write 1; heal b e,; lag b e 1.1,; lag e b 0.96,',
    'maybe wait, until completion 3; maybe fail a, until completion 2; wait, 16 ms; maybe idle, until partial-write 1; mend a,',
    'maybe wait, until completion 3; wait, 9.8 ms; maybe idle, until partial-write 1; wait, 12 ms',
    'maybe busy, until partial-write 1; maybe isolate a b, until partial-write 1; wait, 4.9 ms; heal b e,; slow-disk b 0.19,',
    'lag e b 6.2 data,; jitter e b 1.5,; wait,; idle,; busy,; heal b c,; slow-disk b 1.9,; maybe wait, until partial-write 2',
    'idle,; busy,; heal a e,; lag a e 4.2 control,; slow-disk e 0.52,; maybe wait, until packet 3; wait, 0.4 ms; heal a c,',
    'maybe wait, until packet 1; wait, 0.022 ms; maybe stop-service, until packet 4; maybe start-service, until partial-write 1',
    'wait, 0.023 ms; idle,; maybe toggle c, until packet 36; wait, 0.14 ms; maybe apply c, until packet 3; maybe write,',
    'maybe busy, until completion 3; wait, 20 ms; maybe apply a, until packet 6; maybe write,; maybe apply b,; maybe write,',
    'maybe apply e,; maybe apply c, until packet 4; maybe apply c, until completion 4; wait, 14 ms',
    'maybe replace e, until packet 39; wait, 0.063 ms',
  ];
  expect(findingOn('two-disks-client-linstor', ...steps)).toBeUndefined();
});

describe('a disk is set back with its vote, and the disk with the newest data', () => {
  test.each([
    ['is away', 'three-disks', 'snapshot a; power-off b; restore a; kill c'],
    ['has failed', 'tiebreaker-io-error', 'snapshot a; restore a,; refuse-writes b; up a'],
    ['is detached while its node is alone', 'tiebreaker', 'snapshot a; power-off c; restore a; detach b'],
    [
      'is missing after a boot',
      'tiebreaker',
      'snapshot a; wait, 70000 ms; power-off c,; restore a,; power-off b; fail b; up b; up a',
    ],
  ])('%s: no old data get quorum', (_, layout, steps) => {
    expect(findingOn(layout, 'promise data', steps)).toBeUndefined();
  });
});

describe('a restored node meets a disk that has missed the newest writes, and its old vote does not count', () => {
  test.each([
    ['if its disk is attached after the connect', 'snapshot b; isolate c; detach b', 'up b; attach b'],
    ['if that vote is newer than its own disk', 'detach b; snapshot b; attach b; isolate c', 'up b'],
  ])('%s', (_, before, after) => {
    const steps = [before, 'restore b; kill a; heal b c,', after, 'expect b quorum no; expect c quorum no'];
    expect(findingOn('three-disks-io-error', 'promise data', ...steps)).toBeUndefined();
  });
});

test('a restored disk is resynced by a peer that has been a sync target since', () => {
  const steps = 'snapshot b; power-off a; up a; restore b; up b; expect b disk UpToDate';
  expect(findingOn('tiebreaker-io-error', 'promise data', steps)).toBeUndefined();
});

test('a tiebreaker that cannot store positions keeps its vote', () => {
  const steps = 'fail-votes c; wait, 50000 ms; expect a connection c Connected; expect c quorum yes';
  expect(findingOn('tiebreaker', 'promise data', steps)).toBeUndefined();
});

test('a blank disk does not wait for a UUID that its former disk never had', () => {
  const steps =
    'slow-disk b 0.92,; wait; wait, 0.11 ms; kill a,; up a, 710 ms; replace a, until change 7; crash b; expect a disk UpToDate';
  expect(findingOn('two-disks-client', 'promise data', steps)).toBeUndefined();
});

describe('of three disks one is lost, and another cannot store its vote', () => {
  test('it leaves the cluster, so no write completes on its word', () => {
    const steps = [
      'promise data; fail-votes b; power-off c; expect a connection b Connecting; expect a quorum no; expect a unanswered 1',
      'mend-votes b; expect a connection b Connected; expect a unanswered 0; expect-no-errors',
    ];
    expect(findingOn('three-disks', ...steps)).toBeUndefined();
  });

  test('it is waited for as long as its storage is only slow', () => {
    const steps = [
      'promise data; slow-votes b 30000; kill c, 20000 ms; expect a unanswered 1',
      'wait, 15000 ms; expect a unanswered 0; expect a connection b Connected; expect-no-errors',
    ];
    expect(findingOn('three-disks', ...steps)).toBeUndefined();
  });
});

test('a Primary makes a new UUID for a node that it has deleted as a peer, and that a third node has resynced since', () => {
  const steps = [
    'promise data; manager b',
    'load seed=560 writers=4 burst=2 later=6 think=10 eager=0 flushes=0.15 fua=0 zeros=0 reads=0.4 overlaps=0 blocks=4 sectors=12 scatter=0 scattered=1 cold=0',
    'lag c a 21,; drop-peer b a, 120 ms; idle, until partial-write 1; crash b',
  ];
  expect(findingOn('three-disks', ...steps)).toBeUndefined();
});

test('a thin disk that is replaced during its resync gets all blocks, also from a disk that was itself just replaced', () => {
  const steps = [
    'promise data; hosts 4; spares d; changes degraded; thin; slow-disk b 9.9,',
    'join-disk d, 140 ms; apply a, until change 2; apply b; apply d, 180 ms',
    'pull a, 120 ms; power-off b; up b, until change 1; write,; fail a,; isolate b d; heal a d,; lag a d 0.36 data,; wait',
    'heal a b,; wait, until completion 1; wait, until completion 3; replace a, until change 2; replace b',
  ];
  expect(findingOn('tiebreaker-linstor', ...steps)).toBeUndefined();
});

describe.each([7, 3])(
  'a thin disk is replaced after a resync from a Secondary, with %i bitmap slots',
  (slots) => {
    const resynced = `promise data; hosts 4; spares d; changes degraded; thin; slots ${slots}; write; unplug a d; unplug b d; join-disk d; apply a; apply b; apply c; maybe apply d`;

    test('the new disk gets all that was written since day 0', () => {
      expect(findingOn('three-disks', resynced, 'replace d; heal a d; write')).toBeUndefined();
    });

    test('it gets that from the Primary, if it loses the Secondary first', () => {
      expect(
        findingOn('three-disks', resynced, 'replace d, until change 5; isolate d; heal a d; write'),
      ).toBeUndefined();
    });
  },
);

test.each([7, 19])(
  'a former Primary that loses the new one at packet %i of its return is resynced by bitmap',
  (packet) => {
    const steps = `power-off a; up a, until packet ${packet}; unplug a b; heal a b`;
    expect(findingOn('three-disks', steps)).toBeUndefined();
  },
);

test('a repaired disk that loses the Primary during its resync is not taken for a new one', () => {
  expect(findingOn('three-disks', 'fail b; mend b, until packet 17; power-off a')).toBeUndefined();
});
