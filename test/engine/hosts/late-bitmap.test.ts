/** A peer's bitmap is on a slow link while our disk fails and is attached again. */
import { findingOn } from '../../simulation/on-layout';

test('a bitmap from before the device grew is not taken for the first piece of the next one', () => {
  expect(
    findingOn(
      'two-disks-client-both',
      'luck 2826; lag b c 1.9 data,; lag b a 130 data,',
      'pull b,; replace b, until change 8; write,',
      // Only a stores the new size.
      'resize a, until disk-operation 3; refuse-writes b',
      // b answers a's bitmap, and a's disk is back before that answer arrives.
      'mend b,; wait, until disk-operation 1; pull a, until disk-operation 4; wait, 1.6 ms; mend a',
    ),
  ).toBeUndefined();
});
