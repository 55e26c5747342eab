/** What the values of `quorum` and `quorum-minimum-redundancy` ask for. */
export type QuorumSetting = 'off' | 'majority' | 'all' | number;

export function votesNeeded(setting: QuorumSetting, voters: number): number {
  if (setting === 'majority') return Math.floor(voters / 2) + 1;
  if (setting === 'all') return voters;
  return setting === 'off' ? 0 : setting;
}
