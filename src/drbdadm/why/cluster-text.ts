/** What `why --cluster` and `why --from` say, as text: one plan, the findings of all hosts, one timeline. */
import { type ClusterPlan } from '../../diagnosis/cluster/cluster-plan';
import { diagnoseHost } from '../../diagnosis/diagnose';
import { eventWords } from '../../diagnosis/event-words';
import { type HostState } from '../../diagnosis/host-state';
import { type ClusterAnswers, type ClusterFinding } from '../../health/answers';
import { clusterFindings } from '../../health/findings';
import { filled, findingText, saveText, stepText, timeText } from './why-text';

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

/** Hosts that could not be asked are left out: the plan tells of them. */
export const beyondHosts = (answers: ClusterAnswers): readonly ClusterFinding[] =>
  clusterFindings(answers).filter(({ host }) => !answers.silent.some((one) => one.host === host));

function beyondText(findings: readonly ClusterFinding[], columns: number): string {
  const texts = findings.map(({ host, ...finding }) =>
    findingText(
      { ...finding, title: host === undefined ? finding.title : `${host}: ${finding.title}` },
      host ?? '',
      columns,
    ),
  );
  return texts.length === 0 ? '' : `\nCompared with the configuration:\n${texts.join('')}`;
}

/** A finding that several hosts share is told once. Worst first. */
function findingsText(hosts: readonly HostState[], columns: number): string {
  const all = hosts
    .flatMap((state) => diagnoseHost(state).map((finding) => ({ ...finding, host: state.host })))
    .sort((a, b) => b.weight - a.weight);
  const groups = new Map<string, typeof all>();
  for (const one of all) {
    const key = one.shared ?? `${one.title}\n${one.meaning}`;
    groups.getOrInsert(key, []).push(one);
  }
  const texts = [...groups.values()].map(([first, ...others]) => {
    if (first === undefined) return '';
    const where = [...new Set([first, ...others].map(({ host }) => host))].join(', ');
    const title = others.length === 0 ? first.title : (first.shared ?? first.title);
    return `* ${where}: ${title}\n${filled(first.meaning, '  ', columns)}`;
  });
  const well = hosts.filter(({ host }) => all.every((one) => one.host !== host)).map(({ host }) => host);
  const rest =
    well.length === 0 ? '' : `${well.join(', ')}: ${well.length === 1 ? 'sees' : 'see'} nothing wrong.\n`;
  return `\nWhat the hosts see:\n${texts.join('')}${rest}`;
}

function planText({ steps }: ClusterPlan, again: string, columns: number): string {
  if (steps.length === 0) return '';
  const numbered = steps.map(
    (step, index) =>
      `${saveText(step, '  ')}${String(index + 1).padStart(3)}. on ${step.where}:\n${stepText(step, columns)}`,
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
  answers: ClusterAnswers,
  plan: ClusterPlan,
  again: string,
  columns: number,
): string {
  const { name, hosts } = answers;
  const beyond = beyondText(beyondHosts(answers), columns);
  const title = `${name} on ${hosts.map(({ host }) => host).join(', ')}:`;
  const isWell =
    plan.notes.length + plan.steps.length === 0 && hosts.every((host) => diagnoseHost(host).length === 0);
  if (isWell) return beyond === '' ? `${title} all is as it should be.\n` : `${title}\n${beyond}`;
  const notes = plan.notes.map((note) => filled(note, '', columns)).join('');
  return `${title}\n${notes === '' ? '' : `\n${notes}`}${planText(plan, again, columns)}${findingsText(hosts, columns)}${beyond}${timelineText(hosts, columns)}`;
}
