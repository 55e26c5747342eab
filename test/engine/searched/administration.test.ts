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

test('two diskless Primaries whose new UUIDs cross fall quiet', () => {
  const steps =
    'promise data; allow-two-primaries yes; hosts 5; diskless e; second-primary e; unplug d c, 17 ms; invalidate-remote c a';
  expect(findingOn('three-disks-client-io-error', steps)).toBeUndefined();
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
