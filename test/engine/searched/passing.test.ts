/** Histories in which the search once found a lost write, a hang, a false split brain or a need for an operator. */
import { playManaged } from '../../../src/simulation/managed/play-managed';
import { historyOn } from '../../simulation/on-layout';

test.each([
  ['two-disks-client-both', 'lag b a 20,; hang b, until disk-operation 2; hang a; mend b,; mend a'],
  [
    'five-disks-linstor',
    'manager b; luck 51953; volumes 2; load writers=8 burst=16 later=2 flushes=0.03 reads=0.4 overlaps=1 sectors=12; hang b,; hang d, until change 1; remove c, until partial-write 2; mend b,; wait, until partial-write 1; mend d,; wait, until partial-write 2; add c',
  ],
  [
    'two-disks-client-io-error',
    'load flushes=0.03; lag b c 1.6 data,; jitter b c 1,; verify a b; wait, 0.23 ms; reload c, until completion 1; wait, 2 ms; crash b, until c: quorum(; wait, 0.92 ms; hang a',
  ],
  [
    'three-disks-io-error',
    'manager b; volumes 2; load later=2 flushes=0.15; detach a,; write,; reset a b, until partial-write 1; attach a, until disk-operation 10; reset b c',
  ],
  [
    'four-disks-linstor',
    'manager b; luck 30433; load seed=72 burst=40 later=6 think=1 blocks=4; csums-alg crc32c; slow-disk d 46,; wait, 0.44 ms; detach b; crash a, until change 4; attach b, until change 2; kill d; write',
  ],
  ['three-disks-io-error', 'throttle 1; remove c; add c; refuse-writes b; unplug a c; mend b'],
  [
    'two-disks-client-io-error',
    'load writers=4 burst=40 think=1 eager=1 flushes=0.4 reads=0.4; slow-disk a 9.5,; invalidate-remote a b, 43 ms; reset a c, until completion 4; unplug a c',
  ],
  [
    'five-disks',
    'manager b; luck 54374; slow-disk a 3.5,; lag a b 7.1 data,; lag a c 20 data,; lag a d 5.1 data,; lag a e 21 data,; slow-disk b 1.7,; lag b a 56,; lag b c 14 data,; jitter b c 15,; lag b d 13 control,; lag b e 54 data,; jitter b e 61,; slow-disk c 1.9,; lag c a 47,; lag c b 16 control,; lag c d 15 data,; lag c e 9.4 data,; jitter c e 12,; slow-disk d 1.7,; lag d a 75 control,; lag d b 52,; lag d c 17 data,; lag d e 7.8,; slow-disk e 1.7,; lag e a 8.7,; lag e b 9.5,; lag e c 20 control,; jitter e c 30,; lag e d 7.6 control,; fail e, until change 7; crash b,; mend e,; slow-disk e 0.73,; write,; wait, until change 10; wait, 70 ms; resize-clean a, until disk-operation 2',
  ],
  [
    'four-disks-client-two-copies',
    'lag d b 65 data,; slow-helpers d 1300; refuse-writes a; refuse-writes b; crash c, until c: disk(; mend a,; mend b',
  ],
  [
    'two-disks-client-io-error',
    'luck 82485; load seed=436 burst=40 later=6 think=100 flushes=0.03 reads=0.1 sectors=40; slow-disk a 21,; lag a b 2.6 data,; lag a c 2.2,; slow-disk b 5.7,; lag b c 2.1 data,; lag c b 1.4 control,; wait, 29 ms; replace b, 47 ms; fail a; mend a,; fail a; mend a,; slow-disk a 20,',
  ],
  ['three-disks-client-io-error', 'hosts 5; diskless e; replace b, until packet 4; isolate a b'],
  ['two-disks-client', 'lag b a 16 data,; force-disconnect c a; hang b; kill c'],
  [
    'four-disks-linstor',
    'manager b; slow-disk a 3.7,; lag c d 1,; throttle 400; kill d; resize-clean a; slow-disk b 4,',
  ],
  ['three-disks-linstor', 'no-take-over; refuse-writes a,; isolate a; heal a b; lag b a 0.49,; mend a'],
  [
    'two-disks-client-both',
    'load flushes=0.03 reads=0.4 sectors=12; throttle 1, 1 ms; wait, 9.6 ms; hold c b; down c',
  ],
  [
    'tiebreaker',
    'manager b; volumes 2; load; power-off b, 1.3 ms; up b, until change 5; fail b volume 1, until change 2; slow-disk b 96,',
  ],
  ['three-disks-client-linstor', 'hosts 5; diskless e; manager e; down c; cut b e, until change 3; pull b'],
  ['three-disks-client-linstor', 'no-take-over; slow-disk b 49,; hold d c; hold d b,; unplug a b'],
  [
    'three-disks-client',
    'no-take-over; lag d b 46 data,; hold d c; cut d a,; unplug b c,; unplug b a; detach a; heal b c; attach a',
  ],
  ['three-disks', 'manager b; slow-disk c 0.9,; hold b a, 5.9 ms; power-off c; resize b; write,; up c'],
  [
    'three-disks-client-linstor',
    'luck 13168; lag a d 7.7 control,; slow-disk b 0.53,; lag b a 20 control,; lag d c 4.9,; slow-helpers a 250; slow-helpers b 44; unplug d b, 39 ms; crash c; resize c',
  ],
  ['three-disks-client-linstor', 'throttle 1; kill d; invalidate-remote c b; fail c'],
  ['four-disks-two-copies', 'cut b a; isolate c; cut a d; power-off b; up b'],
  [
    'five-disks-linstor',
    'throttle 1; isolate d; heal b d; isolate a c; throttle 40, 1 ms; isolate e c; heal d e; fail b',
  ],
  ['five-disks-linstor', 'isolate d e; kill a; power-off b; throttle 1; invalidate d; heal c d'],
  ['five-disks-linstor', 'isolate d e; replace c; kill a; power-off b'],
  [
    'four-disks-two-copies',
    'luck 64204; slow-disk a 19,; slow-disk c 14,; slow-disk d 7.5,; wait, 77 ms; down a,; crash b; up a,; down c, 0.058 ms; crash d',
  ],
  [
    'three-disks-client-linstor',
    'unplug a b,; unplug d a,; unplug d b,; isolate c; heal a d; heal b d; power-off d,; power-off b,; power-off a; pull a; up a; heal a c',
  ],
  [
    'five-disks',
    'lag a b 1 data,; lag e b 1.9 data,; wait, 0.27 ms; kill a,; kill d, until disk-operation 8; wait, 420 ms; refuse-writes e',
  ],
  [
    'four-disks-client-linstor',
    'load writers=2 flushes=0.03; lag a e 60 data,; slow-disk b 1.8,; lag c e 34,; lag d b 11 data,; lag d e 39 data,; lag e b 5.8 data,; refuse-writes c,; refuse-writes d, until change 1; wait, 47 ms; refuse-writes b, until change 6; wait, 30 ms; mend d,; wait, until change 12; wait, 2.6 ms; mend c,; wait, until disk-operation 2; mend b,; wait, until disk-operation 10; refuse-writes a',
  ],
  [
    'three-disks-io-error',
    'luck 13370; load seed=308 writers=8 burst=40 flushes=0.03 zeros=0.2 reads=0.1; lag a c 0.14 data,; slow-disk b 2.7,; lag b a 0.15 control,; slow-disk c 3.8,; lag c a 1.9 data,; wait, 2.2 ms; replace c, until disk-operation 9; pull a, until disk-operation 3; wait, 0.96 ms; mend a,; wait, until disk-operation 16; crash b,; pull a, until disk-operation 3; mend a,; wait, 2.6 ms; reload a, until disk-operation 4; wait, until change 13; mend a',
  ],
  [
    'three-disks',
    'manager b; lag b c 4.5 data,; pull b, until disk-operation 4; wait, 0.91 ms; crash a, 0.4 ms; mend b',
  ],
  ['tiebreaker-io-error', 'unplug a b; fail a; mend a; write,; crash c'],
  [
    'three-disks-client',
    'luck 60458; volumes 2; load seed=738 writers=8 burst=16 later=0 think=1 eager=0.2 flushes=0.03 fua=0 zeros=0 reads=0.1 overlaps=1 blocks=4 sectors=12 scatter=0 scattered=1; lag a c 4.5 data,; lossy a c 0.03,; lag b a 6.2,; lag b c 10 data,; lag b d 9.4 data,; lag c a 9.5 data,; lag c b 1.7 control,; lag c d 5.8,; lag d b 7 data,; lag d c 1.7,; reset a d, until change 11; kill d,; up d',
  ],
  [
    'two-disks-client-io-error',
    'lag a c 16 data,; jitter a c 62,; resize-clean a; half-reset b c,; reset c a,; verify a b, until disk-operation 4; write,; reset c b',
  ],
  [
    'three-disks',
    'manager b; lag a b 0.27 data,; refuse-writes c,; refuse-writes b, until disk-operation 1; wait, 0.33 ms; wait, until change 1; mend c,; slow-disk c 1,',
  ],
  [
    'two-disks-client',
    'write,; power-off a, until change 1; refuse-writes b, until change 2; up a, until change 8; resize a, until change 5; crash b, until disk-operation 11; half-reset c a,; half-reset b a, until disk-operation 2; crash c',
  ],
  [
    'three-disks-io-error',
    'manager b; load burst=40 later=6 flushes=0.03 sectors=40; slow-disk a 1.8,; lag a b 1.6,; crash c,; crash b, until change 1; wait, 1.1 ms; refuse-writes a,; refuse-writes b, until change 1; mend a,; crash a, until change 12; wait, 0.016 ms; refuse-writes a,; refuse-writes b,; mend b,; mend a',
  ],
  [
    'three-disks-linstor',
    'manager b; load seed=839 writers=8 burst=40 later=2 think=1 flushes=0.03 overlaps=1 sectors=12; reset c a,; reset b a,; refuse-writes a, until disk-operation 19; mend a',
  ],
  [
    'three-disks-io-error',
    'manager b; load seed=547 writers=8 burst=16 later=6 think=0 eager=0 flushes=0.15 fua=0 zeros=0 reads=0.1 overlaps=0 blocks=32 sectors=0 scatter=0 scattered=1; slow-disk a 5,; slow-disk b 19,; slow-disk c 13,; wait, 4.1 ms; crash c, until change 10; wait, 0.22 ms; refuse-writes a, until disk-operation 4; wait, 0.011 ms; crash a, until change 1; wait, 40 ms; mend a,; slow-disk a 21,; write,; wait, until disk-operation 22; wait, 200 ms; pull b, until disk-operation 4; crash b, until disk-operation 2; mend b',
  ],
  [
    'two-disks-client',
    'lag c a 17,; reset c b,; write,; reset c a, until disk-operation 4; write,; power-off b, until disk-operation 4; up b, until change 4; refuse-writes a, until disk-operation 15; reset a b',
  ],
  [
    'five-disks-io-error',
    'luck 54004; load seed=631 later=6; resize a, until disk-operation 1; refuse-writes a, until disk-operation 10; mend a,; wait, until change 1; wait, 0.61 ms; power-off a, until disk-operation 4; up a, until disk-operation 3; wait, 140 ms; refuse-writes e,; refuse-writes b, until disk-operation 1; detach a; refuse-writes d; refuse-writes c; mend e',
  ],
  [
    'four-disks-client-linstor',
    'lag a c 0.89 data,; lag c d 1.6,; unplug e c; wait, 1700 ms; unplug e b, 6.4 ms; stop-service; start-service',
  ],
  [
    'two-disks-client-linstor',
    'half-reset b c, until change 14; crash a, until disk-operation 3; half-reset c b, until disk-operation 3; write,; refuse-writes b',
  ],
  [
    'three-disks-linstor',
    'manager b; luck 68443; load seed=637 writers=8 later=6 think=100 blocks=4 scatter=0.3; slow-disk a 5.9,; slow-disk b 11,; lag c a 8.5 data,; hold b a, 240 ms; pull b; resize c; wait, until disk-operation 1; mend b,; unplug b a, 25 ms; power-off c; heal a b,; idle; up c, until disk-operation 6; busy, until c: -> UpToDate; unplug c b, 110 ms; pull a; replace a',
  ],
  [
    'tiebreaker',
    'load seed=238 writers=2 burst=40 later=2 eager=1 flushes=0.03 reads=0.4; slow-disk a 61,; lag a b 34 control,; lag b c 5.2 control,; wait; pull b, until change 1; refuse-writes a',
  ],
  [
    'tiebreaker',
    'luck 57578; load burst=6 later=6 think=100 flushes=0.03; lag a b 1.3 data,; lag c a 1.4,; wait, 5 ms; pull a,; pull b, until disk-operation 4; wait, 1.1 ms; mend b,; wait, until disk-operation 22; mend a,; wait, until disk-operation 4; pull a,; pull b',
  ],
  [
    'three-disks',
    'manager b; luck 20706; slow-disk a 0.34,; slow-disk b 1.3,; lag b c 4.2 data,; wait, 1.1 ms; pull b,; pull a,; pull c',
  ],
  ['tiebreaker-both', 'write,; pull a; mend a,; refuse-writes a,; refuse-writes b'],
  [
    'three-disks-linstor',
    'manager b; refuse-writes b; hold b c; hold c a; heal b c,; wait, until change 1; slow-disk a 0.46,; wait, until change 1; mend b,; slow-disk b 1.1,; wait, until disk-operation 25; hold a b',
  ],
  [
    'three-disks',
    'lag a b 12 data,; jitter b c 25,; lag c a 53 data,; power-off c; power-off b; up c, until change 1; up b, until disk-operation 1; wait, 31 ms; resize a, until change 11; refuse-writes b, until change 1; replace b, until disk-operation 1; resize a',
  ],
  ['three-disks-io-error', 'refuse-writes b; refuse-writes a; replace a; kill a; mend b,; resize-clean c'],
  [
    'tiebreaker-both',
    'luck 95044; load seed=166 writers=8 burst=16 later=2 think=100 eager=1 flushes=0.03 fua=0 zeros=0 reads=0.1 overlaps=0 blocks=4 sectors=12 scatter=0.3 scattered=1024; slow-disk a 32,; lag a b 51,; lag a c 61 data,; slow-disk b 64,; lag b a 5.6 control,; lag b c 9 data,; lag c a 26 data,; lag c b 61 control,; crash b, until change 1; wait, 240 ms; pull a, until change 1; wait, 0.44 ms; mend a,; slow-disk a 95,; wait, until change 1; pull b, until change 10; mend b,; slow-disk b 7.6,; wait, until disk-operation 17; crash b, until disk-operation 4; write,; pull a, until disk-operation 2; mend a,; wait, until change 1; wait, 8.4 ms; crash a',
  ],
  [
    'three-disks-client-linstor',
    'slow-disk a 1.3,; lag a c 0.45 data,; lag b a 0.99 data,; lag b c 1.3 data,; lag c a 0.56,; lag c b 0.4 control,; lag d c 1.6,; refuse-writes c; mend c,; slow-disk c 0.32,; wait, until change 1; replace a, until change 9; resize b, until change 7; replace a, until change 1; wait, 20 ms; refuse-writes b, until disk-operation 20; mend b',
  ],
  [
    'three-disks-client-linstor',
    'detach a; power-off b, until disk-operation 2; attach a, until disk-operation 23; power-off c, until change 1; up b, until change 11; up c, until disk-operation 8; resize b, until change 8; replace a',
  ],
  [
    'three-disks',
    'manager b; load seed=779 writers=8 burst=40 think=1 eager=1; wait, 1.3 ms; refuse-writes b, until change 9; mend b,; wait, 13 ms; refuse-writes c,; refuse-writes a, until disk-operation 8; mend a',
  ],
  [
    'two-disks-client-io-error',
    'luck 28386; load flushes=0.03; slow-disk a 9.9,; slow-disk b 11,; replace b, until disk-operation 4; resize a',
  ],
  [
    'two-disks-client',
    'luck 77200; load burst=40 sectors=12; lag a b 5.3 data,; crash b; refuse-writes a,; slow-disk b 1.8,; wait, until change 1; mend a,; wait; wait, 5.4 ms; crash a, until disk-operation 18; pull b; mend b,; wait, until change 6; crash c',
  ],
  [
    'two-disks-client',
    'load seed=90 burst=40 later=2 eager=1 flushes=0.03 reads=0.1 blocks=4 sectors=40; lag a c 37 data,; lag b a 68 control,; lag c a 65 data,; wait, 11 ms; refuse-writes b,; refuse-writes a, until disk-operation 3; mend b,; slow-disk b 2.9,; wait, until disk-operation 1; mend a,; wait, until change 1; wait, 0.36 ms; crash b, until change 9; wait, 210 ms; refuse-writes b,; refuse-writes c, until change 1; wait, 0.016 ms; mend b,; slow-disk b 0.54,; wait, until change 10; refuse-writes a',
  ],
  [
    'three-disks-client',
    'load seed=741 writers=8 later=6 flushes=0.03 reads=0.4 blocks=4 sectors=40; lag b a 0.34,; lag c d 0.16 control,; lag d b 0.12,; wait, 4.4 ms; reload b, until change 6; crash d,; pull c, until disk-operation 3; mend c,; reload c',
  ],
  [
    'three-disks',
    'manager b; load; slow-disk c 0.21,; wait; pull b,; pull c, until disk-operation 7; mend b,; refuse-writes a',
  ],
  ['four-disks-client-linstor', 'lag a b 44,; resize d, until change 1; crash e'],
  [
    'tiebreaker',
    'load later=6 flushes=0.03; wait; crash a, until disk-operation 1; refuse-writes a, until change 6; crash a,; mend a',
  ],
  [
    'tiebreaker',
    'load later=6 flushes=0.03; wait; crash a, until disk-operation 1; refuse-writes a, until change 9; mend a,; refuse-writes b',
  ],
  [
    'tiebreaker',
    'manager b; luck 63589; load later=6 flushes=0.03; wait; down c; crash b,; crash a, until disk-operation 1; refuse-writes b,; refuse-writes c, until disk-operation 2; wait, until change 8; mend b,; refuse-writes a',
  ],
  [
    'five-disks',
    'reset a d, until disk-operation 3; replace a, until change 9; wait, until change 11; power-off a, until change 13; resize-clean b, until change 1; up a',
  ],
  [
    'two-disks-client-linstor',
    'slow-disk b 1.4,; reset c b, until change 4; write,; reset c a, until disk-operation 3; half-reset a c, until disk-operation 18; power-off b',
  ],
  [
    'three-disks',
    'luck 31818; load writers=2 burst=0 later=6 think=1 reads=0.4; lag a c 1.9 control,; jitter a c 5.1,; lag c a 8.1,; lag c b 3,; remove b, until change 1; wait, 0.39 ms; resize-clean a, until change 4; wait, 0.78 ms; write,; refuse-writes a, until disk-operation 25; add b, until disk-operation 3; mend a',
  ],
  [
    'three-disks',
    'load seed=868 writers=4 burst=0 later=6 think=1 eager=1 reads=0.4 sectors=12; lag a b 2.8 control,; lag c a 5.7,; lag c b 1 data,; power-off a, until disk-operation 2; refuse-writes b, until change 6; up a, until change 8; mend b,; wait, until change 14; wait, 150 ms; power-off a, until disk-operation 4; up a, until change 1; pull b, until change 12; mend b,; slow-disk b 46,',
  ],
  [
    'three-disks',
    'manager b; load flushes=0.03; slow-disk c 8.6,; verify a b; wait, 1.6 ms; power-off a, until change 1; refuse-writes b; refuse-writes c; up a, until disk-operation 3; mend b',
  ],
  [
    'tiebreaker-io-error',
    'load seed=718 writers=8 burst=6 later=2 reads=0.4 sectors=40; slow-disk a 16,; pull a, until disk-operation 13; refuse-writes b,; mend a,; wait; mend b,; slow-disk b 51,; wait, until change 3; wait, 0.0083 ms; wait, 380 ms; pull a, until disk-operation 2; mend a',
  ],
  [
    'three-disks',
    'slow-disk b 57,; slow-disk c 47,; reload c, until change 1; refuse-writes a, until disk-operation 1; refuse-writes b, until change 5; mend b,; slow-disk b 81,; wait, until change 13; mend a,; slow-disk a 27,; wait, until change 7; wait, until change 5; power-off b, until disk-operation 1; up b',
  ],
  [
    'three-disks',
    'load seed=111 writers=4 later=2 think=10 flushes=0.03 zeros=0.2 reads=0.1 sectors=12 scatter=0.3; csums-alg crc32c; lag a c 43,; slow-disk b 5.3,; wait, 270 ms; power-off c, until disk-operation 7; up c, until change 7; refuse-writes a, until change 5; power-off a, until change 1; mend a,; wait, until disk-operation 20; replace c; up a; replace b',
  ],
  [
    'tiebreaker-io-error',
    'manager b; refuse-writes b; mend b,; wait, 13 ms; invalidate-remote c a, until change 2; refuse-writes b, until disk-operation 2; power-off b,; power-off a; up a; up b',
  ],
  [
    'three-disks-io-error',
    'manager b; load seed=537 writers=2 burst=2 later=2 think=100 eager=1 flushes=0.15 fua=0 zeros=0 reads=0.4 overlaps=0 blocks=4 sectors=12 scatter=0 scattered=1; slow-disk a 89,; lag a c 4.9 data,; slow-disk b 18,; lag b a 40 data,; lag c a 50 data,; lag c b 34 data,; pull c, until completion 2; resize-clean a, until completion 2; refuse-writes a, until disk-operation 4; mend a',
  ],
  ['tiebreaker', 'manager b; isolate a,; isolate c; heal b c; heal a b; unplug a b; reload c'],
  ['tiebreaker-io-error', 'freeze a; refuse-writes b; refuse-writes a; thaw a; mend a; down b; down a'],
  ['tiebreaker-io-error', 'load burst=0 eager=1; slow-disk a 10,; refuse-writes a, 91 ms; isolate c'],
  [
    'three-disks-io-error',
    'manager b; load writers=8 burst=40 sectors=40; power-off c; detach a; write,; pull b, until disk-operation 1; mend b',
  ],
  ['three-disks-io-error', 'unplug a b; unplug a c,; down b; heal a c; up b; heal a b'],
  ['three-disks-io-error', 'unplug a b; fail b; crash a'],
  ['three-disks-client', 'unplug a d,; isolate b; heal a b'],
  ['two-disks-client-both', 'isolate c, until a: new current UUID; power-off a; heal b c; up a; heal a c'],
  ['tiebreaker-both', 'unplug a c, until a: new current UUID; power-off a; heal a c; up a'],
  ['two-disks-client-io-error', 'isolate a; heal a b; heal a c,; isolate b; heal b c; reload c'],
  ['three-disks', 'unplug a b; heal a b, until b: Resync done; wait, 0.5 ms; power-off b; up b'],
  ['two-disks-client-io-error', 'fail a,; down b; mend a; up b'],
  ['two-disks-client-io-error', 'unplug a b; reload c,; pull b'],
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
  ['two-disks-client-linstor', 'refuse-writes a; detach b; power-off b; up b; attach b'],
  [
    'two-disks-client-linstor',
    'luck 5182; load seed=643 writers=2 burst=40 later=2 think=1 eager=1 flushes=0.03 zeros=0.2 scatter=0.3; unplug a c; heal a c,; wait; wait, 0.36 ms; freeze a,; wait, 65000 ms; thaw a, 6.2 ms',
  ],
  [
    'three-disks',
    'down b; hang a, until b: uuid_compare; mend a,; fail c flushes; fail a writes; mend c,; wait, until disk-operation 4; fail c flushes',
  ],
  [
    'three-disks-linstor',
    'lag a b 7.6 data,; lag b a 24 data,; jitter b a 19,; lag b c 4.7 control,; lag c b 24 data,; unplug c a; down a',
  ],
  ['four-disks-io-error', 'freeze a; resize b; hang c'],
  [
    'four-disks-client-two-copies',
    'luck 37963; lag b d 1.6,; resize a, until disk-operation 3; kill c, until d: disk(; kill e',
  ],
  [
    'four-disks-client-linstor',
    'lag a d 1.2 data,; lag b a 0.8 data,; lag c a 0.6,; refuse-writes a; resize b; mend a,; power-off c, until packet 4; up c',
  ],
  [
    'three-disks-io-error',
    'luck 47569; volumes 2; load seed=313 writers=2 burst=0 later=2 think=1 flushes=0.4 reads=0.4 sectors=40; lag a c 14 data,; lag b a 32 data,; lag b c 4 data,; wait, 4.5 ms; half-reset c a,; remove b, 49 ms; crash a',
  ],
  ['three-disks', 'volumes 2; lag a b 1.5 data,; reload a, 0.29 ms; fail a volume 1, until change 4; mend a'],
  ['tiebreaker-io-error', 'fail a writes,; fail b writes,; wait; mend a, 700 ms; mend b, 700 ms'],
  [
    'three-disks-io-error',
    'fail a writes,; fail b writes,; fail c writes,; wait; mend a, 700 ms; mend b, 700 ms; mend c, 700 ms',
  ],
  ['three-disks-linstor', 'hang a,; hang c, until c: Resync done; reload b'],
  [
    'two-disks-client',
    'load think=100; lag b c 0.24 control,; half-reset a c,; half-reset b c,; invalidate a',
  ],
  ['two-disks-client', 'cut b c; crash a; power-off b'],
  ['three-disks-io-error', 'load eager=1 flushes=0.15 sectors=40 scatter=0.3; slow-disk b 50,; replace c'],
  [
    'two-disks-client',
    'luck 28024; load seed=333 writers=2 burst=0 later=2 reads=0.4 blocks=4 sectors=12 scatter=0.3; slow-disk b 0.27,; wait, 0.061 ms; write,; reload c, until packet 1; wait, 6.4 ms; hang b',
  ],
  ['two-disks-client-both', 'fail b writes,; fail a writes'],
  ['tiebreaker-io-error', 'lag a b 1.4,; lag a c 8.6 data,; fail a,; fail b'],
  [
    'three-disks',
    'lag a b 9.6 data,; lag b a 35 data,; lag b c 20 data,; lag c b 77 control,; power-off c, until packet 3; write,; half-reset b a, 2.3 ms; reload b, until change 2; up c',
  ],
  [
    'three-disks-io-error',
    'load; lag b a 4.3,; lag c a 6 control,; freeze c; thaw c, until c: -> Inconsistent; wait, 0.37 ms; replace c, until change 1; freeze a',
  ],
  ['three-disks-client-io-error', 'lag d b 12 data,; crash c, until packet 3; wait, 0.29 ms; crash d'],
  ['tiebreaker-linstor', 'hang a,; hang b, until b: -> Outdated; down a; mend b'],
  [
    'three-disks-io-error',
    'lag a b 67 data,; lag c b 53,; wait, 29 ms; power-off a,; write,; power-off b; wait; resize c; up b, until change 1; up a',
  ],
  [
    'three-disks',
    'luck 64737; load seed=756 writers=2 later=6 think=100 flushes=0.03 zeros=0.2 sectors=40; slow-disk a 66,; reset a c, until packet 31; detach b,; reset a b',
  ],
  [
    'four-disks',
    'luck 3399; lag b d 0.18 data,; replace d, until packet 11; isolate a, 1700 ms; heal a d,; lag a d 1.6 control,; slow-disk d 1.1,; wait, until disk-operation 31; pull b, until a: -> Inconsistent; heal a c,; wait, 14 ms; heal a b,; lag a b 0.18 data,; lag b a 0.6 control,; wait, until a: Began resync; mend b',
  ],
  ['three-disks-linstor', 'hang b, until change 1; hang a, until disk-operation 31; down a; mend a,; mend b'],
  ['three-disks-io-error', 'down c, until packet 10; cut a b'],
  ['two-disks-client-io-error', 'unplug b c; resize a, until change 1; crash c'],
  [
    'tiebreaker-linstor',
    'luck 59358; load later=6 reads=0.1 blocks=4 sectors=12; fail a writes 0.1, until change 3; reload a; mend a',
  ],
  ['tiebreaker', 'load burst=0; freeze a; write; crash b, until change 2; thaw a'],
  ['two-disks-client-linstor', 'load; reset b c, until packet 2; write,; pull a; crash c'],
  ['two-disks-client', 'load; cut b c; write,; pull a; crash c,; mend a'],
  ['three-disks-linstor', 'isolate b; unplug c a; heal a c'],
  ['tiebreaker-io-error', 'resize a, until change 1; isolate a'],
  ['tiebreaker-io-error', 'reload a, until change 1; isolate a'],
  ['two-disks-client-io-error', 'resize a, until change 4; isolate a'],
  [
    'two-disks-client-io-error',
    'load seed=183 writers=8 later=2 think=10 eager=1 reads=0.4 scatter=0.3; slow-disk a 0.92,; lag a b 19 control,; lag a c 66 data,; slow-disk b 1.2,; lag b a 44 data,; jitter b a 37,; lag b c 8.5 data,; lag c a 23 control,; lag c b 26 data,; jitter c b 56,; write; resize a, until packet 4; refuse-writes a; mend a,; slow-disk a 0.22,; wait, until change 3; write,; pull b, until packet 3; mend b,',
  ],
  ['tiebreaker-both', 'crash a, until change 4; resize-clean b'],
  ['tiebreaker-both', 'hang a; wait; mend a,; crash a'],
  ['tiebreaker', 'refuse-writes a,; refuse-writes b; mend b,; wait, until c: role(; mend a'],
  ['two-disks-client', 'write,; power-off b, 5.8 ms; hang a,; wait; crash a; up b'],
  [
    'three-disks-linstor',
    'luck 48351; lag a b 66 data,; lag a c 62 data,; wait, 79 ms; write,; fail b flushes 0.3, 35 ms; invalidate c, until packet 4; fail a writes 0.3; mend a,; mend b',
  ],
  [
    'three-disks-io-error',
    'power-off c, 8600 ms; hang a, until packet 1; wait, 57000 ms; reload a; power-off b',
  ],
  [
    'three-disks-linstor',
    'lag c a 6.9,; freeze a, until c: Committing; crash a, 5000 ms; refuse-writes c, until change 4; crash b, 29 ms; thaw a, until b: quorum(; wait, 10 ms; mend c',
  ],
  [
    'tiebreaker-linstor',
    'slow-disk a 16,; half-reset a b, until a: -> Inconsistent; unplug c b, 12 ms; down a, until a: pdsk(; wait',
  ],
  ['two-disks-client-linstor', 'replace b, 0.15 ms; power-off a, 130 ms; reload c'],
  [
    'three-disks-io-error',
    'slow-disk a 0.52,; lag a b 69,; lag a c 24,; slow-disk b 1.4,; lag b a 62 data,; lag b c 46,; slow-disk c 0.62,; lag c a 48 data,; lag c b 4.7 data,; wait, 340 ms; isolate a, until change 4; wait, 51 ms; heal a c,; slow-disk a 0.17,; lag a c 9.1 data,; slow-disk c 0.12,; lag c a 7.2 control,; jitter c a 8.1,; write,; wait, until completion 4; power-off b; fail a writes,; fail c writes',
  ],
  [
    'three-disks-linstor',
    'load seed=477 writers=8 burst=40 later=2 think=1 eager=1 flushes=0.15 fua=0.6 zeros=0 reads=0.1 overlaps=1 blocks=32 sectors=40 scatter=0 scattered=1; slow-disk a 0.54,; lag a b 2.3 data,; lag a c 0.66 data,; slow-disk b 0.39,; lag b a 6.7 control,; lag b c 3,; slow-disk c 0.19,; lag c a 8.6 data,; lag c b 2.2,; jitter c b 7.6,; crash a, until change 2; freeze a,; write,; freeze c, until change 2; crash b, until packet 1; thaw a, until a: quorum(; thaw c, until completion 3; fail c flushes 0.1, until change 4; freeze c, until change 22; down b, until change 4; slow-disk c 0.54,',
  ],
  ['three-disks-linstor', 'remove c, 0.05 ms; freeze b,; freeze a; add c'],
  [
    'three-disks',
    'luck 48190; load seed=55 writers=2 burst=16 later=6 think=10 eager=1 flushes=0.15 fua=0.1 zeros=0.2 reads=0.4 overlaps=1 blocks=4 sectors=0 scatter=0 scattered=1; reset a c; reset b a; replace a',
  ],
  [
    'two-disks-client-io-error',
    'load seed=521 writers=4 burst=16 later=2 think=100 eager=0.2 flushes=0.03 fua=0 zeros=0.2 reads=0.1 overlaps=0 blocks=32 sectors=40 scatter=0.3 scattered=1; wait, 4.2 ms; half-reset c a; verify a b',
  ],
  [
    'three-disks',
    'lag a b 20,; slow-disk b 30,; verify a b, 100 ms; cut a c,; cut b c, until completion 1; power-off b,; power-off a; up b; up c',
  ],
  [
    'tiebreaker-linstor',
    'volumes 2; load seed=788 writers=8 burst=2 later=6 think=0 eager=0.2 flushes=0.03 fua=0.1 zeros=0 reads=0.4 overlaps=1 blocks=32 sectors=0 scatter=0 scattered=1024; slow-disk a 25,; wait, 3.7 ms; fail a volume 1, until completion 2; mend a,; resize-clean b, until completion 4; heal b c,; slow-disk b 40,; fail b flushes',
  ],
  [
    'four-disks-client-io-error',
    'lag a b 0.1 control,; lag a c 0.11,; lag a d 0.25,; lag a e 0.33 control,; lag b a 1.9 data,; lag b c 0.19,; jitter b c 0.37,; lag b d 1.8 data,; lag b e 0.12 data,; lossy b e 0.03,; lag c a 1.5 control,; lag c b 1.8,; lag c d 1.7 control,; lag c e 0.26 control,; reload c, until c: Began resync; reset b a, until change 27; write,; kill e,; resize a, 200 ms',
  ],
  ['three-disks-client-linstor', 'isolate b d; fail c; power-off a; heal c d; mend c'],
  [
    'three-disks-client-linstor',
    'unplug a b; power-off c; power-off a,; power-off b,; power-off d; fail b; up b; up c',
  ],
  ['three-disks-client-linstor', 'isolate b d; fail c; power-off a; cut b d; heal b c; heal b d'],
  [
    'two-disks-client-linstor',
    'lag a b 0.72 data,; lag a c 0.79 data,; lag b c 9.5 data,; jitter b c 0.55,; lag c a 1,; jitter c a 1.2,; wait, 0.24 ms; idle; freeze b, until disk-operation 4; wait, 390 ms; reload c, until a: disk(; busy; hold a c',
  ],
  [
    'two-disks-client-io-error',
    'luck 65826; load seed=745 writers=4 burst=0 later=6 think=100 eager=1 flushes=0.15 fua=0.1 zeros=0 reads=0.4 overlaps=0 blocks=32 sectors=40 scatter=0 scattered=1; adjust c; power-off a, 1.5 ms; idle; write,; power-off c; up c; stop-service, until packet 9; fail b writes 0.1; start-service; reload c, until change 13; power-off b',
  ],
  [
    'tiebreaker',
    'load seed=821 writers=4 burst=40 later=2 think=0 eager=0 flushes=0.15 fua=0 zeros=0 reads=0 overlaps=0 blocks=32 sectors=0 scatter=0 scattered=1; lag a b 14 data,; jitter a b 4.1,; lag b c 11,; lag c b 12,; wait, 3.1 ms; fail a reads,; fail b reads, until change 13; mend b,; wait, until b: -> Outdated; wait, 6.1 ms; mend a,; reload c, until change 9; cut a b, until packet 2; heal a b,; lag b a 73 data,; idle, until a: -> UpToDate; replace a, until change 4',
  ],
  ['tiebreaker-io-error', 'down b, until change 2; unplug c a'],
  [
    'tiebreaker-linstor',
    'luck 56588; lag a b 35,; lag a c 4.4 data,; lag b c 56,; kill a, 14000 ms; reload c, until packet 26; up a, 520 ms; pull b, until packet 35; down b, until change 8; hold a c, until change 3; up b, until change 1; wait, 160 ms; mend b,',
  ],
  [
    'two-disks-client',
    'stop-service, 0.18 ms; hold a c, 0.14 ms; write,; idle, until packet 31; wait, 4.6 ms; down a, until c: disk(; wait, 0.84 ms; idle, 0.16 ms; idle, until change 1; wait, 0.015 ms; start-service, 0.52 ms; busy, 62 ms; write,; idle, until c: Resync done; wait, 0.1 ms; busy, until change 3; wait, 0.17 ms; stop-service, until change 3; wait, 0.085 ms; down c, until packet 11',
  ],
  [
    'three-disks-io-error',
    'luck 14534; load seed=68 writers=4 burst=40 later=2 think=10 eager=1 flushes=0.4 fua=0 zeros=0 reads=0 overlaps=0 blocks=32 sectors=40 scatter=0 scattered=1; slow-disk a 25,; slow-disk b 49,; slow-disk c 42,; resize-clean a, 0.14 ms; power-off c, 6700 ms; up c, 0.087 ms; write,; power-off a,; reload b, until change 1; up a, until change 7; kill a, 16 ms; up a',
  ],
  [
    'tiebreaker-io-error',
    'wait, 0.37 ms; wait, 10 ms; mend a,; reload c, until packet 11; replace a,; pull b; mend a',
  ],
  [
    'three-disks-io-error',
    'luck 52328; load seed=625 writers=2 burst=2 later=0 think=100 eager=0 flushes=0.03 fua=0.6 zeros=0 reads=0.4 overlaps=0 blocks=4 sectors=12 scatter=0 scattered=1; slow-disk a 0.76,; lag a b 26 data,; lag a c 5.7 data,; slow-disk b 2.7,; lag b a 35 data,; lag b c 26 data,; slow-disk c 2.6,; lag c a 6.6,; fail a, until completion 2; kill c, until change 4; mend a,; wait; stop-service, until change 16; up c, until change 1; start-service, 1.3 ms',
  ],
  [
    'two-disks-client-io-error',
    'luck 84026; lag a c 67 data,; lag c a 7.2 control,; lag c b 65 data,; reload a, 370 ms; fail b,; fail a, until packet 12; mend b,; mend a',
  ],
  [
    'three-disks',
    'lag c b 8.9 data,; freeze c; power-off b; up b, 0.15 ms; down a, until disk-operation 5; thaw c, 0.14 ms; busy, 190 ms; up a',
  ],
  ['three-disks-io-error', 'remove c, 1.3 ms; kill a; resize b'],
  [
    'tiebreaker',
    'load flushes=0 burst=1; down b; wait, 100 ms; wait, 100 ms; pull a, 500 ms; mend a, 500 ms; reload a',
  ],
  [
    'tiebreaker',
    'load flushes=0 burst=1; down b; wait, 100 ms; wait, 100 ms; pull a, 500 ms; mend a, 500 ms; crash a',
  ],
  [
    'two-disks-client',
    'write,; power-off a,; power-off b,; crash c,; up a, 3000 ms; reset a c, 3000 ms; up b',
  ],
  ['three-disks', 'reload a, until packet 1; cut a b,; cut a c'],
  [
    'two-disks-client',
    'write,; power-off a,; power-off b, 10 ms; up a,; cut a b,; up b, until c: Connecting -> Connected; crash c',
  ],
  [
    'three-disks',
    'down c; pause-sync b c; pause-sync a c; slow-helpers a 3000,; up c, 1500 ms; lag c a 100 data,; resume-sync b c, until c: Resync done; wait, 5 ms; write,; wait, 20 ms; power-off a',
  ],
  [
    'three-disks',
    'lag a c 5.8,; half-reset a c, until completion 1; fail a, until packet 6; replace c, until packet 7; mend a',
  ],
  ['tiebreaker', 'idle; down b; up b, until b: -> UpToDate; isolate a; busy'],
  ['tiebreaker-io-error', 'idle; reload b, until b: Outdated -> UpToDate; isolate a; busy'],
  ['two-disks-client-io-error', 'idle; down b; cut a b; up b, until packet 6; isolate a; busy'],
  [
    'three-disks-io-error',
    'lag a b 21 data,; lag a c 25 data,; slow-disk b 1.5,; lag b a 17 data,; lag b c 22 data,; jitter b c 20,; slow-disk c 0.97,; lag c a 18 data,; lag c b 4 data,; resize a',
  ],
  ['tiebreaker', 'manager b; idle; down a; cut a b; up a; heal, until a: -> UpToDate; isolate b; busy'],
  ['three-disks-linstor', 'idle; cut a b,; pull b; down c; isolate a; mend b; up c; busy'],
  [
    'three-disks-linstor',
    'idle; lag b a 50 data; pull b,; disconnect a b; down c; isolate a; mend b; up c; busy; connect a b',
  ],
  ['five-disks-linstor', 'power-off e; power-off d; fail c; power-off a,; power-off b; up e; up d'],
  [
    'five-disks-linstor',
    'invalidate e, until e: -> Inconsistent; wait, 3 ms; power-off e; power-off d; fail c; power-off a,; power-off b; kill c; up c; up e; up d',
  ],
  [
    'three-disks-linstor',
    'cut a b, until a: new current UUID; hold a c, 5 ms; power-off a,; heal; detach c; attach c; stop-service; replace b, until b: Negotiating -> Inconsistent; power-off c; up a; start-service',
  ],
  ['three-disks-client-io-error', 'manager a; reload a, until packet 47; kill a'],
  [
    'three-disks-linstor',
    'down c; idle; slow-disk b 300; reload a, until b: disk( Outdated -> UpToDate; idle, 650 ms; disconnect b a, 150 ms; power-off b, 100 ms; isolate a; busy; up b; up c; connect b a',
  ],
  [
    'two-disks-client-io-error',
    'load writers=2 burst=40 later=2 think=1; slow-disk a 1.8,; lag a b 0.77 data,; lag a c 1.8,; slow-disk b 0.8,; lag b a 1.5 control,; lag b c 5.8,; lag c a 1.8 control,; lag c b 1.6 data,; wait, 0.05 ms; freeze a, until a: Preparing; wait, 0.051 ms; wait, 44000 ms; adjust b, until b: new current UUID; thaw a',
  ],
  [
    'two-disks-client-io-error',
    'luck 8776; load seed=854 writers=8 burst=40 think=100 eager=0.2 reads=0.1 sectors=12; jitter a c 6.6,; slow-disk b 1.1,; fail a, 52 ms; pull b,; adjust a, 13 ms; mend b,; mend a',
  ],
  [
    'four-disks-client',
    'load seed=918 writers=2 burst=6 later=0 think=10 eager=1 flushes=0.15 fua=0.6 zeros=0.2 reads=0.4 overlaps=0 blocks=32 sectors=12 scatter=0.3 scattered=1; slow-disk a 29,; lag a b 8.7 control,; lag a c 0.63 control,; slow-disk b 84,; lag b a 6 control,; slow-disk c 84,; lag c d 8.3 data,; lag c e 5.5 data,; lag d a 0.54,; lag d b 0.92,; lag d c 6.8 control,; lag e b 8.5 control,; fail c flushes, 3.2 ms; wait, 10 ms; mend a,; slow-disk a 13,',
  ],
  [
    'three-disks-io-error',
    'slow-disk b 4.2,; wait, 0.67 ms; invalidate b, until packet 5; hang c, until b: -> Outdated',
  ],
  [
    'tiebreaker',
    'manager b; lag a c 18 data,; lag b c 51 control,; mend b; start-service; detach b, until packet 4; reset b a, 200 ms; attach b',
  ],
  ['three-disks-client-io-error', 'isolate b,; isolate c; heal b d'],
  [
    'two-disks-client-both',
    'luck 52848; load seed=826 writers=4 burst=40 later=6 think=0 eager=0.2 flushes=0.03 fua=0 zeros=0 reads=0.1 overlaps=1 blocks=32 sectors=40 scatter=0.3 scattered=1; lag a b 0.64 data,; lag c a 2.7 data,; lag c b 8.3,; crash b, until completion 2; wait, 0.51 ms; crash c, until change 1; power-off a, 0.053 ms; up a, 18000 ms',
  ],
  [
    'three-disks-linstor',
    'kill c; idle; detach a, 100 ms; slow-disk c 20,; up c, until c: -> SyncTarget; wait, 1 ms; lag b a 300 data,; attach a, until c: resync-finished; wait, 80 ms; power-off b,; lag b a 0.2,; busy; wait; expect a replication c Established; expect a disk UpToDate',
  ],
  [
    'two-disks-client-linstor',
    'luck 35803; load seed=297 writers=1 burst=6 later=6 think=0 eager=1 flushes=0.03 fua=0 zeros=0 reads=0.4 overlaps=0 blocks=4 sectors=0 scatter=0 scattered=1; slow-disk a 0.11,; slow-disk b 0.57,; wait, 1.2 ms; crash a',
  ],
  ['two-disks-client', 'volumes 2; fail a volume 1; fail b volume 0; crash c; expect-no-errors'],
  ['two-disks-client', 'idle; power-off a; cut a b; up a; crash c; busy; expect-no-errors'],
  [
    'tiebreaker-linstor',
    'manager b; slow-disk b 0.16,; fail a writes; mend a,; wait, until a: -> UpToDate; replace a',
  ],
  ['two-disks-client-io-error', 'lag b c 31 data,; crash a,; crash c, 250 ms; write,; crash b'],
  [
    'tiebreaker',
    'manager b; load later=2 flushes=0.4 fua=0.1 blocks=4 sectors=12; isolate b; heal a b,; crash a, until change 2; refuse-writes a; mend a',
  ],
  [
    'three-disks',
    'luck 9427; load writers=4 burst=6 later=2 think=1 flushes=0.15 reads=0.1 blocks=4; wait, 67 ms; resize-clean a, until packet 1; wait, 2.1 ms; half-reset a c, until packet 1; write,; freeze a',
  ],
  ['three-disks-linstor', 'detach b, until change 4; freeze a, 1400 ms; attach b'],
  ['three-disks-linstor', 'detach b, until change 2; kill a,; attach b, 1400 ms; up a'],
  [
    'four-disks-linstor',
    'detach a, until change 5; kill d, 1 ms; attach a, 1500 ms; kill a, 1500 ms; up a,; up d',
  ],
  [
    'two-disks-client-io-error',
    'lag b c 31 data,; crash a,; crash c, 250 ms; write,; crash c,; kill b, 200 ms; up b',
  ],
  ['three-disks-linstor', 'hang c,; reset a b'],
  ['three-disks-linstor', 'hang c, 1 ms; crash a'],
  ['three-disks', 'fail b, until a: new current UUID; crash a'],
  ['five-disks-io-error', 'detach c, until packet 8; unplug a d, until packet 36; kill b'],
  ['two-disks-client-both', 'crash c,; power-off a; up a'],
  [
    'three-disks',
    'luck 56994; load seed=191 writers=1 burst=2 later=0 think=10 eager=0.2 flushes=0.4 fua=0 zeros=0.2 reads=0.1 overlaps=0 blocks=32 sectors=0; slow-disk a 2,; slow-disk b 2.1,; lag b a 0.61,; lag b c 5.7 control,; jitter b c 8.6,; lag c b 5.5 data,; invalidate c, until a: conn(; wait, 3.2 ms; pull a, 10 ms; reset a b, until disk-operation 11; wait, 14 ms; mend a,; wait, until completion 4; wait, 0.1 ms',
  ],
  [
    'three-disks-linstor',
    'manager b; load seed=938 writers=1 burst=40 later=6 think=0 eager=0 flushes=0.15 fua=0.1 zeros=0.2 reads=0.1 overlaps=0 blocks=32 sectors=12 scatter=0.3 scattered=1; slow-disk a 12,; lag a b 30,; lag a c 31 control,; slow-disk b 90,; lag b a 6,; lag b c 4.9 data,; slow-disk c 14,; lag c a 23 data,; lag c b 5,; reload a, until packet 36; write,; hang c; fail b, until packet 3; mend c,; slow-disk c 26,; wait, until packet 33; wait, 2 ms; mend b,; slow-disk b 59,; wait',
  ],
  ['three-disks-linstor', 'fail b; replace c, until c: Began resync; mend b,; power-off a'],
  ['three-disks-linstor', 'fail b; replace c, until c: Began resync; mend b, 8 ms; crash a'],
  ['four-disks-client-two-copies', 'unplug e b; power-off d; resize a; up d'],
  [
    'three-disks-linstor',
    'isolate a,; fail a, 13000 ms; fail c, 500 ms; power-off b, 12000 ms; kill c,; up c, 1000 ms; heal, 12000 ms; mend a, 3000 ms',
  ],
  [
    'three-disks-linstor',
    'isolate a,; fail a, 13000 ms; replace c, until c: Began resync; power-off b, 12000 ms; heal, 12000 ms; mend a, 3000 ms',
  ],
  [
    'five-disks-linstor',
    'connect-int 1; isolate b,; isolate e, 13000 ms; fail c,; fail d, 1000 ms; stop-service, 2000 ms; heal b c,; heal b d, 4000 ms; cut b c,; cut b d, 1000 ms; heal a b, 5000 ms; replace a, until a: Negotiating -> Inconsistent; power-off b, 13000 ms; mend c, 2000 ms; mend d, 2000 ms; heal c e,; heal d e,; heal a e, 5000 ms; start-service, 5000 ms',
  ],
  [
    'three-disks-client-linstor',
    'idle; isolate b d,; detach c, 25000 ms; busy, 3000 ms; power-off a, 12000 ms; heal, 15000 ms; attach c, 25000 ms',
  ],
  [
    'three-disks-client-linstor',
    'connect-int 1; idle; isolate b d,; detach c, 25000 ms; busy, 3000 ms; power-off a, 12000 ms; heal b c, 5000 ms; attach c, 2000 ms; heal c d, 3000 ms; lag b c 3000 data,; reset b d, 12000 ms; lag b c 1 data',
  ],
  ['tiebreaker', 'lag a b 8.6 data,; crash a, 0.093 ms; kill c; up c; down a,; reload c'],
  [
    'four-disks-client-two-copies',
    'luck 6234; lag a d 10,; lag a e 9 data,; jitter a e 44,; lag b a 21 control,; lag b c 16 data,; lag b e 11,; lag c a 17 control,; lag d a 4.3 data,; lag d b 23 data,; lag d c 4.5 data,; jitter d c 44,; lag e a 22 control,; jitter e a 42,; wait, 43 ms; fail c, until change 10; isolate e d,; mend c,; write,; wait, until change 5; wait, 1.2 ms; power-off e,; heal a d,; lag d a 14 data,; wait, 180 ms; heal a e,; lag a e 53 control,',
  ],
  [
    'tiebreaker',
    'connect-int 1; stop-service; cut b c,; cut a c,; crash a, 300 ms; disconnect a b, 20 ms; heal a c, 12000 ms; start-service; power-off a; up a',
  ],
  [
    'two-disks-client',
    'idle; cut b c,; cut a c,; crash c, 20 ms; del-peer a b, 100 ms; heal a c, 3000 ms; busy; adjust a',
  ],
  [
    'five-disks-linstor',
    'connect-int 1; isolate b,; isolate e, 13000 ms; fail c,; fail d, 1000 ms; stop-service, 2000 ms; cut a c,; cut a d, 1000 ms; mend c,; mend d, 2000 ms; heal c e,; heal d e,; heal b c,; heal b d, 5000 ms; cut b c,; cut b d,; heal a b, 5000 ms; replace a, until a: Negotiating -> Inconsistent; cut a b,; heal a c,; heal a d, 5000 ms; cut a c,; cut a d,; heal a b, 5000 ms; replace b, until b: Negotiating -> Inconsistent; cut a b,; heal b c,; heal b d, 9000 ms; start-service, 5000 ms',
  ],
  [
    'tiebreaker-linstor',
    'connect-int 1; stop-service; cut a c; del-peer c b; heal a c; crash b,; cut a b, 500 ms; cut a c, 100 ms; adjust c, 12000 ms; start-service',
  ],
  [
    'two-disks-client',
    'idle; cut b c,; cut a c,; crash c, 20 ms; del-peer a b, 100 ms; cut a b,; adjust a, 100 ms; heal a c, 3000 ms; busy',
  ],
  [
    'tiebreaker',
    'connect-int 1; stop-service; cut b c,; cut a c,; crash a, 300 ms; disconnect a b, 20 ms; cut a b,; crash a, 20 ms; heal a c, 12000 ms; start-service; power-off a; up a',
  ],
  [
    'two-disks-client',
    'connect-int 1; idle; cut b c,; cut a c,; crash a, 300 ms; disconnect a b, 20 ms; cut a b,; crash a, 3500 ms; heal a c, 12000 ms; busy',
  ],
  [
    'tiebreaker-linstor',
    'connect-int 1; idle; cut b c,; crash c, 1200 ms; crash b,; cut a b, 300 ms; cut a c,; crash c, 20 ms; heal b c, 12000 ms; busy',
  ],
  [
    'tiebreaker-linstor',
    'connect-int 1; stop-service; crash b,; cut a b,; cut b c, 500 ms; del-peer c a, 100 ms; heal b c, 12000 ms; expect b quorum no; adjust c',
  ],
  [
    'five-disks-linstor',
    'power-off d,; power-off e, 13000 ms; replace a, 3000 ms; del-peer a d, 100 ms; del-peer a e, 1000 ms; cut a c,; cut b c, 3000 ms; wait, 1000 ms; power-off a,; power-off b, 1000 ms; up d,; up e, 15000 ms; up a,; up b',
  ],
  [
    'two-disks-client',
    'slow-disk a 1.8,; wait, 5.3 ms; crash c, until change 2; hold c a, until partial-write 1; pull b; crash c; isolate b; mend b; heal a c',
  ],
  [
    'tiebreaker-io-error',
    'manager b; volumes 2; load seed=23; detach b; kill b,; attach b, 0.25 ms; isolate c',
  ],
  [
    'two-disks-client-io-error',
    'lag a b 67,; lag a c 34 data,; lag b a 39 data,; lag b c 38 control,; lag c a 16 data,; reload c, 23 ms; crash b',
  ],
  [
    'two-disks-client-linstor',
    'load seed=550 later=6 flushes=0.03 sectors=40 scatter=0.3 scattered=1024; wait, 0.61 ms; invalidate a',
  ],
  ['five-disks', 'isolate a e,; fail e; mend e; heal e d; down b; heal'],
  ['five-disks-linstor', 'isolate a d, 3000 ms; fail d; mend d; heal'],
  [
    'four-disks-client',
    'isolate e d,; cut e d, until packet 10; detach b; heal e d; heal d a; heal d b; lag d a 20,; lag d b 20,; attach b, until completion 1; wait, 1 ms; power-off d,; power-off e',
  ],
  ['three-disks', 'manager b; invalidate-remote c a'],
  ['three-disks-client', 'invalidate-remote c b'],
  [
    'two-disks-client-both',
    'lag a b 7.5,; lag b a 52 data,; lag b c 37 data,; unplug c a; heal a c; lag c a 12 data,; write,; pull a, 0.09 ms; wait, 10 ms; mend a',
  ],
  [
    'two-disks-client-io-error',
    'lag a b 184 data,; lag c a 119 control,; lag b c 37 data,; crash b, until change 8; stop-service',
  ],
  [
    'two-disks-client-linstor',
    'lag a b 104,; lag c a 296 control,; lag b a 23,; crash b, until change 8; stop-service',
  ],
  [
    'two-disks-client-linstor',
    'slow-helpers b 394,; lag a b 49 data,; lag c a 331 control,; crash b, until change 8; stop-service',
  ],
  ['three-disks-io-error', 'lag a c 16 data,; lag b c 46,; crash a, 132 ms; invalidate b'],
  [
    'three-disks-client-linstor',
    'load later=8 think=40; lag a b 64,; lag d a 40 control,; reload d, 21 ms; crash b',
  ],
  [
    'two-disks-client-io-error',
    'lag a b 39 data,; lag b a 12,; lag b c 17 data,; lag c a 79 control,; replace b, 280 ms; reload c',
  ],
  ['five-disks-io-error', 'isolate a e,; fail e; replace b; heal e b; mend e; heal'],
  ['five-disks-linstor', 'isolate a c,; fail c, 14000 ms; replace d; mend c; heal c d; heal a e; heal'],
  ['four-disks-client-two-copies', 'stop-service, 3.3 ms; hang d'],
  [
    'four-disks-client',
    'load seed=51 writers=2 burst=0 later=6 think=100 eager=1 flushes=0.15 fua=0.1 zeros=0 reads=0 overlaps=0 blocks=32 sectors=40 scatter=0.3 scattered=1; lag a d 0.28 data,; lag a e 0.75 data,; slow-disk b 0.14,; lag b e 0.65 data,; lag c a 0.35 control,; lag e c 0.48 data,; lag e d 0.74 data,; wait, 1.1 ms; cut e d, until partial-write 1; wait, 0.038 ms; heal d e,; wait, until b: Began resync; cut e b, until partial-write 1; heal b e,; wait',
  ],
  [
    'three-disks-linstor',
    'volumes 2; load seed=179 writers=8 burst=0 later=0 think=0 eager=0.2 flushes=0.4 fua=0 zeros=0.2 reads=0 overlaps=1 blocks=4 sectors=0 scatter=0 scattered=1; slow-disk a 2.2,; lag a b 60 control,; lag a c 4.6 control,; lag b a 76,; jitter b a 22,; pull b; down c; stop-service; fail a volume 1 writes, until completion 3; busy; mend b,; start-service,; up c',
  ],
  [
    'four-disks-client-two-copies',
    'load seed=558 writers=2 burst=40 later=0 think=10 eager=0 flushes=0.03 fua=0.1 zeros=0 reads=0 overlaps=0 blocks=4 sectors=0 scatter=0.3 scattered=1; slow-disk d 0.15,; lag d a 1.6 data,; lag d e 0.21,; replace d,; busy, until disk-operation 8; wait, 1.2 ms; start-service, until disk-operation 6; crash a; mend a',
  ],
  [
    'two-disks-client-linstor',
    'load seed=812 writers=2 burst=6 later=2 eager=1 blocks=4 sectors=12; lag b a 0.53 data,; wait, 12 ms; unplug b c, until a: -> Failed; heal b c,; slow-disk b 0.23,; lag b c 1.9 data,; wait, 540 ms; unplug b c,; heal a c; slow-disk a 0.28,; lag c a 0.11 data,; unplug a b; heal b c; heal a b,; slow-disk a 0.48,; slow-disk b 1.4,; wait, until c: Committing; reload a, 120 ms; down b,; down c',
  ],
  [
    'four-disks-linstor',
    'manager b; luck 52897; load seed=578 writers=8 burst=16 later=6 think=0 eager=0 flushes=1 fua=0.6 zeros=0.2 reads=0 overlaps=1 blocks=32 sectors=12 scatter=0.3 scattered=1; lag a b 0.96 control,; lag a c 4.4 data,; lag b a 5 control,; lag b c 3.6,; lag c d 9 control,; wait, 14 ms; power-off b, until disk-operation 2; invalidate-remote c d, 1100 ms',
  ],
  [
    'two-disks-client-both',
    'load seed=49 writers=8 burst=16 later=6 think=0 eager=0 flushes=0.03 fua=0 zeros=0 reads=0.4 overlaps=1 blocks=32 sectors=40 scatter=0 scattered=1; crash b, until completion 1; power-off c, until change 4; up c, until completion 3; wait',
  ],
  ['three-disks', 'resize c'],
  ['three-disks-io-error', 'resize b, 500 ms; power-off a'],
  [
    'three-disks-io-error',
    'manager b; load seed=370 writers=4 burst=40 later=2 think=1 eager=1 flushes=0.03 fua=0.6 zeros=0 reads=0.1 overlaps=0 blocks=32 sectors=12 scatter=0 scattered=1; slow-disk a 7.3,; lag a b 6.8 control,; lag a c 0.75,; slow-disk b 7.7,; lag b a 0.61,; lag b c 1.6 data,; slow-disk c 6.5,; lag c a 1.6 data,; jitter c a 0.96,; lag c b 2.5 data,; unplug b c, 6.7 ms; crash b',
  ],
  [
    'three-disks-io-error',
    'manager b; load seed=370 writers=4 burst=40 later=2 think=1 eager=1 flushes=0.03 fua=0.6 zeros=0 reads=0.1 overlaps=0 blocks=32 sectors=12 scatter=0 scattered=1; slow-disk a 7.3,; lag a b 6.8 control,; lag a c 0.75,; slow-disk b 7.7,; lag b a 0.61,; lag b c 1.6 data,; slow-disk c 6.5,; lag c a 1.6 data,; jitter c a 0.96,; lag c b 2.5 data,; unplug b c, 6.7 ms; crash b, 6000 ms; pull c, 12 ms; wait',
  ],
  [
    'tiebreaker',
    'manager b; luck 9072; slow-disk a 34,; hold b c, 200 ms; invalidate-remote b a; heal b c,; wait, until disk-operation 24; wait, 0.057 ms; busy; busy, until disk-operation 8; stop-service; start-service, 6.8 ms; busy, 230 ms; busy; write; stop-service; start-service; stop-service, 140 ms; start-service',
  ],
  [
    'four-disks-client-linstor',
    'load burst=0; slow-disk a 1.9,; lag b c 1.8,; lag c e 1.7 control,; jitter c e 1.8,; lag e d 0.21,; hang c; force-detach c, until disk-operation 23; mend c,; slow-disk c 1.6,',
  ],
  ['two-disks-client-linstor', 'detach a, until change 5; kill c,; attach a, until change 5; fail b'],
  [
    'three-disks',
    'manager b; volumes 2; load sectors=40; lag a b 11,; lag b c 15 data,; lag c a 66 data,; wait; remove a',
  ],
  [
    'two-disks-client-linstor',
    'isolate b; power-off c,; power-off a, 1000 ms; heal; up c, 1000 ms; del-peer c a, 30000 ms; adjust c',
  ],
  [
    'three-disks-client-linstor',
    'isolate a; power-off d,; power-off b,; power-off c, 100 ms; heal; up d, 1000 ms; del-peer d b, 100 ms; del-peer d c, 30000 ms; adjust d',
  ],
  [
    'three-disks-linstor',
    'fail b; isolate c; power-off a,; power-off b, 100 ms; heal; mend b,; up b, 1000 ms; del-peer b a, 30000 ms; adjust b',
  ],
  [
    'three-disks-client-linstor',
    'cut d b,; cut d c,; cut a b,; cut a c, 30000 ms; del-peer d b, 100 ms; del-peer d c, 30000 ms; adjust d',
  ],
  [
    'two-disks-client-linstor',
    'isolate b; power-off c,; power-off a, 1000 ms; heal; up c, 1000 ms; del-peer c a, 100 ms; forget-peer c a, 30000 ms; adjust c',
  ],
  [
    'tiebreaker-both',
    'manager b; luck 16596; resize b, until disk-operation 2; fail b writes; isolate a; heal a b,; wait, until disk-operation 8; fail a flushes 0.3; mend b',
  ],
  ['two-disks-client-linstor', 'lag a c 64 data,; kill a; up a,; crash c,; pull b,; pull a'],
  ['tiebreaker-linstor', 'refuse-writes b,; isolate c; mend b; replace a'],
  [
    'three-disks',
    'remove b; hang c; resize a; add b; isolate c; heal a c; hang a; isolate c; mend c,; heal b c',
  ],
  ['two-disks-client', 'down b; idle; hold c a, until change 2; up b; write; busy'],
  [
    'two-disks-client',
    'luck 26543; slow-disk a 0.64,; slow-disk b 5.7,; lag c a 0.95,; kill b; write; up b, until change 4; pull a; mend a,; crash c',
  ],
  [
    'four-disks-client',
    'lag b d 1.1 data,; lag c b 2.1 data,; lag c d 4.6,; isolate a,; isolate e, 100 ms; down c, 2090 ms; heal a e,; heal a c,; heal c e,; up c',
  ],
  [
    'five-disks',
    'luck 40878; isolate a e; fail d; power-off c; heal c e,; wait, 0.18 ms; mend d,; wait, until completion 3; heal d e,; wait, 0.56 ms; heal b e,; wait, 0.18 ms; heal a b,; wait,; heal a c,; wait,; heal a d, 1000 ms; heal',
  ],
  ['five-disks-linstor', 'jitter e b 6.7,; reload a, 34 ms; power-off a'],
  [
    'five-disks-linstor',
    'jitter e b 6.7,; reload a, 34 ms; power-off a, until b: -> UpToDate; cut e b,; cut e c,; cut e d,; cut a b,; cut a c,; cut a e,; cut a d; pull a; up a; mend a,; slow-disk a 15000, until a: -> Attaching; heal a e, until a: -> Connected; slow-disk a 1, 60000 ms; wait',
  ],
  ['five-disks-linstor', 'jitter e b 6.7,; reload a, 34 ms; freeze a'],
  [
    'two-disks-client-linstor',
    'slow-disk a 46,; lag a c 39 data,; lag b a 39 data,; lag c a 8.1 data,; reload c, until packet 12; unplug c b, until partial-write 1; pull a volume 1',
  ],
  [
    'tiebreaker-linstor',
    'stop-service; isolate b; down c; power-off a; pull a; up a; heal b c; cut a c; up c; mend a,; slow-disk a 25000, until a: -> Attaching; heal a b, until b: quorum( no; wait, 100 ms; cut a b, 100 ms; slow-disk a 1, 60000 ms; start-service; wait',
  ],
  [
    'tiebreaker-linstor',
    'manager b; luck 92582; load seed=782 burst=6 think=100 flushes=0.03 reads=0.4 blocks=4; wait; reset b c, until partial-write 1; reset c b, until partial-write 2; pull b, 3000 ms; mend b,; slow-disk b 6300, until b: -> Attaching; slow-disk b 0.2, 10 ms; resize-clean a',
  ],
  [
    'tiebreaker',
    'manager b; luck 18963; volumes 2; slow-disk a 25,; slow-attach b 3000,; idle; detach b; attach b, until b: -> Attaching; wait, 98 ms; busy, 3100 ms; cut b a',
  ],
  ['tiebreaker', 'manager b; slow-attach b 3100; pull a; fail b; down b, until packet 6; mend b'],
  [
    'five-disks-linstor',
    'idle; disconnect b a; cut b d; cut b e; cut c a,; cut c d,; cut c e; cut b c; heal c a,; heal c d,; heal c e; down c; down d; down e; isolate a; heal b c; heal b d; up c; up d; busy; wait',
  ],
  [
    'five-disks-linstor',
    'idle; isolate c; cut a b; cut b d; cut b e; heal b c; cut b c; heal c a,; heal c d,; heal c e; down c; down d; down e; isolate a; heal b c; heal b d; up c; up d; busy; wait',
  ],
  [
    'three-disks-linstor',
    'manager b; slow-disk a 160,; slow-disk c 920,; crash c; crash b, until completion 2; crash a',
  ],
  ['three-disks-linstor', 'manager b; reload b, until change 14; fail b flushes'],
  [
    'three-disks-linstor',
    'slow-attach b 8300; throttle 40; isolate a; detach c; power-off b; stop-service; heal a c; start-service; heal a b; up b, until a: Resync done; reset a b, 5 ms; kill a',
  ],
  [
    'four-disks-io-error',
    'manager b; luck 55476; load seed=917 writers=4 burst=40 later=2 think=0 eager=0 flushes=0.03 fua=0 zeros=0 reads=0.4 overlaps=0 blocks=32 sectors=0 scatter=0.3 scattered=1024; lag a b 0.1 data,; lag a c 0.45 control,; lag b c 0.38 data,; jitter b c 1.4,; lag c a 0.3 data,; lag c b 0.32 data,; slow-disk d 0.62,; lag d b 0.81 control,; lag d c 1 data,; wait, 12 ms; refuse-writes c,; refuse-writes d, 4.1 ms; mend c,; slow-disk c 1.2,; wait; stop-service, 0.31 ms; start-service, 0.81 ms; mend d,; slow-disk d 4.7,; wait, 12000 ms; resize c',
  ],
  [
    'three-disks-linstor',
    'no-take-over; luck 8792; stop-service; lag b c 19 data,; lag a c 1 data,; start-service, until a: role( Secondary -> Primary; cut a c, until completion 3; lag b c 370 data, 12 ms; kill a',
  ],
  [
    'tiebreaker-io-error',
    'luck 9634; stop-service; lag a c 1 data,; cut a b; start-service, until packet 5; freeze c, 20 ms; detach b',
  ],
  ['tiebreaker-io-error', 'stop-service; cut a b; start-service, until packet 5; cut a c'],
  ['tiebreaker-io-error', 'idle; stop-service; cut a b; start-service, until packet 5; cut a c; busy'],
  [
    'two-disks-client',
    'luck 87543; slow-disk b 35,; slow-attach a 340,; slow-votes b 25,; slow-votes c 1200,; write,; reset b c, until disk-operation 4; reset c a, until change 5; mend b,; wait, until change 14; reload c, until change 2; reset c b, until disk-operation 22; reload a,; reset c a',
  ],
  ['three-disks-io-error', 'isolate b; heal b c, until packet 6; cut c a'],
  [
    'tiebreaker-both',
    'slow-disk a 1.7,; lag b c 0.85 data,; power-off a; up a, until disk-operation 3; write,; pull b, until disk-operation 7; mend b,; pull a',
  ],
  ['three-disks', 'fencing resource-and-stonith; isolate b; power-off c'],
  ['tiebreaker', 'fencing resource-and-stonith; isolate a'],
  ['tiebreaker-io-error', 'fencing resource-and-stonith; luck 169; detach a; pull b'],
  ['tiebreaker', 'fencing resource-and-stonith; pull a; pull b'],
  ['two-disks-client-io-error', 'invalidate a,; crash b,; write,; crash c'],
  [
    'four-disks-client-io-error',
    'load seed=14 writers=8 burst=0 later=6 think=10 eager=1 flushes=0.15 fua=0 zeros=0 reads=0.4 overlaps=0 blocks=4 sectors=12 scatter=0 scattered=1; lag a c 0.18 data,; lag b e 0.29 data,; lag d a 0.13 data,; lag d c 0.11,; lag d e 1.5 control,; lag e a 0.11,; lag e b 0.59 control,; resize d',
  ],
  [
    'three-disks-client-linstor',
    'volumes 2; load later=6; lag b c 22,; slow-votes a 1000; slow-votes b 1700; slow-votes c 700; resize b',
  ],
  [
    'three-disks-client-linstor',
    'load seed=660 later=6 writers=4; lag c a 80,; lag b a 5,; slow-votes a 20,; slow-votes b 1700,; slow-votes c 5,; invalidate a, until change 1; kill b',
  ],
  [
    'three-disks-client-io-error',
    'load seed=500 later=6 writers=1; lag c b 5,; lag b c 22,; slow-votes a 20,; slow-votes b 1700,; slow-votes c 700,; resize b, until change 1; cut d a',
  ],
  [
    'four-disks-client-linstor',
    'load seed=550 writers=8 burst=16 later=6 think=1 eager=1 flushes=0.15 blocks=4 sectors=12; volumes 2; lag b c 5 data,; lag a d 22,; lag b a 1.5 control,; slow-votes a 20,; slow-votes b 1700,; slow-votes c 700,; resize a, until change 9; cut e a',
  ],
  [
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 6720; resize a, until change 9; cut d a, 186 ms; lag b a 300 data,; lag c a 300 data,; kill d',
  ],
  [
    'three-disks-client-linstor',
    'load seed=502 writers=8 later=6 eager=1 reads=0.1 blocks=4 sectors=40; slow-disk b 16,; slow-disk c 42,; throttle 1, 1 ms; verify b a; verify a c, 500 ms; verify b c, 500 ms; reload b, 0.11 ms; kill d',
  ],
  [
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 6720; resize a, until change 9; lag c a 20 data,; cut d a,; unplug a b,; wait, 186 ms; lag b a 300 data,; lag c a 300 data,; wait, until completion 24; kill d,; kill b,; force-detach c',
  ],
  [
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 6720; resize a, until change 9; lag b a 200 data,; unplug d a,; wait, 266 ms; wait, until completion 10; kill d',
  ],
  [
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 6720; resize a, until change 8; lag b a 200 data,; lag c a 20 data,; reset d a,; wait, 204 ms; kill d,; force-detach b,; force-detach c',
  ],
  [
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 6358; resize a, until change 9; lag b a 20 data,; lag c a 20 data,; reset d a,; wait, until completion 36; lag b a 300 data,; lag c a 300 data,; wait, until completion 4; kill d,; kill b',
  ],
  [
    'three-disks-linstor',
    'load seed=3 writers=8 burst=16 later=6 think=1 eager=1 flushes=0.15 blocks=4; pull a; throttle 10, 1 ms; pull c; mend c, 100 ms; mend a, 100 ms;  lag a b 300 data,; lag c b 300 data,; unthrottle, until a: Resync done; wait, 120 ms; cut a b',
  ],
  [
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 6720; slow-disk c 20,; resize a, until change 9; lag b a 200 data,; reset d a,; wait, 102 ms; lag b a 300 data,; lag c a 300 data,; wait, until completion 23; kill d,; force-detach b,; force-detach c',
  ],
  [
    'three-disks-client-linstor',
    'load seed=140 writers=8 burst=0 later=6 think=5 eager=1 flushes=0.15 blocks=32 sectors=12; luck 1134; lag c a 200 data,; lag c b 30,; resize b, until change 6; isolate d, 82 ms; crash b',
  ],
  [
    'three-disks-client-linstor',
    'load seed=490 writers=2 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 5242; kill a, 500 ms; lag d c 200 data,; up a',
  ],
  [
    'three-disks-client',
    'load seed=977 writers=2 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=32 sectors=12; luck 8818; lag d b 200 data,; lag d a 200 data,; kill b, 900 ms; up b',
  ],
  [
    'tiebreaker-io-error',
    'load; slow-helpers b 290; hold a c, 250 ms; isolate b; heal a b,; heal b c,; wait, until disk-operation 25; heal a c,; unplug a b, 2.5 ms; crash b; kill a; up a',
  ],
  [
    'three-disks-client',
    'luck 55; load; slow-helpers b 1500,; slow-helpers a 300,; power-off b, 900 ms; up b, until b: before-resync-target; wait, 1 ms; unplug a d, 10 ms; write, 200 ms; reset b c; pull a',
  ],
  ['three-disks-io-error', 'slow-votes a 980; slow-votes c 1100; crash b, 240 ms; crash a'],
  [
    'three-disks-io-error',
    'luck 32424; load; lag a c 12,; slow-attach c 3600; slow-votes a 1400; slow-votes c 1000; unplug a b, 1.9 ms; invalidate-remote a c; heal a b,; crash c',
  ],
  [
    'two-disks-client',
    'luck 455; load; slow-disk c 150,; slow-votes a 300,; slow-votes b 5,; crash b, 240 ms; power-off a',
  ],
  [
    'three-disks',
    'lag b c 140 data,; slow-votes a 390; kill b; pause-sync a c; unplug c a; up b, until change 3; unplug b a, until change 2; pull b; mend b; heal a c; resume-sync a c',
  ],
  [
    'two-disks-client-io-error',
    'lag a c 31 data,; crash c; hang b, until completion 3; crash b, until completion 2; crash a, 43 ms; hang a; mend b',
  ],
  [
    'tiebreaker',
    'lag a b 100 data,; crash c; power-off b, until completion 1; kill c; pull a, 1 ms; crash a; up c; pull b; up b; mend b',
  ],
  [
    'five-disks-io-error',
    'load seed=33 writers=8 burst=6 later=2 think=1 eager=0 flushes=0.03 fua=0 zeros=0 reads=0.1 overlaps=0 blocks=32 sectors=12 scatter=0.3 scattered=1; slow-disk a 1.1,; slow-disk b 6.9,; slow-disk c 7.4,; slow-disk d 0.61,; slow-disk e 4.3,; lag b d 150 data,; throttle 400, 1 ms; verify a b, 500 ms; verify a c, 500 ms; verify d a, 500 ms; verify a e, 500 ms; verify c b, 500 ms; verify d b, 500 ms; verify e b, 500 ms; verify c d, 500 ms; verify c e, 500 ms; verify e d, 500 ms; wait, 0.25 ms; pull d, until disk-operation 3; wait, 13 ms; kill b, until disk-operation 24; wait, 0.47 ms; mend d,; slow-disk d 7,; wait, until disk-operation 4; throttle 1, 1 ms; pause-sync a e, until change 1; up b, until change 1; wait, 0.21 ms; resume-sync a e, until disk-operation 1; wait, 0.17 ms; pull c, until change 1; wait, 24 ms; mend c,; slow-disk c 1.6,; wait,; pause-sync e d, until disk-operation 4; wait, 30 ms; refuse-writes c,; write,; resume-sync e d,; mend c,; slow-disk c 4.9,; wait,',
  ],
  [
    'four-disks-client-io-error',
    'luck 41578; load seed=673 writers=8 burst=2 later=2 think=0 eager=0.2 flushes=0.4 fua=0 zeros=0 reads=0.1 overlaps=0 blocks=32 sectors=0 scatter=0 scattered=1; slow-disk a 24,; lag a b 46 data,; lag a c 34 data,; lag a d 10 control,; slow-disk b 54,; lag b c 21 data,; lossy b c 0.03,; lag b d 31,; slow-disk c 41,; lag c a 46 data,; lag c b 16,; lag c d 10 data,; slow-disk d 14,; lag d a 52 control,; lag d c 49 data,; lag e a 8.8,; lag e d 52 control,; crash e,; crash a',
  ],
  [
    'three-disks',
    'luck 790; slow-votes b 174,; slow-disk b 47,; pause-sync b a; invalidate b, until change 10; wait, 155 ms; resume-sync b a',
  ],
  [
    'three-disks',
    'luck 608; slow-votes b 305,; pause-sync c b; pause-sync b a; pull b; mend b, until change 10; wait, 213 ms; resume-sync a b,; resume-sync b a,; resume-sync b c,; resume-sync c b',
  ],
  [
    'three-disks-linstor',
    'manager b; load seed=970 writers=4 think=1 eager=1 reads=0.1; slow-votes a 440; slow-votes b 470; slow-votes c 1300; pull a; up b, until disk-operation 9; write,; up a, until disk-operation 2; mend a,; write,; pull b, until change 11; mend b,; wait, 1.7 ms; kill a, until disk-operation 16; up a,; write,; down c, until disk-operation 5; pull c, until change 1; mend c,; wait, until disk-operation 15; up c',
  ],
  [
    'two-disks-client',
    'luck 121; slow-votes c 286,; lag c a 104 data,; pause-sync a b; pull b; mend b, until change 10; reload b, until change 3; resume-sync a b, until change 3; resume-sync c b',
  ],
  [
    'three-disks',
    'luck 169; pause-sync c b; pause-sync a b; pull b; mend b; lag a c 358 data,; wait, 9 ms; unplug a b,; crash b, 1 ms; resume-sync c b; resume-sync a b',
  ],
  ['three-disks', 'al-updates no; isolate c'],
  [
    'three-disks',
    'load flushes=0.03; lag b a 25,; lag c b 72 data,; invalidate c, until change 2; unplug a b,; unplug a c, until change 3; heal a c,; wait, until change 2; heal a b',
  ],
  [
    'four-disks-client-two-copies',
    'load writers=8 burst=40 think=100; slow-disk d 0.65,; slow-helpers d 1200; wait, 4.1 ms; pull b, until change 3; crash e, 1.2 ms; mend b,; crash a, until change 8; isolate a d',
  ],
  [
    'two-disks-client',
    'luck 13902; load seed=224 burst=6 later=6 think=1 eager=1 flushes=0.4 reads=0.1; lag a b 5.4 data,; slow-attach a 470,; slow-attach b 4600,; slow-attach c 3700,; invalidate-remote c a; crash a, 6.5 ms; hang b',
  ],
  [
    'three-disks-client',
    'luck 805; load writers=1 burst=40 think=100; slow-disk b 5,; lag a c 60 data,; wait, 4 ms; pull b, until change 4; crash d, 180 ms; up b,; mend b, until change 4; isolate a',
  ],
  [
    'two-disks-client-linstor',
    'luck 82842; load seed=681 writers=8 burst=40 later=6 think=1 flushes=0.15 reads=0.4 sectors=12; slow-disk a 17,; lag a b 1.5 data,; lag a c 0.86 control,; slow-disk b 33,; lag b a 7.6,; lag b c 0.95 data,; lag c a 2.7 control,; lag c b 2.7,; throttle 40, 1 ms; verify a b; wait, 8.2 ms; fail a,; down b; mend a; slow-disk a 18,',
  ],
  [
    'four-disks-client-linstor',
    'volumes 2; load writers=4 burst=16 later=6 think=100 flushes=0.03 reads=0.4 sectors=12; lag a c 0.47 data,; lag b d 0.59,; lag c a 1.9,; lag c d 1.9,; lag d b 0.13 control,; slow-votes a 91; isolate e, until disk-operation 1; fail c volume 1, until partial-write 2; mend c,; wait, until partial-write 1; wait, 0.033 ms; heal c e,; lag c e 1.8,; lag e c 0.18 control,; wait, until partial-write 1; wait, 0.12 ms; invalidate-remote a c, until partial-write 1; heal a e,; lag a e 0.13,; lag e a 0.41 data,; jitter e a 0.87,; write,; wait, until disk-operation 8; hold e a, until disk-operation 20; isolate a, until disk-operation 4; heal a e,; heal a d,; lag a d 0.37 control,; invalidate-remote d b; kill d; up e',
  ],
])('%s: %s', (layout, steps) => {
  const history = historyOn(layout, steps);
  expect(history.managed && playManaged(history.managed, history.steps).findings).toEqual([]);
});
