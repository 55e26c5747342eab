/** What `why --cluster` and `why --from` say, as text: each host's findings, one plan, one timeline. */
import { type ClusterPlan } from '../../control/diagnosis/cluster/cluster-plan';
import { diagnoseHost } from '../../control/diagnosis/diagnose';
import { eventWords } from '../../control/diagnosis/event-words';
import { type HostState } from '../../control/diagnosis/host-state';
import { type ClusterAnswers } from './ask-cluster';
import { filled, stepText, timeText } from './why-text';

const EVENTS = 30;

export interface Moment {
  readonly at: number;
  readonly host: string;
  readonly text: string;
}

/** By the clocks of the hosts, which may differ. */
export const timeline = (hosts: readonly HostState[]): readonly Moment[] =>
  hosts
    .flatMap(({ host, events, resource }) =>
      events.flatMap((entry) => {
        const text = eventWords(entry, resource);
        return text === undefined ? [] : [{ at: entry.at, host, text }];
      }),
    )
    .sort((a, b) => a.at - b.at);

function hostText(state: HostState, columns: number): string {
  const findings = diagnoseHost(state).map(
    ({ title, meaning }) => `* ${title}\n${filled(meaning, '  ', columns)}`,
  );
  return findings.length === 0
    ? `${state.host}: sees nothing wrong.\n`
    : `${state.host}:\n${findings.join('')}`;
}

function planText({ steps }: ClusterPlan, again: string, columns: number): string {
  if (steps.length === 0) return '';
  const numbered = steps.map(
    (step, index) => `${String(index + 1).padStart(3)}. on ${step.where}:\n${stepText(step, columns)}`,
  );
  const end = filled(
    `Stop at a step that fails. After that, or a few seconds after the last step, ask again: ${again}`,
    '',
    columns,
  );
  return `\nPlan:\n${numbered.join('')}\n${end}`;
}

function timelineText(hosts: readonly HostState[], columns: number): string {
  const width = Math.max(...hosts.map(({ host }) => host.length));
  const lines = timeline(hosts)
    .slice(-EVENTS)
    .map(({ at, host, text }) => filled(text, `  ${timeText(at)}  ${host.padEnd(width)}  `, columns));
  return lines.length === 0 ? '' : `\nHow it came about:\n${lines.join('')}`;
}

/** `again`: how to get the next plan. */
export function clusterText(
  { name, hosts }: ClusterAnswers,
  plan: ClusterPlan,
  again: string,
  columns: number,
): string {
  const title = `${name} on ${hosts.map(({ host }) => host).join(', ')}:`;
  const isWell =
    plan.notes.length + plan.steps.length === 0 && hosts.every((host) => diagnoseHost(host).length === 0);
  if (isWell) return `${title} all is as it should be.\n`;
  const notes = plan.notes.map((note) => filled(note, '', columns)).join('');
  const views = hosts.map((host) => hostText(host, columns)).join('\n');
  return `${title}\n\n${views}${notes === '' ? '' : `\n${notes}`}${planText(plan, again, columns)}${timelineText(hosts, columns)}`;
}
