/**
 * One random history. Each draws a world of its own: how fast links and disks are, which faults it has, and what the application does.
 * It is played as it is drawn, since what can happen next depends on the cluster, and comes out as text that replays exactly.
 */
import { parseHistory, parseStep, printStep } from '../history/parse-history';
import { possibleRepairs } from '../managed/choices';
import { type Finding } from '../managed/finding';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { playStep, repairAll, withCluster } from '../managed/play-managed';
import { RandomStream } from '../world/random-stream';
import { drawFault, FAULTS } from './draw-fault';
import { drawOperation, OPERATIONS } from './draw-operation';
import { drawSettings } from './draw-settings';
import { drawVictim, hasLastCopy } from './draw-victim';
import { type Limits, type Move, patternsWithin, stepsOf } from './patterns';
import { drawWorldStep } from './draw-world-step';
import { type World } from './world';

/** Log lines after which a step may come at once. */
const MOMENTS = ['new current UUID', 'Began resync', 'Resync done', 'uuid_compare', 'Preparing', 'Committing']
  .concat('disk(', 'pdsk(', 'conn(', 'repl(', 'quorum(', 'role(')
  .concat('-> UpToDate', '-> Outdated', '-> Inconsistent', '-> Failed', '-> Connected');

/** `plain`: no random delays. `short-faults`: only faults that are over at once, and steps a few disk operations or state changes apart. */
type Style = 'usual' | 'plain' | 'short-faults';
const SHORT_FAULTS = ['pull', 'refuse-writes', 'power-off', 'crash', 'kill', 'reset', 'half-reset'];

/** The share of histories whose resyncs and verifies outlast the next steps, and the rates of those in KiB/s. */
const THROTTLED = 0.15;
const RATES = [1, 1, 1, 40, 400];

/** What can take long on a real machine, in milliseconds: a handler, loading a large bitmap, a busy root file system. */
const DELAYS = [
  ['slow-helpers', 5, 3000],
  ['slow-attach', 200, 15_000],
  ['slow-votes', 5, 2000],
] as const;

class Drawing {
  /** Most milliseconds of a slow link and of a slow disk, and how many of them are slow. */
  private readonly speeds: { readonly link: number; readonly disk: number; readonly share: number };
  /** How often a step does not wait for the cluster to settle. */
  private readonly hurry: number;
  /** A history has only a few kinds of steps and pauses, so that these meet each other often. */
  private readonly faults: readonly string[];
  private readonly operations: readonly string[];
  private readonly pauses: readonly (() => string)[];
  /** How often a step is a repair, if one is possible. */
  private readonly diligence: number;
  /** How often the application stops writing, or the service is stopped, before a step. */
  private readonly calm: number;
  private readonly order: 'oldest' | 'newest-data-last' | 'any';
  private due: string[] = [];
  private worldStepsLeft = 6;
  /** An `apply` may fail for as long as a fault lasts. */
  private appliesLeft = 30;

  constructor(
    private readonly cluster: ManagedCluster,
    private readonly random: RandomStream,
    private readonly lines: string[],
    private readonly left: { faults: number; operations: number },
    private readonly style: Style,
    private readonly world: World | undefined,
  ) {
    const [link, disk] = [random.pick([0, 2, 10, 80]), random.pick([0, 2, 10, 100])];
    this.speeds =
      style === 'plain' ? { link: 0, disk: 0, share: 0 } : { link, disk, share: random.pick([0.2, 0.5, 1]) };
    this.hurry = random.pick([0.5, 0.85, 1]);
    this.calm = random.pick([0, 0, 0.1, 0.4]);
    this.diligence = random.pick([0.2, 0.35, 0.5]);
    this.order = random.pick(['oldest', 'newest-data-last', 'newest-data-last', 'any'] as const);
    const some = <T>(all: readonly T[]): T[] =>
      Array.from({ length: random.between(2, 4) }, () => random.pick(all));
    this.faults = [
      ...some(this.allowed(FAULTS)),
      ...(world?.faults?.length && random.chance(0.6) ? some(world.faults) : []),
    ];
    this.operations = some(this.allowed(OPERATIONS));
    this.pauses = some(this.kindsOfPauses());
    if (style !== 'short-faults') return;
    const until = (what: string, most: number) => () => `, until ${what} ${random.between(1, most)}`;
    this.pauses = [
      until('disk-operation', 4),
      until('disk-operation', 25),
      until('change', 1),
      () => ',',
      until('change', 14),
    ];
    [this.faults, this.hurry, this.calm, this.diligence] = [
      [...some(SHORT_FAULTS), 'refuse-writes'],
      1,
      0,
      0.6,
    ];
  }

