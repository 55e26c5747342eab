/** A node's detached disk holds a failed write that no other disk has. The node is promoted, and only reads. What it has read must stay. */
import { findingOn } from '../../simulation/on-layout';

const ONLY_A_HAS_A_WRITE = {
  'two-disks-client': 'unplug c b, 71 ms; stop-service, until disk-operation 1; pull a',
  'two-disks-client-io-error': 'unplug c b, 71 ms; stop-service, until disk-operation 1; pull a',
  tiebreaker: 'unplug a b, 3 ms; stop-service, until disk-operation 1; pull a; heal',
};

test.each([
  ['two-disks-client', 'half-reset b a, 0.16 ms; mend a; attach a'],
  ['two-disks-client', 'mend a,; attach a, until change 4; kill b; wait'],
  ['two-disks-client-io-error', 'reload a; half-reset b a, 0.16 ms; mend a; attach a'],
  ['tiebreaker', 'kill b; mend a; attach a'],
] as const)('the disk is attached again as the peer is lost (%s: %s)', (layout, steps) => {
  expect(findingOn(layout, ONLY_A_HAS_A_WRITE[layout], 'idle; start-service', steps)).toBeUndefined();
});
