/** A Primary was cut off, and returns to one of two disks. The other is UpToDate again by then, and has to learn of it before a flush. */
import { findingOn } from '../../simulation/on-layout';

const failureOf = (layout: string, steps: string): string | undefined =>
  findingOn(layout, 'manager b', steps);

test.each(['three-disks', 'three-disks-io-error'])(
  "%s: a disk beside a Consistent one does not take itself for the Primary's only disk",
  (layout) => {
    const steps = 'lag c a 60 data,; slow-helpers c 430; hold c b, 2.4 ms; half-reset a b';
    expect(failureOf(layout, steps)).toBeUndefined();
  },
);

test('the Primary asks the cluster if that disk saw no other good one when it returned', () => {
  const delays = 'lag c a 60 data,; slow-helpers c 430,; slow-helpers a 1,; slow-disk a 1,';
  const steps = 'idle,; detach a; attach a, 400 ms; hold c b, 2.4 ms; reset a b, 1300 ms; busy';
  expect(failureOf('three-disks', `${delays}; ${steps}`)).toBeUndefined();
});
