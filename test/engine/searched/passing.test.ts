/**
 * Histories from the search, named after the rule that they are about, or the failure that they once showed. `reaches` is the
 * situation in which the engine has to get it right. If one is "not reached", see docs/internals/simulation.md.
 */
import { sample } from '../../depth';
import { findingOn } from '../../simulation/on-layout';

const HISTORIES = [
  [
    'After crash a, no longer: a write is flushed, a lacks it, and says UpToDate, and no disk that has it has a newer current UUID',
    'two-disks-client-linstor',
    'luck 35803; load seed=297 writers=1 burst=6 later=6 think=0 eager=1 flushes=0.03 fua=0 zeros=0 reads=0.4 overlaps=0 blocks=4 sectors=0 scatter=0 scattered=1; slow-disk a 0.11,; slow-disk b 0.57,; wait, 1.2 ms; reaches a disk Inconsistent and b replication a SyncSource and c role Primary; crash a',
  ],
  [
    'After crash a, resize-clean b, no longer: a write is flushed, a lacks it and says UpToDate, and no disk that has it has a newer current UUID',
    'tiebreaker',
    'load flushes=0.4 sectors=40; fail a reads,; crash a, 110 ms; reaches b peer-disk a Diskless; resize-clean b',
  ],
  [
    'After crash b, down b, no longer: a write is flushed, b lacks it and says UpToDate, and no disk that has it has a newer current UUID',
    'three-disks-io-error',
    'load seed=697 writers=8 burst=16 later=6 flushes=0.15 reads=0.4 overlaps=1 sectors=12; lag a c 0.76 data,; lag b c 7.4 data,; slow-disk c 14,; lag c b 2.9 data,; wait, 17 ms; crash b; down b; wait, 170 ms; reaches a role Primary and b disk Inconsistent; up b',
  ],
  [
    'After cut b c, crash a, power-off b, no longer: c is Primary and reads a write in a sector, where it had zeros',
    'two-disks-client',
    'cut b c; reaches b peer-disk c DUnknown and b role Primary and c role Primary; crash a; power-off b',
  ],
  [
    'After down b, hang a, fail c flushes, fail a writes, fail c flushes, no longer: b stays SyncTarget towards c',
    'three-disks',
    'down b; hang a; mend a,; fail c flushes; fail a writes; mend c,; wait, until disk-operation 4; reaches a disk Diskless and a role Primary and c disk Attaching and c peer-disk b DUnknown and c quorum no; fail c flushes',
  ],
  [
    'After down c, cut a b, no longer: c is synced as a whole',
    'three-disks-io-error',
    'down c, until packet 1 P_TWOPC_PREPARE from a to b; reaches a role Primary and c disk Inconsistent and c replication a SyncTarget; cut a b',
  ],
  [
    'After fail a reads, fail b reads, reload c, cut a b, idle, no longer: b stays WFBitMapS towards a',
    'tiebreaker',
    'load seed=821 writers=4 burst=40 later=2 think=0 eager=0 flushes=0.15 fua=0 zeros=0 reads=0 overlaps=0 blocks=32 sectors=0 scatter=0 scattered=1; lag a b 14 data,; jitter a b 4.1,; lag b c 11,; lag c b 12,; wait, 3.1 ms; fail a reads,; fail b reads, until change 13; mend b,; wait; wait, 6.1 ms; mend a,; reload c, until change 9; cut a b, until packet 1 P_TWOPC_YES from c to b; heal a b,; lag b a 73 data,; idle, until a: -> UpToDate; reaches a disk Negotiating and b peer-disk a Inconsistent and b replication a WFBitMapS and b role Primary; replace a, until change 4',
  ],
  [
    'After fail a volume 1, fail b volume 0, crash c, expect-no-errors, no longer: expected no I/O error, found 1',
    'two-disks-client',
    'volumes 2; fail a volume 1; fail b volume 0; reaches b disk Diskless; crash c; expect-no-errors',
  ],
  [
    'After fail a writes 0.1, reload a, no longer: a stays Outdated',
    'tiebreaker-linstor',
    'luck 59358; load later=6 reads=0.1 blocks=4 sectors=12; fail a writes 0.1, until change 4; reaches a disk Diskless and a peer-disk b DUnknown and a peer-disk c DUnknown and a quorum no and b disk Outdated; reload a; mend a',
  ],
  [
    'After fail a writes, fail b writes, fail c writes, no longer: a stays Outdated',
    'three-disks-io-error',
    'fail a writes,; fail b writes,; fail c writes,; wait; mend a, 700 ms; mend b, 700 ms; reaches a disk Outdated and a quorum no and a replication b SyncSource and b disk Inconsistent and c disk Outdated; mend c, 700 ms',
  ],
  [
    'After fail a writes, fail b writes, no longer: a stays Outdated',
    'tiebreaker-io-error',
    'fail a writes,; fail b writes,; wait; mend a, 700 ms; reaches a disk Outdated and b disk Outdated; mend b, 700 ms',
  ],
  [
    'After fail a writes, replace a, no longer: a write has completed, a lacks it, and says UpToDate, and no disk that has it has a newer current UUID',
    'tiebreaker-linstor',
    'manager b; slow-disk b 0.16,; fail a writes; mend a,; wait, until a: -> UpToDate; reaches a disk Detaching and b role Primary; replace a',
  ],
  [
    'After fail b writes, fail a writes, no longer: a stays Outdated',
    'two-disks-client-both',
    'luck 1; fail b writes,; reaches a disk Outdated and b disk Diskless and b quorum no and c role Primary; fail a writes',
  ],
  [
    'After freeze a, crash b, thaw a, no longer: a stays Outdated',
    'tiebreaker',
    'load burst=0; freeze a; wait; crash b, until change 2; reaches a disk Outdated and b disk Outdated; thaw a',
  ],
  [
    'After freeze a, resize b, hang c, no longer: b stays StandAlone towards c',
    'four-disks-io-error',
    'freeze a; resize b; reaches b role Primary and c disk Outdated; hang c',
  ],
  [
    'After freeze c, thaw c, replace c, freeze a, no longer: a: Unrelated data, aborting!',
    'three-disks-io-error',
    'load; lag b a 4.3,; lag c a 6 control,; freeze c; thaw c, until c: -> Inconsistent; wait, 0.37 ms; replace c, until change 1; reaches a peer-disk b DUnknown and a peer-disk c DUnknown and a quorum no and a role Primary and b role Primary; freeze a',
  ],
  [
    'After half-reset a c, half-reset b c, invalidate a, no longer: b keeps out-of-sync bits for a',
    'two-disks-client',
    'load think=100; lag b c 0.24 control,; half-reset a c,; half-reset b c,; reaches a disk Inconsistent and c role Primary; invalidate a',
  ],
  [
    'After half-reset c a, freeze b, no longer: I/O hangs on c, nobody serves',
    'two-disks-client',
    'load writers=8 burst=40; wait, 0.91 ms; half-reset c a,; reaches a replication b SyncSource and b disk Inconsistent and c role Primary; freeze b',
  ],
  [
    'After half-reset c a, remove b, crash a, no longer: volume 1 of a stays Outdated, volume 1 of b stays Outdated, volume 1 of c stays Outdated, nobody serves',
    'three-disks-io-error',
    'luck 47569; volumes 2; load seed=313 writers=2 burst=0 later=2 think=1 flushes=0.4 reads=0.4 sectors=40; lag a c 14 data,; lag b a 32 data,; lag b c 4 data,; wait, 4.5 ms; half-reset c a,; remove b, 49 ms; reaches c peer-disk b DUnknown; crash a',
  ],
  [
    'After idle, freeze b, reload c, busy, hold a c, no longer: a stays Outdated',
    'two-disks-client-linstor',
    'lag a b 0.72 data,; lag a c 0.79 data,; lag b c 9.5 data,; jitter b c 0.55,; lag c a 1,; jitter c a 1.2,; wait, 0.24 ms; idle; freeze b, until disk-operation 4; wait, 390 ms; reload c, until a: disk(; reaches a disk Outdated and c role Primary; busy; hold a c',
  ],
  [
    'After idle, power-off a, cut a b, crash c, busy, no longer: c is demoted although a majority is well and connected',
    'two-disks-client',
    'idle; power-off a; cut a b; up a; reaches b peer-disk a DUnknown and b quorum no; crash c; busy; expect-no-errors',
  ],
  [
    'After invalidate b, half-reset c a, no longer: c takes b for Outdated',
    'tiebreaker-io-error',
    'slow-disk a 12,; slow-disk b 15,; invalidate b, until completion 2; reaches a peer-disk c Outdated and a role Primary; half-reset c a',
  ],
  [
    'After invalidate c, unplug a b, unplug a c, no longer: c stays Inconsistent, a takes c for Inconsistent, b takes c for Inconsistent, c keeps out-of-sync bits for a',
    'three-disks',
    'load flushes=0.03; lag b a 25,; lag c b 72 data,; invalidate c, until change 2; unplug a b,; unplug a c, until change 3; heal a c,; wait, until change 2; reaches a role Primary and c disk Inconsistent; heal a b',
  ],
  [
    'After invalidate-remote c a, crash a, hang b, no longer: a stays Connecting towards b',
    'two-disks-client',
    'luck 13902; load seed=224 burst=6 later=6 think=1 eager=1 flushes=0.4 reads=0.1; lag a b 5.4 data,; slow-attach a 470,; slow-attach b 4600,; slow-attach c 3700,; invalidate-remote c a; crash a, 6.5 ms; reaches b peer-disk a DUnknown and b peer-disk c DUnknown and c role Primary; hang b',
  ],
  [
    'After isolate b, unplug c a, no longer: a write has completed, b lacks it, and neither it nor c has stored that it is out of sync',
    'three-disks-linstor',
    'isolate b; unplug c a; reaches a role Primary and c peer-disk b DUnknown; heal a c',
  ],
  [
    'After kill a, reload c, pull b, down b, hold a c, no longer: a write has completed, a lacks it, and says UpToDate, and no disk that has it has a newer current UUID',
    'tiebreaker-linstor',
    'luck 56588; lag a b 35,; lag a c 4.4 data,; lag b c 56,; kill a, 14000 ms; reload c; up a, 520 ms; pull b; down b; hold a c; up b, until change 1; wait, 160 ms; reaches c peer-disk a DUnknown and c role Primary; mend b,',
  ],
  [
    'After power-off a, power-off b, resize c, no longer: a is Primary and reads zeros in a sector, where it had a write',
    'three-disks-io-error',
    'lag a b 67 data,; lag c b 53,; wait, 29 ms; power-off a,; write,; power-off b; wait; resize c; up b, until change 1; reaches a role Primary and b disk Inconsistent; up a',
  ],
  [
    'After power-off c, half-reset b a, reload b, no longer: c becomes UpToDate without a flushed write, and no disk that has it has a newer current UUID',
    'three-disks',
    'lag a b 9.6 data,; lag b a 35 data,; lag b c 20 data,; lag c b 77 control,; power-off c, until packet 1 P_UUIDS110 from a to b; write,; half-reset b a, 2.3 ms; reload b, until change 2; reaches a role Primary and b replication c SyncSource and c disk Inconsistent; up c',
  ],
  [
    'After power-off c, refuse-writes a, refuse-writes c, no longer: a write has completed, c lacks it and says UpToDate, and no disk that has it has a newer current UUID',
    'three-disks-io-error',
    'power-off c, 270 ms; refuse-writes a; up c; mend a,; wait, until completion 2; reaches a role Primary and c disk Diskless; refuse-writes c',
  ],
  [
    'After pull b, crash d, isolate a, no longer: a majority does not take over: b Secondary Consistent a Connecting/Off/DUnknown c Connected/Established/UpToDa',
    'three-disks-client',
    'luck 26; load writers=1 burst=40 think=100; slow-disk b 5,; lag a c 60 data,; wait, 4 ms; pull b, until change 3; crash d, 180 ms; reaches b disk Consistent and b peer-disk a DUnknown and b peer-disk c DUnknown and b peer-disk d DUnknown and b quorum no; mend b, until change 4; isolate a',
  ],
  [
    'After pull b, crash e, crash a, isolate a d, no longer: a write is flushed, b lacks it, and says UpToDate, and no disk that has it has a newer current UUID',
    'four-disks-client-two-copies',
    'load writers=8 burst=40 think=100; slow-disk d 0.65,; slow-helpers d 1200; wait, 4.1 ms; pull b, until change 3; crash e, 1.2 ms; mend b,; crash a, until change 8; reaches c peer-disk a DUnknown and c peer-disk d DUnknown; isolate a d',
  ],
  [
    'After refuse-writes a, detach b, power-off b, attach b, no longer: a stays SyncTarget towards b',
    'two-disks-client-linstor',
    'refuse-writes a; detach b; power-off b; up b; reaches a disk Diskless and c role Primary; attach b',
  ],
  [
    'After refuse-writes a, resize b, power-off c, no longer: a stays StandAlone towards c',
    'four-disks-client-linstor',
    'lag a d 1.2 data,; lag b a 0.8 data,; lag c a 0.6,; refuse-writes a; resize b; mend a,; power-off c, until packet 1 P_TWOPC_YES from e to a; reaches a peer-disk c DUnknown and e role Primary; up c',
  ],
  [
    'After refuse-writes b, refuse-writes a, adjust c, no longer: a stays WFBitMapS towards b',
    'three-disks-linstor',
    'lag a b 4.8 data,; lag b a 59 data,; lag c b 73 data,; refuse-writes b; mend b,; refuse-writes a, until a: pdsk(; adjust c, until disk-operation 2; reaches a disk Negotiating and a role Primary and b disk Inconsistent and c peer-disk a Consistent and c replication a WFBitMapS and c replication b SyncSource; mend a',
  ],
  [
    'After reload a, freeze a, thaw a, fail a writes 0.3, kill a, no longer: a is Primary and reads data from before a flushed write',
    'two-disks-client-linstor',
    'load later=6; reload a,; freeze a, until packet 1 P_TWOPC_PREPARE from b to c; thaw a, until disk-operation 1; fail a writes 0.3, 0.71 ms; mend a,; wait, until packet 3 P_UUIDS110 from a to c; reaches c peer-disk a DUnknown and c role Primary; kill a, until packet 1 P_TWOPC_RETRY from b to c; up a, 0.34 ms; freeze c',
  ],
  [
    'After replace c, no longer: b keeps out-of-sync bits for c, c keeps out-of-sync bits for b',
    'three-disks-io-error',
    'load eager=1 flushes=0.15 sectors=40 scatter=0.3; slow-disk b 50,; reaches a replication c SyncSource and a role Primary and c disk Inconsistent; replace c',
  ],
  [
    'After reset a c, detach b, reset a b, no longer: a write has completed, b lacks it, and says UpToDate, and no disk that has it has a newer current UUID',
    'three-disks',
    'luck 64737; load seed=756 writers=2 later=6 think=100 flushes=0.03 zeros=0.2 sectors=40; slow-disk a 66,; reset a c, until packet 2 P_TWOPC_COMMIT from b to c; detach b,; reaches a role Primary and b disk Diskless; reset a b',
  ],
  [
    'After reset b c, pull a, crash c, no longer: c is Primary and reads data from before a flushed write',
    'two-disks-client-linstor',
    'load; reset b c, until packet 1 P_TWOPC_PREPARE from b to a; write,; pull a; reaches b disk Outdated and b replication a WFBitMapT; crash c',
  ],
  [
    'After resize a, isolate c, power-off a, no longer: a peer broke the protocol (bad-bitmap): drbd r0/0 drbd0 b: bitmap overflow (e:1071) while decoding bm RLE pack',
    'three-disks',
    'lag a b 8.4 data,; resize a, until packet 1 P_TWOPC_PREP_RSZ from a to b; isolate c, 680 ms; heal b c; reaches b disk Consistent and b peer-disk a DUnknown and b quorum no and b replication c WFBitMapS and c disk Outdated; power-off a',
  ],
  [
    'After resize a, kill c, kill e, no longer: d stays StandAlone towards e',
    'four-disks-client-two-copies',
    'luck 37963; lag b d 1.6,; resize a, until disk-operation 3; kill c; reaches a role Primary and b peer-disk e DUnknown; kill e',
  ],
  [
    'After stop-service, hold a c, idle, down a, idle, no longer: a stays Outdated',
    'two-disks-client',
    'stop-service, 0.18 ms; hold a c, 0.14 ms; reaches a disk Outdated and c peer-disk a DUnknown; wait; idle; wait, 4.6 ms; down a; wait, 0.84 ms; idle, 0.16 ms; idle; wait, 0.015 ms; start-service, 0.52 ms; busy, 62 ms; write,; idle; wait, 0.1 ms; busy; wait, 0.17 ms; stop-service; wait, 0.085 ms; down c',
  ],
  [
    'After throttle 40, verify a b, fail a, down b, no longer: a stays SyncTarget towards b',
    'two-disks-client-linstor',
    'luck 82842; load seed=681 writers=8 burst=40 later=6 think=1 flushes=0.15 reads=0.4 sectors=12; slow-disk a 17,; lag a b 1.5 data,; lag a c 0.86 control,; slow-disk b 33,; lag b a 7.6,; lag b c 0.95 data,; lag c a 2.7 control,; lag c b 11,; throttle 40, 1.3 ms; verify a b; wait, 8.2 ms; fail a,; down b; mend a; reaches a disk Inconsistent and b disk Outdated and b replication a SyncSource and c role Primary; slow-disk a 18,',
  ],
  [
    'After unplug a c, freeze a, thaw a, no longer: a keeps out-of-sync bits for b',
    'two-disks-client-linstor',
    'luck 5182; load seed=643 writers=2 burst=40 later=2 think=1 eager=1 flushes=0.03 zeros=0.2 scatter=0.3; unplug a c; heal a c,; wait; wait, 0.36 ms; freeze a,; wait, 65000 ms; reaches a disk Inconsistent and c role Primary; thaw a, 6.2 ms',
  ],
  [
    'After unplug b c, resize a, crash c, no longer: b becomes UpToDate without a flushed write, and no disk that has it has a newer current UUID',
    'two-disks-client-io-error',
    'unplug b c; resize a, until change 1; reaches b peer-disk c DUnknown; crash c',
  ],
  [
    'After unplug c a, down a, no longer: a: Unrelated data, aborting!',
    'three-disks-linstor',
    'lag a b 7.6 data,; lag b a 24 data,; jitter b a 19,; lag b c 4.7 control,; lag c b 24 data,; unplug c a; reaches a disk Attaching and c role Primary; down a',
  ],
  [
    'Allow for a lost cache when only a sync target has a write',
    'four-disks-client-linstor',
    'load writers=2 flushes=0.03; lag a e 60 data,; slow-disk b 1.8,; lag c e 34,; lag d b 11 data,; lag d e 39 data,; lag e b 5.8 data,; refuse-writes c,; refuse-writes d, until change 1; wait, 47 ms; refuse-writes b, until change 6; wait, 30 ms; mend d,; wait, until change 12; wait, 2.6 ms; mend c,; wait, until disk-operation 2; mend b,; reaches b disk Attaching and c disk Attaching and d disk Inconsistent and e peer-disk b Diskless and e peer-disk c Diskless and e role Primary; wait, until disk-operation 10; refuse-writes a',
  ],
  [
    'Answer a duplicate prepare only when the vote is stored',
    'three-disks-client-linstor',
    'hosts 5; diskless e; manager e; down c; cut b e, until change 3; reaches a peer-disk c DUnknown and b disk Diskless and e role Primary; pull b',
  ],
  [
    'Ask a Primary that connects during a resync for its writes in flight',
    'two-disks-client-io-error',
    'load writers=2 burst=40 later=2 think=1; slow-disk a 1.8,; lag a b 0.77 data,; lag a c 1.8,; slow-disk b 0.8,; lag b a 1.5 control,; lag b c 5.8,; lag c a 1.8 control,; lag c b 1.6 data,; wait, 0.05 ms; freeze a; wait, 0.051 ms; wait, 44000 ms; adjust b; reaches a disk Inconsistent and c role Primary; thaw a',
  ],
  [
    'Ask the cluster after the commit that ends a reconciliation',
    'three-disks-client-linstor',
    'load seed=502 writers=8 later=6 eager=1 reads=0.1 blocks=4 sectors=40; slow-disk b 16,; slow-disk c 42,; throttle 1, 1 ms; verify b a; verify a c, 500 ms; verify b c, 500 ms; reload b, 0.11 ms; reaches a disk Consistent and a peer-disk d DUnknown and a role Primary and c disk Inconsistent; kill d',
  ],
  [
    'Ask the cluster before writing without a former sync source',
    'three-disks-client-linstor',
    'load seed=502 writers=8 later=6 eager=1 reads=0.1 blocks=4 sectors=40; slow-disk b 16,; slow-disk c 42,; throttle 1, 1 ms; verify b a; verify a c, 500 ms; reaches c replication a VerifyT and c replication b VerifyT and d role Primary; verify b c, 500 ms; reload b, 0.11 ms; kill d',
  ],
  [
    'Ask the cluster before writing without a former sync source (2)',
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 6720; resize a, until change 9; lag c a 20 data,; cut d a,; unplug a b,; reaches d peer-disk a DUnknown and d role Primary; wait, 186 ms; lag b a 300 data,; lag c a 300 data,; wait, until completion 24; kill d,; kill b,; force-detach c',
  ],
  [
    'Ask the cluster before writing without a former sync source (3)',
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 6720; resize a, until change 9; lag b a 200 data,; unplug d a,; wait, 266 ms; reaches a disk Outdated and d role Primary; wait; kill d',
  ],
  [
    'Ask the cluster before writing without a former sync source (4)',
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 6720; resize a, until change 9; lag b a 200 data,; lag c a 20 data,; reset d a,; wait, 204 ms; kill d,; reaches b disk Detaching; force-detach b,; force-detach c',
  ],
  [
    'Ask the cluster before writing without a former sync source (5)',
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 6358; resize a, until change 9; lag b a 20 data,; lag c a 20 data,; reset d a,; reaches a disk Outdated and d role Primary; wait, until completion 36; lag b a 300 data,; lag c a 300 data,; wait, until completion 4; kill d,; kill b',
  ],
  [
    'Ask the cluster before writing without a former sync source (6)',
    'three-disks-linstor',
    'load seed=3 writers=8 burst=16 later=6 think=1 eager=1 flushes=0.15 blocks=4; pull a; throttle 10, 1 ms; pull c; mend c, 100 ms; mend a, 100 ms;  lag a b 300 data,; lag c b 300 data,; unthrottle, until a: Resync done; wait, 120 ms; reaches a role Primary and b peer-disk a DUnknown and b peer-disk c Inconsistent and b replication c SyncSource; cut a b',
  ],
  [
    'Ask the Primary before a resync from its Secondary ends',
    'tiebreaker-linstor',
    'slow-disk a 16,; half-reset a b, until a: -> Inconsistent; unplug c b, 12 ms; down a, until a: pdsk(; reaches a replication b SyncSource and b disk Inconsistent and c role Primary; wait',
  ],
  [
    'Ask the Primary before a resync from its Secondary ends (2)',
    'two-disks-client-linstor',
    'replace b, 0.15 ms; power-off a, 130 ms; reaches b peer-disk a DUnknown and c role Primary; reload c',
  ],
  [
    'Ask the Primary before a resync from its Secondary ends (3)',
    'three-disks-linstor',
    'load seed=477 writers=8 burst=40 later=2 think=1 eager=1 flushes=0.15 fua=0.6 zeros=0 reads=0.1 overlaps=1 blocks=32 sectors=40 scatter=0 scattered=1; slow-disk a 0.54,; lag a b 2.3 data,; lag a c 0.66 data,; slow-disk b 0.39,; lag b a 6.7 control,; lag b c 3,; slow-disk c 0.19,; lag c a 8.6 data,; lag c b 2.2,; jitter c b 7.6,; crash a, until change 2; freeze a,; write,; freeze c; crash b; thaw a, until a: quorum(; thaw c, until completion 3; fail c flushes 0.1, until change 4; freeze c; down b, until change 4; reaches b disk Inconsistent and c role Primary; slow-disk c 0.54,',
  ],
  [
    'Assume that a failed disk has stored the UUID it was sent',
    'three-disks',
    'manager b; lag a b 0.27 data,; refuse-writes c,; refuse-writes b, until disk-operation 1; wait, 0.33 ms; wait, until change 1; mend c,; reaches b disk Diskless and b quorum no and b role Primary and c disk Failed; slow-disk c 1,',
  ],
  [
    'Assume zeroes in a grown device in use only beside an UpToDate disk',
    'tiebreaker-linstor',
    'refuse-writes b,; isolate c; reaches a peer-disk c DUnknown and a role Primary; mend b; replace a',
  ],
  [
    'Assume zeroes in a grown device in use only beside an UpToDate disk (2)',
    'three-disks',
    'remove b; hang c; resize a; add b; isolate c; heal a c; hang a; isolate c; mend c,; reaches a replication b SyncSource and a role Primary and b disk Inconsistent; heal b c',
  ],
  [
    'Attach as Outdated beside a diskless Primary that has another UUID',
    'tiebreaker',
    'manager b; luck 9072; slow-disk a 34,; hold b c, 200 ms; reaches b role Primary and c peer-disk b DUnknown; invalidate-remote b a; heal b c,; wait; wait, 0.057 ms; busy; busy; stop-service; start-service, 6.8 ms; busy, 230 ms; busy; write; stop-service; start-service; stop-service, 140 ms; start-service',
  ],
  [
    'Attach as Outdated beside a diskless Primary that has another UUID (2)',
    'four-disks-client-linstor',
    'load burst=0; slow-disk a 1.9,; lag b c 1.8,; lag c e 1.7 control,; jitter c e 1.8,; lag e d 0.21,; hang c; force-detach c; mend c,; reaches c disk Negotiating and e peer-disk c Outdated and e role Primary; slow-disk c 1.6,',
  ],
  [
    'Bound the waits of outdate and disconnect, and say why invalidate is refused',
    'three-disks-io-error',
    'luck 14534; load seed=68 writers=4 burst=40 later=2 think=10 eager=1 flushes=0.4 fua=0 zeros=0 reads=0 overlaps=0 blocks=32 sectors=40 scatter=0 scattered=1; slow-disk a 25,; slow-disk b 49,; slow-disk c 42,; resize-clean a, 0.14 ms; power-off c, 27000 ms; up c, 0.087 ms; write,; power-off a,; reload b, until change 1; up a, until change 17; kill a, 16 ms; reaches a disk Inconsistent and a role Primary; up a',
  ],
  [
    'Bound the waits of outdate and disconnect, and say why invalidate is refused (2)',
    'tiebreaker-io-error',
    'wait, 0.37 ms; wait, 10 ms; mend a,; reload c, until packet 2 P_TWOPC_COMMIT from c to b; replace a,; reaches a peer-disk c DUnknown and a role Primary and b disk Diskless; pull b; mend a',
  ],
  [
    'Claim no kept cache for a disk that had failed before a restart',
    'three-disks-client',
    'load seed=741 writers=8 later=6 flushes=0.03 reads=0.4 blocks=4 sectors=40; lag b a 0.34,; lag c d 0.16 control,; lag d b 0.12,; wait, 4.4 ms; reload b, until change 6; crash d,; pull c, until disk-operation 3; mend c,; reaches a peer-disk c DUnknown; reload c',
  ],
  [
    'Clear no bits for a write that a resync has undone',
    'three-disks-linstor',
    'manager b; refuse-writes b; hold b c; hold c a; heal b c,; wait, until change 1; slow-disk a 0.46,; wait, until change 1; mend b,; slow-disk b 1.1,; wait, until disk-operation 25; reaches b role Primary and c disk Outdated; hold a b',
  ],
  [
    'Close six ways to a second writer or a lost write under quorum',
    'three-disks-client-linstor',
    'luck 13; isolate b d; fail c; power-off a; heal c d; reaches c disk Consistent and c peer-disk a DUnknown and c peer-disk b DUnknown and c quorum no and d role Primary; mend c',
  ],
  [
    'Close six ways to a second writer or a lost write under quorum (2)',
    'three-disks-client-linstor',
    'unplug a b; power-off c; power-off a,; power-off b,; power-off d; fail b; up b; reaches c disk Attaching; up c',
  ],
  [
    'Close six ways to a second writer or a lost write under quorum (3)',
    'three-disks-client-linstor',
    'isolate b d; fail c; power-off a; cut b d; reaches b disk Outdated and c disk Diskless and c peer-disk a DUnknown and c peer-disk d DUnknown and c quorum no and d role Primary; heal b c; heal b d',
  ],
  [
    'Close three ways to a second writer, and send an Inconsistent peer every write',
    'three-disks',
    'down c; pause-sync b c; pause-sync a c; slow-helpers a 3000,; up c, 1500 ms; lag c a 100 data,; reaches a role Primary and c disk Inconsistent and c replication a PausedSyncT and c replication b SyncTarget; resume-sync b c, until c: Resync done; wait, 5 ms; write,; wait, 20 ms; power-off a',
  ],
  [
    'Close three ways to a second writer, and send an Inconsistent peer every write (2)',
    'three-disks',
    'lag a c 5.8,; half-reset a c, until completion 1; fail a, until packet 1 P_TWOPC_PREPARE from a to b; replace c, until packet 1 P_STATE from a to c; reaches a role Primary and c peer-disk a Inconsistent; mend a',
  ],
  [
    'Close three ways to a second writer, and send an Inconsistent peer every write (3)',
    'tiebreaker',
    'idle; down b; up b, until b: -> UpToDate; reaches a role Primary and b disk Consistent and c peer-disk a DUnknown; isolate a; busy',
  ],
  [
    'Close three ways to a second writer, and send an Inconsistent peer every write (4)',
    'tiebreaker-io-error',
    'idle; reload b, until b: Outdated -> UpToDate; reaches a role Primary and b disk Consistent and c peer-disk a DUnknown; isolate a; busy',
  ],
  [
    'Close three ways to a second writer, and send an Inconsistent peer every write (5)',
    'two-disks-client-io-error',
    'idle; reaches b disk Outdated and b peer-disk a DUnknown and b peer-disk c DUnknown and b quorum no and c role Primary; down b; cut a b; up b, until packet 2 P_STATE from b to c; isolate a; busy',
  ],
  [
    'Compare two Inconsistent disks again later at an attach too',
    'three-disks-io-error',
    'throttle 1; remove c; add c; refuse-writes b; unplug a c; reaches a peer-disk b Inconsistent and a peer-disk c DUnknown and a quorum no and a replication b WFBitMapS and b disk Negotiating and c disk Inconsistent; mend b',
  ],
  [
    'Confirm a new current UUID during a verify too',
    'two-disks-client-io-error',
    'load seed=521 writers=4 burst=16 later=2 think=100 eager=0.2 flushes=0.03 fua=0 zeros=0.2 reads=0.1 overlaps=0 blocks=32 sectors=40 scatter=0.3 scattered=1; wait, 4.2 ms; half-reset c a; reaches b replication a VerifyT and c role Primary; verify a b',
  ],
  [
    'Confirm a new current UUID during a verify too (2)',
    'three-disks',
    'lag a b 20,; slow-disk b 30,; verify a b, 100 ms; cut a c,; cut b c, until completion 1; power-off b,; power-off a; up b; reaches a disk Attaching and b role Primary; wait',
  ],
  [
    'Connect again if an attach is answered after our resync began',
    'four-disks-client-two-copies',
    'lag d b 65 data,; slow-helpers d 1300; refuse-writes a; refuse-writes b; crash c, until c: disk(; mend a,; reaches a disk Inconsistent and b disk Inconsistent and c replication a PausedSyncS and c replication b SyncSource and e role Primary; mend b',
  ],
  [
    'Connect again if an attach is answered after our resync began (2)',
    'two-disks-client-io-error',
    'luck 82485; load seed=436 burst=40 later=6 think=100 flushes=0.03 reads=0.1 sectors=40; slow-disk a 21,; lag a b 2.6 data,; lag a c 2.2,; slow-disk b 5.7,; lag b c 2.1 data,; lag c b 1.4 control,; wait, 29 ms; replace b, 47 ms; reaches a disk Diskless and b disk Inconsistent; fail a; mend a,; fail a; mend a,; slow-disk a 20,',
  ],
  [
    "Connect again if both nodes wait for each other's bitmap",
    'two-disks-client-both',
    'luck 3; lag b a 42,; hang b,; hang a; mend b,; reaches a quorum no and a replication b WFBitMapS and b disk Outdated and c role Primary; mend a',
  ],
  [
    'Count a deleted disk as missing on a node that has no meta-data or an older disk',
    'two-disks-client-linstor',
    'isolate b; power-off c,; power-off a, 1000 ms; heal; up c, 1000 ms; reaches b peer-disk a DUnknown and b quorum no; del-peer c a, 30000 ms; adjust c',
  ],
  [
    'Count a deleted disk as missing on a node that has no meta-data or an older disk (2)',
    'three-disks-client-linstor',
    'isolate a; power-off d,; power-off b,; power-off c, 100 ms; heal; up d, 1000 ms; del-peer d b, 100 ms; reaches a peer-disk b DUnknown and a peer-disk c DUnknown and a quorum no; del-peer d c, 30000 ms; adjust d',
  ],
  [
    'Count a deleted disk as missing on a node that has no meta-data or an older disk (3)',
    'three-disks-linstor',
    'fail b; isolate c; power-off a,; power-off b, 100 ms; heal; mend b,; reaches b disk Consistent; up b, 1000 ms; del-peer b a, 30000 ms; adjust b',
  ],
  [
    'Count a deleted disk as missing on a node that has no meta-data or an older disk (4)',
    'three-disks-client-linstor',
    'cut d b,; cut d c,; cut a b,; reaches b peer-disk a DUnknown and b peer-disk d DUnknown and b role Primary and d role Primary; cut a c, 30000 ms; del-peer d b, 100 ms; del-peer d c, 30000 ms; adjust d',
  ],
  [
    'Count a deleted disk as missing on a node that has no meta-data or an older disk (5)',
    'two-disks-client-linstor',
    'isolate b; power-off c,; power-off a, 1000 ms; heal; up c, 1000 ms; del-peer c a, 100 ms; reaches b peer-disk a DUnknown and b quorum no; forget-peer c a, 30000 ms; adjust c',
  ],
  [
    'Count a disk as a voter unless it has stored that it is Outdated',
    'tiebreaker',
    'manager b; idle; down a; cut a b; up a; heal, until a: -> UpToDate; reaches b role Primary and c peer-disk b DUnknown and c role Primary; isolate b; busy',
  ],
  [
    'Count a disk as a voter unless it has stored that it is Outdated (2)',
    'three-disks-linstor',
    'idle; cut a b,; reaches a role Primary and b disk Diskless; pull b; down c; isolate a; mend b; wait; busy',
  ],
  [
    'Count a disk as a voter unless it has stored that it is Outdated (3)',
    'three-disks-linstor',
    'idle; lag b a 50 data; pull b,; reaches a role Primary and b disk Diskless; disconnect a b; down c; isolate a; mend b; wait; busy; connect a b',
  ],
  [
    'Count a sync target as a voter when it leaves a Secondary among three nodes',
    'two-disks-client-linstor',
    'load seed=812 writers=2 burst=6 later=2 eager=1 blocks=4 sectors=12; lag b a 0.53 data,; wait, 12 ms; unplug b c; heal b c,; slow-disk b 0.23,; lag b c 1.9 data,; wait, 540 ms; unplug b c,; heal a c; slow-disk a 0.28,; lag c a 0.11 data,; unplug a b; heal b c; heal a b,; slow-disk a 0.48,; slow-disk b 1.4,; wait, until c: Committing; reload a, 120 ms; down b,; reaches b peer-disk a DUnknown; down c',
  ],
  [
    'Count all disks again at an attach if a voter had stayed',
    'five-disks-linstor',
    'jitter e b 6.7,; reaches a role Primary and b disk Outdated and c disk Outdated and c peer-disk a DUnknown and d disk Outdated; reload a, 34 ms; power-off a',
  ],
  [
    'Count all disks again at an attach if a voter had stayed (2)',
    'five-disks-linstor',
    'luck 35; jitter e b 6.7,; reload a, 34 ms; power-off a, until b: -> UpToDate; cut e b,; cut e c,; cut e d,; cut a b,; cut a c,; cut a e,; cut a d; pull a; up a; mend a,; slow-disk a 15000, until a: -> Attaching; heal a e, until a: -> Connected; reaches a disk Attaching and d role Primary and e peer-disk b DUnknown and e peer-disk c DUnknown and e peer-disk d DUnknown and e quorum no; slow-disk a 1, 60000 ms; wait',
  ],
  [
    'Count all disks again at an attach if a voter had stayed (3)',
    'five-disks-linstor',
    'jitter e b 6.7,; reaches a role Primary and b disk Outdated and c disk Outdated and c peer-disk a DUnknown and d disk Outdated; reload a, 34 ms; freeze a',
  ],
  [
    'Count an Outdated disk again that a lost node may have met',
    'five-disks-linstor',
    'idle; disconnect b a; cut b d; cut b e; cut c a,; cut c d,; cut c e; cut b c; heal c a,; heal c d,; heal c e; down c; down d; down e; isolate a; heal b c; heal b d; reaches a role Primary and c disk Outdated; up c; up d; busy; wait',
  ],
  [
    'Count an Outdated disk again that a lost node may have met (2)',
    'five-disks-linstor',
    'idle; isolate c; reaches a role Primary and b disk Outdated and d peer-disk c DUnknown; cut a b; cut b d; cut b e; heal b c; cut b c; heal c a,; heal c d,; heal c e; down c; down d; down e; isolate a; heal b c; heal b d; up c; wait; busy; wait',
  ],
  [
    'Count an unconfigured peer with a bitmap as a disk until forget-peer',
    'five-disks-linstor',
    'power-off d,; power-off e, 13000 ms; replace a, 3000 ms; del-peer a d, 100 ms; del-peer a e, 1000 ms; cut a c,; reaches a role Primary and c disk Consistent and c peer-disk a DUnknown and c peer-disk d DUnknown and c peer-disk e DUnknown and c quorum no; cut b c, 3000 ms; wait, 1000 ms; power-off a,; power-off b, 1000 ms; up d,; up e, 15000 ms; up a,; up b',
  ],
  [
    'Count quorum again when a disk begins to leave',
    'three-disks-linstor',
    'manager b; reload b, until change 14; reaches a disk Outdated and b disk Diskless and b quorum no and b role Primary and c disk Outdated; fail b flushes',
  ],
  [
    'Count the nodes that a neighbour reaches once quorum returns',
    'tiebreaker-linstor',
    'luck 56588; lag a b 35,; lag a c 4.4 data,; lag b c 56,; kill a, 14000 ms; reload c; up a, 520 ms; pull b; down b; hold a c; up b, until change 1; wait, 160 ms; reaches c peer-disk a DUnknown and c role Primary; mend b,',
  ],
  [
    'Count unacknowledged writes for a disk that lost the Primary',
    'four-disks-client-linstor',
    'volumes 2; load writers=4 burst=16 later=6 think=100 flushes=0.03 reads=0.4 sectors=12; lag a c 0.47 data,; lag b d 0.59,; lag c a 1.9,; lag c d 1.9,; lag d b 0.13 control,; slow-votes a 91; isolate e, until disk-operation 1; fail c volume 1, until partial-write 2; mend c,; wait, until partial-write 1; wait, 0.033 ms; heal c e,; lag c e 1.8,; lag e c 0.18 control,; wait, until partial-write 1; wait, 0.12 ms; invalidate-remote a c, until partial-write 1; heal a e,; lag a e 0.13,; lag e a 0.41 data,; jitter e a 0.87,; write,; wait, until disk-operation 8; hold e a, until disk-operation 20; isolate a, until disk-operation 4; heal a e,; heal a d,; lag a d 0.37 control,; invalidate-remote d b; kill d; reaches b role Primary and c replication d PausedSyncS and d disk Inconsistent; wait',
  ],
  [
    'Create a new UUID on a Primary that has not read its own disk',
    'tiebreaker-io-error',
    'manager b; refuse-writes b; mend b,; wait, 13 ms; invalidate-remote c a, until change 2; refuse-writes b, until disk-operation 2; power-off b,; power-off a; up a; reaches c peer-disk b Diskless; up b',
  ],
  [
    'Create a UUID when a Consistent peer refuses a write',
    'three-disks-io-error',
    'manager b; load seed=370 writers=4 burst=40 later=2 think=1 eager=1 flushes=0.03 fua=0.6 zeros=0 reads=0.1 overlaps=0 blocks=32 sectors=12 scatter=0 scattered=1; slow-disk a 7.3,; lag a b 6.8 control,; lag a c 0.75,; slow-disk b 7.7,; lag b a 0.61,; lag b c 1.6 data,; slow-disk c 6.5,; lag c a 1.6 data,; jitter c a 0.96,; lag c b 2.5 data,; unplug b c, 6.7 ms; crash b, 6000 ms; reaches a role Primary and c disk Failed and c peer-disk b DUnknown and c quorum no; pull c, 12 ms; wait',
  ],
  [
    'Create a UUID when a Consistent peer stops getting writes',
    'three-disks-io-error',
    'manager b; load seed=370 writers=4 burst=40 later=2 think=1 eager=1 flushes=0.03 fua=0.6 zeros=0 reads=0.1 overlaps=0 blocks=32 sectors=12 scatter=0 scattered=1; slow-disk a 7.3,; lag a b 6.8 control,; lag a c 0.75,; slow-disk b 7.7,; lag b a 0.61,; lag b c 1.6 data,; slow-disk c 6.5,; lag c a 1.6 data,; jitter c a 0.96,; lag c b 2.5 data,; unplug b c, 6.7 ms; reaches a peer-disk c Consistent and a replication c WFBitMapS and a role Primary and c disk Outdated; crash b',
  ],
  [
    'Create a UUID when a repaired disk refuses a write again',
    'two-disks-client',
    'load seed=90 burst=40 later=2 eager=1 flushes=0.03 reads=0.1 blocks=4 sectors=40; lag a c 37 data,; lag b a 68 control,; lag c a 65 data,; wait, 11 ms; refuse-writes b,; refuse-writes a, until disk-operation 3; mend b,; slow-disk b 2.9,; wait, until disk-operation 1; mend a,; wait, until change 1; wait, 0.36 ms; crash b, until change 9; wait, 210 ms; refuse-writes b,; refuse-writes c, until change 1; wait, 0.016 ms; mend b,; slow-disk b 0.54,; wait, until change 10; reaches a disk Failed and c role Primary; refuse-writes a',
  ],
  [
    'Create a UUID when a returning peer may have resynced an absent disk',
    'two-disks-client-linstor',
    'slow-disk b 1.4,; reset c b, until change 4; write,; reset c a, until disk-operation 3; half-reset a c, until disk-operation 18; reaches c peer-disk b DUnknown and c role Primary; power-off b',
  ],
  [
    "Create no UUID while our own disk attaches, and keep a resync's first one",
    'three-disks-io-error',
    'slow-disk b 4.2,; wait, 0.67 ms; invalidate b, until packet 1 P_TWOPC_COMMIT from b to a; reaches a role Primary and b peer-disk c Consistent and b replication c WFBitMapS and c disk Negotiating; hang c',
  ],
  [
    "Create no UUID while our own disk attaches, and keep a resync's first one (2)",
    'tiebreaker',
    'manager b; lag a c 18 data,; lag b c 51 control,; mend b; start-service; detach b, until packet 1 P_TWOPC_YES from a to b; reset b a, 200 ms; reaches b disk Negotiating and b role Primary and c peer-disk b Consistent; attach b',
  ],
  [
    'Decide on stored quorum after the bitmap is loaded',
    'tiebreaker-linstor',
    'stop-service; isolate b; down c; power-off a; pull a; up a; heal b c; cut a c; up c; mend a,; slow-disk a 25000, until a: -> Attaching; heal a b, until b: quorum( no; wait, 100 ms; reaches a disk Attaching and a peer-disk b DUnknown and a quorum no; cut a b, 100 ms; slow-disk a 1, 60000 ms; start-service; wait',
  ],
  [
    'Detach a disk that was gone for a moment with unflushed writes',
    'three-disks-io-error',
    'manager b; load writers=8 burst=40 sectors=40; reaches b peer-disk c DUnknown and b role Primary; power-off c; detach a; write,; pull b, until disk-operation 1; mend b',
  ],
  [
    'Detach a disk that was gone for a moment with unflushed writes (2)',
    'three-disks-io-error',
    'unplug a b; unplug a c,; down b; heal a c; reaches a role Primary and b disk Inconsistent; up b; heal a b',
  ],
  [
    'Distrust a disk that fails while a crashed Primary comes back',
    'tiebreaker',
    'load later=6 flushes=0.03; wait; crash a, until disk-operation 1; refuse-writes a, until change 6; crash a,; reaches a disk Attaching; mend a',
  ],
  [
    'Distrust a disk that fails while a crashed Primary comes back (2)',
    'five-disks',
    'reset a d, until disk-operation 3; replace a, until change 9; wait, until change 11; power-off a, until change 13; reaches b disk Consistent and c disk Consistent and c peer-disk a DUnknown and c quorum no and d disk Outdated and e disk Consistent; resize-clean b, until change 1; up a',
  ],
  [
    'Distrust a disk whose failed read a crash left unexplained',
    'three-disks-io-error',
    'manager b; load seed=547 writers=8 burst=16 later=6 think=0 eager=0 flushes=0.15 fua=0 zeros=0 reads=0.1 overlaps=0 blocks=32 sectors=0 scatter=0 scattered=1; slow-disk a 5,; slow-disk b 19,; slow-disk c 13,; wait, 4.1 ms; crash c, until change 10; wait, 0.22 ms; refuse-writes a, until disk-operation 4; wait, 0.011 ms; crash a, until change 1; wait, 40 ms; mend a,; slow-disk a 21,; write,; wait, until disk-operation 22; wait, 200 ms; pull b, until disk-operation 4; crash b, until disk-operation 2; reaches a disk Inconsistent and a replication b SyncTarget; mend b',
  ],
  [
    'Do not count a long-lost disk as leaving with the tiebreaker',
    'tiebreaker',
    'manager b; isolate a,; isolate c; heal b c; heal a b; unplug a b; reaches b role Primary and c peer-disk a DUnknown and c peer-disk b DUnknown and c quorum no; reload c',
  ],
  [
    'Do not count on writes that a returning peer may have had replaced',
    'three-disks',
    'manager b; slow-disk c 0.9,; hold b a, 5.9 ms; power-off c; resize b; wait; reaches a disk Outdated and b role Primary; up c',
  ],
  [
    'Do not count on writes that a returning peer may have had replaced (2)',
    'three-disks-client-linstor',
    'luck 13168; lag a d 7.7 control,; slow-disk b 0.53,; lag b a 20 control,; lag d c 4.9,; slow-helpers a 250; slow-helpers b 44; unplug d b, 39 ms; reaches b disk Inconsistent and d role Primary; crash c; resize c',
  ],
  [
    'Do not promote a sync source that a diskless Primary has left behind',
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 6720; resize a, until change 7; reaches a peer-disk b Inconsistent and a peer-disk d DUnknown and a replication b SyncSource and a replication c SyncSource and c disk Inconsistent and d role Primary; cut d a, 186 ms; lag b a 300 data,; lag c a 300 data,; kill d',
  ],
  [
    'Do not resume on a disk that failed after the crash, and retry a withdrawn UUID',
    'tiebreaker',
    'manager b; load later=2 flushes=0.4 fua=0.1 blocks=4 sectors=12; isolate b; heal a b,; crash a, until change 2; refuse-writes a; reaches a disk Attaching and b role Primary; mend a',
  ],
  [
    "Do not take a node for behind that was sent the sync source's UUID",
    'three-disks',
    'manager b; lag b c 4.5 data,; pull b, until disk-operation 4; wait, 0.91 ms; crash a, 0.4 ms; reaches b role Primary and c peer-disk a DUnknown; mend b',
  ],
  [
    "Do not take a sync target's report as proof of a stored UUID",
    'two-disks-client-io-error',
    'load flushes=0.03; lag b c 1.6 data,; jitter b c 1,; verify a b; wait, 0.23 ms; reload c, until completion 1; wait, 2 ms; crash b, until c: quorum(; wait, 0.92 ms; reaches a disk Outdated and b disk Outdated; hang a',
  ],
  [
    'Do not take our own current UUID for a new one',
    'tiebreaker',
    'manager b; volumes 2; load; power-off b, 1.3 ms; up b, until change 5; fail b volume 1, until change 2; reaches a replication b SyncSource and b disk Inconsistent and b role Primary; slow-disk b 96,',
  ],
  [
    'Doubt the data after a promotion whose verdict was lost, and ignore a late P_NEG_ACK',
    'two-disks-client-io-error',
    'ping-timeout 2; lag b c 31 data,; crash a,; crash c, 250 ms; write,; reaches c peer-disk b DUnknown and c role Primary; crash b',
  ],
  [
    'Drop a paused resync from an Inconsistent disk when another one has ended',
    'three-disks-client',
    'load; throttle 1; kill b; up b; unplug a d; wait; cut b c; heal b c; reaches a disk Inconsistent and b replication a PausedSyncT and b replication c SyncTarget; unthrottle',
  ],
  [
    'End a resync soon after its source reaches the Primary again',
    'two-disks-client',
    'down b; idle; hold c a, until change 2; up b; wait; reaches b disk Inconsistent and c role Primary; busy',
  ],
  [
    'End two waits under fencing that lasted for ever',
    'three-disks',
    'fencing resource-and-stonith; isolate b; reaches a peer-disk c DUnknown and a role Primary; power-off c',
  ],
  [
    'End two waits under fencing that lasted for ever (2)',
    'tiebreaker',
    'fencing resource-and-stonith; reaches a peer-disk c DUnknown and a role Primary; isolate a',
  ],
  [
    'Fail reads that end after the disk has lost its cache',
    'tiebreaker',
    'load seed=238 writers=2 burst=40 later=2 eager=1 flushes=0.03 reads=0.4; slow-disk a 61,; lag a b 34 control,; lag b c 5.2 control,; wait; pull b, until change 1; reaches a disk Failed and a role Primary and b disk Diskless; refuse-writes a',
  ],
  [
    'Fail the flush after a crash if the only disk has dropped its cache',
    'two-disks-client',
    'luck 26543; slow-disk a 0.64,; slow-disk b 5.7,; lag c a 0.95,; kill b; write; up b, until change 4; pull a; mend a,; reaches a replication b SyncSource and b disk Inconsistent; crash c',
  ],
  [
    'Fail the flush after a crash with writes still to resend',
    'two-disks-client',
    'write,; power-off a,; pull b; up a, until a: received new current UUID; reset c a,; wait, 2.5 ms; reaches b disk Diskless and c role Primary; crash c',
  ],
  [
    'Fail the flush if a peer returns without its cache during our detach',
    'tiebreaker-both',
    'slow-disk a 1.7,; lag b c 0.85 data,; power-off a; up a, until disk-operation 3; write,; pull b, until disk-operation 7; mend b,; reaches a disk Inconsistent and a role Primary and b quorum no and b replication a SyncSource; pull a',
  ],
  [
    'Fail the flush of a Primary whose new sync source lacks its writes',
    'three-disks',
    'manager b; load flushes=0.03; slow-disk c 8.6,; verify a b; wait, 1.6 ms; power-off a, until change 1; refuse-writes b; refuse-writes c; up a, until disk-operation 3; reaches b role Primary and c disk Diskless; mend b',
  ],
  [
    'Fail the next flush if a diskless Primary crashes while it resends',
    'two-disks-client',
    'luck 77200; load burst=40 sectors=12; lag a b 5.3 data,; crash b; refuse-writes a,; slow-disk b 1.8,; wait, until change 1; mend a,; wait; wait, 5.4 ms; crash a, until disk-operation 18; pull b; mend b,; wait, until change 6; reaches b peer-disk c DUnknown; crash c',
  ],
  [
    'Find a source for a disk whose resync has failed, or waits for an Inconsistent one',
    'four-disks-client-two-copies',
    'stop-service, 3.3 ms; reaches c disk Inconsistent and d disk Diskless; hang d',
  ],
  [
    'Find a source for a disk whose resync has failed, or waits for an Inconsistent one (2)',
    'three-disks-linstor',
    'volumes 2; load seed=179 writers=8 burst=0 later=0 think=0 eager=0.2 flushes=0.4 fua=0 zeros=0.2 reads=0 overlaps=1 blocks=4 sectors=0 scatter=0 scattered=1; slow-disk a 2.2,; lag a b 60 control,; lag a c 4.6 control,; lag b a 76,; jitter b a 22,; pull b; down c; reaches a peer-disk c Outdated and b disk Diskless; stop-service; fail a volume 1 writes; busy; mend b,; start-service,; up c',
  ],
  [
    'Flush the own disk again after writes were resent',
    'three-disks',
    'manager b; load seed=779 writers=8 burst=40 think=1 eager=1; wait, 1.3 ms; refuse-writes b; mend b,; wait, 13 ms; refuse-writes c,; refuse-writes a, until disk-operation 8; reaches a disk Inconsistent and b replication a SyncSource and b role Primary; mend a',
  ],
  [
    'Follow a new node that grows during its initial sync',
    'three-disks',
    'load seed=868 writers=4 burst=0 later=6 think=1 eager=1 reads=0.4 sectors=12; lag a b 2.8 control,; lag c a 5.7,; lag c b 1 data,; power-off a, until disk-operation 2; refuse-writes b, until change 6; up a, until change 8; mend b,; wait, until change 14; wait, 150 ms; power-off a, until disk-operation 4; up a, until change 1; reaches b disk Diskless and b role Primary and c peer-disk a DUnknown and c quorum no; pull b, until change 12; mend b,; slow-disk b 46,',
  ],
  [
    'Give a resync that begins paused the safeguards of a running one',
    'three-disks',
    'luck 790; slow-votes b 174,; slow-disk b 47,; pause-sync b a; reaches a peer-disk b Consistent and a replication b PausedSyncS and a role Primary and b disk Outdated; invalidate b, until change 10; wait, 155 ms; resume-sync b a',
  ],
  [
    'Give a resync that begins paused the safeguards of a running one (2)',
    'three-disks',
    'luck 608; slow-votes b 305,; pause-sync c b; pause-sync b a; pull b; mend b, until change 10; wait, 213 ms; resume-sync a b,; resume-sync b a,; resume-sync b c,; reaches a role Primary and b disk Inconsistent and b replication a PausedSyncT and b replication c SyncTarget; resume-sync c b',
  ],
  [
    'Give no vote that a fourth disk can turn to older data',
    'five-disks-linstor',
    'power-off e; power-off d; fail c; power-off a,; power-off b; reaches c disk Diskless; up e; up d',
  ],
  [
    'Give no vote that a fourth disk can turn to older data (2)',
    'five-disks-linstor',
    'invalidate e, until e: -> Inconsistent; wait, 3 ms; power-off e; power-off d; fail c; power-off a,; power-off b; kill c; up c; reaches e disk Inconsistent; up e; up d',
  ],
  [
    'Give no vote that a fourth disk can turn to older data (3)',
    'three-disks-linstor',
    'cut a b, until a: new current UUID; hold a c, 5 ms; power-off a,; heal; detach c; attach c; stop-service; replace b, until b: Negotiating -> Inconsistent; power-off c; reaches b disk Inconsistent; up a; start-service',
  ],
  [
    'Give no vote to an Outdated disk that a lost client could raise',
    'three-disks-io-error',
    'luck 52328; load seed=625 writers=2 burst=2 later=0 think=100 eager=0 flushes=0.03 fua=0.6 zeros=0 reads=0.4 overlaps=0 blocks=4 sectors=12 scatter=0 scattered=1; slow-disk a 0.76,; lag a b 26 data,; lag a c 5.7 data,; slow-disk b 2.7,; lag b a 35 data,; lag b c 26 data,; slow-disk c 2.6,; lag c a 6.6,; fail a, until completion 2; kill c, until change 4; mend a,; wait; stop-service; up c, until change 1; reaches a replication c SyncSource and a role Primary and c disk Inconsistent; start-service, 1.3 ms',
  ],
  [
    "Give up a tiebreaker's vote that was used during a reload",
    'tiebreaker-io-error',
    'reload c, until packet 1 P_CURRENT_UUID from c to b; reaches a role Primary and b peer-disk a DUnknown and b peer-disk c DUnknown and b role Primary; cut a b',
  ],
  [
    "Give up the tiebreaker's vote when leaving a sync target",
    'three-disks-linstor',
    'no-take-over; luck 8792; stop-service; lag b c 19 data,; lag a c 1 data,; start-service, until a: role( Secondary -> Primary; reaches a role Primary and c disk Outdated; cut a c; lag b c 370 data, 12 ms; kill a',
  ],
  [
    "Give up the tiebreaker's vote when leaving a sync target (2)",
    'tiebreaker-io-error',
    'luck 9634; stop-service; lag a c 1 data,; cut a b; reaches a peer-disk b DUnknown and a role Primary; start-service, until packet 1 P_STATE from a to c; freeze c, 20 ms; detach b',
  ],
  [
    "Give up the tiebreaker's vote when leaving a sync target (3)",
    'tiebreaker-io-error',
    'stop-service; cut a b; reaches a peer-disk b DUnknown and a role Primary; start-service, until packet 1 P_STATE from a to c; cut a c',
  ],
  [
    "Give up the tiebreaker's vote when leaving a sync target (4)",
    'tiebreaker-io-error',
    'idle; stop-service; cut a b; start-service, until packet 1 P_STATE from a to c; reaches a peer-disk b DUnknown and a peer-disk c DUnknown and a quorum no and b role Primary; cut a c; busy',
  ],
  [
    "Give up the tiebreaker's vote when leaving a sync target (5)",
    'two-disks-client',
    'ping-timeout 1; luck 87543; slow-disk b 35,; slow-attach a 340,; slow-votes b 25,; slow-votes c 1200,; write,; reset b c, until disk-operation 6; reset c a, until change 9; mend b,; wait, until change 17; reload c, until change 2; reset c b, until disk-operation 14; reload a,; reaches b peer-disk a DUnknown and b peer-disk c DUnknown and b role Primary and c role Primary; reset c a',
  ],
  [
    'Heal three more clusters that needed an operator',
    'tiebreaker',
    'refuse-writes a,; refuse-writes b; mend b,; wait, until c: role(; reaches a disk Attaching and a peer-disk b DUnknown and a quorum no and a role Primary and b disk Consistent; mend a',
  ],
  [
    'Heal three more clusters that needed an operator (2)',
    'two-disks-client',
    'write,; power-off b, 5.8 ms; hang a,; wait; crash a; reaches b disk Attaching and c role Primary; up b',
  ],
  [
    'Heal three more clusters that needed an operator (3)',
    'three-disks-linstor',
    'luck 48351; lag a b 66 data,; lag a c 62 data,; wait, 160 ms; write,; fail b flushes 0.3, 35 ms; invalidate c, until packet 1 P_TWOPC_YES from b to c; fail a writes 0.3; mend a,; reaches a peer-disk b Consistent and a replication b WFBitMapS and a replication c SyncSource and a role Primary and b disk Negotiating and c disk Inconsistent; mend b',
  ],
  [
    'Hold a blank disk to our size only while it joins',
    'three-disks',
    'lag a b 12 data,; jitter b c 25,; lag c a 53 data,; power-off c; power-off b; up c, until change 1; up b, until disk-operation 1; wait, 31 ms; resize a, until change 11; refuse-writes b, until change 1; replace b, until disk-operation 1; reaches a peer-disk c DUnknown and a quorum no and a replication b SyncSource and a role Primary and b disk Inconsistent and c disk Inconsistent; resize a',
  ],
  [
    'Hold no resync back for a write that gets no peer ack',
    'four-disks-client-two-copies',
    'load seed=558 writers=2 burst=40 later=0 think=10 eager=0 flushes=0.03 fua=0.1 zeros=0 reads=0 overlaps=0 blocks=4 sectors=0 scatter=0.3 scattered=1; slow-disk d 0.15,; lag d a 1.6 data,; lag d e 0.21,; replace d,; busy, until disk-operation 8; wait, 1.2 ms; start-service, until disk-operation 6; reaches a disk Inconsistent and e role Primary; crash a; mend a',
  ],
  [
    'Hold writes until the peers are told that our disk has failed',
    'tiebreaker-io-error',
    'load burst=0 eager=1; slow-disk a 10,; refuse-writes a, 91 ms; reaches a disk Inconsistent and a role Primary and b replication a SyncSource; isolate c',
  ],
  [
    'Keep a disk Outdated at a connect that reports a far Primary',
    'three-disks-client',
    'unplug a d,; reaches a disk Outdated and c peer-disk b DUnknown and c quorum no and d role Primary; isolate b; heal a b',
  ],
  [
    "Keep a diskless Primary's new UUID through a resync that begins after it",
    'four-disks-client-io-error',
    'load seed=14 writers=8 burst=0 later=6 think=10 eager=1 flushes=0.15 fua=0 zeros=0 reads=0.4 overlaps=0 blocks=4 sectors=12 scatter=0 scattered=1; lag a c 0.18 data,; lag b e 0.29 data,; lag d a 0.13 data,; lag d c 0.11,; lag d e 1.5 control,; lag e a 0.11,; lag e b 0.59 control,; reaches d peer-disk c Consistent and d replication c WFBitMapS and e role Primary; resize d',
  ],
  [
    "Keep a diskless Primary's new UUID through a resync that begins after it (2)",
    'three-disks-client-linstor',
    'volumes 2; load later=6; lag b c 22,; slow-votes a 1000; slow-votes b 1700; slow-votes c 700; reaches c peer-disk a Inconsistent and d role Primary; resize b',
  ],
  [
    "Keep a diskless Primary's new UUID through a resync that begins after it (3)",
    'three-disks-client-linstor',
    'load seed=660 later=6 writers=4; lag c a 80,; lag b a 5,; slow-votes a 20,; slow-votes b 1700,; slow-votes c 5,; reaches a disk Outdated and a replication b StartingSyncT and a replication c PausedSyncT and d role Primary; invalidate a, until change 1; kill b',
  ],
  [
    "Keep a diskless Primary's new UUID through a resync that begins after it (4)",
    'three-disks-client-io-error',
    'load seed=500 later=6 writers=1; lag c b 5,; lag b c 22,; slow-votes a 20,; slow-votes b 1700,; slow-votes c 700,; resize b, until change 1; reaches a disk Outdated and d role Primary; cut d a',
  ],
  [
    "Keep a diskless Primary's writes until its new UUID is stored",
    'two-disks-client',
    'write,; power-off b, until c: pdsk(; wait, 0.45 ms; pull a; mend a; reaches b disk Attaching and c role Primary; up b',
  ],
  [
    "Keep a diskless Primary's writes until its new UUID is stored (2)",
    'two-disks-client',
    'write,; pull a, until a: pdsk(; wait, 1.7 ms; kill b; mend a; reaches c peer-disk b DUnknown and c role Primary; up b',
  ],
  [
    "Keep a diskless Primary's writes until its new UUID is stored (3)",
    'two-disks-client',
    'write,; power-off b, until a: PingAck; wait, 0.7 ms; pull a; reaches a disk Diskless and c role Primary; up b; mend a',
  ],
  [
    "Keep a diskless Primary's writes until its new UUID is stored (4)",
    'tiebreaker',
    'write,; pull b, until a: pdsk(; wait, 0.01 ms; fail a; reaches a disk Diskless and a role Primary; mend b; mend a',
  ],
  [
    "Keep a diskless Primary's writes until its new UUID is stored (5)",
    'tiebreaker-linstor',
    'lag b a 4 data,; pull b, until a: pdsk( UpToDate -> Failed; wait, 0.05 ms; fail a; reaches a disk Diskless and a role Primary; mend b; mend a',
  ],
  [
    "Keep a diskless Primary's writes until its new UUID is stored (6)",
    'tiebreaker-io-error',
    'slow-disk b 20,; invalidate b, 20.7 ms; power-off b,; fail a; reaches a disk Diskless and b role Primary; up b; mend a',
  ],
  [
    'Keep a flush error once a disk without the writes serves again',
    'tiebreaker',
    'luck 57578; load burst=6 later=6 think=100 flushes=0.03; lag a b 1.3 data,; lag c a 1.4,; wait, 5 ms; pull a,; pull b, until disk-operation 4; wait, 1.1 ms; mend b,; wait, until disk-operation 22; mend a,; wait, until disk-operation 4; pull a,; reaches a disk Diskless and a role Primary; pull b',
  ],
  [
    'Keep a flushed write when a diskless Primary crashes and a disk loses power',
    'three-disks-client-io-error',
    'isolate b,; isolate c; reaches d peer-disk c DUnknown and d role Primary; heal b d',
  ],
  [
    'Keep a flushed write when a diskless Primary crashes and a disk loses power (2)',
    'two-disks-client-both',
    'luck 52848; load seed=826 writers=4 burst=40 later=6 think=0 eager=0.2 flushes=0.03 fua=0 zeros=0 reads=0.1 overlaps=1 blocks=32 sectors=40 scatter=0.3 scattered=1; lag a b 0.64 data,; lag c a 2.7 data,; lag c b 8.3,; crash b, until completion 2; wait, 0.51 ms; crash c, until change 1; power-off a, 0.053 ms; reaches b peer-disk c DUnknown; up a, 18000 ms',
  ],
  [
    'Keep a promoted sync target away from a peer with older data',
    'five-disks-linstor',
    'throttle 1; isolate d; heal b d; isolate a c; throttle 40, 1 ms; isolate e c; heal d e; reaches a disk Inconsistent and b disk Diskless and b peer-disk c DUnknown and b peer-disk e DUnknown and b quorum no and d disk Outdated and e disk Outdated; fail b',
  ],
  [
    'Keep a promoted sync target away from a peer with older data (2)',
    'five-disks-linstor',
    'isolate d e; kill a; power-off b; throttle 1; invalidate d; reaches c peer-disk a DUnknown and c peer-disk b DUnknown and c peer-disk e DUnknown and c quorum no and c replication d PausedSyncS and d disk Inconsistent; heal c d',
  ],
  [
    'Keep a promoted sync target away from a peer with older data (3)',
    'five-disks-linstor',
    'isolate d e; replace c; kill a; reaches c peer-disk a DUnknown and c peer-disk b DUnknown and c peer-disk d Consistent and c peer-disk e DUnknown and c quorum no and c replication d WFBitMapS; power-off b',
  ],
  [
    "Keep a sync target's former UUID for a third disk",
    'three-disks',
    'unplug a b; heal a b, until b: Resync done; wait, 0.25 ms; power-off b; reaches a role Primary and b disk Inconsistent and b replication a SyncTarget and b replication c PausedSyncT; up b',
  ],
  [
    'Keep a vote whose loss only one side knows of',
    'tiebreaker-io-error',
    'resize a, until change 1; reaches a role Primary and b disk Consistent and c peer-disk a DUnknown; isolate a',
  ],
  [
    'Keep a vote whose loss only one side knows of (2)',
    'tiebreaker-io-error',
    'reload a, until change 1; reaches a role Primary and c peer-disk a DUnknown; isolate a',
  ],
  [
    'Keep a vote whose loss only one side knows of (3)',
    'two-disks-client-io-error',
    'resize a, until change 4; reaches c peer-disk a DUnknown and c role Primary; isolate a',
  ],
  [
    'Keep bits for a sync source that may be ahead of the reporting node',
    'three-disks-client-linstor',
    'load seed=9 writers=8 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 1; slow-disk c 20,; resize a, until change 9; lag b a 200 data,; reset d a,; wait, 102 ms; lag b a 300 data,; lag c a 300 data,; wait, until completion 23; kill d,; reaches b disk Detaching and c disk Inconsistent; force-detach b,; wait',
  ],
  [
    'Keep bits for a sync source that may be ahead of the reporting node (2)',
    'three-disks-client-linstor',
    'load seed=140 writers=8 burst=0 later=6 think=5 eager=1 flushes=0.15 blocks=32 sectors=12; luck 1134; lag c a 200 data,; lag c b 30,; reaches a disk Inconsistent and c disk Inconsistent and d role Primary; resize b, until change 6; isolate d, 82 ms; crash b',
  ],
  [
    'Keep bits for a sync source that may be ahead of the reporting node (3)',
    'three-disks-client-linstor',
    'load seed=490 writers=2 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=4 sectors=12; luck 5242; kill a, 500 ms; lag d c 200 data,; reaches a disk Inconsistent and c replication a PausedSyncS and d role Primary; up a',
  ],
  [
    'Keep needing a UUID that a handshake has taken back',
    'three-disks',
    'slow-disk b 57,; slow-disk c 47,; reload c, until change 1; refuse-writes a, until disk-operation 1; refuse-writes b, until change 5; mend b,; slow-disk b 81,; wait, until change 13; mend a,; slow-disk a 27,; wait, until change 7; wait, until change 5; power-off b, until disk-operation 1; reaches a role Primary and c peer-disk b DUnknown; up b',
  ],
  [
    'Keep no quorum when a peer leaves with a tiebreaker that only it knows',
    'tiebreaker',
    'connect-int 1; stop-service; cut b c,; cut a c,; crash a, 300 ms; disconnect a b, 20 ms; heal a c, 12000 ms; start-service; reaches b role Primary and c peer-disk a DUnknown and c peer-disk b DUnknown and c quorum no; power-off a; up a',
  ],
  [
    'Keep no quorum when a peer leaves with a tiebreaker that only it knows (2)',
    'two-disks-client',
    'idle; cut b c,; cut a c,; crash c, 20 ms; del-peer a b, 100 ms; heal a c, 3000 ms; reaches a peer-disk b DUnknown and a quorum no and b role Primary; busy; adjust a',
  ],
  [
    'Keep the bits of new storage when a Primary is lost during a resize',
    'four-disks-client-linstor',
    'lag a b 44,; resize d, until change 1; reaches d disk Inconsistent and e role Primary; crash e',
  ],
  [
    'Keep the bits of writes that a disk missed before it joined the write stream',
    'two-disks-client-both',
    'load seed=49 writers=8 burst=16 later=6 think=0 eager=0 flushes=0.03 fua=0 zeros=0 reads=0.4 overlaps=1 blocks=32 sectors=40 scatter=0 scattered=1; crash b, until completion 1; power-off c, until change 4; reaches b peer-disk c DUnknown; up c, until completion 3; wait',
  ],
  [
    "Keep the new rules of votes out of healthy clusters' way",
    'three-disks-client-io-error',
    'manager a; reaches a role Primary and b disk Outdated and c disk Outdated; reload a, until packet 2 P_UUIDS110 from c to d; kill a',
  ],
  [
    'Keep the vote of a disk that a diskless Primary does not reach',
    'three-disks-client-linstor',
    'no-take-over; slow-disk b 49,; hold d c; hold d b,; reaches b peer-disk a DUnknown and b peer-disk d DUnknown and b replication c SyncSource and c disk Inconsistent and d role Primary; unplug a b',
  ],
  [
    'Keep the vote of a disk that a diskless Primary does not reach (2)',
    'three-disks-client',
    'no-take-over; lag d b 46 data,; hold d c; cut d a,; unplug b c,; unplug b a; detach a; heal b c; reaches a disk Negotiating and c disk Outdated and c peer-disk a Consistent and c peer-disk d DUnknown and c quorum no and d role Primary; attach a',
  ],
  [
    'Keep unused UUIDs in one order on all connected disks',
    'two-disks-client',
    'luck 455; load; slow-disk c 150,; slow-votes a 300,; slow-votes b 5,; crash b, 480 ms; reaches a disk Outdated and c role Primary; power-off a',
  ],
  [
    'Keep unused UUIDs in one order on all connected disks (2)',
    'three-disks',
    'lag b c 140 data,; slow-votes a 390; kill b; pause-sync a c; unplug c a; up b, until change 3; unplug b a, until change 2; pull b; mend b; reaches a disk Inconsistent and c replication a PausedSyncS and c role Primary; heal a c; resume-sync a c',
  ],
  [
    'Keep unused UUIDs in one order on all connected disks (3)',
    'two-disks-client-io-error',
    'lag a c 31 data,; crash c; hang b; crash b, until completion 2; crash a, 43 ms; reaches b peer-disk a Diskless; hang a; mend b',
  ],
  [
    'Keep unused UUIDs in one order on all connected disks (4)',
    'tiebreaker',
    'lag a b 100 data,; crash c; power-off b, until completion 1; kill c; pull a, 1 ms; crash a; up c; pull b; reaches b peer-disk a Diskless; up b; mend b',
  ],
  [
    'Keep unused UUIDs in one order on all connected disks (5)',
    'five-disks-io-error',
    'load seed=33 writers=8 burst=6 later=2 think=1 eager=0 flushes=0.03 fua=0 zeros=0 reads=0.1 overlaps=0 blocks=32 sectors=12 scatter=0.3 scattered=1; slow-disk a 1.1,; slow-disk b 6.9,; slow-disk c 7.4,; slow-disk d 0.61,; slow-disk e 4.3,; lag b d 150 data,; throttle 400, 1 ms; verify a b, 500 ms; verify a c, 500 ms; verify d a, 500 ms; verify a e, 500 ms; verify c b, 500 ms; verify d b, 500 ms; verify e b, 500 ms; verify c d, 500 ms; verify c e, 500 ms; verify e d, 500 ms; wait, 0.25 ms; pull d, until disk-operation 3; wait, 13 ms; kill b, until disk-operation 24; wait, 0.47 ms; mend d,; slow-disk d 7,; wait, until disk-operation 4; throttle 1, 1 ms; pause-sync a e, until change 1; up b, until change 1; wait, 0.21 ms; resume-sync a e, until disk-operation 1; wait, 0.17 ms; pull c, until change 1; wait, 24 ms; mend c,; slow-disk c 1.6,; wait,; pause-sync e d, until disk-operation 4; wait, 30 ms; refuse-writes c,; write,; resume-sync e d,; mend c,; slow-disk c 4.9,; reaches a role Primary and b disk Inconsistent and c disk Negotiating and c peer-disk d DUnknown and c quorum no and d disk Inconsistent; wait,',
  ],
  [
    'Keep unused UUIDs in one order on all connected disks (6)',
    'four-disks-client-io-error',
    'luck 41578; load seed=673 writers=8 burst=2 later=2 think=0 eager=0.2 flushes=0.4 fua=0 zeros=0 reads=0.1 overlaps=0 blocks=32 sectors=0 scatter=0 scattered=1; slow-disk a 24,; lag a b 46 data,; lag a c 34 data,; lag a d 10 control,; slow-disk b 54,; lag b c 21 data,; lossy b c 0.03,; lag b d 31,; slow-disk c 41,; lag c a 46 data,; lag c b 16,; lag c d 10 data,; slow-disk d 14,; lag d a 52 control,; lag d c 49 data,; lag e a 8.8,; lag e d 52 control,; crash e,; reaches c peer-disk a DUnknown; crash a',
  ],
  [
    'Keep what a sync source has reported of third nodes',
    'four-disks-two-copies',
    'luck 64204; slow-disk a 19,; slow-disk c 14,; slow-disk d 7.5,; wait, 77 ms; down a,; crash b; up a,; down c, 0.058 ms; reaches a role Primary and b peer-disk c DUnknown; crash d',
  ],
  [
    'Keep writes and new UUIDs off a disk whose before-resync-target runs',
    'tiebreaker-io-error',
    'load; slow-helpers b 290; hold a c, 250 ms; isolate b; heal a b,; heal b c,; wait, until disk-operation 25; heal a c,; unplug a b, 2.5 ms; crash b; kill a; reaches b disk Outdated and c role Primary; up a',
  ],
  [
    "Lead no growth while a configured disk's size is unknown",
    'three-disks-io-error',
    'refuse-writes b; refuse-writes a; replace a; kill a; mend b,; reaches a disk Outdated and a replication c WFBitMapT and b role Primary; resize-clean c',
  ],
  [
    'Let a diskless node grow only with the disks that serve it',
    'three-disks-client-linstor',
    'detach a; power-off b, until disk-operation 2; attach a, until disk-operation 23; power-off c, until change 1; up b, until change 11; up c, until disk-operation 8; resize b, until change 8; reaches a disk Inconsistent and a peer-disk b DUnknown and a replication c WFBitMapT and b disk Consistent and d role Primary; replace a',
  ],
  [
    'Let a diskless Primary report that it has quorum again',
    'three-disks-client-linstor',
    'unplug a b,; unplug d a,; unplug d b,; isolate c; heal a d; reaches d peer-disk c DUnknown and d role Primary; heal b d; power-off d,; power-off b,; power-off a; pull a; up a; heal a c',
  ],
  [
    'Let a Primary keep the new UUID that it is about to use',
    'three-disks-io-error',
    'slow-votes a 980; slow-votes c 1100; crash b, 240 ms; reaches c peer-disk a DUnknown and c role Primary; crash a',
  ],
  [
    'Let a Primary keep the new UUID that it is about to use (2)',
    'three-disks-io-error',
    'luck 32424; load; lag a c 12,; slow-attach c 3600; slow-votes a 1400; slow-votes c 1000; unplug a b, 1.9 ms; invalidate-remote a c; heal a b,; reaches a role Primary and b disk Outdated; crash c',
  ],
  [
    'Let a Primary with an Inconsistent disk withdraw an unused UUID',
    'three-disks-client-io-error',
    'hosts 5; diskless e; replace b, until packet 1 P_TWOPC_PREPARE from b to e; reaches b disk Consistent and b peer-disk c DUnknown and b peer-disk d DUnknown and b peer-disk e DUnknown and b quorum no and d role Primary; isolate a b',
  ],
  [
    'Let a Primary with an Inconsistent disk withdraw an unused UUID (2)',
    'two-disks-client',
    'lag b a 16 data,; force-disconnect c a; hang b; reaches a disk Inconsistent and a role Primary and b disk Consistent and b peer-disk a DUnknown and b peer-disk c DUnknown and b quorum no; kill c',
  ],
  [
    'Let a Primary with an Inconsistent disk withdraw an unused UUID (3)',
    'four-disks-linstor',
    'manager b; slow-disk a 3.7,; lag c d 1,; throttle 400; reaches b role Primary and c peer-disk d DUnknown; kill d; resize-clean a; slow-disk b 4,',
  ],
  [
    'Let a reloaded diskless Primary give its vote back while all disks are here',
    'two-disks-client-io-error',
    'unplug a b; reload c,; reaches b disk Diskless and c role Primary; pull b',
  ],
  [
    'Let a reloading diskless Primary leave stale disks last',
    'two-disks-client-io-error',
    'isolate a; heal a b; heal a c,; isolate b; heal b c; reaches a disk Inconsistent and b disk Outdated and c role Primary; reload c',
  ],
  [
    "Let a suspended Primary's own resync pass its waiting writes",
    'four-disks-linstor',
    'manager b; luck 30433; load seed=72 burst=40 later=6 think=1 blocks=4; csums-alg crc32c; slow-disk d 46,; wait, 0.44 ms; detach b; crash a, until change 4; attach b, until change 2; reaches b disk Inconsistent and b role Primary and c peer-disk a DUnknown and c peer-disk d DUnknown and c quorum no and c replication b SyncSource; kill d; write',
  ],
  [
    'Let a sync source wait for writes that its target may have',
    'three-disks-linstor',
    'manager b; load seed=970 writers=4 think=1 eager=1 reads=0.1; slow-votes a 440; slow-votes b 470; slow-votes c 1300; pull a; wait; write,; wait, until disk-operation 5; mend a,; write,; pull b, until change 11; mend b,; wait, 1.7 ms; kill a, until disk-operation 16; up a,; write,; down c, until disk-operation 5; pull c, until change 1; mend c,; reaches a disk Inconsistent and b disk Inconsistent and b role Primary and c disk Diskless and c peer-disk a DUnknown and c peer-disk b DUnknown and c quorum no; wait, until disk-operation 15; up c',
  ],
  [
    'Let a sync source wait for writes that its target may have (2)',
    'two-disks-client',
    'luck 121; slow-votes c 286,; lag c a 104 data,; pause-sync a b; pull b; mend b; reload b, until change 3; resume-sync a b, until change 3; reaches a replication b SyncSource and b disk Inconsistent and c role Primary; resume-sync c b',
  ],
  [
    'Let a sync source wait for writes that its target may have (3)',
    'three-disks',
    'luck 169; pause-sync c b; pause-sync a b; pull b; mend b; lag a c 358 data,; wait, 9 ms; unplug a b,; crash b, 1 ms; resume-sync c b; reaches a replication b SyncSource and a role Primary and b disk Inconsistent; resume-sync a b',
  ],
  [
    'Let a tiebreaker give its vote to a sync target',
    'two-disks-client-linstor',
    'half-reset b c, until change 14; crash a, until disk-operation 3; half-reset c b, until disk-operation 3; write,; reaches b disk Diskless; refuse-writes b',
  ],
  [
    'Let a tiebreaker give up its vote for a peer that is not configured',
    'tiebreaker-linstor',
    'connect-int 1; stop-service; cut a c; del-peer c b; heal a c; crash b,; cut a b, 500 ms; reaches a peer-disk b DUnknown and a peer-disk c DUnknown; cut a c, 100 ms; adjust c, 12000 ms; start-service',
  ],
  [
    'Let neither a blank disk nor a diskless node lead a growth',
    'three-disks-client-linstor',
    'slow-disk a 1.3,; lag a c 0.45 data,; lag b a 0.99 data,; lag b c 1.3 data,; lag c a 0.56,; lag c b 0.4 control,; lag d c 1.6,; refuse-writes c; mend c,; slow-disk c 0.32,; wait, until change 1; replace a, until change 9; resize b, until change 7; replace a, until change 1; wait, 20 ms; refuse-writes b, until disk-operation 18; reaches a disk Inconsistent and b peer-disk c DUnknown and b replication a WFBitMapS and c disk Outdated and d role Primary; mend b',
  ],
  [
    'Let no blank disk shrink below a peer whose data it is to get',
    'three-disks-linstor',
    'manager b; luck 68443; load seed=637 writers=8 later=6 think=100 blocks=4 scatter=0.3; slow-disk a 5.9,; slow-disk b 11,; lag c a 8.5 data,; hold b a, 240 ms; pull b; resize c; wait, until disk-operation 1; mend b,; unplug b a, 25 ms; power-off c; heal a b,; idle; up c, until disk-operation 6; busy, until c: -> UpToDate; unplug c b, 110 ms; pull a; reaches a disk Negotiating and a role Primary and b disk Inconsistent and c peer-disk a Inconsistent and c replication a WFBitMapS; replace a',
  ],
  [
    'Let no late resync answer clear bits of the next disk',
    'three-disks',
    'load seed=111 writers=4 later=2 think=10 flushes=0.03 zeros=0.2 reads=0.1 sectors=12 scatter=0.3; csums-alg crc32c; lag a c 43,; slow-disk b 5.3,; wait, 270 ms; power-off c, until disk-operation 7; up c, until change 7; refuse-writes a, until change 5; power-off a, until change 1; mend a,; wait, until disk-operation 20; replace c; reaches a disk Inconsistent and b replication a SyncSource and b role Primary; up a; replace b',
  ],
  [
    'Let no report clear the bits of an unacknowledged write',
    'four-disks-client-linstor',
    'lag a c 0.89 data,; lag c d 1.6,; unplug e c; wait, 1700 ms; unplug e b, 6.4 ms; stop-service; reaches c disk Inconsistent and d replication c SyncSource and e role Primary; start-service',
  ],
  [
    'Let no resync reply wait for a write that waits for a peer',
    'three-disks-linstor',
    'remove c, 0.05 ms; freeze b,; reaches a role Primary and c disk Diskless and c peer-disk a DUnknown and c peer-disk b DUnknown and c quorum no; freeze a; wait',
  ],
  [
    'Let no resync reply wait for a write that waits for a peer (2)',
    'three-disks',
    'luck 48190; load seed=55 writers=2 burst=16 later=6 think=10 eager=1 flushes=0.15 fua=0.1 zeros=0.2 reads=0.4 overlaps=1 blocks=4 sectors=0 scatter=0 scattered=1; reset a c; reset b a; reaches a disk Inconsistent and a replication b WFBitMapT and a replication c WFBitMapT and a role Primary; replace a',
  ],
  [
    'Move no meta-data while the bitmap is being loaded',
    'tiebreaker-linstor',
    'manager b; luck 92582; load seed=782 burst=6 think=100 flushes=0.03 reads=0.4 blocks=4; wait; reset b c; reset c b; pull b, 3000 ms; mend b,; slow-disk b 6300, until b: -> Attaching; slow-disk b 0.2, 10 ms; reaches a replication b SyncSource and b disk Inconsistent and b role Primary; resize-clean a',
  ],
  [
    'Never connect across a split brain under quorum',
    'five-disks',
    'isolate a e,; fail e; mend e; heal e d; reaches a role Primary and b disk Diskless and b peer-disk a DUnknown and b peer-disk c DUnknown and b peer-disk d DUnknown and b peer-disk e DUnknown and b quorum no; down b; heal',
  ],
  [
    'Never connect across a split brain under quorum (2)',
    'five-disks-linstor',
    'isolate a d, 3000 ms; fail d; mend d; reaches a disk Outdated and b peer-disk a DUnknown and b replication d SyncSource and b role Primary and d disk Inconsistent; heal',
  ],
  [
    'Never connect across a split brain under quorum (3)',
    'four-disks-client',
    'isolate e d,; cut e d, until packet 1 P_TWOPC_RETRY from a to c; detach b; heal e d; heal d a; heal d b; lag d a 20,; lag d b 20,; reaches a disk Outdated and a peer-disk e DUnknown and a quorum no and b disk Outdated and c disk Outdated and e role Primary; attach b; wait, 1 ms; power-off d,; power-off e',
  ],
  [
    "Notice a one-sided resync when the peer's state changes nothing here",
    'three-disks',
    'manager b; volumes 2; load sectors=40; lag a b 11,; lag b c 15 data,; lag c a 66 data,; wait; reaches a disk Inconsistent and b replication a SyncSource and b role Primary; remove a',
  ],
  [
    'Offer no resync back to an equal UpToDate disk',
    'three-disks-client-linstor',
    'throttle 1; kill d; reaches a role Primary and b disk Inconsistent and b peer-disk d DUnknown and b replication a PausedSyncT and b replication c SyncTarget; invalidate-remote c b; fail c',
  ],
  [
    'Offer no resync back to an equal UpToDate disk (2)',
    'four-disks-two-copies',
    'cut b a; isolate c; cut a d; power-off b; reaches a peer-disk c DUnknown and a peer-disk d DUnknown and a quorum no and a replication b SyncSource and b disk Inconsistent; up b',
  ],
  [
    'Offer no resync between Outdated disks with the same UUID',
    'five-disks',
    'luck 2; isolate a e; fail d; power-off c; heal c e,; wait, 0.18 ms; mend d,; wait; heal d e,; wait, 0.56 ms; heal b e,; wait, 0.18 ms; heal a b,; wait,; heal a c,; wait,; heal a d, 1000 ms; reaches a disk Outdated and a peer-disk b DUnknown and a peer-disk c DUnknown and a quorum no and b disk Outdated and d disk Outdated and e disk Outdated; heal',
  ],
  [
    'Offer the place of moved meta-data only after it is wiped',
    'two-disks-client-io-error',
    'luck 28386; load flushes=0.03; slow-disk a 9.9,; slow-disk b 11,; replace b, until disk-operation 4; reaches a replication b SyncSource and b disk Inconsistent and c role Primary; resize a',
  ],
  [
    'Outdate a disk that attaches beside a node with a newer UUID',
    'tiebreaker-io-error',
    'freeze a; refuse-writes b; refuse-writes a; thaw a; mend a; down b; reaches a disk Attaching; down a',
  ],
  [
    'Outdate a disk that is left behind during a verify',
    'two-disks-client-io-error',
    'lag a c 16 data,; jitter a c 62,; resize-clean a; half-reset b c,; reset c a,; verify a b, until disk-operation 4; write,; reaches a peer-disk c DUnknown and a role Primary and c role Primary; reset c b',
  ],
  [
    'Outdate a former sync source when its Primary asks from afar',
    'three-disks-linstor',
    'slow-attach b 8300; throttle 40; isolate a; detach c; power-off b; stop-service; heal a c; start-service; heal a b; up b, until a: Resync done; reaches a role Primary and c disk Diskless; reset a b, 5 ms; kill a',
  ],
  [
    "Raise a Primary's disk when all are Outdated, and end a one-sided resync",
    'tiebreaker-linstor',
    'volumes 2; load seed=788 writers=8 burst=2 later=6 think=0 eager=0.2 flushes=0.03 fua=0.1 zeros=0 reads=0.4 overlaps=1 blocks=32 sectors=0 scatter=0 scattered=1024; slow-disk a 25,; wait, 3.7 ms; fail a volume 1, until completion 2; mend a,; resize-clean b, until completion 4; heal b c,; slow-disk b 40,; reaches a replication b SyncSource and a role Primary and b disk Inconsistent; fail b flushes',
  ],
  [
    "Raise a Primary's disk when all are Outdated, and end a one-sided resync (2)",
    'four-disks-client-io-error',
    'lag a b 0.1 control,; lag a c 0.11,; lag a d 0.5,; lag a e 0.33 control,; lag b a 1.9 data,; lag b c 0.19,; jitter b c 0.37,; lag b d 1.8 data,; lag b e 0.12 data,; lossy b e 0.03,; lag c a 1.5 control,; lag c b 1.8,; lag c d 1.7 control,; lag c e 0.26 control,; reload c, until c: Began resync; reset b a, until change 27; write,; kill e,; reaches a peer-disk e DUnknown and a role Primary; resize a, 200 ms',
  ],
  [
    'Raise equal Outdated disks beside a diskless node with an earlier UUID',
    'two-disks-client-io-error',
    'fail a,; down b; mend a; reaches a disk Outdated and b disk Outdated; up b',
  ],
  [
    'Raise no Inconsistent disk that meets its diskless Primary while it attaches',
    'two-disks-client-both',
    'lag a b 7.5,; lag b a 52 data,; lag b c 37 data,; unplug c a; heal a c; lag c a 12 data,; write,; pull a, 0.09 ms; wait, 10 ms; reaches a disk Negotiating and b peer-disk a Inconsistent and b quorum no and b replication a WFBitMapS and c role Primary; mend a',
  ],
  [
    'Raise no Inconsistent disk that meets its diskless Primary while it attaches (2)',
    'two-disks-client-io-error',
    'lag a b 184 data,; lag c a 119 control,; lag b c 37 data,; reaches a replication b WFBitMapS and b disk Consistent and c role Primary; crash b, until change 8; stop-service',
  ],
  [
    'Raise no Inconsistent disk that meets its diskless Primary while it attaches (3)',
    'two-disks-client-linstor',
    'lag a b 104,; lag c a 296 control,; lag b a 23,; reaches a replication b WFBitMapS and b disk Consistent and c role Primary; crash b, until change 8; stop-service',
  ],
  [
    'Raise no Inconsistent disk that meets its diskless Primary while it attaches (4)',
    'two-disks-client-linstor',
    'slow-helpers b 394,; lag a b 49 data,; lag c a 331 control,; reaches a replication b WFBitMapS and b disk Outdated and c role Primary; crash b, until change 8; stop-service',
  ],
  [
    'Raise no Inconsistent disk that meets its diskless Primary while it attaches (5)',
    'three-disks-io-error',
    'lag a c 16 data,; lag b c 46,; reaches b peer-disk a DUnknown; crash a, 132 ms; invalidate b',
  ],
  [
    'Raise no Inconsistent disk that meets its diskless Primary while it attaches (6)',
    'three-disks-client-linstor',
    'load later=8 think=40; lag a b 64,; lag d a 40 control,; reaches a disk Outdated and d role Primary; reload d, 21 ms; crash b',
  ],
  [
    'Raise no Inconsistent disk that meets its diskless Primary while it attaches (7)',
    'two-disks-client-io-error',
    'lag a b 39 data,; lag b a 12,; lag b c 17 data,; lag c a 79 control,; reaches a replication b SyncSource and b disk Inconsistent and c role Primary; replace b, 280 ms; reload c',
  ],
  [
    'Raise no Inconsistent disk that meets its diskless Primary while it attaches (8)',
    'five-disks-io-error',
    'isolate a e,; fail e; replace b; heal e b; reaches a disk Outdated and a peer-disk b DUnknown and a peer-disk c DUnknown and a peer-disk d DUnknown and a quorum no and b role Primary; mend e; heal',
  ],
  [
    'Raise no Inconsistent disk that meets its diskless Primary while it attaches (9)',
    'five-disks-linstor',
    'isolate a c,; fail c, 14000 ms; replace d; mend c; heal c d; reaches a disk Inconsistent and b role Primary and c disk Outdated and e peer-disk c DUnknown; heal a e; heal',
  ],
  [
    'Recognize late reports of every replaced UUID',
    'three-disks-linstor',
    'no-take-over; refuse-writes a,; isolate a; heal a b; lag b a 0.49,; reaches a replication c SyncSource and a role Primary and c disk Inconsistent; mend a',
  ],
  [
    'Recognize late reports of every replaced UUID (2)',
    'two-disks-client-both',
    'load flushes=0.03 reads=0.4 sectors=12; throttle 1, 1 ms; wait, 9.6 ms; hold c b; reaches a peer-disk c DUnknown and a quorum no and b disk Outdated; down c',
  ],
  [
    'Refuse a disk that failed with completed writes in its cache',
    'three-disks',
    'manager b; luck 20706; slow-disk a 0.34,; slow-disk b 1.3,; lag b c 4.2 data,; wait, 1.1 ms; pull b,; pull a,; reaches a disk Consistent and b disk Diskless and b peer-disk a DUnknown and b quorum no and b role Primary; pull c',
  ],
  [
    'Refuse invalidate if its peers are lost while it waits',
    'two-disks-client-io-error',
    'invalidate a,; crash b,; write,; reaches a peer-disk b DUnknown and a peer-disk c DUnknown; crash c',
  ],
  [
    'Remember a lost cache across an aborted attach',
    'three-disks',
    'manager b; load; slow-disk c 0.21,; wait; pull b,; pull c, until disk-operation 7; mend b,; reaches b role Primary and c disk Diskless; refuse-writes a',
  ],
  [
    "Remember a peer's lost writes until it is UpToDate again",
    'two-disks-client',
    'ping-timeout 1; lag c a 17,; reset c b,; write,; reset c a, until disk-operation 4; write,; power-off b, until disk-operation 4; up b, until change 4; refuse-writes a, until disk-operation 15; reaches a disk Diskless and a peer-disk b DUnknown and a peer-disk c DUnknown and a quorum no and a role Primary and b disk Outdated; reset a b',
  ],
  [
    'Remember across a reload or a crash that the next flush has to fail',
    'tiebreaker',
    'load flushes=0 burst=1; down b; wait, 100 ms; wait, 100 ms; pull a, 500 ms; mend a, 500 ms; reaches a role Primary and c peer-disk b DUnknown; reload a',
  ],
  [
    'Remember across a reload or a crash that the next flush has to fail (2)',
    'tiebreaker',
    'load flushes=0 burst=1; down b; wait, 100 ms; wait, 100 ms; pull a, 500 ms; mend a, 500 ms; reaches c peer-disk b DUnknown; crash a',
  ],
  [
    'Remember across a reload or a crash that the next flush has to fail (3)',
    'two-disks-client',
    'write,; power-off a,; power-off b,; crash c,; up a, 3000 ms; reset a c, 3000 ms; reaches b disk Attaching; up b',
  ],
  [
    'Remember across a reload or a crash that the next flush has to fail (4)',
    'three-disks',
    'reload a, until packet 1 P_TWOPC_PREPARE from a to b; cut a b,; reaches a peer-disk b DUnknown and a role Primary; cut a c',
  ],
  [
    'Remember across a reload or a crash that the next flush has to fail (5)',
    'two-disks-client',
    'write,; power-off a,; power-off b, 10 ms; up a,; cut a b,; up b, until c: Connecting -> Connected; reaches b peer-disk c DUnknown; crash c',
  ],
  [
    'Remember the disks that a node has left, across del-peer and a second crash',
    'two-disks-client',
    'idle; cut b c,; cut a c,; crash c, 20 ms; del-peer a b, 100 ms; cut a b,; adjust a, 100 ms; heal a c, 3000 ms; reaches a peer-disk b DUnknown and a quorum no and b role Primary; busy',
  ],
  [
    'Remember the disks that a node has left, across del-peer and a second crash (2)',
    'tiebreaker',
    'connect-int 1; stop-service; cut b c,; cut a c,; crash a, 300 ms; disconnect a b, 20 ms; cut a b,; crash a, 20 ms; reaches a disk Attaching; heal a c, 12000 ms; start-service; power-off a; up a',
  ],
  [
    'Remember the disks that a node has left, across del-peer and a second crash (3)',
    'two-disks-client',
    'connect-int 1; idle; cut b c,; cut a c,; crash a, 300 ms; disconnect a b, 20 ms; cut a b,; crash a, 3500 ms; reaches b role Primary and c peer-disk b DUnknown and c quorum no and c role Primary; heal a c, 12000 ms; busy',
  ],
  [
    'Remember the disks that a node has left, across del-peer and a second crash (4)',
    'tiebreaker-linstor',
    'connect-int 1; idle; cut b c,; crash c, 1200 ms; crash b,; cut a b, 300 ms; cut a c,; reaches a peer-disk b DUnknown and a peer-disk c DUnknown and a role Primary; crash c, 20 ms; heal b c, 12000 ms; busy',
  ],
  [
    'Remember the disks that a node has left, across del-peer and a second crash (5)',
    'tiebreaker-linstor',
    'connect-int 1; stop-service; crash b,; cut a b,; cut b c, 500 ms; reaches a peer-disk b DUnknown and a peer-disk c DUnknown; del-peer c a, 100 ms; heal b c, 12000 ms; expect b quorum no; adjust c',
  ],
  [
    'Repeat a write that a lost sync source may have undone on its target',
    'four-disks-client-linstor',
    'load seed=550 writers=8 burst=16 later=6 think=1 eager=1 flushes=0.15 blocks=4 sectors=12; volumes 2; lag b c 5 data,; lag a d 22,; lag b a 1.5 control,; slow-votes a 20,; slow-votes b 1700,; slow-votes c 700,; resize a, until change 9; reaches a disk Outdated and e role Primary; cut e a',
  ],
  [
    'Resend a kept write unless another disk is known to have it',
    'two-disks-client-io-error',
    'luck 8776; load seed=854 writers=8 burst=40 think=100 eager=0.2 reads=0.1 sectors=12; jitter a c 6.6,; slow-disk b 2.2,; fail a, 52 ms; pull b,; adjust a, 13 ms; mend b,; reaches c peer-disk b DUnknown and c role Primary; mend a',
  ],
  [
    'Resume after a crash only when reattached disks agree',
    'three-disks-io-error',
    'manager b; load burst=40 later=6 flushes=0.03 sectors=40; slow-disk a 1.8,; lag a b 1.6,; crash c,; crash b, until change 1; wait, 1.1 ms; refuse-writes a,; refuse-writes b, until change 1; mend a,; crash a, until change 12; wait, 0.016 ms; refuse-writes a,; refuse-writes b,; mend b,; reaches b disk Outdated; mend a',
  ],
  [
    'Resume no Primary on a failed disk that came back with its own data',
    'tiebreaker-both',
    'luck 95044; load seed=166 writers=8 burst=16 later=2 think=100 eager=1 flushes=0.03 fua=0 zeros=0 reads=0.1 overlaps=0 blocks=4 sectors=12 scatter=0.3 scattered=1024; slow-disk a 32,; lag a b 51,; lag a c 61 data,; slow-disk b 64,; lag b a 5.6 control,; lag b c 9 data,; lag c a 26 data,; lag c b 61 control,; crash b, until change 1; wait, 240 ms; pull a, until change 2; wait, 0.44 ms; mend a,; slow-disk a 95,; wait, until change 1; pull b; mend b,; slow-disk b 7.6,; wait, until disk-operation 17; crash b, until disk-operation 4; write,; pull a, until disk-operation 2; mend a,; wait, until change 1; wait, 8.4 ms; reaches b disk Inconsistent and c quorum no; crash a',
  ],
  [
    "Resync an idle Primary's Outdated disk",
    'two-disks-client',
    'slow-disk a 1.8,; wait, 5.3 ms; crash c, until change 2; hold c a, until partial-write 1; pull b; crash c; isolate b; reaches a disk Outdated and b peer-disk a DUnknown and b peer-disk c DUnknown and b quorum no; mend b; heal a c',
  ],
  [
    'Resync by bitmap a disk that alone has stored an unused UUID',
    'three-disks-io-error',
    'reaches a role Primary and b disk Outdated; unplug a b; fail b; crash a',
  ],
  [
    'Resync new storage when an attach grows a device that is in use',
    'tiebreaker-both',
    'manager b; luck 16596; resize b, until disk-operation 2; fail b writes; isolate a; heal a b,; wait, until disk-operation 8; fail a flushes 0.3; reaches a disk Inconsistent and b quorum no and b replication a SyncSource and b role Primary; mend b',
  ],
  [
    'Retain no durable write beyond the limit',
    'three-disks-linstor',
    'manager b; load seed=938 writers=1 burst=40 later=6 think=0 eager=0 flushes=0.15 fua=0.1 zeros=0.2 reads=0.1 overlaps=0 blocks=32 sectors=12 scatter=0.3 scattered=1; slow-disk a 12,; lag a b 30,; lag a c 31 control,; slow-disk b 90,; lag b a 6,; lag b c 4.9 data,; slow-disk c 14,; lag c a 23 data,; lag c b 5,; reload a, until packet 1 P_STATE from b to a; write,; hang c; fail b, until packet 1 P_UUIDS110 from a to c; mend c,; slow-disk c 26,; reaches b disk Diskless and b role Primary; wait, until packet 1 P_COMPRESSED_BITMAP from a to c; wait, 2 ms; mend b,; slow-disk b 59,; wait',
  ],
  [
    'Run a full sync from the peer that has agreed to it',
    'three-disks',
    'manager b; reaches a disk Inconsistent and b role Primary and c replication a SyncSource; invalidate-remote c a',
  ],
  [
    'Run a full sync from the peer that has agreed to it (2)',
    'three-disks-client',
    'reaches b disk Inconsistent and c replication b SyncSource and d role Primary; invalidate-remote c b',
  ],
  [
    'Set a write out of sync again for a target that has not finished',
    'three-disks-client',
    'load seed=977 writers=2 burst=16 later=6 think=0 eager=1 flushes=0.15 blocks=32 sectors=12; luck 8818; lag d b 200 data,; lag d a 200 data,; kill b, 900 ms; reaches b disk Inconsistent and c replication b SyncSource and d role Primary; up b',
  ],
  [
    'Set new storage out of sync on every node when it is resynced in turns',
    'three-disks',
    'reaches a replication c SyncSource and a role Primary and c disk Inconsistent; resize c',
  ],
  [
    'Set new storage out of sync on every node when it is resynced in turns (2)',
    'three-disks-io-error',
    'resize b, 500 ms; reaches b disk Consistent and b peer-disk a DUnknown and b quorum no; power-off a',
  ],
  [
    'Store no former quorum with new members',
    'three-disks-linstor',
    'manager b; load seed=839 writers=8 burst=40 later=2 think=1 flushes=0.03 overlaps=1 sectors=12; reset c a,; reset b a,; refuse-writes a, until disk-operation 19; reaches a peer-disk b DUnknown and a peer-disk c DUnknown and a quorum no and b role Primary; mend a',
  ],
  [
    'Store Outdated before a disk leaves the cluster',
    'two-disks-client-linstor',
    'volumes 2; kill b; reaches c peer-disk a DUnknown and c peer-disk b DUnknown and c quorum no and c role Primary; fail a volume 1',
  ],
  [
    'Store Outdated before a disk leaves the cluster (2)',
    'three-disks-linstor',
    'slow-disk c 30,; reaches a role Primary and b disk Diskless and b peer-disk a DUnknown and b peer-disk c DUnknown and b quorum no; reload b, 110 ms; reload c',
  ],
  [
    'Store Outdated before a disk leaves the cluster (3)',
    'tiebreaker',
    'load burst=6 later=2 think=100 eager=1 flushes=0.15 reads=0.4; slow-disk b 0.33,; wait, 4.9 ms; detach a,; reaches a disk Diskless and a role Primary; pull a',
  ],
  [
    'Survive al-updates no, isolate c',
    'three-disks',
    'al-updates no; reaches a role Primary and b peer-disk c DUnknown; isolate c',
  ],
  [
    'Survive crash a, crash c, crash c, kill b',
    'two-disks-client-io-error',
    'lag b c 31 data,; crash a,; crash c, 250 ms; write,; crash c,; reaches a peer-disk b DUnknown and a peer-disk c DUnknown and a quorum no; kill b, 200 ms; up b',
  ],
  [
    'Survive crash a, resize-clean b',
    'tiebreaker-both',
    'reaches b peer-disk a DUnknown and b quorum no; crash a, until change 4; resize-clean b',
  ],
  [
    'Survive crash c',
    'two-disks-client',
    'crash c, until b: Consistent -> UpToDate; slow-disk b 70000, 150000 ms; reaches a replication b SyncSource and b disk Inconsistent and c role Primary; mend b, 150000 ms; wait',
  ],
  [
    'Survive crash c, power-off a',
    'two-disks-client-both',
    'crash c,; reaches b peer-disk a DUnknown and b quorum no; power-off a; up a',
  ],
  [
    'Survive cut b c, pull a, crash c',
    'two-disks-client',
    'load; cut b c; wait; reaches a disk Diskless and b disk Outdated and c peer-disk b DUnknown and c quorum no and c role Primary; pull a; crash c,; mend a',
  ],
  [
    'Survive detach a, kill d, attach a, kill a',
    'four-disks-linstor',
    'detach a, until change 5; kill d, 1 ms; attach a, 1500 ms; reaches b peer-disk a DUnknown and b peer-disk d DUnknown and b quorum no; kill a, 1500 ms; up a,; up d',
  ],
  [
    'Survive detach b, freeze a, attach b',
    'three-disks-linstor',
    'detach b, until change 4; reaches a role Primary and b disk Diskless; freeze a, 1400 ms; attach b',
  ],
  [
    'Survive detach b, kill a, attach b',
    'three-disks-linstor',
    'detach b, until change 2; kill a,; reaches b role Primary and c peer-disk a DUnknown; attach b, 1400 ms; up a',
  ],
  [
    'Survive detach c, unplug a d, kill b',
    'five-disks-io-error',
    'detach c, until packet 1 P_TWOPC_YES from e to c; reaches a role Primary and c disk Diskless and d disk Consistent; unplug a d, until packet 2 P_TWOPC_PREPARE from a to b; kill b',
  ],
  [
    'Survive down b, unplug c a',
    'tiebreaker-io-error',
    'reaches a role Primary and b disk Outdated; down b, until change 2; unplug c a',
  ],
  [
    'Survive fail b, crash a',
    'three-disks',
    'reaches a role Primary and b disk Diskless; fail b, until a: new current UUID; crash a',
  ],
  [
    'Survive fail b, refuse-writes a, replace a',
    'three-disks',
    'luck 6594; load burst=6 think=100 flushes=0.15; lag a b 1.6,; lag b c 3.3 data,; lag c a 6.4,; fail b, until packet 1 P_STATE from b to c; mend b,; wait, 53 ms; reaches a disk Diskless and a role Primary and b disk Attaching and b quorum no; refuse-writes a, until b: Preparing; replace a',
  ],
  [
    'Survive fail b, replace c, crash a',
    'three-disks-linstor',
    'fail b; replace c, until c: Began resync; reaches a replication b SyncSource and a replication c SyncSource and a role Primary and b disk Inconsistent and c disk Inconsistent; mend b, 8 ms; crash a',
  ],
  [
    'Survive fail b, replace c, power-off a',
    'three-disks-linstor',
    'fail b; reaches a replication c SyncSource and a role Primary and b disk Diskless and c disk Inconsistent; replace c, until c: Began resync; mend b,; power-off a',
  ],
  [
    'Survive hang a, crash a',
    'tiebreaker-both',
    'hang a; reaches a disk Diskless and a role Primary and b quorum no; wait; mend a,; crash a',
  ],
  [
    'Survive hang a, hang b, down a',
    'tiebreaker-linstor',
    'hang a,; hang b, until b: -> Outdated; reaches b disk Outdated and c role Primary; down a; mend b',
  ],
  [
    'Survive hang c, crash a',
    'three-disks-linstor',
    'hang c, 1 ms; reaches b disk Consistent and b peer-disk a DUnknown; crash a',
  ],
  [
    'Survive hang c, reset a b',
    'three-disks-linstor',
    'hang c,; reaches a peer-disk b DUnknown and a role Primary; reset a b',
  ],
  [
    'Survive idle, isolate b d, detach c, busy, power-off a',
    'three-disks-client-linstor',
    'idle; isolate b d,; detach c, 25000 ms; busy, 3000 ms; power-off a, 12000 ms; reaches b disk Outdated and c disk Diskless and d peer-disk a DUnknown and d peer-disk c DUnknown and d quorum no and d role Primary; heal, 15000 ms; attach c, 25000 ms',
  ],
  [
    'Survive idle, isolate b d, detach c, busy, power-off a (2)',
    'three-disks-client-linstor',
    'connect-int 1; idle; isolate b d,; detach c, 25000 ms; busy, 3000 ms; power-off a, 12000 ms; heal b c, 1000 ms; attach c, 2000 ms; heal c d, 3000 ms; lag b c 3000 data,; reaches c disk Consistent and d peer-disk a DUnknown and d peer-disk c DUnknown and d quorum no and d role Primary; reset b d, 12000 ms; lag b c 1 data',
  ],
  [
    'Survive invalidate a',
    'two-disks-client-linstor',
    'load seed=550 later=6 flushes=0.03 sectors=40 scatter=0.3 scattered=1024; wait, 0.61 ms; reaches a disk Outdated and a replication b StartingSyncT and c role Primary; invalidate a',
  ],
  [
    'Survive invalidate c, pull a, reset a b',
    'three-disks',
    'luck 56994; load seed=191 writers=1 burst=2 later=0 think=10 eager=0.2 flushes=0.4 fua=0 zeros=0.2 reads=0.1 overlaps=0 blocks=32 sectors=0; slow-disk a 4,; slow-disk b 2.1,; lag b a 0.61,; lag b c 5.7 control,; jitter b c 8.6,; lag c b 5.5 data,; invalidate c; wait, 3.2 ms; pull a, 10 ms; reset a b, until disk-operation 11; wait, 14 ms; mend a,; reaches a role Primary and b disk Outdated and b replication a WFBitMapT; wait, until completion 4; wait, 0.1 ms',
  ],
  [
    'Survive isolate a, fail a, fail c, power-off b, kill c',
    'three-disks-linstor',
    'isolate a,; fail a, 13000 ms; fail c, 500 ms; reaches a disk Diskless and a role Primary and c disk Diskless and c peer-disk a DUnknown and c peer-disk b DUnknown and c quorum no; power-off b, 12000 ms; kill c,; up c, 1000 ms; heal, 12000 ms; mend a, 3000 ms',
  ],
  [
    'Survive isolate a, fail a, replace c, power-off b',
    'three-disks-linstor',
    'isolate a,; fail a, 13000 ms; replace c, until c: Began resync; reaches a disk Diskless and a role Primary and c disk Inconsistent and c peer-disk a DUnknown and c peer-disk b DUnknown and c quorum no; power-off b, 12000 ms; heal, 12000 ms; mend a, 3000 ms',
  ],
  [
    'Survive isolate a, isolate e, down c',
    'four-disks-client',
    'lag b d 1.1 data,; lag c b 2.1 data,; lag c d 4.6,; isolate a,; isolate e, 100 ms; reaches d peer-disk a DUnknown and d peer-disk c DUnknown and d peer-disk e DUnknown and d role Primary and e role Primary; down c, 2090 ms; heal a e,; heal a c,; heal c e,; up c',
  ],
  [
    'Survive kill a',
    'three-disks',
    'kill a, until b: role( Secondary -> Primary; slow-disk c 70000, 8 ms; up a, 150000 ms; reaches a replication c PausedSyncS and b role Primary and c disk Inconsistent; mend c, 150000 ms; wait',
  ],
  [
    'Survive kill c, idle, detach a, attach a, power-off b',
    'three-disks-linstor',
    'kill c; idle; detach a, 100 ms; slow-disk c 20,; up c, until c: -> SyncTarget; wait, 1 ms; lag b a 300 data,; attach a, until c: resync-finished; wait, 80 ms; power-off b,; lag b a 0.2,; reaches a role Primary and c peer-disk b DUnknown; busy; wait; expect a replication c Established; expect a disk UpToDate',
  ],
  [
    'Survive refuse-writes a, kill c',
    'three-disks',
    'lag a c 22,; lag b a 58 data,; lag b c 43,; slow-disk c 100,; lag c a 32 data,; refuse-writes a; reaches a disk Diskless and a role Primary and b peer-disk c DUnknown and b quorum no; kill c; mend a,; slow-disk a 74,; up c',
  ],
  [
    'Survive refuse-writes a, reset b a',
    'three-disks',
    'lag b a 0.31,; refuse-writes a; reaches a disk Diskless and a role Primary and b disk Outdated and c quorum no; reset b a, 100 ms; mend a',
  ],
  [
    'Survive refuse-writes c, refuse-writes d, stop-service, start-service, resize c',
    'four-disks-io-error',
    'manager b; luck 55476; load seed=917 writers=4 burst=40 later=2 think=0 eager=0 flushes=0.03 fua=0 zeros=0 reads=0.4 overlaps=0 blocks=32 sectors=0 scatter=0.3 scattered=1024; lag a b 0.05 data,; lag a c 0.45 control,; lag b c 0.38 data,; jitter b c 1.4,; lag c a 0.3 data,; lag c b 0.32 data,; slow-disk d 0.62,; lag d b 0.81 control,; lag d c 1 data,; wait, 11 ms; refuse-writes c,; refuse-writes d, 4.1 ms; mend c,; slow-disk c 1.2,; wait; stop-service, 0.31 ms; start-service, 0.81 ms; mend d,; slow-disk d 4.7,; reaches a role Primary and c replication d SyncSource and d disk Inconsistent; wait, 12000 ms; resize c',
  ],
  [
    'Survive reload c, crash b',
    'two-disks-client-io-error',
    'lag a b 67,; lag a c 34 data,; lag b a 39 data,; lag b c 38 control,; lag c a 16 data,; reload c, 23 ms; reaches a peer-disk b DUnknown and c role Primary; crash b',
  ],
  [
    'Survive replace b, cut c b',
    'two-disks-client-linstor',
    'lag c b 4.1 control,; reaches b disk Attaching and c role Primary; replace b, until packet 2 P_TWOPC_YES from a to b; cut c b',
  ],
  [
    'Survive replace b, pull a, fail a',
    'tiebreaker-linstor',
    'lag a b 44 data,; lag a c 7.7,; jitter a c 4.7,; lag b a 12 data,; lag b c 41 data,; lag c a 53,; replace b, 840 ms; pull a; mend a,; reaches a disk Attaching and a role Primary and b disk Inconsistent; wait, 0.77 ms; fail a',
  ],
  [
    'Survive replace d, isolate a, pull b',
    'four-disks',
    'luck 3399; lag b d 0.18 data,; replace d, until packet 2 P_STATE from d to a; isolate a, 1700 ms; heal a d,; lag a d 1.6 control,; slow-disk d 1.1,; wait, until disk-operation 31; pull b, until a: -> Inconsistent; heal a c,; wait, 14 ms; heal a b,; lag a b 0.18 data,; lag b a 0.6 control,; reaches a disk Inconsistent and a peer-disk c DUnknown and a quorum no and a replication d SyncTarget and b disk Diskless and b role Primary; wait, until a: Began resync; mend b',
  ],
  [
    'Survive resize a, refuse-writes a',
    'two-disks-client',
    'lag a b 36,; resize a, until a: Began resync; wait, 33 ms; reaches a disk Diskless and c role Primary; refuse-writes a; mend a',
  ],
  [
    'Survive unplug e b, power-off d, resize a',
    'four-disks-client-two-copies',
    'unplug e b; reaches b disk Outdated and e peer-disk d DUnknown and e role Primary; power-off d; resize a; up d',
  ],
  [
    "Take a vote back together with the Primary's unused UUID",
    'two-disks-client-linstor',
    'detach a, until change 5; kill c,; attach a, until change 5; reaches a disk Diskless and a peer-disk b DUnknown and a peer-disk c DUnknown and a quorum no and a role Primary and b disk Consistent; fail b',
  ],
  [
    'Tell a client that our disk stayed attached, also after an unsettled crash',
    'tiebreaker-io-error',
    'unplug a b; fail a; mend a; write,; reaches b disk Outdated; crash c',
  ],
  [
    'Tell a connecting peer that this node has become stable',
    'three-disks-io-error',
    'isolate b; heal b c, until packet 1 P_TWOPC_COMMIT from b to c; reaches a role Primary and b disk Inconsistent and c peer-disk a DUnknown and c quorum no and c replication b SyncSource; cut c a',
  ],
  [
    "Tell a peer that lost a resize's initiator of the result",
    'three-disks',
    'luck 9427; load writers=4 burst=6 later=2 think=1 flushes=0.15 reads=0.1 blocks=4; wait, 67 ms; resize-clean a, until packet 1 P_TWOPC_PREP_RSZ from a to c; wait, 2.1 ms; half-reset a c, until packet 1 P_TWOPC_PREPARE from c to b; write,; reaches a role Primary and b disk Consistent and b peer-disk a DUnknown and b quorum no and b replication c WFBitMapS and c disk Outdated; freeze a',
  ],
  [
    'Tell no peer of Outdated or Inconsistent before it is stored',
    'three-disks-linstor',
    'down c; idle; slow-disk b 300; reaches a role Primary and b peer-disk c DUnknown; reload a, until b: disk( Outdated -> UpToDate; idle, 650 ms; disconnect b a, 150 ms; power-off b, 100 ms; isolate a; busy; up b; up c; connect b a',
  ],
  [
    "Treat a connected node's detached disk as an absent disk",
    'three-disks-io-error',
    'manager b; volumes 2; load later=2 flushes=0.15; detach a,; write,; reset a b, until partial-write 1; attach a, until disk-operation 10; reaches a disk Diskless and b role Primary; reset b c',
  ],
  [
    "Under fencing, trust a disk that has a diskless Primary's UUID",
    'tiebreaker',
    'luck 4; fencing resource-only; quorum off; detach a; pull b; reaches a disk Diskless and a role Primary and b disk Attaching; mend b',
  ],
  [
    "Vote for a Primary's new UUID before our disk has stored it",
    'three-disks-linstor',
    'manager b; slow-disk a 160,; slow-disk c 920,; crash c; crash b, until completion 2; reaches a disk Attaching and b role Primary; crash a',
  ],
  [
    "Vote for a Primary's UUID whatever we think of its disk",
    'five-disks',
    'lag a b 1 data,; lag e b 1.9 data,; wait, 0.27 ms; kill a,; kill d, until disk-operation 8; wait, 420 ms; reaches b role Primary and e disk Diskless and e peer-disk a DUnknown and e peer-disk b Consistent and e peer-disk d DUnknown; refuse-writes e',
  ],
  [
    'Wait for the vote of a node without data that could join the absent ones',
    'tiebreaker',
    'lag a b 8.6 data,; crash a, 0.093 ms; reaches b peer-disk c DUnknown; kill c; up c; down a,; reload c',
  ],
  [
    'Wait for the vote of a node without data that could join the absent ones (2)',
    'four-disks-client-two-copies',
    'luck 7; lag a d 10,; lag a e 9 data,; jitter a e 44,; lag b a 21 control,; lag b c 16 data,; lag b e 11,; lag c a 17 control,; lag d a 4.3 data,; lag d b 23 data,; lag d c 4.5 data,; jitter d c 44,; lag e a 22 control,; jitter e a 42,; wait, 39 ms; fail c, until change 10; isolate e d,; mend c,; reaches b role Primary and c disk Diskless and c peer-disk d DUnknown and c peer-disk e DUnknown and c quorum no and e role Primary; write,; wait, until change 5; wait, 1.2 ms; power-off e,; heal a d,; lag d a 14 data,; wait, 180 ms; heal a e,; lag a e 53 control,',
  ],
  [
    'Withdraw an unused UUID from the vote and from diskless peers too',
    'two-disks-client-both',
    'isolate c, until a: new current UUID; power-off a; heal b c; reaches a disk Inconsistent and b quorum no and c role Primary; up a; heal a c',
  ],
  [
    'Withdraw an unused UUID from the vote and from diskless peers too (2)',
    'tiebreaker-both',
    'unplug a c, until a: new current UUID; power-off a; heal a c; reaches a replication b SyncSource and b disk Inconsistent; up a',
  ],
  [
    "Write a diskless Primary's retained writes again to all peers",
    'two-disks-client-io-error',
    'load seed=183 writers=8 later=2 think=10 eager=1 reads=0.4 scatter=0.3; slow-disk a 0.92,; lag a b 19 control,; lag a c 66 data,; slow-disk b 1.2,; lag b a 44 data,; jitter b a 37,; lag b c 8.5 data,; lag c a 23 control,; lag c b 26 data,; jitter c b 56,; write; resize a, until packet 1 P_TWOPC_YES from c to a; refuse-writes a; mend a,; slow-disk a 0.22,; wait, until change 3; write,; pull b, until packet 1 P_TWOPC_RETRY from b to a; reaches a disk Inconsistent and c role Primary; mend b,',
  ],
  [
    'Write again to a sync target what its returning source lacks',
    'two-disks-client-io-error',
    'load writers=4 burst=40 think=1 eager=1 flushes=0.4 reads=0.4; slow-disk a 9.5,; invalidate-remote a b, 43 ms; reaches b disk Inconsistent and c role Primary; reset a c, until completion 4; unplug a c',
  ],
  [
    'Write no meta-data that rely on a cache which the disk has dropped',
    'three-disks-io-error',
    'manager b; load seed=537 writers=2 burst=2 later=2 think=100 eager=1 flushes=0.15 fua=0 zeros=0 reads=0.4 overlaps=0 blocks=4 sectors=12 scatter=0 scattered=1; slow-disk a 89,; lag a c 4.9 data,; slow-disk b 18,; lag b a 40 data,; lag c a 50 data,; lag c b 34 data,; pull c, until completion 3; resize-clean a, until completion 2; refuse-writes a, until disk-operation 4; reaches a disk Diskless and b role Primary and c disk Diskless and c quorum no; mend a',
  ],
] as const;

test.each(sample(HISTORIES, 3))('%s', (_name, layout, steps) => {
  expect(findingOn(layout, steps)).toBeUndefined();
});
