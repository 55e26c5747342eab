/** What a scrub finds, and what a node remembers of it. Offsets and lengths are bytes; disks go by the names of their hosts. */

/** Disks are compared, and repaired, in blocks of so many bytes. */
export const BLOCK = 4096;

export interface Range {
  readonly offset: number;
  readonly length: number;
}

export interface Damage extends Range {
  /** Fewer than the range has, if it stands for several. */
  readonly blocks: number;
  /** If it does: so many blocks are damaged, then healthy, then damaged, and so on. Earlier releases did not keep that. */
  readonly runs?: readonly number[] | undefined;
  /** The hosts that have the same data there, the largest group first. */
  readonly groups: readonly (readonly string[])[];
  /** Empty: there is no majority. */
  readonly wrong: readonly string[];
  /** Only without a majority: the hosts that an earlier scrub found wrong there. */
  readonly wasWrong?: readonly string[] | undefined;
  /** There is no majority, and this host was chosen. `wrong` follows from that, once it is carried out. */
  readonly kept?: string | undefined;
  /** They cannot read it, and are in no group. */
  readonly unreadable?: readonly string[] | undefined;
  /** The disks agree now, but on the `Suspect` data of these hosts. */
  readonly copiedFrom?: readonly string[] | undefined;
}

/** What these hosts had in a damaged block, and what was not known to be right. It tells a resync from a write or a repair. */
export interface Suspect {
  readonly offset: number;
  readonly crc32: number;
  readonly hosts: readonly string[];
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
  readonly suspects?: readonly Suspect[];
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
  /** Ascending. Earlier releases did not keep them. */
  readonly suspects?: readonly Suspect[] | undefined;
  /** By host: how often its scrubs have changed `damaged` (shared-findings.ts). */
  readonly versions?: Readonly<Record<string, number>> | undefined;
  /** Blocks, ever. */
  readonly repairedTotal: number;
}

/** What a host knows of the scrubs of a resource: passes that ran there, and the findings of all nodes. */
export interface ScrubRecords {
  readonly scrub?: readonly VolumeRecord[] | undefined;
  /** Why findings may be missing. */
  readonly scrubProblem?: string | undefined;
}

/** In a list of damage with more ranges, those of one verdict are packed: up to so many runs into one. */
const [MOST_RANGES, MOST_RUNS] = [4096, 8192];

const MOST_SUSPECTS = 32768;

export const endOf = ({ offset, length }: Range): number => offset + length;
export const blocksIn = (damage: readonly Damage[]): number =>
  damage.reduce((sum, { blocks }) => sum + blocks, 0);
export const union = (...lists: readonly (readonly string[])[]): string[] =>
  [...new Set(lists.flat())].sort();
const byOffset = (one: Pick<Range, 'offset'>, two: Pick<Range, 'offset'>): number => one.offset - two.offset;
const between = (offset: number, end: number): Range => ({ offset, length: end - offset });
/** No disk can read it. */
export const isLost = ({ groups }: Damage): boolean => groups.length === 0;
export const isCopied = ({ copiedFrom }: Damage): boolean => copiedFrom !== undefined;
/** The user has to choose between the copies. */
export const isOpen = (one: Damage): boolean =>
  !isLost(one) && !isCopied(one) && (one.wrong.length === 0 || one.kept !== undefined);

const verdicts = new WeakMap<Damage, string>();
function verdictOf(damage: Damage): string {
  const { groups, wrong, wasWrong, kept, unreadable, copiedFrom } = damage;
  const verdict =
    verdicts.get(damage) ?? JSON.stringify([groups, wrong, wasWrong, kept, unreadable, copiedFrom]);
  verdicts.set(damage, verdict);
  return verdict;
}

export const knownDamage = ({ damaged }: VolumeRecord): KnownDamage[] =>
  damaged
    .map(({ offset, length, wrong, kept, unreadable = [], wasWrong = kept === undefined ? wrong : [] }) => ({
      offset,
      length,
      hosts: wasWrong.filter((host) => !unreadable.includes(host)),
    }))
    .filter(({ hosts }) => hosts.length > 0);

const blocksOf = ({ length }: Range): number => Math.ceil(length / BLOCK);
const isPlain = (damage: Damage): boolean => damage.blocks === blocksOf(damage);

/** A range for each of its runs. */
export function unpacked(damage: Damage): Damage[] {
  const { runs, ...rest } = damage;
  if (runs === undefined) return [damage];
  let end = damage.offset;
  return runs.flatMap((blocks, index) => {
    const offset = end;
    end = Math.min(endOf(damage), offset + blocks * BLOCK);
    return index % 2 === 0 ? [{ ...rest, ...between(offset, end), blocks }] : [];
  });
}

