/**
 * All nodes know what any scrub has found. A scrub counts its changes to the list of damage in a version vector, so a node
 * can tell whether another list is newer than its own, older, or was made without knowledge of it.
 */
import { blocksIn, joined, joinedSuspects, outside, unpacked, type VolumeRecord } from './findings';

export type Findings = Pick<VolumeRecord, 'damaged' | 'suspects' | 'versions'>;
type Versions = Readonly<Record<string, number>>;

/** The findings of an earlier release count as a change that no other node knows of. */
export function versionsOf({ versions, damaged }: Findings): Versions {
  const [first] = damaged;
  if (versions !== undefined || first === undefined) return versions ?? {};
  return { [`earlier release: ${blocksIn(damaged)} blocks from ${first.offset}`]: 1 };
}

const countOf = (versions: Versions, host: string): number =>
  Object.hasOwn(versions, host) ? (versions[host] ?? 0) : 0;

/** `one` has every change that `two` has. */
export function includes(one: Findings, two: Findings): boolean {
  const known = versionsOf(one);
  return Object.entries(versionsOf(two)).every(([host, count]) => countOf(known, host) >= count);
}

/** Of two lists that do not know each other, no finding is dropped. The next scrub sees what has been repaired. */
export function merged(one: Findings, two: Findings): Findings {
  if (includes(one, two)) return { damaged: one.damaged, suspects: one.suspects, versions: versionsOf(one) };
  if (includes(two, one)) return { damaged: two.damaged, suspects: two.suspects, versions: versionsOf(two) };
  const [first, second] = [versionsOf(one), versionsOf(two)];
  const hosts = Object.keys({ ...first, ...second });
  return {
    damaged: joined([...one.damaged, ...outside(two.damaged, one.damaged.flatMap(unpacked))]),
    ...joinedSuspects(one.suspects, two.suspects),
    versions: Object.fromEntries(
      hosts.map((host) => [host, Math.max(countOf(first, host), countOf(second, host))]),
    ),
  };
}

/** The versions of a list that a scrub on `host` has made from `before`. */
export function versionsAfter(before: Findings, host: string): Versions {
  const versions = versionsOf(before);
  return { ...versions, [host]: countOf(versions, host) + 1 };
}

export const emptyRecord = (volume: number): VolumeRecord => ({ volume, damaged: [], repairedTotal: 0 });

export function withShared(own: readonly VolumeRecord[], shared: readonly VolumeRecord[]): VolumeRecord[] {
  const records = new Map(own.map((record) => [record.volume, record]));
  for (const other of shared) {
    const record = records.get(other.volume) ?? emptyRecord(other.volume);
    records.set(other.volume, { ...record, ...merged(record, other) });
  }
  return [...records.values()];
}
