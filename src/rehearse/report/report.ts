/** A rehearsal under the user's names. `--format json` prints this; the text and the page are made from it. */
import { nodeIdOf } from '../../simulation/history/parse-history';
import { type Advice } from '../advice';
import { stepText } from '../lab-words';
import {
  type Case,
  type OperatorCommand,
  type Problem,
  problemsOf,
  type Service,
  type SyncAmount,
} from '../outcome';
import { type CaseGroup, type Rehearsal, type Verdict } from '../rehearse';
import { type Subject } from '../subject';

export interface ReportedCase {
  readonly number: number;
  /** Worst first; empty if all goes well. */
  readonly problems: readonly Problem[];
  readonly faults: number;
  /** The Primary at the start. */
  readonly primary: string;
  /** Arguments of `udrbd lab`. */
  readonly history: readonly string[];
  /** How many histories end in this way. */
  readonly histories: number;
  /** Other single faults that end in this way. */
  readonly alsoAfter: readonly string[];
  readonly serves: Service;
  readonly servedBy: readonly string[];
  /** The longest of these histories; null: until a fault ends. */
  readonly stallSeconds: number | null;
  readonly lostWrites: boolean;
  readonly splitBrain: boolean;
  readonly decisions: readonly { readonly node: string; readonly policy: string; readonly effect: string }[];
  readonly operator: readonly { readonly node: string; readonly command: string }[];
  readonly unresolved: string | null;
  readonly synced: SyncAmount;
  readonly prevention: Advice | null;
}
interface Trial {
  readonly changes: readonly string[];
  /** Without them. */
  readonly verdict: Verdict;
  readonly survivesSingleFaults: boolean;
  readonly failOverSeconds: number | null;
}
export interface Report {
  readonly resource: string;
  readonly verdict: Verdict;
  readonly cases: readonly ReportedCase[];
  readonly survivesSingleFaults: boolean;
  readonly failOverSeconds: number | null;
  readonly volume: number;
  readonly failures: number;
  readonly histories: number;
  readonly nodes: readonly { readonly name: string; readonly diskless: boolean }[];
  readonly tried: Trial | null;
  /** What the rehearsal cannot know, or leaves out. */
  readonly limits: readonly string[];
}

function commandText({ resource, nodes }: Subject, { node, command }: OperatorCommand): string {
  return `drbdadm ${nodes[node]?.kind === 'stacked' ? '--stacked ' : ''}${command} ${resource}`;
}

function limitsOf(
  { resource, volume, volumes, nodes, layout }: Subject,
  { neverPrimary }: Rehearsal,
): string[] {
  const nets = layout.nodes.flatMap(({ connections }) => connections.map(({ net }) => net));
  const other = volumes.find((one) => one !== volume);
  return [
    'Timing is simulated: disks and links take 0.2 ms, only your timeouts are real. On real machines, races can end differently.',
    'The simulated cluster manager promotes whichever node DRBD allows, never by force, and demotes after an I/O error. Without quorum it waits for the peers after a boot, but not for ever.',
    'No handler is run. A fence-peer handler is assumed to work; one that exits with 1 or 5 counts as a fault. Other handlers do nothing.',
    "This is udrbd's engine. The kernel module is less strict in places (docs/differences.md): it may go on, and lose writes, where udrbd waits.",
    ...(nets.some((net) => net['allow-two-primaries'])
      ? ['allow-two-primaries is set, but the manager promotes one node only.']
      : []),
    ...(other === undefined
      ? []
      : [`Only volume ${volume} is simulated; name another one as ${resource}/${other}.`]),
    ...nodes
      .filter(({ kind }) => kind === 'stacked')
      .map(
        ({ name }) =>
          `The lower resource ${name} counts as one node, which is lost when none of its hosts serves: rehearse it, too.`,
      ),
    ...neverPrimary.map(
      ([node, reason]) => `${nodes[node]?.name} cannot become Primary even without a fault (${reason}).`,
    ),
  ];
}

function reportedCase(
  subject: Subject,
  group: CaseGroup,
  number: number,
  prevention: Advice | undefined,
): ReportedCase {
  const names = subject.nodes.map(({ name }) => name);
  const nameOf = (node: number): string => names[node] ?? '';
  const { outcome, longestStall } = group;
  const firstStepText = ({ steps: [first], firstPrimary }: Case): string[] => {
    const primary = firstPrimary === group.firstPrimary ? '' : ` (${nameOf(firstPrimary)} is Primary)`;
    return first === undefined ? [] : [stepText(first, names) + primary];
  };
  return {
    number,
    problems: problemsOf(outcome),
    faults: group.faults,
    primary: nameOf(group.firstPrimary),
    history: group.steps.map((step) => stepText(step, names)),
    histories: group.histories,
    alsoAfter: [...new Set(group.alike.flatMap(firstStepText))],
    serves: outcome.serves,
    servedBy: outcome.servers.map(nameOf),
    stallSeconds: longestStall === undefined ? null : Math.round(longestStall / 100) / 10,
    lostWrites: outcome.lostWrites,
    splitBrain: outcome.splitBrain,
    decisions: outcome.decisions.map((one) => ({ ...one, node: nameOf(one.node) })),
    operator: outcome.operator.map((one) => ({ node: nameOf(one.node), command: commandText(subject, one) })),
    unresolved:
      outcome.unresolved?.replace(
        /^[a-z](?= )|(?<=(?:towards|takes|for|on|and) )[a-z]\b/g,
        (letter) => names[nodeIdOf(letter)] ?? letter,
      ) ?? null,
    synced: outcome.synced,
    prevention: prevention ?? null,
  };
}

export function reportOf(
  subject: Subject,
  rehearsal: Rehearsal,
  more: {
    readonly failures: number;
    readonly advice: readonly (Advice | undefined)[];
    readonly tried: Trial | null;
  },
): Report {
  const { verdict, groups, survivesSingleFaults } = rehearsal;
  return {
    resource: subject.resource,
    verdict,
    cases: groups.map((group, index) => reportedCase(subject, group, index + 1, more.advice[index])),
    survivesSingleFaults,
    failOverSeconds: rehearsal.failOverSeconds,
    volume: subject.volume,
    failures: more.failures,
    histories: groups.reduce((sum, { histories }) => sum + histories, 0),
    nodes: subject.nodes.map(({ name }, index) => ({
      name,
      diskless: subject.layout.nodes[index]?.diskless === true,
    })),
    tried: more.tried,
    limits: limitsOf(subject, rehearsal),
  };
}