  private allowed(verbs: readonly string[]): string[] {
    return verbs.filter((verb) => this.world?.excludes?.includes(verb) !== true);
  }

  begin(): void {
    for (const node of this.cluster.nodes) this.drawSpeeds(node, node.peers);
    if (this.style !== 'plain' && this.random.chance(0.2)) this.backlog();
    for (const [verb, least, most] of DELAYS)
      if (this.style !== 'plain' && this.random.chance(0.1))
        for (const { letter } of this.cluster.nodes)
          this.line(`${verb} ${letter} ${this.between(least, most)},`);
    if (this.style !== 'plain' && this.random.chance(THROTTLED)) this.throttle();
    if (this.random.chance(0.7)) this.line(`wait, ${this.shortly()} ms`);
  }

  /** A node's data streams fall so far behind that a connect, a resync or a promotion ends before a packet has arrived. */
  private backlog(): void {
    const { letter, peers } = this.random.pick(this.cluster.nodes);
    for (const peer of peers.filter(() => this.random.chance(0.6)))
      this.line(`lag ${letter} ${peer.letter} ${this.between(100, 250)} data,`);
  }

  private throttle(): void {
    const { cluster, random } = this;
    this.line(`throttle ${random.pick(RATES)}, 1 ms`);
    const share = this.allowed(['verify']).length * random.pick([0, 0.5, 1]);
    for (const link of cluster.links.filter(() => random.chance(share))) {
      const [one, two] = random.chance(0.5) ? link : [link[1], link[0]];
      if (one.diskIsUpToDate && one.seesUpToDate(two))
        this.line(`verify ${one.letter} ${two.letter}, 500 ms`);
    }
  }

  play(): void {
    const { random } = this;
    for (const draw of this.world?.tasks ?? [() => []]) {
      const task = draw(this.cluster, random);
      if (task.length === 0) this.worldStep(1);
      else this.carryOut(task);
    }
    const fitting = this.style === 'short-faults' ? [] : patternsWithin(this.left);
    const pattern =
      fitting.length > 0 && random.chance(this.stepsLeft > 3 ? 0.7 : 0.45) && random.pick(fitting);
    for (let turns = 10 * (this.stepsLeft + 4); turns > 0; turns--) {
      const follows = pattern && this.stepsLeft >= stepsOf(pattern) && this.repairs().length === 0;
      if (follows) this.follow(pattern);
      if (!(follows && this.repairs().length > 0) && !this.anyStep(pattern !== false)) return;
    }
  }

  /** In half of the histories every step of it ends before the next one. */
  private carryOut(task: readonly string[]): void {
    const { random, left } = this;
    const pause = random.chance(0.5) ? '' : undefined;
    const faultAfter = random.below(task.length);
    for (const [index, action] of task.entries()) {
      if (action.includes(',')) this.line(action);
      else this.step(action, pause);
      if (index !== faultAfter || left.faults === 0 || random.chance(0.3)) continue;
      const kind = random.pick([...(this.world?.faults ?? []), ...this.faults.slice(0, 1)]);
      left.faults -= Number(this.step(drawFault(drawVictim(this.cluster, random), random, kind), pause));
    }
  }

  /** Often a few steps of the world in a row, and then some nodes get the newest drbd.conf, so that faults meet a change half done. */
  private worldStep(probability: number): void {
    const { cluster, random, world } = this;
    if (world === undefined) return;
    for (let chance = probability; this.worldStepsLeft > 0 && random.chance(chance); chance *= 0.6) {
      const action = drawWorldStep(cluster, random, random.pick(world.verbs));
      if (this.step(action)) this.worldStepsLeft--;
    }
    while (this.appliesLeft > 0 && random.chance(0.7)) {
      const ready = cluster.files.stale.filter((node) => node.isIdle || cluster.files.isSpare(node));
      if (ready[0] === undefined) return;
      this.repair(`apply ${(random.chance(0.5) ? ready[0] : random.pick(ready)).letter}`);
    }
  }

  playOnly(pattern: readonly Move[]): void {
    this.follow(pattern);
    for (let left = this.repairs().length; left > 0 && this.repairs().length > 0; left--)
      this.repair(this.nextOf(this.repairs()), '');
  }

  private get stepsLeft(): number {
    return this.left.faults + this.left.operations;
  }

  /** The oldest first. A throttle stays to the end. */
  private repairs(): string[] {
    const possible = possibleRepairs(this.cluster)
      .map(printStep)
      .filter((repair) => repair !== 'unthrottle' && (this.appliesLeft > 0 || !repair.startsWith('apply ')));
    this.due = [...new Set([...this.due, ...possible])].filter((repair) => possible.includes(repair));
    return this.due;
  }

