/** Hosts that cannot connect because one has missed a shrink. Read from the sizes, since `connect` and `adjust` clear a refusal. */
import { DiskState } from '../../contract/states';
import { caseOf, type HostState } from '../host-state';
import { deviceOf, followSteps, shrinkWords, sizeLimitOf, undoSteps } from '../missed-shrink';
import { areConnected, type ClusterView, type PlanStep } from './cluster-view';

interface Plan {
  readonly notes: readonly string[];
  readonly steps: readonly PlanStep[];
}

function planBetween(
  view: ClusterView,
  away: HostState,
  shrunk: HostState,
  keep: HostState | undefined,
): Plan | undefined {
  const subject = caseOf(away);
  if (subject === undefined || areConnected(away, shrunk)) return undefined;
  for (const device of shrunk.resource?.devices ?? []) {
    const { volume } = device;
    const own = deviceOf(subject, volume);
    const shrink = { volume, from: own?.statistics?.size ?? 0, to: sizeLimitOf(device) };
    const isAtLimit = shrink.to > 0 && shrink.to === device.statistics?.size;
    // An Inconsistent disk follows by itself.
    if (!isAtLimit || shrink.from <= shrink.to || (own?.info.disk ?? 0) < DiskState.Outdated) continue;
    const others = view.others(away).flatMap(({ host, resource }) => (resource === undefined ? [] : [host]));
    const cause = `${away.host} and ${shrunk.host} cannot connect: ${shrinkWords(subject, shrink, shrunk.host)}.`;
    if (keep !== undefined && (keep === shrunk || areConnected(keep, shrunk)))
      return { notes: [cause], steps: followSteps(subject, shrink, [away.host, ...others]) };
    const choice = `This plan undoes the shrink, which loses nothing. To shrink ${away.host} too, ask again with --keep ${shrunk.host}.`;
    return { notes: [cause, choice], steps: undoSteps(subject, shrink, shrunk.host, others) };
  }
  return undefined;
}

export const afterShrink = (view: ClusterView, keep: HostState | undefined): Plan | undefined =>
  view.hosts
    .flatMap((away) => view.others(away).map((shrunk) => planBetween(view, away, shrunk, keep)))
    .find((plan) => plan !== undefined);
