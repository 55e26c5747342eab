import { findingOn } from '../../simulation/on-layout';
// A diskless Primary that reaches one of three disks has quorum because that disk reports it. The report travels on the data stream, and
// the other two disks are outdated by a commit that is forwarded to them. Either can be late or lost while those two take over.

const failureOf = (steps: string, layout = 'three-disks-client-linstor'): string | undefined =>
  findingOn(layout, steps);

test('no flush completes on a report of quorum that a vote has overtaken', () => {
  expect(failureOf('luck 46238; lag b d 100 data,; crash a, 0.17 ms; crash c')).toBeUndefined();
});

test.each([3, 5, 7, 9, 11])('no read is served on such a report (b is cut off at packet %i)', (packet) => {
  const steps = `lag b d 220 data,; cut d a; cut d c, until packet ${packet}; cut b a,; cut b c`;
  expect(failureOf(steps)).toBeUndefined();
});

test.each([1.1, 1.3, 1.6])('no read is served if the commit is lost after %f ms', (wait) => {
  const committed = 'cut d a; lag b a 3 data,; lag b c 3 data,; cut d c, until d: Committing';
  const lost = `wait, ${wait} ms; half-reset a b,; half-reset c b,; isolate a c,; busy`;
  expect(failureOf(`load reads=0.4 burst=40 think=100; ${committed}; ${lost}`)).toBeUndefined();
});

test('a lost disk that was sent a UUID which the Primary has withdrawn does not make the reporting disks look older', () => {
  const steps =
    'luck 537; load; slow-votes b 353,; slow-disk d 11,; invalidate b, until change 4; power-off c, until change 1; refuse-writes a, 57 ms; wait';
  expect(failureOf(steps, 'three-disks-client')).toBeUndefined();
});
