/** Restores and repairs in which one disk with all flushed writes survives, and nobody forces anything. */
import { findingOn, tracedOn } from '../../simulation/on-layout';

test.each([
  [
    'the last good copy is not overwritten from a disk that a restored one has filled',
    'three-disks',
    'snapshot a; wait; stop-service; restore a,; power-off b,; power-off c; swap-disk c; up a; up c; up b; start-service',
  ],
  [
    'a node with a blank disk still knows that its peer was restored',
    'three-disks',
    'snapshot b; wait; stop-service; restore b,; power-off c,; power-off a; swap-disk a; up a; up b; expect b quorum no; start-service',
  ],
  [
    'a node that got the writes through a third node knows that its peer was restored',
    'three-disks',
    'power-off c; snapshot b; wait; stop-service; up c; restore b,; power-off a; reaches b disk Inconsistent; up b; start-service',
  ],
  [
    'a node that has lost its votes takes no old membership',
    'three-disks-linstor',
    'hosts 5; spares d e; changes degraded; power-off c; join-disk d, 1 ms; apply d, 3000 ms; apply a, 3000 ms; apply b; join-disk e, 1 ms; apply e, 3000 ms; apply a, 3000 ms; apply b, 3000 ms; apply d; power-off b; lose-votes b,; isolate b c,; up c, 1 ms; up b; expect b quorum no; maybe promote b',
  ],
  [
    'the last node has no quorum when it boots alone',
    'three-disks',
    'down c; down b; stop-service; expect a quorum yes; power-off a; up a; expect a quorum no; up b; expect a quorum yes; start-service',
  ],
  [
    'restored votes of a node without its disk give no quorum to an old disk',
    'three-disks',
    'snapshot b; power-off c; wait; stop-service; power-off a,; restore-votes b; pull b,; up b; up c; expect b disk Diskless; expect c quorum no; start-service',
  ],
  [
    'a slow votes directory delays writes for one vote, and not for each position',
    'three-disks',
    'slow-votes b 30000; kill c, 45000 ms; expect a unanswered 0',
  ],
  [
    'a link that fails during a live migration leaves no disk UpToDate without a flushed write',
    'three-disks',
    'allow-two-primaries yes; manager b; luck 90152; wait; second-primary a; hand-over a; cut c a',
  ],
  [
    'a block that is damaged just after a resync is repaired',
    'three-disks-client-io-error',
    'slow-disk c 17,; lag c a 150 data,; kill b; up b; damage c',
  ],
  [
    'a disk that fails while it stores a step is not taken for a restored one',
    'tiebreaker',
    'refuse-writes a, 60000 ms; write,; reaches b: Local IO failed in drbd_md_write; refuse-writes b; mend b; expect b disk UpToDate',
  ],
])('%s', (_name, layout, steps) => {
  expect(findingOn(layout, 'promise data', steps)).toBeUndefined();
});

test('a disk that ends its resync with an older UUID than it has heard of is not taken for a restored one', () => {
  const { finding, trace } = tracedOn(
    'three-disks-client-io-error',
    'promise data; slow-votes a 1100; slow-votes b 130; slow-votes c 110; stop-service; grow-all; detach b; attach b; start-service; down c; switch-over a',
  );
  expect(trace.filter((line) => line.includes('restored'))).toEqual([]);
  // docs/internals/hard-histories.md
  expect(finding).toBe('c keeps out-of-sync bits for a, d takes c for Outdated');
});
