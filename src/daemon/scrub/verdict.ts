/** Which copy of a block is right? */
import { type Damage } from '../../control/scrub/findings';

export type Verdict = Pick<Damage, 'groups' | 'wrong' | 'wasWrong'>;

/**
 * More than half of all `disks` have to agree, missing ones included: these may side with the others. One that `wasWrong`
 * has no vote. Only without such a majority does `keep` decide. Undefined: the copies are equal.
 */
export function verdictOn(
  copies: ReadonlyMap<string, Uint8Array>,
  disks: number,
  wasWrong: readonly string[] | undefined,
  keep?: string,
): Verdict | undefined {
  const kinds: { readonly data: Uint8Array; readonly hosts: string[] }[] = [];
  for (const [host, data] of [...copies].sort(([one], [two]) => (one < two ? -1 : 1))) {
    const same = kinds.find((kind) => Buffer.compare(kind.data, data) === 0);
    if (same === undefined) kinds.push({ data, hosts: [host] });
    else same.hosts.push(host);
  }
  if (kinds.length < 2) return undefined;
  const groups = kinds.map(({ hosts }) => hosts).sort((one, two) => two.length - one.length);
  const right =
    groups.find((hosts) => 2 * hosts.filter((host) => !wasWrong?.includes(host)).length > disks) ??
    groups.find((hosts) => keep !== undefined && hosts.includes(keep));
  if (right === undefined) return { groups, wrong: [], wasWrong };
  return { groups, wrong: groups.filter((hosts) => hosts !== right).flat() };
}
