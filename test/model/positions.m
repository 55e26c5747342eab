-- Positions, for one volume with three disks. Two claims, whatever fails and whichever disks are restored from snapshots:
--   1. The last disk with all writes is never overwritten from one that lacks some.
--   2. A disk that was never restored, nor resynced from a restored one, is never taken for restored.
-- `npm run suite model` checks them with Rumur, for every state that can be reached.
--
-- Why they hold: a position is confirmed only when every disk that may have the UUID has stored it. A write that is followed by a
-- confirmed step therefore shows on every disk that has it, and on no snapshot from before it.
--
-- One step each: a write, a disk storing a position, all disks storing its confirmation, a resync. quorum.m has the votes, and who may be promoted.
-- Left out: snapshots of the last moment before the writes end, which nothing can detect; bitmaps; disks that are Inconsistent when
-- their snapshot is taken.

const
  NODES: 3;
  UUIDS: 2;
  STEPS: 2;                 -- the highest position within one UUID

  -- The rules. Switching one off plants a bug, which the check has to find.
  GATES: true;              -- positions are compared before UUIDs
  AWAITS_ALL: true;         -- a position is confirmed only when every connected disk has stored it
  STALLS: true;             -- and not while an absent disk may have the UUID
  NEVER_REUSES: true;       -- a step goes above every value that a connected disk has stored
  TARGET_TAKES: true;       -- a sync target takes its source's positions
  SEES_FORKS: true;         -- positions are also compared under the UUID at which two disks parted

type
  Node: scalarset(NODES);
  Uuid: 1..UUIDS;
  Step: 0..STEPS;

  Disk: record
    current: 0..UUIDS;      -- 0: Inconsistent
    reached: array [Uuid] of Step;
    confirmed: array [Uuid] of Step;
    lastStep: Step;
    hasWrite: boolean;      -- only the claims read these two
    isOld: boolean;
  end;

var
  disk: array [Node] of Disk;
  isPrimary: array [Node] of boolean;
  follows: array [Node] of boolean;   -- connected to the Primary, or the Primary itself
  needsUuid: boolean;
  announced: Step;
  newest: Uuid;
  owner: array [Node] of boolean;     -- whose snapshot there is
  snapshot: Disk;
  -- Since the snapshot: 0 no write; 1 a write; 2 a step has begun after it; 3 that step is confirmed on all disks that follow.
  -- A node that leaves before that sets it back to 0.
  age: 0..3;

function hasPrimary(): boolean;
begin return exists n: Node do isPrimary[n] end; end;

-- UUIDs are made one after the other, so a later one descends from an earlier one.
function isBehind(n: Node; m: Node): boolean;
begin
  return GATES & disk[n].current != 0 & disk[m].current >= disk[n].current
    & disk[n].reached[disk[n].current] < disk[m].confirmed[disk[n].current];
end;

function hasForked(n: Node; m: Node): boolean;
begin
  return GATES & SEES_FORKS & disk[m].current != 0 & disk[n].current > disk[m].current
    & disk[n].reached[disk[m].current] < disk[m].confirmed[disk[m].current];
end;

function mayStep(): boolean;
begin return hasPrimary() & (!needsUuid | !STALLS); end;

procedure stop();
begin
  for n: Node do isPrimary[n] := false; follows[n] := false; end;
  needsUuid := false; announced := 0;
end;

startstate "all in sync"
begin
  for n: Node do clear disk[n]; disk[n].current := 1; owner[n] := false; end;
  clear snapshot;
  stop(); newest := 1; age := 0;
end;

-- The Primary ----------------------------------------------------------------------------------------------------------

