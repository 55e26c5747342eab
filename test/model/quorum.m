-- Quorum with stored votes, for one volume. The claim: whatever fails, however often and in whatever order, no Primary
-- serves data that lack a flushed write. `npm run suite model` checks it with Rumur, for every state that can be reached.
--
-- Why it holds: before a write completes, every node that is connected to the Primary has stored the Primary's current UUID
-- as its vote. A later quorum includes one of these nodes, and that one admits no disk which does not know its vote.
--
-- One step each: a handshake, a two-phase commit, a flushed write, and the notice of a lost link on both sides.
-- Left out: bitmaps, unflushed writes, the read lease, taking back an unused UUID, forced commands, and a disk that is set back.
-- membership.m has the changes of who votes.

const
  NODES: 3;
  DISKS: 3;                 -- NODES, or one less
  CLIENT: false;            -- the node without a disk may be Primary; else it is only a tiebreaker
  COPIES: 1;                -- quorum-minimum-redundancy
  UUIDS: 2;                 -- how many current UUIDs there can be. Faults are not counted
  REPLACES: true;           -- disks and whole machines are replaced by blank ones
  MIGRATES: false;          -- a second node is promoted for a live migration, and writes once the first is demoted

  -- The rules. Switching one off plants a bug, which the check has to find.
  ROTATES: true;            -- a new current UUID comes before a write that a disk misses
  PRIMARY_STORES: true;     -- a write waits for the Primary's vote
  PEERS_STORE: true;        -- and for the votes of its peers
  TARGET_STORES: true;      -- a sync target stores its vote before it becomes UpToDate
  VOTES_LAST: true;         -- a vote outlasts a restart
  WITHHOLDS: true;          -- a node refuses a disk that does not know its vote
  DOUBTS_OWN_DISK: true;    -- and does not call its own disk UpToDate then
  LEARNS: true;             -- a node with neither vote nor data waits until it has met every disk
  OWN_DISK_COUNTS: true;    -- every disk includes its own
  TAKES_NEWEST: true;       -- a node that has met every disk votes for the newest of them
  KEEPS_ONLY: true;         -- a tiebreaker keeps quorum, and never grants it
  OUTDATES_FAR: true;       -- a disk that reaches the Primary only through another node is outdated
  DOUBTS_ABSENCE: true;     -- a node that meets a peer while detached no longer has quorum alone
  FOLLOWS: true;            -- a second Primary takes the first one's new UUID

type
  Node: scalarset(NODES);
  Uuid: 0..UUIDS;           -- 0: none
  Count: 0..NODES;
  Role: enum { Secondary, NeedsUuid, Announces, Writes, Standby };   -- all but the first are a Primary's

  Host: record
    hasDisk: boolean;       -- by configuration
    -- On the disk.
    current: Uuid;          -- 0: blank, Inconsistent or Outdated. Such data are never used again
    outdatedAt: Uuid;       -- with MIGRATES: the UUID of an Outdated disk, which a diskless Primary can raise
    wasFresh: boolean;      -- and whether that disk has the last flushed write
    alone: boolean;         -- the other disks are known to be out of play, and are no voters
    fresh: boolean;         -- it has the last flushed write. Only the invariants read this
    -- On the host's own storage.
    vote: Uuid;
    -- In memory.
    attached: boolean;
    quorum: boolean;
    role: Role;
    exposed: Uuid;          -- what a Primary works on
    met: array [Node] of boolean;    -- disks that were seen, and did not know the vote
    newestMet: Uuid;
    link: array [Node] of boolean;
  end;

var
  at: array [Node] of Host;
  newest: Uuid;
  parent: array [Uuid] of Uuid;

-- What the nodes know ------------------------------------------------------------------------------------------------

function descends(young: Uuid; old: Uuid): boolean;
var u: Uuid;
begin
  u := young;
  while u > old do u := parent[u]; end;
  return u = old;
end;

function isPrimary(n: Node): boolean;
begin return at[n].role != Secondary; end;

