/** Quorum (engine.md 3) as a decision over plain values. */
import { type Seat } from '../../contract/membership';
import { type QuorumSetting, type Tally, votesNeeded } from '../../contract/quorum';
import { DiskState } from '../../contract/states';

export interface QuorumPeer {
  /** repl > Off: the peer is reachable now. */
  readonly connected: boolean;
  readonly pdsk: DiskState;
  /** Configured without a disk; or unconfigured, never seen with one, and without a bitmap. */
  readonly intentionalDiskless: boolean;
  readonly tiebreaker: boolean;
  readonly allowRemoteRead: boolean;
  /** Its slot in our meta-data says PEER_OUTDATED. */
  readonly slotOutdated: boolean;
  /** The peer belongs to a partition that is known not to include us. */
  readonly lost: boolean;
  /** The peer is among the nodes that left most recently, alone or together. */
  readonly leftLast: boolean;
  /** The peer announced quorum in its last state word. */
  readonly quorate: boolean;
  /** The peer has reported no current UUID. */
  readonly knowsNoUuid: boolean;
  /** Its stored vote may have been restored from a backup (since-boot.ts). */
  readonly isVoteUnproven?: boolean;
}
export interface QuorumInput {
  readonly quorum: QuorumSetting;
  readonly minimumRedundancy: QuorumSetting;
  readonly disk: DiskState;
  /** How this node itself counts. */
  readonly seat: Seat;
  /** The computed quorum of the committed state; the tiebreaker keeps it, never grants it. */
  readonly quorumNow: boolean;
  /** The operator has just declared our disk UpToDate. */
  readonly isForced?: boolean;
  /** We had the tiebreaker's vote in the committed state, whether or not there were enough UpToDate disks for quorum. */
  readonly hadTiebreaker: boolean;
  /** `DeviceState.countedDisks` of the committed state. */
  readonly countedDisks: number;
  /** The other voters. */
  readonly peers: readonly QuorumPeer[];
}
export interface QuorumDecision {
  readonly have: boolean;
  /** We need the tiebreaker's vote, and have it. It stays ours while copies are missing, as when a disk is Consistent for a moment. */
  readonly byTiebreaker: boolean;
  /** We see enough UpToDate disks ourselves, and rely on no other vote, nor on a peer's report. */
  readonly byUpToDateDisks: boolean;
  /** The number of disks to which `majority` or `all` in `quorum-minimum-redundancy` refers. */
  readonly countedDisks: number;
  /** Why there is no quorum: the info text of a refused promotion (V15). */
  readonly text: string;
}

const emptyCounts = () => ({
  upToDate: 0,
  present: 0,
  outdated: 0,
  quorumless: 0,
  unknown: 0,
  diskless: 0,
  missingDiskless: 0,
  quoratePeers: 0,
});
type QuorumCounts = ReturnType<typeof emptyCounts>;

function countAbsent(counts: QuorumCounts, peer: QuorumPeer): void {
  if (peer.intentionalDiskless) counts.missingDiskless++;
  else if (peer.pdsk <= DiskState.Outdated || peer.slotOutdated) counts.outdated++;
  else if (peer.lost) counts.quorumless++;
  else counts.unknown++;
}

function countConnected(counts: QuorumCounts, peer: QuorumPeer, hasDisk: boolean): void {
  if (peer.pdsk === DiskState.Diskless && peer.intentionalDiskless) {
    counts.diskless++;
  } else if (peer.pdsk === DiskState.Diskless && !hasDisk) {
    // The peer's detached disk has a vote. Only nodes with a disk can tell whether it is needed (stricter than engine.md 3.1).
    counts.unknown++;
  } else if (peer.pdsk === DiskState.UpToDate) {
    counts.upToDate++;
    if (!hasDisk && peer.quorate) counts.quoratePeers++;
  } else {
    counts.present++;
  }
}

/** A peer that started without its disk keeps quorum, but does not grant it: its stored vote may be an old one, or missing. */
function votesBlindly({ quorumNow, peers }: QuorumInput, peer: QuorumPeer): boolean {
  if (quorumNow || peer.pdsk !== DiskState.Diskless || peer.intentionalDiskless) return false;
  const others = peers.filter((other) => other !== peer);
  if (peer.isVoteUnproven === true)
    return others.some((other) => !other.connected && (other.tiebreaker || !other.intentionalDiskless));
  if (!peer.knowsNoUuid) return false;
  return (
    others.every(({ intentionalDiskless }) => intentionalDiskless) &&
    others.some(({ tiebreaker, connected }) => tiebreaker && !connected)
  );
}

/** Counts the nodes by disk state and reachability (engine.md 3.1). */
function countVoters(input: QuorumInput): QuorumCounts {
  const counts = emptyCounts();
  const hasDisk = input.disk > DiskState.Attaching;
  if (input.seat === 'diskless') counts.diskless++;
  else if (input.seat === 'disk')
    counts[input.disk === DiskState.UpToDate ? 'upToDate' : hasDisk ? 'present' : 'unknown']++;
  for (const peer of input.peers) {
    if (!peer.allowRemoteRead) continue;
    if (peer.intentionalDiskless && !peer.tiebreaker) continue;
    if (!peer.connected) countAbsent(counts, peer);
    else if (votesBlindly(input, peer)) counts.unknown++;
    else countConnected(counts, peer, hasDisk);
  }
  // A peer below UpToDate gives a diskless node no quorum while a disk is missing: its stored vote may be for that disk.
  const isSilent = ({ connected, allowRemoteRead, pdsk }: QuorumPeer): boolean =>
    connected && allowRemoteRead && pdsk > DiskState.Diskless && pdsk !== DiskState.UpToDate;
  // A disk that is being attached or detached is missing, too: we may not know its UUIDs.
  const isMissing = (peer: QuorumPeer): boolean => isSilent(peer) && peer.pdsk < DiskState.Inconsistent;
  const seesAllDisks = counts.unknown === 0 && !input.peers.some(isMissing);
  const silent = hasDisk || input.quorumNow || seesAllDisks ? 0 : input.peers.filter(isSilent).length;
  return { ...counts, present: counts.present - silent, unknown: counts.unknown + silent };
}