/** Ascending, with neighbours of one verdict as one range. */
export function joined(damage: readonly Damage[]): Damage[] {
  const ranges: Damage[] = [];
  /** Of the last range, once this call has added to it. */
  let runs: number[] | undefined;
  for (const next of damage.toSorted(byOffset)) {
    const last = ranges.at(-1);
    const gap = last === undefined ? -1 : (next.offset - endOf(last)) / BLOCK;
    const hasRoom = (last?.runs?.length ?? 1) < MOST_RUNS && ranges.length >= MOST_RANGES;
    const fits = last !== undefined && isPlain(next) && (isPlain(last) || last.runs !== undefined);
    if (!fits || !(gap === 0 || (gap > 0 && hasRoom)) || verdictOf(last) !== verdictOf(next)) {
      ranges.push(next);
      runs = undefined;
      continue;
    }
    runs ??= [...(last.runs ?? [last.blocks])];
    if (gap === 0) runs.push((runs.pop() ?? 0) + next.blocks);
    else runs.push(gap, next.blocks);
    const together = { length: endOf(next) - last.offset, blocks: last.blocks + next.blocks };
    ranges[ranges.length - 1] = { ...last, ...together, ...(runs.length > 1 && { runs }) };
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
  if (ranges.length === 0) return [];
  const first = ranges.reduce((least, { offset }) => Math.min(least, offset), Infinity);
  const whole = between(
    first,
    ranges.reduce((end, range) => Math.max(end, endOf(range)), 0),
  );
  const gaps = without(whole, ranges).sort((one, two) => two.length - one.length);
  return without(whole, gaps.slice(0, most - 1));
}

export const overlaps =
  (one: Range) =>
  (two: Range): boolean =>
    one.offset < endOf(two) && two.offset < endOf(one);

/** What is left of the damage outside of `ranges`. Where its runs are unknown, the parts share its count. */
export function outside(damage: readonly Damage[], ranges: readonly Range[]): Damage[] {
  return damage.flatMap((whole) => {
    const near = ranges.filter(overlaps(whole));
    if (near.length === 0) return [whole];
    return unpacked(whole).flatMap((old) => {
      let left = old.blocks;
      return without(old, near.filter(overlaps(old))).map((part) => {
        const blocks = Math.min(left, blocksOf(part));
        left -= blocks;
        return { ...old, ...part, blocks };
      });
    });
  });
}

/** Of two accounts of a block, the first counts. */
export function joinedSuspects(
  first: readonly Suspect[] = [],
  second: readonly Suspect[] = [],
): Pick<VolumeRecord, 'suspects'> {
  const known = new Set(first.map(({ offset }) => offset));
  const all = [...first, ...second.filter(({ offset }) => !known.has(offset))].sort(byOffset);
  const end = all[MOST_SUSPECTS]?.offset ?? Infinity;
  return { suspects: all.length === 0 ? undefined : all.filter(({ offset }) => offset < end) };
}

/** An earlier finding stays where nothing new is known: the block was busy, or a disk that matters was missing. */
export function withStretch(record: VolumeRecord, stretch: Stretch): VolumeRecord {
  const isUnsure = ({ copiedFrom }: Damage): boolean =>
    copiedFrom !== undefined && stretch.missing.length > 0;
  const damaged = stretch.damaged.filter((one) => !isUnsure(one));
  const judged = without(stretch, [...stretch.busy, ...stretch.damaged.filter(isUnsure).flatMap(unpacked)]);
  const found = [...damaged, ...stretch.repaired];
  const kept = record.damaged.flatMap((old) => {
    if (!overlaps(stretch)(old)) return [old];
    const hosts = old.wrong.length > 0 ? old.wrong : [...old.groups.flat(), ...(old.unreadable ?? [])];
    return outside([old], hosts.some((host) => stretch.missing.includes(host)) ? found : judged);
  });
  const left = [...kept.filter(overlaps(stretch)), ...damaged].flatMap(unpacked);
  const isLeft = ({ offset }: Suspect): boolean =>
    offset < stretch.offset || offset >= endOf(stretch) || left.some(overlaps({ offset, length: 1 }));
  return {
    ...record,
    damaged: joined([...kept, ...damaged]),
    ...joinedSuspects(stretch.suspects, record.suspects?.filter(isLeft)),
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
