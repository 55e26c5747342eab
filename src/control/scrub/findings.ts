/** What a scrub finds, and what a node remembers of it. Offsets and lengths are bytes; disks go by the names of their hosts. */

/** Disks are compared, and repaired, in blocks of so many bytes. */
export const BLOCK = 4096;

export interface Range {
  readonly offset: number;
  readonly length: number;
}

export interface Damage extends Range {
  /** Fewer than the range has, if it stands for more ranges than a record takes. */
  readonly blocks: number;
  /** The hosts that have the same data there, the largest group first. */
  readonly groups: readonly (readonly string[])[];
  /** Empty: there is no majority. */
  readonly wrong: readonly string[];
  /** Only without a majority: the hosts that an earlier scrub found wrong there. */
  readonly wasWrong?: readonly string[] | undefined;
}

/** These disks have no vote there: a resync may have copied their damage since it was found. */
export interface KnownDamage extends Range {
  readonly hosts: readonly string[];
}

/** The disk has failed to read something in the range, and has it back from a peer. */
export interface ReadError extends Range {
  readonly host: string;
}

/** The outcome for a part of a volume. */
export interface Stretch extends Range {
  readonly compared: readonly string[];
  /** They should have an UpToDate disk, and were not connected or had none. */
  readonly missing: readonly string[];
  readonly repaired: readonly Damage[];
  readonly damaged: readonly Damage[];
  readonly readErrors: readonly ReadError[];
  /** Written at each of many looks. */
  readonly busy: readonly Range[];
}

/** One pass over a volume. Times are milliseconds since 1970. */
export interface Pass {
  readonly startedAt: number;
  /** Where it goes on. */
  readonly position: number;
  /** Blocks; a read error counts as one. */
  readonly repaired: number;
  readonly missing: readonly string[];
}

export interface VolumeRecord {
  readonly volume: number;
  readonly unfinished?: Pass | undefined;
  /** The last pass that came to the end. */
  readonly last?: (Pass & { readonly finishedAt: number; readonly found: number }) | undefined;
  /** Found, and not seen repaired; ascending. */
  readonly damaged: readonly Damage[];
  /** Blocks, ever. */
  readonly repairedTotal: number;
}

/** What a host knows of the scrubs of a resource that ran there. */
export interface ScrubRecords {
  readonly scrub?: readonly VolumeRecord[] | undefined;
  /** Why findings may be missing. */
  readonly scrubProblem?: string | undefined;
}

/** Ranges that a list of damage has at most. */
const MOST_RANGES = 4096;

export const endOf = ({ offset, length }: Range): number => offset + length;
export const blocksIn = (damage: readonly Damage[]): number =>
  damage.reduce((sum, { blocks }) => sum + blocks, 0);
export const union = (...lists: readonly (readonly string[])[]): string[] =>
  [...new Set(lists.flat())].sort();
const byOffset = (one: Range, two: Range): number => one.offset - two.offset;
const between = (offset: number, end: number): Range => ({ offset, length: end - offset });
const verdictOf = ({ groups, wrong, wasWrong }: Damage): string => JSON.stringify([groups, wrong, wasWrong]);

export const knownDamage = ({ damaged }: VolumeRecord): KnownDamage[] =>
  damaged
    .map(({ offset, length, wrong, wasWrong = wrong }) => ({ offset, length, hosts: wasWrong }))
    .filter(({ hosts }) => hosts.length > 0);

/** Ascending, with neighbours of one verdict as one range. Where there are too many, the last one covers the rest. */
export function joined(damage: readonly Damage[]): Damage[] {
  const ranges: Damage[] = [];
  for (const next of damage.toSorted(byOffset)) {
    const last = ranges.at(-1);
    const isAlike = last !== undefined && verdictOf(last) === verdictOf(next);
    if (last === undefined || (ranges.length < MOST_RANGES && !(isAlike && endOf(last) === next.offset))) {
      ranges.push(next);
      continue;
    }
    const mixed = { groups: union(...last.groups, ...next.groups).map((host) => [host]), wrong: [] };
    ranges[ranges.length - 1] = {
      ...last,
      ...(!isAlike && mixed),
      length: endOf(next) - last.offset,
      blocks: last.blocks + next.blocks,
    };
  }
  return ranges;
}

/** The parts of a range that none of `others` overlaps. */
function without(range: Range, others: readonly Range[]): Range[] {
  const parts: Range[] = [];
  let from = range.offset;
  for (const other of others.toSorted(byOffset)) {
    if (other.offset >= endOf(range)) break;
    if (other.offset > from) parts.push(between(from, other.offset));
    from = Math.max(from, endOf(other));
  }
  return from < endOf(range) ? [...parts, between(from, endOf(range))] : parts;
}

/** Ascending ranges that cover `ranges`, and no more than `most` of them: the smallest gaps are closed. */
export function covering(ranges: readonly Range[], most = Infinity): Range[] {
  const first = Math.min(...ranges.map(({ offset }) => offset));
  const whole = between(first, Math.max(...ranges.map(endOf)));
  if (ranges.length === 0) return [];
  const gaps = without(whole, ranges).sort((one, two) => two.length - one.length);
  return without(whole, gaps.slice(0, most - 1));
}

/** An earlier finding stays where nothing new is known: the block was busy, or the disk in question was missing. */
export function withStretch(record: VolumeRecord, stretch: Stretch): VolumeRecord {
  const [judged, found] = [without(stretch, stretch.busy), [...stretch.damaged, ...stretch.repaired]];
  const kept = record.damaged.flatMap((old) => {
    const suspects = old.wrong.length > 0 ? old.wrong : old.groups.flat();
    const replaced = suspects.some((host) => stretch.missing.includes(host)) ? found : judged;
    return without(old, replaced).map((part) => ({
      ...old,
      ...part,
      blocks: Math.min(old.blocks, Math.ceil(part.length / BLOCK)),
    }));
  });
  return {
    ...record,
    damaged: joined([...kept, ...stretch.damaged]),
    repairedTotal: record.repairedTotal + repairedIn(stretch),
  };
}

const repairedIn = ({ repaired, readErrors }: Stretch): number => blocksIn(repaired) + readErrors.length;

export const advanced = (pass: Pass, stretch: Stretch): Pass => ({
  ...pass,
  position: Math.max(pass.position, endOf(stretch)),
  repaired: pass.repaired + repairedIn(stretch),
  missing: union(pass.missing, stretch.missing),
});

export const finished = (record: VolumeRecord, pass: Pass, finishedAt: number): VolumeRecord => ({
  ...record,
  unfinished: undefined,
  last: { ...pass, finishedAt, found: pass.repaired + blocksIn(record.damaged) },
});
