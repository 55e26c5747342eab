/** `why --json`, and the verdict that `why --check` turns into an exit code. */
import { type ClusterPlan } from '../../control/diagnosis/cluster/cluster-plan';
import { diagnoseHost } from '../../control/diagnosis/diagnose';
import { type Step, Weight } from '../../control/diagnosis/finding';
import { type HostState } from '../../control/diagnosis/host-state';
import { type ClusterAnswers } from './ask-cluster';
import { timeline } from './cluster-text';

/** The exit codes of Nagios plugins. */
export const exitCodes = { ok: 0, warning: 1, critical: 2, unknown: 3 } as const;
type Status = keyof typeof exitCodes;

const statusOfWeight = (weight: number): Status =>
  weight === Weight.Broken ? 'critical' : weight > Weight.Note ? 'warning' : 'ok';

export function statusOf(resources: readonly ClusterAnswers[]): Status {
  const weights = resources.flatMap(({ hosts }) =>
    hosts.map((host) => diagnoseHost(host)[0]?.weight ?? Weight.Note),
  );
  const status = statusOfWeight(
    weights.reduce<number>((worst, weight) => Math.max(worst, weight), Weight.Note),
  );
  return status === 'ok' && resources.some(({ silent }) => silent.length > 0) ? 'unknown' : status;
}

const time = (at: number | undefined): string | undefined =>
  at === undefined ? undefined : new Date(at).toISOString();
const stepJson = ({ where, ...rest }: Step, here: string): object => ({ host: where ?? here, ...rest });

const hostJson = (state: HostState, withSteps: boolean): object => ({
  host: state.host,
  findings: diagnoseHost(state).map(({ id, weight, title, meaning, since, data, steps }) => ({
    id,
    status: statusOfWeight(weight),
    title,
    meaning,
    since: time(since),
    data,
    ...(withSteps && { steps: steps.map((step) => stepJson(step, state.host)) }),
  })),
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
      status: statusOf([answers]),
      hosts: answers.hosts.map((host) => hostJson(host, plan === undefined)),
      ...(plan && {
        unreachable: answers.silent,
        notes: plan.notes,
        plan: plan.steps.map((step) => stepJson(step, '')),
      }),
      timeline: timeline(answers.hosts).map(({ at, host, text }) => ({ time: time(at), host, text })),
    };
  });
  return `${JSON.stringify({ status: statusOf(resources), resources: described }, null, 2)}\n`;
}
