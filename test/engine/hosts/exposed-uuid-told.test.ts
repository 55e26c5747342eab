/**
 * A diskless Primary goes on from an unused UUID that a returning disk has. The other disk is UpToDate at that moment, so it is not told.
 * A resync then gives it the same UUID, which makes a new one needless.
 */
import { findingOn } from '../../simulation/on-layout';

test.each(['two-disks-client', 'two-disks-client-linstor'])(
  '%s: that disk learns which UUID the Primary exposes, and becomes UpToDate again',
  (layout) => {
    const delays =
      'slow-disk a 0.79,; lag a b 4.5 data,; lag c a 1.6 data,; jitter c b 2.3,; slow-disk b 4.2,';
    expect(findingOn(layout, delays, 'down a,; pull b')).toBeUndefined();
  },
);
