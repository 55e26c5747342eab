/** Which copy of a block is right? */
import { type Damage } from '../../host-files/scrub/findings';
import { type Copies } from '../../engine/volume-copies';

export type Verdict = Pick<Damage, 'groups' | 'wrong' | 'wasWrong' | 'kept' | 'unreadable' | 'copiedFrom'>;

/**
 * More than half of all `disks` have to agree, missing ones included: these may side with the others. One that `wasWrong`
 * has no vote, and one that cannot read the block does not count. Only without such a majority does `keep` decide.
 * A disk that was `copied` from a host adds nothing to that host's vote. Undefined: the copies are equal.
 */
export function verdictOn(
  copies: Copies,
  disks: number,
  wasWrong: readonly string[] | undefined,
  keep?: string,
  copied?: ReadonlyMap<string, readonly string[]>,
): Verdict | undefined {
  const kinds: { readonly data: Uint8Array; readonly hosts: string[] }[] = [];
  const unreadable: string[] = [];
  for (const [host, data] of [...copies].sort(([one], [two]) => (one < two ? -1 : 1))) {
    const same = data && kinds.find((kind) => Buffer.compare(kind.data, data) === 0);
    if (data === undefined) unreadable.push(host);
    else if (same === undefined) kinds.push({ data, hosts: [host] });
    else same.hosts.push(host);
  }
  if (kinds.length < 2 && unreadable.length === 0) return undefined;
  const groups = kinds.map(({ hosts }) => hosts).sort((one, two) => two.length - one.length);
  const seen = { groups, ...(unreadable.length > 0 && { unreadable }) };
  const against = (right: readonly string[]): string[] => [
    ...groups.filter((hosts) => hosts !== right).flat(),
    ...unreadable,
  ];
  const votes = (host: string, _: number, group: readonly string[]): boolean =>
    !wasWrong?.includes(host) &&
    (groups.length < 2 || !copied?.get(host)?.some((source) => group.includes(source)));
  const majority = groups.find((hosts) => 2 * hosts.filter(votes).length > disks - unreadable.length);
  if (majority !== undefined) return { ...seen, wrong: against(majority) };
  const chosen = groups.find((hosts) => keep !== undefined && hosts.includes(keep));
  return chosen === undefined
    ? { ...seen, wrong: [], wasWrong }
    : { ...seen, wrong: against(chosen), wasWrong, kept: keep };
}
