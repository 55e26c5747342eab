// The other disk's node holds up the tiebreaker until `ko-count`, is silent until `disk-timeout`, and only then gives its vote.
import { findingOn } from '../../simulation/on-layout';

test.each([40, 20_000, 38_000, 39_500, 41_000, 50_000])(
  'a Primary that crashes %i ms after the other disk began to hang fails no request',
  (delay) => {
    const steps = `hang b, ${delay} ms; crash a; wait; expect-no-errors`;
    expect(findingOn('tiebreaker-io-error', steps)).toBeUndefined();
  },
);