function near(n: Node; m: Node): boolean;
begin return n = m | at[n].link[m]; end;

-- What a two-phase commit reaches.
function reaches(n: Node; m: Node): boolean;
begin return exists x: Node do near(n, x) & exists y: Node do near(x, y) & near(y, m) end end; end;

function hasData(d: Node): boolean;
begin return at[d].attached & at[d].current != 0; end;

function knows(d: Node; u: Uuid): boolean;
begin return hasData(d) & descends(at[d].current, u); end;

-- Its own disk cannot stand for its vote.
function guardsVote(n: Node): boolean;
begin return at[n].vote != 0 & !knows(n, at[n].vote); end;

function isLearner(n: Node): boolean;
begin return LEARNS & at[n].vote = 0 & at[n].hasDisk & !hasData(n); end;

function seesVote(n: Node): boolean;
begin return exists d: Node do near(n, d) & knows(d, at[n].vote) end; end;

function upToDate(d: Node): boolean;
begin return hasData(d) & (!DOUBTS_OWN_DISK | descends(at[d].current, at[d].vote)); end;

-- The Primary p reads from the disk d and writes to it.
function serves(d: Node; p: Node): boolean;
begin return isPrimary(p) & near(p, d) & upToDate(d) & at[d].current = at[p].exposed; end;

function canWork(p: Node): boolean;
begin return at[p].quorum & exists d: Node do serves(d, p) end; end;

-- The node n refuses to connect to the disk d. One that has quorum without n is not held up.
function withholds(n: Node; d: Node): boolean;
begin
  if !hasData(d) | at[d].quorum | isPrimary(n) then return false; end;
  return isLearner(n) | (WITHHOLDS & guardsVote(n) & !knows(d, at[n].vote));
end;

-- What a node brings to a handshake.
function uuidOf(n: Node): Uuid;
begin
  if isPrimary(n) then return at[n].exposed; end;
  return hasData(n) ? at[n].current : 0;
end;

function isBehind(n: Node; m: Node): boolean;
begin return uuidOf(n) != 0 & uuidOf(m) != 0 & !descends(uuidOf(n), uuidOf(m)); end;

-- Not after a split brain, not a Primary, and not for the sake of data that nobody has.
function mayOutdate(n: Node; d: Node): boolean;
begin return !isBehind(n, d) & !isPrimary(d) & (hasData(n) | exists x: Node do serves(x, n) end); end;

-- Quorum -------------------------------------------------------------------------------------------------------------

function quorumOfDisk(n: Node): boolean;
var visible, copies: Count; hasTiebreaker: boolean;
begin
  visible := 0; copies := 0; hasTiebreaker := false;
  for m: Node do
    if near(n, m) then
      -- A node whose disk has failed still votes.
      if at[m].hasDisk then visible := visible + 1; else hasTiebreaker := true; end;
      if upToDate(m) then copies := copies + 1; end;
    end;
  end;
  return (COPIES = 1 | copies >= COPIES) & (
    2 * visible > DISKS
    | (2 * visible = DISKS & hasTiebreaker & (at[n].quorum | !KEEPS_ONLY))
    | (at[n].alone & upToDate(n)));
end;

function quorumWithoutDisk(n: Node): boolean;
var copies: Count;
begin
  copies := 0;
  for d: Node do if at[n].link[d] & upToDate(d) then copies := copies + 1; end; end;
  return copies >= COPIES & exists d: Node do at[n].link[d] & upToDate(d) & at[d].quorum end;
end;

procedure forgetMet(n: Node);
begin
  at[n].newestMet := 0;
  for d: Node do at[n].met[d] := false; end;
end;

-- Ends every step that changes a link, a disk or a vote.
procedure settle();
begin
  for n: Node do if at[n].attached then at[n].quorum := quorumOfDisk(n); end; end;
  for n: Node do if !at[n].attached then at[n].quorum := quorumWithoutDisk(n); end; end;
  for n: Node do
    if isPrimary(n) & at[n].role != Standby & !at[n].quorum then at[n].role := NeedsUuid; end;
    if isPrimary(n) | seesVote(n) then forgetMet(n); end;
  end;