ruleset p: Node do
  -- Quorum keeps an older UUID from being promoted. A restored disk may be promoted if it has not been found out.
  rule "promote" !hasPrimary() & disk[p].current = newest ==>
  begin
    isPrimary[p] := true; follows[p] := true; needsUuid := true;
    announced := disk[p].reached[newest];
  end;

  rule "new-uuid" isPrimary[p] & needsUuid & newest < UUIDS ==>
  begin
    newest := newest + 1; needsUuid := false; announced := 0;
    for n: Node do if follows[n] then disk[n].current := newest; end; end;
  end;

  ruleset n: Node do
    rule "join" isPrimary[p] & !follows[n] & disk[n].current = newest & !isBehind(n, p) & !isBehind(p, n) ==>
    begin
      follows[n] := true;
      if disk[n].reached[newest] > announced then announced := disk[n].reached[newest]; end;
      if forall m: Node do follows[m] | disk[m].current < newest end then needsUuid := false; end;
    end;
  end;

  rule "leave" follows[p] ==>
  begin
    if isPrimary[p] then stop(); else follows[p] := false; needsUuid := true; end;
    if age < 3 then age := 0; for n: Node do disk[n].hasWrite := false; end; end;
  end;

  rule "store" follows[p] & disk[p].reached[newest] < announced ==>
  begin 
    disk[p].reached[newest] := announced;
    if disk[p].lastStep < announced then disk[p].lastStep := announced; end;
  end;
end;

-- The one write that the snapshot lacks.
rule "write" hasPrimary() & !needsUuid & age = 0 & exists n: Node do owner[n] end ==>
begin
  for n: Node do disk[n].hasWrite := follows[n]; end;
  age := 1;
end;

function isStored(): boolean;
begin
  return forall n: Node do follows[n] & (AWAITS_ALL | isPrimary[n]) -> disk[n].reached[newest] >= announced end;
end;

rule "step" mayStep() & isStored() & announced < STEPS
  & forall n: Node do follows[n] -> disk[n].lastStep < STEPS end ==>
begin
  for n: Node do
    if NEVER_REUSES & follows[n] & disk[n].lastStep > announced then announced := disk[n].lastStep; end;
  end;
  announced := announced + 1;
  if age = 1 then age := 2; end;
end;

rule "confirm" mayStep() & isStored() ==>
begin
  for n: Node do if follows[n] & disk[n].reached[newest] >= announced then disk[n].confirmed[newest] := announced; end; end;
  if age = 2 then age := 3; end;
end;

-- Snapshots ------------------------------------------------------------------------------------------------------------

ruleset n: Node do
  rule "snapshot" disk[n].current != 0 & !disk[n].isOld & forall m: Node do !owner[m] end ==>
  begin owner[n] := true; snapshot := disk[n]; end;

  -- All nodes are off. Nothing can save a write whose last copy is thrown away.
  rule "restore" owner[n] & !hasPrimary() & age = 3 & exists m: Node do m != n & disk[m].hasWrite end ==>
  begin disk[n] := snapshot; disk[n].isOld := true; end;
end;

-- Handshakes between two disks that no Primary writes to ----------------------------------------------------------------

ruleset n: Node; m: Node do
  rule "give-up" n != m & !follows[n] & isBehind(n, m) ==>
  var last: Step;
  begin
    assert disk[n].isOld "an intact disk is taken for a restored one";
    last := disk[n].lastStep;
    clear disk[n]; disk[n].lastStep := last;
  end;

  -- With equal UUIDs either may be the source, as after the crash of a Primary.
  rule "resync" n != m & !follows[n] & !hasPrimary() & disk[m].current != 0 & disk[n].current <= disk[m].current
    & !isBehind(n, m) & !isBehind(m, n) & !hasForked(m, n) ==>
  var before: Disk;
  begin
    assert age < 3 | disk[m].hasWrite | !disk[n].hasWrite | exists x: Node do x != n & disk[x].hasWrite end
      "the last disk with all writes is overwritten";
    before := disk[n];
    disk[n] := disk[m]; disk[n].lastStep := before.lastStep;
    if !TARGET_TAKES then disk[n].reached := before.reached; disk[n].confirmed := before.confirmed; end;
  end;
end;