  /** False: all is repaired, and no step is left. */
  private anyStep(repairsFirst: boolean): boolean {
    const { cluster, random, left, stepsLeft } = this;
    if (stepsLeft > 0 && random.chance(this.calm)) this.step(random.pick(['idle', 'idle', 'stop-service']));
    if (cluster.throttle !== undefined && random.chance(0.1)) this.throttle();
    this.worldStep(0.3);
    const repairs = this.repairs();
    const hanging = cluster.nodes.find((node) => node.disk.medium.hanging && node.diskIsUpToDate);
    // What an operator does who does not wait for `disk-timeout`.
    if (hanging !== undefined && random.chance(0.2)) this.step(`force-detach ${hanging.letter}`);
    else if (repairs.length > 0 && (stepsLeft === 0 || repairsFirst || random.chance(this.diligence)))
      this.repair(this.nextOf(repairs));
    else if (stepsLeft === 0) return false;
    else if (random.below(stepsLeft) < left.faults) left.faults -= this.faultsOfOneKind(left.faults);
    else if (
      this.step(drawOperation(drawVictim(cluster, random), random, this.operations, this.world?.excludes))
    )
      left.operations--;
    else this.line('wait');
    return true;
  }

  /**
   * After the oldest repair, the node that has missed most meets the others without the one that has it all. While the Primary and
   * the only disks with its last write stay away, the others settle their differences without them.
   */
  private nextOf(repairs: readonly string[]): string {
    const newest = this.cluster.nodes
      .filter((node) => node.isPrimary || hasLastCopy(node))
      .map(({ letter }) => letter);
    const ofOthers = repairs.filter((repair) => !repair.split(' ').some((word) => newest.includes(word)));
    const first = { oldest: repairs.slice(0, 1), 'newest-data-last': ofOthers, any: repairs }[this.order];
    return this.random.pick(first.length > 0 ? first : repairs);
  }

  private follow(pattern: readonly Move[]): void {
    for (const move of pattern) {
      this.worldStep(0.3);
      const [oldest] = this.repairs();
      const pause = this.pauseUntil(move.then);
      if (move.verbs.length > 0) this.strike(move, pause);
      else if (oldest !== undefined) this.repair(oldest, pause);
    }
  }

  private strike({ verbs, aims, races }: Move, pause: string): void {
    const { cluster, random, left } = this;
    const kindOf = (verb: string): keyof Limits => (FAULTS.includes(verb) ? 'faults' : 'operations');
    const allowed = this.allowed(verbs).filter((verb) => left[kindOf(verb)] > 0);
    if (allowed.length === 0) return;
    const [verb, node] = [random.pick(allowed), drawVictim(cluster, random, aims)];
    const kind = kindOf(verb);
    left[kind]--;
    const action =
      kind === 'faults'
        ? drawFault(node, random, verb)
        : drawOperation(node, random, allowed, this.world?.excludes);
    if (action === undefined) return;
    if (races) this.prepareRace(node);
    this.line(action + pause);
  }

  private prepareRace({ letter, peers }: ManagedNode): void {
    const lag = `${this.between(1, 20)} ${this.random.pick(['data', 'data', 'control'])}`;
    for (const peer of peers) this.line(`lag ${letter} ${peer.letter} ${lag},`);
    if (this.random.chance(0.5)) this.line('write,');
  }

  private pauseUntil(then: Move['then']): string {
    const { random } = this;
    if (then === 'written') return '';
    if (then === 'unnoticed') return `, ${this.between(1, 400)} ms`;
    if (then === 'meanwhile' && random.chance(0.7)) return `, until change ${random.between(1, 10)}`;
    return random.chance(0.4) ? ',' : `, ${this.shortly()} ms`;
  }

  /** One cause may hit several nodes at once: a rack's power, a switch, thin pools that fill up alike. Returns how many. */
  private faultsOfOneKind(most: number): number {
    const { cluster, random } = this;
    const kind = random.pick(this.faults);
    const first = drawFault(drawVictim(cluster, random), random, kind);
    if (first === undefined || most < 2 || random.chance(0.85)) return Number(this.step(first));
    this.line(`${first},`);
    const [verb, hit, ...rest] = first.split(' ');
    const alike = cluster.nodes.filter(({ letter, alive }) => alive && letter !== hit && letter !== rest[0]);
    return 1 + Number(alike.length > 0 && this.step([verb, random.pick(alike).letter, ...rest].join(' ')));
  }

  private line(text: string): void {
    this.lines.push(text);
    playStep(this.cluster, parseStep(text));
  }

  private between(low: number, high: number): number {
    return Number(this.random.logUniform(low, high).toPrecision(2));
  }