end;

procedure discard(d: Node);
begin
  at[d].current := 0; at[d].fresh := false; at[d].alone := false;
  at[d].outdatedAt := 0; at[d].wasFresh := false;
end;

-- The Primary p stops writing to d, which may have its current UUID.
procedure leaveBehind(p: Node; d: Node);
begin
  if ROTATES & isPrimary(p) & at[p].role != Standby & near(p, d) & knows(d, at[p].exposed) then at[p].role := NeedsUuid; end;
end;

procedure outdate(d: Node);
var before: Host;
begin
  before := at[d];
  if before.current = 0 then return; end;
  for p: Node do leaveBehind(p, d); end;
  discard(d);
  if MIGRATES then at[d].outdatedAt := before.current; at[d].wasFresh := before.fresh; end;
end;

-- Part of a two-phase commit.
procedure outdateFarDisks();
begin
  for p: Node do
    for d: Node do
      if OUTDATES_FAR & isPrimary(p) & at[d].attached & !near(p, d) & reaches(p, d) & canWork(p) then outdate(d); end;
    end;
  end;
end;

procedure disconnect(n: Node; m: Node);
begin
  leaveBehind(n, m); leaveBehind(m, n);
  -- Of two Primaries that lose each other, one gives way.
  if isPrimary(n) & at[m].role = Standby then at[m].role := Secondary; at[m].exposed := 0; end;
  if isPrimary(m) & at[n].role = Standby then at[n].role := Secondary; at[n].exposed := 0; end;
  at[n].link[m] := false; at[m].link[n] := false;
end;

procedure isolate(n: Node);
begin for m: Node do if at[n].link[m] then disconnect(n, m); end; end; end;

procedure detach(d: Node);
begin
  for p: Node do leaveBehind(p, d); end;
  at[d].attached := false; forgetMet(d);
end;

procedure demote(n: Node);
begin at[n].role := Secondary; at[n].exposed := 0; end;

procedure powerOff(n: Node);
begin
  isolate(n); detach(n); demote(n);
  if !VOTES_LAST then at[n].vote := 0; end;
end;

ruleset diskless: Node do
  startstate "all connected and in sync"
  begin
    newest := 1;
    for u: Uuid do parent[u] := 0; end;
    for n: Node do
      alias host: at[n] do
        clear host;
        host.hasDisk := DISKS = NODES | n != diskless;
        if host.hasDisk then host.attached := true; host.current := 1; host.fresh := true; end;
        host.vote := 1; host.quorum := true;
        for m: Node do host.link[m] := m != n; end;
      end;
    end;
  end;
end;

-- Faults. A node comes back by `attach` and `connect` ----------------------------------------------------------------

ruleset n: Node do
  rule "power-off" begin powerOff(n); settle(); end;

  rule "disk-fails" at[n].attached ==> begin detach(n); settle(); end;

  -- Nothing can save a write whose last copy is thrown away.
  rule "blank-disk" REPLACES & at[n].current != 0 & !at[n].attached & exists d: Node do d != n & at[d].fresh end ==>
  begin discard(n); end;

  -- The machine is new, or the daemon has deleted the vote of a volume that was down. No disk that is older than the vote remains.
  rule "vote-is-gone" REPLACES & at[n].vote != 0 & (at[n].current = 0 | descends(at[n].current, at[n].vote)) ==>
  begin powerOff(n); at[n].vote := 0; settle(); end;

  ruleset m: Node do
    rule "link-fails" at[n].link[m] ==> begin disconnect(n, m); settle(); end;
  end;
end;

-- Handshakes and resyncs ---------------------------------------------------------------------------------------------

