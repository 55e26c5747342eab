/** `why --json`, and the verdict that `why --check` turns into an exit code. */
import { type ClusterPlan } from '../../diagnosis/cluster/cluster-plan';
import { diagnoseHost } from '../../diagnosis/diagnose';
import { type Finding, type Step, Weight } from '../../diagnosis/finding';
import { type HostState } from '../../diagnosis/host-state';
import { type ClusterAnswers } from '../../health/answers';
import { beyondHosts, timeline } from './cluster-text';

/** The exit codes of Nagios plugins. */
export const exitCodes = { ok: 0, warning: 1, critical: 2, unknown: 3 } as const;
type Status = keyof typeof exitCodes;

const statusOfWeight = (weight: number): Status =>
  weight === Weight.Broken ? 'critical' : weight > Weight.Note ? 'warning' : 'ok';

/** `isWhole`: all hosts were asked, so that services and backups can be judged. */
export function statusOf(resources: readonly ClusterAnswers[], isWhole: boolean): Status {
  const weights = resources
    .flatMap((answers) => [...answers.hosts.flatMap(diagnoseHost), ...(isWhole ? beyondHosts(answers) : [])])
    .map(({ weight }) => weight);
  const status = statusOfWeight(
    weights.reduce<number>((worst, weight) => Math.max(worst, weight), Weight.Note),
  );
  return status === 'ok' && resources.some(({ silent }) => silent.length > 0) ? 'unknown' : status;
}

const time = (at: number | undefined): string | undefined =>
  at === undefined ? undefined : new Date(at).toISOString();
const stepJson = ({ where, ...rest }: Step, here: string): object => ({ host: where ?? here, ...rest });

/** `here`: the host of its steps; undefined leaves them out. */
const findingJson = ({ id, weight, title, meaning, since, data, steps }: Finding, here?: string): object => ({
  id,
  status: statusOfWeight(weight),
  title,
  meaning,
  since: time(since),
  data,
  ...(here !== undefined && { steps: steps.map((step) => stepJson(step, here)) }),
});

const hostJson = (state: HostState, withSteps: boolean): object => ({
  host: state.host,
  findings: diagnoseHost(state).map((finding) => findingJson(finding, withSteps ? state.host : undefined)),
});

/** With a plan, what each host would advise by itself is left out. */
export function whyJson(
  resources: readonly ClusterAnswers[],
  planOf?: (answers: ClusterAnswers) => ClusterPlan,
): string {
  const described = resources.map((answers) => {
    const plan = planOf?.(answers);
    return {
      name: answers.name,
      status: statusOf([answers], plan !== undefined),
      hosts: answers.hosts.map((host) => hostJson(host, plan === undefined)),
      ...(plan && {
        findings: beyondHosts(answers).map((one) => ({
          host: one.host,
          ...findingJson(one, one.host ?? ''),
        })),
        unreachable: answers.silent,
        notes: plan.notes,
        plan: plan.steps.map((step) => stepJson(step, '')),
      }),
      timeline: timeline(answers.hosts).map(({ at, host, text }) => ({ time: time(at), host, text })),
    };
  });
  return `${JSON.stringify({ status: statusOf(resources, planOf !== undefined), resources: described }, null, 2)}\n`;
}
