/**
 * A case as a shell script for `udrbd lab run`. It makes the faults, does what the cluster manager and the operator did in
 * the rehearsal, and ends with status 1 unless the daemons reach the rehearsed state after each step.
 */
import { shellWord } from '../../program/shell';
import { nodeIdOf, type Step } from '../../simulation/history/parse-history';
import { isAsynchronous } from '../../simulation/cluster/layout';
import { isConnected, type NodeStatus } from '../../simulation/managed/node-status';
import { interruptedTarget, labArguments, stepText } from '../lab-words';
import { type OperatorCommand, type Stage } from '../outcome';
import { RehearsalError } from '../rehearsal-error';
import { type Subject } from '../subject';
import { type ReportedCase } from './report';
import { scriptFunctions } from './script-functions';
import { caseRows, caseTitle, printable, table } from './sentences';

const comment = (text: string): string => `# ${printable(text)}`.trimEnd();
const command = (...words: readonly string[]): string => words.map(shellWord).join(' ');

class ScriptWriter {
  readonly lines: string[] = [];
  private readonly names: readonly string[];
  private readonly failedDisks = new Set<number>();
  /** Nodes on which the resync is paused, so that the next fault meets it. */
  private paused: readonly number[] = [];

  constructor(
    private readonly subject: Subject,
    private readonly losesWrites: boolean,
  ) {
    this.names = subject.nodes.map(({ name }) => name);
  }
  private nameOf(node: number): string {
    return this.names[node] ?? '';
  }
  private drbdadm(how: 'on' | 'insist', node: number, words: string): string {
    return command(how, this.nameOf(node), 'drbdadm', ...words.split(' '), this.subject.resource);
  }
  io(how: string, node: number): void {
    this.lines.push(command(how, this.nameOf(node), String(this.subject.nodes[node]?.minor)));
  }
  promote(node: number): void {
    this.lines.push(this.drbdadm('insist', node, 'primary'));
    this.io('write', node);
  }

  stage(stage: Stage): void {
    const { action, frames, servers } = stage;
    const [before = [], after = []] = [frames[0]?.nodes, frames.at(-1)?.nodes];
    const isStep = 'verb' in action;
    this.lines.push('', command('step', isStep ? stepText(action, this.names) : 'the operator'));
    const target = isStep ? interruptedTarget(action) : undefined;
    const resumed = this.paused;
    this.paused =
      target === undefined ? [] : indexesOf(before, ({ role }, node) => role !== 'down' && node !== target);
    for (const node of this.paused) this.lines.push(this.drbdadm('on', node, 'pause-sync'));
    if (isStep) this.step(action, before);
    else this.operate(action);
    for (const node of resumed)
      if (after[node]?.role !== 'down') this.lines.push(this.drbdadm('on', node, 'resume-sync'));
    const writers = isStep
      ? indexesOf(before, ({ role }, node) => role === 'Primary' && after[node]?.role !== 'down')
      : [];
    for (const node of writers) {
      this.io('begin_write', node);
      if (stage.frames.some(({ nodes }) => nodes[node]?.role === 'Secondary'))
        this.lines.push(`writer${node}=$writer`);
    }
    const isAttached = ({ disk }: NodeStatus, node: number): boolean =>
      before[node]?.disk === 'Diskless' && !['Diskless', 'DUnknown'].includes(disk);
    for (const node of indexesOf(after, isAttached)) this.lines.push(this.drbdadm('insist', node, 'attach'));
    this.changeRoles(stage, writers, isStep ? [] : action);
    if (target !== undefined) this.lines.push(command('expect', this.condition(target, 'disk=Inconsistent')));
    else {
      for (const node of servers) this.io('write', node);
      this.lines.push(...this.refusals(after));
      const conditions = after.flatMap((status, node) => this.conditionsOf(status, node));
      if (conditions.length > 0) this.lines.push(command('expect', ...conditions));
    }
  }

  private step(step: Step, before: readonly NodeStatus[]): void {
    const words = labArguments(step, this.names);
    if (words === undefined)
      throw new RehearsalError(
        'This case needs a fence-peer handler that fails, but the lab runs your real handler: choose another case.',
      );
    const node = nodeIdOf(step.words[0]);
    const [name, lab] = [this.nameOf(node), command('lab', ...words)];
    if (step.verb === 'fail') this.failedDisks.add(node);
    if (step.verb === 'mend') this.failedDisks.delete(node);
    if (step.verb === 'fail') this.lines.push(command('lab', 'disk', name, 'fail-reads'));
    if (step.verb === 'up' && this.failedDisks.has(node))
      this.lines.push(
        `${command('udrbd', 'lab', ...words)} 2>/dev/null || ${this.drbdadm('insist', node, 'connect')}`,
      );
    else if (
      step.verb === 'power-off' &&
      before[node]?.role === 'Primary' &&
      this.losesWrites &&
      isAsynchronous(this.subject.layout)
    )
      this.loseWriteOnItsWay(node, before[node], lab);
    else this.lines.push(lab);
  }
  /** The links are cut for a moment, which the Primary must not notice before `powerOff`. */
  private loseWriteOnItsWay(node: number, status: NodeStatus, powerOff: string): void {
    const { resource, layout } = this.subject;
    const name = this.nameOf(node);
    const peers = status.peers.filter(({ link }) => link === 'Established').map(({ peer }) => peer);
    this.lines.push(comment('A write is acknowledged, and has not reached the peers yet.'));
    for (const peer of peers) {
      const id = String(layout.nodes[peer]?.nodeId);
      this.lines.push(
        command('insist', name, 'drbdsetup', 'net-options', resource, id, '--ping-timeout=300'),
      );
      this.lines.push(command('lab', 'cut', name, this.nameOf(peer)));
    }
    this.io('write', node);
    this.lines.push(powerOff, ...peers.map((peer) => command('lab', 'heal', name, this.nameOf(peer))));
  }
  private operate(commands: readonly OperatorCommand[]): void {
    for (const { node, command: words } of commands) {
      // Of the connections of a node, some may be as they should already.
      if (words.includes('connect')) this.lines.push(`${this.drbdadm('on', node, words)} || true`);
      else this.lines.push(this.drbdadm('insist', node, words));
    }
    if (!commands.some((one) => one.command.includes('connect'))) return;
    this.lines.push(
      comment('On real daemons the other end of a connection may be the one that is StandAlone.'),
    );
    for (const node of this.names.keys())
      if (!commands.some((one) => one.node === node && one.command.includes('connect')))
        this.lines.push(`${this.drbdadm('on', node, 'connect')} 2>/dev/null || true`);
  }