ruleset n: Node do
  -- Its peers compare again, as when it connects.
  rule "attach" at[n].hasDisk & !at[n].attached & !isPrimary(n) ==>
  begin
    isolate(n);
    at[n].attached := true; at[n].quorum := false;
    settle();
  end;

  ruleset m: Node do
    rule "connect" !near(n, m) & !withholds(n, m) & !withholds(m, n)
      & (isBehind(n, m) -> mayOutdate(m, n)) & (isBehind(m, n) -> mayOutdate(n, m))
      & !exists p: Node do isPrimary(p) & reaches(n, p) & exists q: Node do q != p & isPrimary(q) & reaches(m, q) end end ==>
    begin
      if isBehind(n, m) then discard(n); end;
      if isBehind(m, n) then discard(m); end;
      -- The engine refuses or resyncs an Outdated disk that connects, by the rules above.
      if at[n].outdatedAt != 0 then discard(n); end;
      if at[m].outdatedAt != 0 then discard(m); end;
      at[n].link[m] := true; at[m].link[n] := true;
      if at[m].hasDisk & (DOUBTS_ABSENCE | at[n].attached) then at[n].alone := false; end;
      if at[n].hasDisk & (DOUBTS_ABSENCE | at[m].attached) then at[m].alone := false; end;
      outdateFarDisks(); settle();
    end;

    rule "resync" at[n].link[m] & at[n].attached & at[n].current = 0 & upToDate(m)
      & forall p: Node do isPrimary(p) & (near(p, m) | near(p, n)) -> near(p, n) & serves(m, p) end ==>
    begin
      if TARGET_STORES & knows(m, at[n].vote) then at[n].vote := at[m].current; end;
      discard(n);
      at[n].current := at[m].current; at[n].fresh := at[m].fresh; settle();
    end;
  end;
end;

-- Votes --------------------------------------------------------------------------------------------------------------

procedure store(n: Node; u: Uuid);
begin at[n].vote := u; forgetMet(n); settle(); end;

ruleset n: Node; m: Node do
  rule "store-vote" near(n, m) & isPrimary(m) & at[m].quorum & at[n].vote != at[m].exposed
    & (at[m].role != Standby | !exists q: Node do q != m & isPrimary(q) end)
    & (!upToDate(n) | at[n].current = at[m].exposed) ==>
  begin
    if FOLLOWS & at[n].role = Standby then at[n].exposed := at[m].exposed; end;
    store(n, at[m].exposed);
  end;

  -- A refused handshake shows the peer's UUIDs all the same. One node at a time collects them, which keeps the model small.
  rule "meet" n != m & at[m].attached & !at[n].met[m] & !isPrimary(n) & (at[n].attached | !at[n].hasDisk | !OWN_DISK_COUNTS)
    & (at[n].vote = 0 ? isLearner(n) : !knows(m, at[n].vote)) & !seesVote(n)
    & (descends(at[m].current, at[n].newestMet) | descends(at[n].newestMet, at[m].current))
    & forall x: Node do x = n | forall d: Node do !at[x].met[d] end end ==>
  begin
    at[n].met[m] := true;
    if at[m].current > at[n].newestMet | !TAKES_NEWEST then at[n].newestMet := at[m].current; end;
    -- No disk knows the vote: nothing was written under it, or the resource was made anew.
    if forall d: Node do d = n | !at[d].hasDisk | at[n].met[d] end then
      store(n, at[n].newestMet);
    end;
  end;
end;

-- Primaries ----------------------------------------------------------------------------------------------------------

