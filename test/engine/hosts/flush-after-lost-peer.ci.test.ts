/** A flush covers the writes that a lost peer had only in its cache: they have to be on that disk, or a majority has to know that it is older. */
import { findingOn } from '../../simulation/on-layout';

const failureOf = (layout: string, ...steps: string[]): string | undefined => findingOn(layout, ...steps);

test("a diskless Primary's flush waits for the cluster if a second disk fails to store the new current UUID", () => {
  const load = 'load seed=827 burst=16 think=100 flushes=0.03 reads=0.4';
  const lags = 'lag b a 45 data,; lag b d 6,; lag d c 50 data,';
  const faults = 'wait, 2.4 ms; refuse-writes c, 2.3 ms; pull a';
  expect(failureOf('three-disks-client-linstor', load, lags, faults)).toBeUndefined();
});

describe.each(['tiebreaker', 'three-disks'])('%s', (layout) => {
  test.each([8, 9, 10])(
    'a peer that lost its cache under a suspended Primary is resynced before the flush (resumed at change %i)',
    (change) => {
      const steps = `write,; suspend-io a,; power-off b; up b, until change ${change}; resume-io a`;
      expect(failureOf(layout, steps)).toBeUndefined();
    },
  );
});

test('the same holds if the Primary is suspended because another volume has no data', () => {
  const load = 'volumes 2; load seed=407 writers=8 burst=6 flushes=0.15 reads=0.4 scatter=0.3';
  const steps =
    'lag b c 110 data,; throttle 40, 1 ms; kill a; fail b volume 1; power-off c; up c; up a; busy, 30978 ms; mend b,; slow-disk b 35, until completion 3; power-off b';
  expect(failureOf('two-disks-client-linstor', load, steps)).toBeUndefined();
});

describe("c and the Primary's disk both drop a completed write, before a new current UUID is stored", () => {
  const load =
    'luck 73501; load seed=846 writers=8 burst=6 later=2 think=0 eager=1 flushes=0.03 fua=0 zeros=0 reads=0.1 overlaps=1 blocks=4 sectors=0 scatter=0.3 scattered=1';
  const faults = 'kill d; up d, until completion 1; refuse-writes c, 0.067 ms; pull a';

  test.each([
    'mend c,; isolate b',
    'isolate b,; mend c, 600 ms',
    'wait; cut c b,; mend c,; cut a b; mend c,',
    'power-off b; mend c',
    'isolate b; mend c; mend a',
    'reload c, 600 ms; isolate b, 3 ms; mend c,',
  ])('c does not pass for a copy of it when it attaches out of reach of b: %s', (steps) => {
    expect(failureOf('three-disks-client', load, faults, steps)).toBeUndefined();
  });
});
