/** Histories in which `npm run search` once found a lost write, a hang, a false split brain or a need for an operator. */
import { layouts } from '../../../src/simulation/explorer/layouts';
import { parseHistory } from '../../../src/simulation/history/parse-history';
import { playHistory } from '../../../src/simulation/history/play-history';

test.each([
  ['tiebreaker', 'remove c, until c: Preparing; unplug b a'],
  [
    'three-disks-linstor',
    'lag a b 4.8 data,; lag b a 59 data,; lag c b 73 data,; refuse-writes b; mend b,; refuse-writes a, until a: pdsk(; adjust c, until disk-operation 2; mend a',
  ],
  ['three-disks', 'lag a b 8.4 data,; resize a, until packet 3; isolate c, 680 ms; heal b c; power-off a'],
  [
    'three-disks-io-error',
    'load seed=697 writers=8 burst=16 later=6 flushes=0.15 reads=0.4 overlaps=1 sectors=12; lag a c 0.76 data,; lag b c 7.4 data,; slow-disk c 14,; lag c b 2.9 data,; wait, 17 ms; crash b; down b, until b: Began resync; wait, 170 ms; up b',
  ],
  [
    'three-disks-io-error',
    'luck 1608; lag c b 56 data,; wait, 130 ms; fail b, 27 ms; mend b,; wait, until disk-operation 25; wait, 0.52 ms; unplug b a',
  ],
  ['tiebreaker-io-error', 'reload c, until packet 6; cut a b'],
  ['two-disks-client', 'write,; power-off b, until c: pdsk(; wait, 0.45 ms; pull a; mend a; up b'],
  ['two-disks-client', 'write,; pull a, until a: pdsk(; wait, 1.7 ms; kill b; mend a; up b'],
  ['two-disks-client', 'write,; power-off b, until a: PingAck; wait, 0.7 ms; pull a; up b; mend a'],
  ['tiebreaker', 'write,; pull b, until a: pdsk(; wait, 0.01 ms; fail a; mend b; mend a'],
  [
    'tiebreaker-linstor',
    'lag b a 4 data,; pull b, until a: pdsk( UpToDate -> Failed; wait, 0.05 ms; fail a; mend b; mend a',
  ],
  ['tiebreaker-io-error', 'slow-disk b 20,; invalidate b, 20.7 ms; power-off b,; fail a; up b; mend a'],
  ['two-disks-client-linstor', 'volumes 2; kill b; fail a volume 1'],
  ['three-disks-linstor', 'slow-disk c 30,; reload b, 110 ms; reload c'],
  [
    'tiebreaker',
    'load burst=6 later=2 think=100 eager=1 flushes=0.15 reads=0.4; slow-disk b 0.33,; wait, 4.9 ms; detach a,; pull a',
  ],
  [
    'two-disks-client',
    'crash c, until b: Consistent -> UpToDate; slow-disk b 70000, 150000 ms; mend b, 150000 ms; wait',
  ],
  [
    'three-disks',
    'kill a, until b: role( Secondary -> Primary; slow-disk c 70000, 8 ms; up a, 150000 ms; mend c, 150000 ms; wait',
  ],
  [
    'three-disks',
    'lag a c 22,; lag b a 58 data,; lag b c 43,; slow-disk c 100,; lag c a 32 data,; refuse-writes a; kill c; mend a,; slow-disk a 74,; up c',
  ],
  ['two-disks-client-linstor', 'lag c b 4.1 control,; replace b, until packet 11; cut c b'],
  ['three-disks', 'lag b a 0.31,; refuse-writes a; reset b a, 100 ms; mend a'],
  [
    'tiebreaker-linstor',
    'lag a b 44 data,; lag a c 7.7,; jitter a c 4.7,; lag b a 12 data,; lag b c 41 data,; lag c a 53,; replace b, 840 ms; pull a; mend a,; wait, 0.77 ms; fail a',
  ],
  [
    'three-disks',
    'luck 6594; load burst=6 think=100 flushes=0.15; lag a b 1.6,; lag b c 3.3 data,; lag c a 6.4,; fail b, until packet 3; mend b,; wait, 53 ms; refuse-writes a, until b: Preparing; replace a',
  ],
  ['tiebreaker', 'load flushes=0.4 sectors=40; crash a, 110 ms; resize-clean b'],
  [
    'two-disks-client-linstor',
    'load later=6; reload a,; freeze a, until packet 1; thaw a, until disk-operation 1; fail a writes 0.3, 0.71 ms; mend a,; wait, until packet 31; kill a, until packet 4; up a, 0.34 ms; freeze c',
  ],
  [
    'tiebreaker-io-error',
    'slow-disk a 12,; slow-disk b 15,; invalidate b, until completion 2; half-reset c a',
  ],
  ['two-disks-client', 'load writers=8 burst=40; wait, 0.91 ms; half-reset c a,; freeze b'],
  [
    'two-disks-client',
    'luck 28793; load burst=40; slow-disk a 0.78,; lag a b 1.5 data,; lag a c 0.34 data,; slow-disk b 0.12,; lag b a 0.13,; lag b c 0.32 data,; jitter c b 0.43,; wait, 9 ms; reload a, until disk-operation 18; freeze b, until completion 3',
  ],
  [
    'three-disks-io-error',
    'power-off c, 270 ms; refuse-writes a; up c; mend a,; wait, until completion 2; refuse-writes c',
  ],
  ['two-disks-client', 'lag a b 36,; resize a, until a: Began resync; wait, 33 ms; refuse-writes a; mend a'],
])('%s: %s', (layout, steps) => {
  expect(playHistory(parseHistory([...(layouts.get(layout) ?? []), steps].join('; ')))).toBeUndefined();
});

test('a disk that has caught up behind the back of the Primary is left behind by a new UUID, at the price of a full sync', () => {
  const history = [...(layouts.get('three-disks-io-error') ?? []), 'down c, until packet 10; cut a b'];
  expect(playHistory(parseHistory(history.join('; ')))).toBe('c is synced as a whole');
});

test('a disk that has failed every read for a moment is detached, since it may have lost its cache', () => {
  const history = [...(layouts.get('three-disks-io-error') ?? []), 'hang b, 5400 ms; pull a'];
  const trace: string[] = [];
  const finding = playHistory(parseHistory(history.join('; ')), (line) => trace.push(line));
  expect(trace.join('\n')).toContain('The disk fails every read.');
  expect(finding).toBe('write 2 of a is flushed on 1 of the 2 disks needed');
});