/**
 * The cluster split into halves, and a tiebreaker left with the other half: only that half keeps quorum (stricter than engine.md 3.2, where
 * both do).
 */
function mayHaveTiebreaker({ peers }: QuorumInput, absent: number, visible: number): boolean {
  if (absent !== visible) return false;
  const left = peers.filter(({ connected, leftLast }) => !connected && leftLast);
  return (
    left.some(({ intentionalDiskless, tiebreaker }) => intentionalDiskless && tiebreaker) &&
    left.some(({ intentionalDiskless }) => !intentionalDiskless)
  );
}

/**
 * While we have quorum, a returning disk raises the required number of copies only once it is UpToDate (unlike engine.md 3.2). After
 * `primary --force` all other disks are such: their data can only come from ours.
 */
function disksCountedBefore({ isForced, quorumNow, countedDisks }: QuorumInput): number {
  if (isForced === true) return 1;
  return quorumNow ? countedDisks : Infinity;
}

/** Decides from the counts whether this node has quorum (engine.md 3.2). */
export function decideQuorum(input: QuorumInput): QuorumDecision {
  const counts = countVoters(input);
  const visible = counts.upToDate + counts.present;
  const absent = counts.outdated + counts.quorumless + counts.unknown;
  // Capped at a majority: with `all`, each side would otherwise discount the other as quorumless (stricter than engine.md 3.2).
  const needed = Math.min(
    votesNeeded(input.quorum, absent + visible),
    votesNeeded('majority', absent + visible),
  );
  // Absent nodes count as voters if the state of one is unknown, or if they may have quorum among themselves.
  const mayBeQuorate = absent >= needed || mayHaveTiebreaker(input, absent, visible);
  const voters = counts.unknown > 0 || (counts.quorumless > 0 && mayBeQuorate) ? absent + visible : visible;
  const quorumAt = votesNeeded(input.quorum, voters);
  const countedDisks = Math.min(voters, Math.max(disksCountedBefore(input), counts.upToDate));
  const minimumAt = votesNeeded(input.minimumRedundancy, countedDisks);
  const byOwnCount = visible >= quorumAt && counts.upToDate >= minimumAt;
  // A quorate peer may count copies that this diskless node does not write to, so the copies are counted here too.
  const hasOwnCopies = counts.upToDate >= votesNeeded(input.minimumRedundancy, counts.upToDate);
  const have = (counts.quoratePeers > 0 && hasOwnCopies) || byOwnCount;
  const byTiebreaker =
    !have &&
    voters !== 0 &&
    voters % 2 === 0 &&
    visible === quorumAt - 1 &&
    counts.diskless >= votesNeeded('majority', counts.diskless + counts.missingDiskless) &&
    (input.quorumNow || input.hadTiebreaker);
  // A tiebreaker replaces a vote, not a copy (stricter than engine.md 3.2).
  const disksBeside = Math.min(countedDisks, visible);
  const hasEnoughCopies = counts.upToDate >= votesNeeded(input.minimumRedundancy, disksBeside);
  return {
    have: have || (byTiebreaker && hasEnoughCopies),
    // A voter without UpToDate data could otherwise join the absent nodes, and make them a majority.
    byUpToDateDisks: byOwnCount && counts.upToDate >= Math.max(quorumAt, Math.min(visible, needed)),
    byTiebreaker,
    countedDisks: byTiebreaker ? disksBeside : countedDisks,
    text: refusalText(input, { voters, present: visible, copies: counts.upToDate }, minimumAt),
  };
}

/** While the membership changes, a node needs quorum among the old voters and among the new ones. */
export function jointDecision(one: QuorumDecision, two: QuorumDecision): QuorumDecision {
  const hasVotes = ({ have, byTiebreaker }: QuorumDecision): boolean => have || byTiebreaker;
  return {
    have: one.have && two.have,
    byTiebreaker: hasVotes(one) && hasVotes(two) && (one.byTiebreaker || two.byTiebreaker),
    byUpToDateDisks: one.byUpToDateDisks && two.byUpToDateDisks,
    countedDisks: Math.max(one.countedDisks, two.countedDisks),
    text: one.have ? two.text : one.text,
  };
}

export const NO_PEER_WITH_QUORUM = 'no UpToDate peer with quorum';

function refusalText(input: QuorumInput, { voters, present, copies }: Tally, minimumAt: number): string {
  if (input.disk <= DiskState.Attaching) return NO_PEER_WITH_QUORUM;
  const quorumAt = votesNeeded(input.quorum, voters);
  if (present < quorumAt) return `${present} of ${voters} nodes visible, need ${quorumAt} for quorum`;
  if (copies >= minimumAt) return '';
  return `${copies} of ${voters} nodes up_to_date, need ${minimumAt} for quorum-minimum-redundancy`;
}
