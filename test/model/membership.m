-- Changes of the stored membership, for one volume (docs/internals/membership.md). The claim: whatever is proposed, by whom and in
-- whatever order the nodes hear of it, two groups without a common node never both have quorum. `npm run suite model` checks it.
--
-- A group counts by all that its nodes have stored, since they tell each other when they connect. A crash loses nothing but the
-- confirmations that a node has collected. The model allows more than the engine: two nodes propose any change of one node, at any
-- time, and tiebreakers also grant quorum. Left out: data, which quorum.m has, and forced changes.

const
  NODES: 4;
  DISKS: 2;                 -- at first: so many disks, then one tiebreaker; the other nodes are new
  SETS: 3;                  -- how many voter sets there can be, the first one included

  -- The rules. Switching one off plants a bug, which the check has to find.
  JOINT: true;              -- during a change a group needs quorum among the old and the new voters
  CONFIRMS: true;           -- the old voters are dropped only when a quorum of each set has stored the change
  KEEPS_PROPOSALS: true;    -- a node that learns of a completed change keeps the later proposals that it knows

type
  Bits: 0..255;
  Node: 0..NODES - 1;
  Group: 0..(1 << NODES) - 1;        -- one bit for each node
  Version: 0..SETS - 1;
  Versions: 0..(1 << SETS) - 1;      -- one bit for each voter set
  Count: 0..NODES;
  Voters: record disks: Group; diskless: Group; end;

var
  voters: array [Version] of Voters;    -- no disks: this version has not been proposed
  stored: array [Node] of Versions;
  -- One node at a time collects confirmations, which keeps the model small. They may be out of date when it uses them.
  collector: Node;
  confirmed: Group;

function has(bits: Bits; n: 0..7): boolean;
begin return (bits >> n) % 2 = 1; end;

-- Rumur takes & and | between variables for logical operators.
function both(a: Bits; b: Bits): Bits;
begin return (a + 0) & (b + 0); end;

function either(a: Bits; b: Bits): Bits;
begin return a + b - both(a, b); end;

function count(g: Group): Count;
var c: Count;
begin c := 0; for n: Node do if has(g, n) then c := c + 1; end; end; return c; end;

function oldest(s: Versions): Version;
begin for v: Version do if has(s, v) then return v; end; end; return 0; end;

function newest(s: Versions): Version;
var last: Version;
begin last := 0; for v: Version do if has(s, v) then last := v; end; end; return last; end;

function join(a: Versions; b: Versions): Versions;
var first: Version;
begin
  if a = 0 | b = 0 then return a + b; end;
  first := oldest(a) > oldest(b) ? oldest(a) : oldest(b);
  if !KEEPS_PROPOSALS & oldest(a) != oldest(b) then return oldest(a) = first ? a : b; end;
  return (either(a, b) >> first) << first;
end;

-- 0: none, 1: disk, 2: diskless.
function seatOf(n: Node; v: Version): 0..2;
begin return has(voters[v].disks, n) ? 1 : (has(voters[v].diskless, n) ? 2 : 0); end;

function isMajority(g: Group; v: Version): boolean;
begin
  alias disks: voters[v].disks; diskless: voters[v].diskless do
    return 2 * count(both(g, disks)) > count(disks)
      | (2 * count(both(g, disks)) = count(disks) & 2 * count(both(g, diskless)) > count(diskless));
  end;
end;

function hasQuorumIn(g: Group; s: Versions): boolean;
begin
  if !JOINT then return isMajority(g, newest(s)); end;
  return forall v: Version do has(s, v) -> isMajority(g, v) end;
end;

function hasQuorum(g: Group): boolean;
var s: Versions;
begin
  s := 0;
  for n: Node do if has(g, n) then s := join(s, stored[n]); end; end;
  return s != 0 & hasQuorumIn(g, s);
end;

procedure store(n: Node; s: Versions);
begin
  if s != stored[n] & n = collector then collector := 0; confirmed := 0; end;
  stored[n] := s;
end;

startstate "the first nodes agree"
begin
  for v: Version do clear voters[v]; end;
  voters[0].disks := (1 << DISKS) - 1;
  voters[0].diskless := DISKS < NODES ? 1 << DISKS : 0;
  for n: Node do stored[n] := n <= DISKS ? 1 : 0; end;
  collector := 0; confirmed := 0;
end;

ruleset n: Node; m: Node do
  rule "hear" join(stored[n], stored[m]) != stored[n] ==> begin store(n, join(stored[n], stored[m])); end;

  rule "confirm" n < 2 & m != n & stored[m] = stored[n] & oldest(stored[n]) != newest(stored[n]) & (confirmed = 0 | collector = n) ==>
  begin collector := n; confirmed := either(confirmed, either(1 << m, 1 << n)); end;

  -- Versions are unique and larger than all that the node knows. They may be smaller than one that it has not heard of.
  ruleset v: Version; seat: 0..2 do
    rule "propose" n < 2 & stored[n] != 0 & oldest(stored[n]) = newest(stored[n]) & v > newest(stored[n]) & voters[v].disks = 0
      & seat != seatOf(m, newest(stored[n])) & (seat = 1 | voters[newest(stored[n])].disks != 1 << m) ==>
    begin
      alias from: voters[newest(stored[n])]; others: (1 << NODES) - 1 - (1 << m) do
        voters[v].disks := both(from.disks, others) + (seat = 1 ? 1 << m : 0);
        voters[v].diskless := both(from.diskless, others) + (seat = 2 ? 1 << m : 0);
      end;
      store(n, stored[n] + (1 << v));
    end;
  end;
end;

rule "complete" confirmed != 0 & (!CONFIRMS | hasQuorumIn(confirmed, stored[collector])) ==>
var n: Node;
begin n := collector; store(n, 1 << newest(stored[n])); end;

rule "crash" confirmed != 0 ==> begin collector := 0; confirmed := 0; end;

function hasRivals(): boolean;
var quorate: array [Group] of boolean;
begin
  for g: Group do quorate[g] := hasQuorum(g); end;
  return exists g: Group do quorate[g] & exists h: Group do quorate[h] & both(g, h) = 0 end end;
end;

invariant "two groups without a common node never both have quorum" !hasRivals();
