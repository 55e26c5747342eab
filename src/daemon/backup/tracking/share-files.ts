/**
 * Bounds the record of changes: old checkpoints come to share a file. The changes since one of them then include some from
 * before it, which costs a backup time, and never makes it wrong.
 */
interface InFile {
  readonly file: string;
}

/** With the file of the new checkpoint, and one that waits for its removal, a device has 8. */
const MOST_EARLIER_FILES = 6;

/**
 * Groups of checkpoints that are to share a file, all latest first. The latest checkpoint stays exact. Of the others, those
 * neighbours are joined that are fewest for their age, so what is added to an answer grows only with that age.
 */
export function groupsOf<Checkpoint extends InFile>(earlier: readonly Checkpoint[]): Checkpoint[][] {
  const groups = [...Map.groupBy(earlier, ({ file }) => file).values()];
  while (groups.length > MOST_EARLIER_FILES) {
    let [best, least, age] = [1, Infinity, 1];
    for (let at = 1; at + 1 < groups.length; age += groups[at++]?.length ?? 0) {
      const cost = groups.slice(at, at + 2).flat().length / age;
      if (cost < least) [best, least] = [at, cost];
    }
    groups.splice(best, 2, groups.slice(best, best + 2).flat());
  }
  return groups;
}