ruleset p: Node do
  ruleset d: Node do
    rule "promote" (at[p].hasDisk | CLIENT) & at[p].quorum & near(p, d) & upToDate(d) & (d = p | !at[p].attached)
      & at[d].quorum & !exists q: Node do isPrimary(q) & reaches(p, q) end ==>
    begin
      at[p].role := Announces; at[p].exposed := at[d].current;
      if !forall n: Node do near(p, n) & (at[n].hasDisk -> serves(n, p)) end then at[p].role := NeedsUuid; end;
      outdateFarDisks(); settle();
    end;

    rule "take-uuid" at[p].link[d] & at[p].role = Announces & upToDate(d) & at[d].current = parent[at[p].exposed] ==>
    begin at[d].current := at[p].exposed; settle(); end;
  end;

  rule "demote" isPrimary(p) ==> begin demote(p); end;

  rule "new-uuid" at[p].role = NeedsUuid & canWork(p) & newest < UUIDS ==>
  begin
    newest := newest + 1;
    parent[newest] := at[p].exposed;
    if serves(p, p) then at[p].current := newest; end;
    at[p].exposed := newest; at[p].role := Announces;
    settle();
  end;

  -- The two-phase commit after a new UUID. A node answers when its disk and its vote have that UUID.
  rule "confirm" at[p].role = Announces & canWork(p)
    & forall n: Node do near(p, n) ->
        (upToDate(n) -> serves(n, p))
        & (at[n].vote = at[p].exposed | (n = p ? !PRIMARY_STORES : !PEERS_STORE))
      end ==>
  begin at[p].role := Writes; outdateFarDisks(); settle(); end;

  rule "write" at[p].role = Writes & canWork(p) ==>
  var copies: Count;
  begin
    copies := 0;
    for d: Node do
      at[d].fresh := at[d].fresh & serves(d, p);
      at[d].wasFresh := false;
      if at[d].fresh then copies := copies + 1; end;
    end;
    assert copies >= COPIES "a write has the copies that quorum-minimum-redundancy asks for";
  end;
end;

-- Live migration -----------------------------------------------------------------------------------------------------

ruleset p: Node; q: Node do
  rule "second-primary" MIGRATES & !isPrimary(p) & (at[p].hasDisk | CLIENT) & at[p].quorum & at[p].link[q] & at[q].role = Writes
    & canWork(q) & !exists x: Node do at[x].role = Standby end ==>
  begin at[p].role := Standby; at[p].exposed := at[q].exposed; outdateFarDisks(); settle(); end;

  rule "raised-by-client" isPrimary(p) & !at[p].attached & at[p].link[q] & at[q].attached & at[q].outdatedAt = at[p].exposed
    & !exists x: Node do x != p & isPrimary(x) & reaches(q, x) end ==>
  var before: Host;
  begin
    before := at[q];
    discard(q);
    at[q].current := before.outdatedAt; at[q].fresh := before.wasFresh; settle();
  end;
end;

ruleset p: Node do
  rule "hand-over" at[p].role = Standby & !exists q: Node do q != p & isPrimary(q) & reaches(p, q) end ==>
  begin at[p].role := NeedsUuid; end;
end;

-- The last disk goes on ----------------------------------------------------------------------------------------------

ruleset n: Node do
  -- Of two disks: a two-phase commit shows that the other one has lost the tiebreaker, and so its quorum.
  rule "outlast-peer" DISKS = 2 & upToDate(n) & at[n].quorum
    & forall d: Node do d = n | (at[d].hasDisk ? !reaches(n, d) : at[n].link[d]) end ==>
  begin at[n].alone := true; end;

  -- Of three: the Primary's last peer is taken down, and has a newer UUID than the third disk.
  ruleset m: Node do
    rule "last-peer-leaves" DISKS = 3 & COPIES = 1 & at[n].role = Writes & at[n].link[m] & serves(n, n) & serves(m, n)
      & forall d: Node do d = n | d = m | (!reaches(n, d) & at[d].current != at[n].current) end ==>
    begin isolate(m); discard(m); at[n].alone := true; settle(); end;
  end;
end;

-- The claim ----------------------------------------------------------------------------------------------------------

invariant "a Primary with quorum serves only disks that have the last flushed write"
  forall p: Node do forall d: Node do at[p].quorum & serves(d, p) -> at[d].fresh end end;

invariant "some disk has the last flushed write"
  exists d: Node do at[d].fresh end;

invariant "one Primary at most completes writes"
  forall p: Node do forall q: Node do
    p != q & at[p].role = Writes & canWork(p) -> !(at[q].role = Writes & canWork(q))
  end end;
