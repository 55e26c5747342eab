/**
 * The daemon takes a disk with another volume's label for a clone, unless it remembers the volume's own disk. A reinstalled node remembers
 * none. But drbd.conf tells a clone from a swap: the original of a clone is still on its own disk.
 */
import { type Config, type Volume } from '../../config/model';
import { inProcessTools } from '../bundles/other-bundles';
import { type Plan, type Step } from '../planning/plan';

const hasDisk = ({ disk }: Volume): boolean => disk !== undefined && disk !== 'none';

/** The attach of such a disk becomes a refusal. All other work of the plan stays. */
export function withoutSwappedDisks(plan: Plan, config: Config): Plan {
  const volumes = config.resources.flatMap(({ name, me }) =>
    (me?.volumes ?? []).filter(hasDisk).map((volume) => ({ ...volume, resource: name, volume: volume.vnr })),
  );
  if (volumes.length < 2) return plan;
  const byMinor = new Map(volumes.map((volume) => [String(volume.minor), volume]));
  const refusalOf = (step: Step): string | undefined => {
    const isAttach = step.kind === 'call' && step.call.words[0] === 'attach';
    const own = isAttach ? byMinor.get(step.call.words[1] ?? '') : undefined;
    return own && inProcessTools().swappedDiskRefusal(own, volumes);
  };
  const checked = <Work extends { readonly steps: readonly Step[] }>(work: Work): Work => {
    const lines = work.steps.flatMap((step) => refusalOf(step) ?? []);
    return lines.length === 0 ? work : { ...work, steps: [{ kind: 'complain', lines, code: 10 }] };
  };
  return { ...plan, groups: plan.groups.map(checked), deferred: plan.deferred.map(checked) };
}
