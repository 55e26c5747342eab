/** Disks that a verify has found different: only a majority of disks, or the user, can say which data are right. */
import { listed, peerName } from '../finding';
import { caseOf, type HostState } from '../host-state';
import { saveHosts } from '../save-first';
import { scrubFindings } from '../scrub-findings';
import { overwriteStep } from '../verify-differences';
import { type ClusterView, connectionTo, isPrimary, type PlanStep } from './cluster-view';

/** What a scrub has found. A plan is followed step by step, so a choice between disks is left to `why` on that host. */
export function afterScrub(view: ClusterView): { notes: string[]; steps: PlanStep[] } | undefined {
  for (const subject of view.hosts.flatMap((host) => caseOf(host) ?? [])) {
    const [finding] = scrubFindings(subject);
    if (finding === undefined) continue;
    const steps = finding.steps.filter(
      ({ command, loses }) => !command.includes(' --keep ') && loses === undefined,
    );
    const choice = `Where there is no majority or no copy, 'drbdadm why' on ${subject.host} prints a command for each choice.`;
    return {
      notes: [
        `On ${subject.host}, ${finding.meaning}`,
        ...(steps.length < finding.steps.length ? [choice] : []),
      ],
      steps: steps.map((step) => ({ ...step, where: step.where ?? subject.host })),
    };
  }
  return undefined;
}

export function afterVerify(
  view: ClusterView,
  keeper: HostState | undefined,
): { notes: string[]; steps: PlanStep[] } | undefined {
  for (const volume of view.volumes) {
    const differ = (one: HostState, other: HostState): boolean =>
      one.facts?.volumes
        .find((each) => each.volume === volume)
        ?.differingNodes?.includes(connectionTo(one, other)?.peerNodeId ?? -1) === true;
    const opponents = (host: HostState): HostState[] =>
      view.others(host).filter((other) => differ(host, other));
    const [suspect] = view.hosts
      .filter((host) => host !== keeper && opponents(host).length > 0)
      .toSorted((a, b) => opponents(b).length - opponents(a).length);
    if (suspect === undefined) continue;
    const others = opponents(suspect);
    const names = listed(others.map(({ host }) => host));
    const found = `A verify has found that the disk of ${suspect.host} differs from ${names}.`;
    const source = others.find((host) => host === keeper) ?? (others.length > 1 ? others[0] : undefined);
    const connection = source && connectionTo(suspect, source);
    if (connection === undefined)
      return { notes: [`${found} Name the host that has the right data with --keep HOST.`], steps: [] };
    const step = {
      ...overwriteStep(view.name, volume, suspect.host, peerName(connection), isPrimary(suspect)),
      ...saveHosts(caseOf(suspect)),
    };
    const first = `see by 'drbdadm verify' that ${names} agree`;
    return { notes: [found], steps: [{ ...step, where: suspect.host, ...(source !== keeper && { first }) }] };
  }
  return undefined;
}