  /** Within a few round trips. */
  private shortly(): number {
    return this.between(0.05, 5 * (2 + Math.max(this.speeds.link, this.speeds.disk)));
  }

  private drawSpeeds(node: ManagedNode, peers: readonly ManagedNode[]): void {
    const { random, speeds } = this;
    const slow = (most: number): boolean => most > 0 && random.chance(speeds.share);
    if (!node.layout.diskless && slow(speeds.disk))
      this.line(`slow-disk ${node.letter} ${this.between(speeds.disk / 20, speeds.disk)},`);
    for (const link of peers
      .filter(() => slow(speeds.link))
      .map(({ letter }) => `${node.letter} ${letter}`)) {
      const delay = (): number => this.between(speeds.link / 20, speeds.link);
      this.line(`lag ${link} ${delay()}${random.pick(['', ' data', ' data', ' control'])},`);
      if (random.chance(0.1)) this.line(`jitter ${link} ${delay()},`);
      if (random.chance(0.02)) this.line(`lossy ${link} 0.03,`);
    }
  }

  /** A repair makes that disk or link fast, so its speed is drawn again. */
  private repair(action: string, pause?: string): void {
    const [verb, ...letters] = action.split(' ');
    if (verb === 'apply') this.appliesLeft--;
    const nodes = this.cluster.nodes.filter(({ letter }) => letters.includes(letter));
    if (verb !== 'heal' && verb !== 'mend') return void this.step(action, pause);
    this.line(`${action},`);
    for (const node of nodes)
      this.drawSpeeds(
        node,
        nodes.filter((peer) => peer !== node),
      );
    this.step('wait', pause);
  }

  private step(action: string | undefined, pause = this.drawPause()): boolean {
    const { random } = this;
    if (action === undefined) return false;
    if (random.chance(0.15)) this.line('write,');
    this.line(action + pause);
    if (pause.includes('until') && random.chance(0.6))
      this.line(`wait, ${random.chance(0.5) ? this.between(0.005, 1) : this.shortly()} ms`);
    // Longer than `ko-count` and `disk-timeout` allow.
    if (/^(hang|freeze)/.test(action) && random.chance(0.4))
      this.line(`wait, ${this.between(40_000, 80_000)} ms`);
    return true;
  }

  private drawPause(): string {
    return this.random.chance(this.hurry) ? this.random.pick(this.pauses)() : '';
  }

  private kindsOfPauses(): (() => string)[] {
    const { random, cluster } = this;
    const few = (): number => 1 + random.below(random.pick([4, 12, 40]));
    return [
      () => ',',
      () => `, ${this.shortly()} ms`,
      () => `, ${this.between(50, 1500)} ms`,
      () => `, ${this.between(1500, 22_000)} ms`,
      () => `, until packet ${few()}`,
      () => `, until completion ${1 + random.below(4)}`,
      () => `, until partial-write ${random.pick([1, 1, 2])}`,
      () => `, until disk-operation ${few()}`,
      () => `, until change ${random.chance(0.3) ? few() : 1 + random.below(4)}`,
      () => `, until ${random.pick(cluster.nodes).letter}: ${random.pick(MOMENTS)}`,
    ];
  }
}

/** `layout`: its settings. `lines` follow these, and have `drawn` faults and operations: within the limits, or only those of a pattern. */
export function drawHistory(
  layout: readonly string[],
  seed: number,
  limits: Limits & { readonly hasShortFaults?: boolean; readonly world?: World | undefined },
  pattern?: readonly Move[],
): { readonly lines: readonly string[]; readonly findings: readonly Finding[]; readonly drawn: Limits } {
  const random = RandomStream.fromSeed(seed);
  const isPlain = pattern !== undefined && random.chance(0.75);
  const lines = drawSettings(random, layout, isPlain, limits.hasShortFaults, limits.world?.load);
  const { layout: managed } = parseHistory([...layout, ...lines].join(';'));
  const upTo = (most: number): number => (pattern || random.chance(0.7) ? most : random.between(0, most));
  const most = { faults: upTo(limits.faults), operations: upTo(limits.operations) };
  const left = { ...most };
  const { findings } = withCluster(managed, (cluster) => {
    const style = limits.hasShortFaults ? 'short-faults' : 'usual';
    const drawing = new Drawing(cluster, random, lines, left, isPlain ? 'plain' : style, limits.world);
    drawing.begin();
    if (pattern === undefined) drawing.play();
    else drawing.playOnly(pattern);
    repairAll(cluster, parseHistory(lines.join(';')).steps.at(-1)?.pause === 'settle');
  });
  const drawn = { faults: most.faults - left.faults, operations: most.operations - left.operations };
  return { lines, findings, drawn };
}
