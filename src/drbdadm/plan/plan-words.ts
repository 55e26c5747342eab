/** A plan for people: what changes, and what that interrupts. */
import { Chalk } from 'chalk';
import { type Config } from '../../config/model';
import { isConnected } from '../adjust/adjust-connections';
import { type CallWords, CallNarrator } from './plan-call-words';
import { type BackEndCall, type DeferredEntry, type Plan, stages, type Step } from '../planning/plan';
import { PlanPrinter } from '../execution/print-plan';
import { lossesOf } from './plan-losses';
import { secretsRemoved } from '../../language/masked-secrets';

export interface PlanInWords {
  readonly text: string;
  /** What the command would complain about. */
  readonly complaints: string;
  readonly exitCode: number;
}

interface Subject {
  readonly lines: string[];
  readonly commands: Set<string>;
  peer?: CallWords['peer'];
}

/** What stops working for a while, or for good. */
function interruption({ commands, peer }: Subject): string | undefined {
  if (commands.has('down')) return 'its devices and connections are gone until the resource is up again';
  if (commands.has('del-minor')) return 'the device goes away: nobody may have it open';
  if (commands.has('detach'))
    return commands.has('attach')
      ? 'until the disk is attached reads and writes go to the peers'
      : 'from then on reads and writes go to the peers';
  if (peer === undefined || !(commands.has('disconnect') || commands.has('del-peer'))) return undefined;
  if (peer.running !== undefined && !isConnected(peer.running)) return undefined;
  return commands.has('connect')
    ? `writes do not reach ${peer.name} until it is connected again`
    : `writes no longer reach ${peer.name}`;
}

class Narration {
  private readonly subjects = new Map<string, Subject>();
  private readonly narrator: CallNarrator;
  private readonly printer: PlanPrinter;
  private printed = '';
  private hasOther = false;
  private complaints = '';
  exitCode = 0;

  constructor(running: Config | undefined) {
    this.narrator = new CallNarrator(running);
    this.printer = new PlanPrinter({
      shellVariable: undefined,
      toolName: (tool) => tool,
      output: {
        stdout: (text) => void (this.printed += text),
        stderr: (text) => void (this.complaints += text),
      },
    });
  }

  private subject(title: string): Subject {
    let subject = this.subjects.get(title);
    if (subject === undefined) this.subjects.set(title, (subject = { lines: [], commands: new Set() }));
    return subject;
  }

  private call(call: BackEndCall): boolean {
    const words = this.narrator.words(call);
    if (words === undefined) return false;
    const subject = this.subject(words.title);
    subject.lines.push(...words.lines);
    subject.commands.add(words.command);
    if (words.peer !== undefined) subject.peer = words.peer;
    return true;
  }

  /** What has no words is shown as the dry run shows it. */
  private other(step: Step, resource: string): void {
    this.printed = '';
    this.printer.steps([step]);
    this.hasOther = true;
    this.subject(resource).lines.push(...secretsRemoved(this.printed).replace(/\n$/, '').split('\n'));
  }

  steps(steps: readonly Step[], resource: string): void {
    const attaches = steps.some((step) => step.kind === 'call' && step.call.words[0] === 'attach');
    for (const step of steps) {
      if (step.kind === 'complain') {
        this.complaints += step.lines.map((line) => `${line}\n`).join('');
        this.exitCode ||= step.code;
        if (step.code !== 0) return;
        continue;
      }
      // Waiting changes nothing, and getting meta-data ready is a part of attaching.
      if (step.kind === 'accept-timeout') continue;
      if (attaches && step.kind === 'call' && step.call.tool === 'drbdmeta') continue;
      const call = step.kind === 'call' ? step.call : step.kind === 'resize' ? step.resize : undefined;
      if (call === undefined || !this.call(call)) this.other(step, resource);
    }
  }

  result(): PlanInWords {
    return { text: this.text(), complaints: this.complaints, exitCode: this.exitCode };
  }

  private text(): string {
    if (this.subjects.size === 0) return this.exitCode === 0 ? 'Nothing to do.\n' : '';
    let interrupts = this.hasOther;
    const parts = [...this.subjects].map(([title, subject]) => {
      const isNew = subject.peer !== undefined && subject.peer.running === undefined;
      if (subject.lines.length === 0 && isNew) return '';
      const lines = subject.lines.length === 0 ? ['~ its options are set again'] : subject.lines;
      const stops = interruption(subject);
      interrupts ||= stops !== undefined;
      const all = stops === undefined ? lines : [...lines, `interrupts: ${stops}`];
      return `${title}\n${all.map((line) => `  ${line}\n`).join('')}`;
    });
    return `${parts.join('')}${interrupts ? '' : 'Nothing is interrupted.\n'}`;
  }
}

/** One resource after the other, each in the order of its stages. */
function inOrder(deferred: readonly DeferredEntry[]): readonly DeferredEntry[] {
  const first = new Map<string, number>();
  for (const { resource, id } of deferred) if (!first.has(resource)) first.set(resource, id);
  const place = ({ resource }: DeferredEntry): number => first.get(resource) ?? 0;
  return [...deferred].sort(
    (a, b) => place(a) - place(b) || stages.indexOf(a.stage) - stages.indexOf(b.stage),
  );
}

function narrate(plan: Plan, running: Config | undefined): PlanInWords {
  const narration = new Narration(running);
  for (const { steps, resource, endsWith } of plan.groups) {
    narration.steps(steps, resource ?? plan.command);
    if (endsWith === undefined) continue;
    narration.exitCode = endsWith;
    return narration.result();
  }
  for (const entry of inOrder(plan.deferred))
    if (entry.cancelled !== true) narration.steps(entry.steps, entry.resource);
  return narration.result();
}

/** What destroys data comes last, where it is seen, and in red if `hasColors`. */
export function planInWords(plan: Plan, running: Config | undefined, hasColors = false): PlanInWords {
  const told = narrate(plan, running);
  const losses = lossesOf(plan, running).map(({ resource, what }) => `! ${resource}: ${what}\n`);
  if (losses.length === 0) return told;
  const title = new Chalk({ level: hasColors ? 1 : 0 }).bold.red('THIS DESTROYS DATA');
  return {
    ...told,
    text: `${told.text.replace(/Nothing is interrupted\.\n$/, '')}\n${title}\n${losses.join('')}`,
  };
}