  /** What the cluster manager did, in its order. */
  private changeRoles(
    { frames }: Stage,
    writers: readonly number[],
    typed: readonly OperatorCommand[],
  ): void {
    for (const [index, { nodes }] of frames.entries())
      for (const [node, { role }] of nodes.entries()) {
        const former = frames[index - 1]?.nodes[node]?.role;
        if (former === 'Secondary' && role === 'Primary')
          this.lines.push(this.drbdadm('insist', node, 'primary'));
        if (former !== 'Primary' || role !== 'Secondary' || typed.some((one) => one.node === node)) continue;
        if (writers.includes(node)) this.lines.push(`wait "$writer${node}"`);
        this.lines.push(this.drbdadm('insist', node, 'secondary'));
      }
  }

  private refusals(nodes: readonly NodeStatus[]): string[] {
    const pairs = nodes.flatMap(({ peers }, node) =>
      peers
        .filter(({ link }) => link === 'StandAlone')
        .map(({ peer }) => [Math.min(node, peer), Math.max(node, peer)] as const),
    );
    const end = (from: number, to: number): string =>
      this.condition(from, `${this.nameOf(to)}.connection=StandAlone`);
    return [...new Set(pairs.map(([one, two]) => command('expect_either', end(one, two), end(two, one))))];
  }
  private condition(node: number, text: string): string {
    return `${this.nameOf(node)}.${this.subject.resource}.${text}`;
  }
  private conditionsOf({ role, disk, quorum, peers }: NodeStatus, node: number): string[] {
    if (role === 'down') return [];
    const { volumes, layout } = this.subject;
    // Other volumes are not written, so they notice no failure.
    const showsDisk = layout.nodes[node]?.diskless === false && (volumes.length === 1 || disk === 'UpToDate');
    const links = peers.map(
      (one) => `${this.nameOf(one.peer)}.connection${isConnected(one) ? '=' : '!='}Connected`,
    );
    const states = [
      `role=${role}`,
      ...(showsDisk ? [`disk=${disk}`] : []),
      ...(volumes.length === 1 ? [`quorum=${quorum}`] : []),
    ];
    return [...states, ...links].map((text) => this.condition(node, text));
  }
}

const indexesOf = (
  nodes: readonly NodeStatus[],
  test: (status: NodeStatus, node: number) => boolean,
): number[] => nodes.flatMap((status, node) => (test(status, node) ? node : []));

/** `changes`: the options of `--try`. */
export function labScript(
  subject: Subject,
  one: ReportedCase,
  stages: readonly Stage[],
  changes: readonly string[],
): string {
  const moving = subject.nodes.find(({ kind }) => kind !== 'on');
  if (moving !== undefined)
    throw new RehearsalError(
      `--script needs an 'on' section for every node: ${moving.name} is ${moving.kind}, which a lab cannot run as a host.`,
    );
  const writer = new ScriptWriter(subject, one.lostWrites);
  writer.promote(subject.nodes.findIndex(({ name }) => name === one.primary));
  for (const stage of stages) writer.stage(stage);
  const [server] = stages.at(-1)?.servers ?? [];
  if (server !== undefined) {
    writer.lines.push('');
    writer.io('check_writes', server);
    writer.lines.push(`[ "$lost" = ${one.lostWrites ? 'yes' : 'no'} ] || differs "lost writes: $lost"`);
  }
  const header = [
    `${subject.resource}, case ${one.number}: ${caseTitle(one)}`,
    ...table(caseRows(one), 18),
    '',
    'Run it as: udrbd lab run --config FILE -- sh SCRIPT',
    ...(changes.length > 0 ? [`First put this into the file: ${changes.join('; ')};`] : []),
    ...(subject.layout.nodes.some(({ hasFenceHandler }) => hasFenceHandler)
      ? [
          'The lab runs your fence-peer handler, which may behave differently from what the rehearsal assumed.',
        ]
      : []),
    'It writes into the first MiB of the device. The shell command in $BEFORE_STEP is run before each step.',
    '$PATIENCE says for how many seconds it waits for a state (120).',
  ];
  const end = command('echo', `Ended as rehearsed: ${caseTitle(one)}.`);
  return ['#!/bin/sh', ...header.map(comment), scriptFunctions, ...writer.lines, end].join('\n');
}
