/**
 * The arithmetic of quorum, for the engine and for the tools: how many votes and copies the options ask for, and whether they are still
 * there if a node leaves. Whether a node has quorum now is decided by the engine (engine/facts/quorum.ts).
 */
import { DiskState } from './states';

/** The values of `quorum` and `quorum-minimum-redundancy`. */
export type QuorumSetting = 'off' | 'majority' | 'all' | number;

export function votesNeeded(setting: QuorumSetting, voters: number): number {
  if (setting === 'majority') return Math.floor(voters / 2) + 1;
  if (setting === 'all') return voters;
  return setting === 'off' ? 0 : setting;
}

/** At most one side of a partition can have quorum. */
export const isExclusive = (quorum: QuorumSetting, voters: number): boolean =>
  2 * votesNeeded(quorum, voters) > voters;

export interface QuorumNode {
  /** Configured with a disk, attached or not. */
  readonly isVoter: boolean;
  /** `left`: in an orderly way, or about to. */
  readonly link: 'connected' | 'cut-off' | 'left';
  readonly disk: DiskState;
}

export interface Tally {
  readonly voters: number;
  /** Connected voters. */
  readonly present: number;
  /** UpToDate disks. */
  readonly copies: number;
}

export const tally = (nodes: readonly QuorumNode[]): Tally => ({
  voters: nodes.filter(({ isVoter }) => isVoter).length,
  present: nodes.filter(({ isVoter, link }) => isVoter && link === 'connected').length,
  copies: nodes.filter(({ disk, link }) => disk === DiskState.UpToDate && link === 'connected').length,
});

/**
 * What remains to a Primary: the nodes that have left are Outdated, and no longer vote. A diskless Primary cannot rely on that while the
 * state of any disk is unknown.
 */
export function tallyAfterLeaving(nodes: readonly QuorumNode[], isPrimaryDiskless: boolean): Tally {
  const allVote =
    isPrimaryDiskless && nodes.some(({ isVoter, disk }) => isVoter && disk === DiskState.DUnknown);
  return tally(allVote ? nodes : nodes.filter(({ link }) => link !== 'left'));
}

export const hasCopies = (minimumRedundancy: QuorumSetting, { voters, copies }: Tally): boolean =>
  copies >= votesNeeded(minimumRedundancy, voters);

export const hasVotes = (quorum: QuorumSetting, { voters, present }: Tally): boolean =>
  present >= votesNeeded(quorum, voters);

/**
 * Whether a Primary keeps `quorum majority` however the missing nodes have left, and whatever state the other disks are in. With more than
 * two disks, `quorum-minimum-redundancy` is taken to be `majority` at least, and no tiebreaker is relied on.
 */
export function surelyKeepsQuorum(
  all: { readonly nodes: number; readonly disks: number; readonly redundancy?: QuorumSetting | undefined },
  remaining: { readonly nodes: number; readonly copies: number },
): boolean {
  if (remaining.copies < votesNeeded(all.redundancy ?? 'off', all.disks)) return false;
  if (all.disks > 2) return remaining.copies >= votesNeeded('majority', all.disks);
  return remaining.copies > 0 && remaining.nodes >= votesNeeded('majority', all.nodes);
}
