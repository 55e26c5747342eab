/** The entries of a list of bitmap UUIDs or history UUIDs. An empty entry is 0. */
import { sameUuid } from '../model/lineage';

export const uuidAt = (entries: readonly bigint[], index: number): bigint => entries[index] ?? 0n;

/** As `sameUuid`, but an empty entry matches nothing. */
export const holdsUuid = (entry: bigint, uuid: bigint): boolean => entry !== 0n && sameUuid(entry, uuid);
