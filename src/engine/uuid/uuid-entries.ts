/** An entry of a list of bitmap UUIDs or history UUIDs. An empty entry is 0. */
export const uuidAt = (entries: readonly bigint[], index: number): bigint => entries[index] ?? 0n;
