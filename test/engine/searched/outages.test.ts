/** Histories from the search that may cost an outage, but must heal. */
import { findingOn } from '../../simulation/on-layout';

/** Most cost an outage. A cluster that does not heal would be the worse finding. */
test.each([
  [
    'no node is promoted on the data of a hanging disk that could not yet say that it is Consistent',
    'three-disks-linstor',
    'manager b; load seed=154 writers=8 burst=0 later=2 think=100 eager=0.2 flushes=0.15 fua=0 zeros=0 reads=0.1 overlaps=1 blocks=4 sectors=0 scatter=0 scattered=1024; slow-disk b 91,; slow-disk c 20,; wait; resize-clean a, until c: conn(; hang c; hang a; wait, 61000 ms; mend c,; slow-disk c 36,; write,; mend a,; slow-disk a 5.9,',
    'b does not serve although a majority is well and connected',
  ],
  [
    'a P_NEG_ACK that arrives after its disk was attached again does not keep the device open for ever',
    'two-disks-client-io-error',
    'luck 51084; lag b c 44 control,; detach a, 5500 ms; force-detach b, until packet 2; mend b',
    'c gets an I/O error because of an operation',
  ],
  [
    'a UUID that one node has withdrawn and another has taken is no unrelated data',
    'five-disks-io-error',
    'load later=2 think=100 flushes=0.03 sectors=12 scatter=0.3; idle; wait, 2 ms; busy; crash b,; crash a',
    undefined,
  ],
  [
    'a postponed write that fails in the end leaves no out-of-sync bits behind',
    'two-disks-client',
    'load writers=8 later=6 think=10 eager=1 flushes=0.4 fua=0.1 zeros=0.2 reads=0.4 overlaps=1 sectors=12 scatter=0.3; lag a c 62,; hang b; wait, 70000 ms; stop-service; kill b; start-service',
    undefined,
  ],
  [
    "a former Primary's failed write holds up no resync",
    'three-disks-io-error',
    'manager b; load seed=741 writers=4 burst=6 later=2 think=0 eager=1 flushes=0.03 fua=0 zeros=0 reads=0.4 overlaps=0 blocks=4 sectors=0 scatter=0.3 scattered=1; slow-disk b 96,; write,; invalidate c, until change 9; hang a, until disk-operation 29; wait, 44000 ms; idle; pull c; busy, until packet 1; mend c,; slow-disk c 83,',
    'b gets an I/O error because of an operation',
  ],
  [
    'a disk that has agreed to be Outdated stays so in its meta-data until the verdict',
    'three-disks-linstor',
    'lag a c 9.4 data,; reload a, until change 6; power-off a, 1.3 ms; crash b, 20 ms; up a',
    undefined,
  ],
])('%s', (_, layout, steps, outage) => {
  expect(findingOn(layout, steps)).toBe(outage);
});

test('a refused reload keeps no vote for a disk that its own disconnect has left out', () => {
  const steps = 'cut a b; reload c, until disk-operation 7; cut c b';
  expect(findingOn('two-disks-client', steps)).toBe(
    'c is replaced although a majority is well and connected',
  );
});

test.each([
  ['a write', 'hang b,'],
  ['a flush', 'write,; hang b,'],
])('a Primary goes on waiting for a reloaded peer while %s waits for a disk that hangs', (_, hang) => {
  const steps = `${hang}; reload c, 60000 ms; expect-no-errors`;
  expect(findingOn('three-disks-io-error', steps)).toBeUndefined();
});

test.each([13_440, 13_460])(
  'a resync that a peer asks for fails no I/O when the wait for a third node ends (%i ms)',
  (later) => {
    const world = 'load writers=4 burst=40 later=6 eager=1 flushes=0.03 think=1; slow-disk c 5,';
    const steps = `kill b, ${later} ms; busy, 12 ms; crash c; expect-no-errors`;
    expect(findingOn('three-disks-io-error', world, steps)).toBeUndefined();
  },
);
