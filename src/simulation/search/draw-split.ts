/**
 * A history that tests the votes: the cluster splits, the majority writes and then falls apart, and the minority meets what is left of it.
 * It takes a dozen faults in this order, which other histories hardly ever have. Only the data are checked, and nothing is repaired.
 */
import { parseHistory, parseStep, printStep } from '../history/parse-history';
import { possibleRepairs } from '../managed/choices';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { playStep, withCluster } from '../managed/play-managed';
import { RandomStream } from '../world/random-stream';
import { drawFault, FAULTS } from './draw-fault';
import { type drawHistory } from './draw-history';
import { allOperations } from './draw-operation';

const OF_DISK = ['fail', 'detach', 'replace'];
const WEAKENING = [...OF_DISK, 'invalidate', 'down', 'kill'];
const ANY = [...WEAKENING, 'kill', 'outdate', 'pause-sync', 'reload', 'crash'];
/** Milliseconds: longer than `ping-int` and `connect-int`. */
const UNTIL_NOTICED = 13_000;
const MEETINGS = 6;

class Split {
  private readonly minority: readonly ManagedNode[];
  private readonly majority: readonly ManagedNode[];

  constructor(
    private readonly cluster: ManagedCluster,
    private readonly random: RandomStream,
    private readonly lines: string[],
  ) {
    const { nodes } = cluster;
    const minority = new Set(random.chance(0.7) ? nodes.filter(({ isPrimary }) => isPrimary) : []);
    while (minority.size < Math.floor(nodes.length / 2)) minority.add(random.pick(nodes));
    this.minority = [...minority];
    this.majority = nodes.filter((node) => !minority.has(node));
  }

  play(): void {
    const { cluster, random, minority, majority } = this;
    if (random.chance(0.5)) this.step('throttle 1', 1);
    for (const node of minority) if (random.chance(0.4)) this.hit(node, node.isPrimary ? OF_DISK : WEAKENING);
    const primary = cluster.nodes.find(({ isPrimary }) => isPrimary);
    if (primary !== undefined && random.chance(0.7)) this.interruptNewUuid(primary);
    for (const one of minority) for (const two of majority) this.line(`unplug ${one.letter} ${two.letter},`);
    this.letMajorityWrite();
    this.breakMajority();
    for (let meeting = 0; meeting < MEETINGS; meeting++) this.meet();
    this.step('wait');
  }

  /** Only one side gets the Primary's last current UUID. */
  private interruptNewUuid(primary: ManagedNode): void {
    const { random, minority, majority } = this;
    const isCutOff = minority.includes(primary);
    const far = isCutOff || random.chance(0.7) ? majority : minority;
    for (const node of far) if (node !== primary) this.line(`lag ${primary.letter} ${node.letter} 30 data,`);
    const lost = random.pick(majority.filter((node) => node !== primary));
    this.line(`kill ${lost.letter}, until ${primary.letter}: new current UUID`);
    this.step('wait', 3);
    if (!isCutOff) this.line(`power-off ${primary.letter},`);
  }

  private letMajorityWrite(): void {
    this.step('wait', UNTIL_NOTICED);
    for (const node of this.majority) this.start(node);
    if (this.cluster.throttle !== undefined) for (const step of ['unthrottle', 'throttle 1']) this.step(step);
    this.step('wait', 5000);
  }

  private breakMajority(): void {
    const { random, majority } = this;
    if (random.chance(0.5)) this.hit(random.pick(majority), WEAKENING);
    for (const [index, one] of majority.entries())
      for (const two of majority.slice(index + 1)) this.line(`cut ${one.letter} ${two.letter},`);
    this.step('wait', 300);
    for (const node of majority) if (node.isPrimary) this.hit(node, ['kill']);
    for (const node of majority) this.hit(node, ['outdate', 'outdate', 'outdate', 'detach', 'kill']);
  }

  private meet(): void {
    const { cluster, random, minority } = this;
    const repairs = possibleRepairs(cluster).filter(({ words }) =>
      minority.some(({ letter }) => words.includes(letter)),
    );
    if (repairs.length > 0 && random.chance(0.65)) this.step(printStep(random.pick(repairs)), UNTIL_NOTICED);
    else if (cluster.throttle !== undefined && random.chance(0.3)) this.step('unthrottle');
    else this.hit(random.pick(random.chance(0.7) ? minority : cluster.nodes), ANY);
  }

  private hit(node: ManagedNode, verbs: readonly string[]): void {
    const action = this.actionOn(node, this.random.pick(verbs));
    if (action !== undefined) this.step(action, 1000);
    if (this.random.chance(0.7)) this.start(node);
  }

  private actionOn(node: ManagedNode, verb: string): string | undefined {
    const action = `${verb} ${node.letter}`;
    if (FAULTS.includes(verb)) return drawFault(node, this.random, verb);
    if (verb === 'outdate') return node.isIdle && !node.isPrimary ? action : undefined;
    const possible = allOperations(this.cluster).filter((one) => one.startsWith(action));
    return possible.length === 0 ? undefined : this.random.pick(possible);
  }

  private start({ letter }: ManagedNode): void {
    if (possibleRepairs(this.cluster).map(printStep).includes(`up ${letter}`)) this.step(`up ${letter}`);
  }

  private step(action: string, milliseconds = 2500): void {
    this.line(`${action}, ${milliseconds} ms`);
  }

  private line(text: string): void {
    this.lines.push(text);
    playStep(this.cluster, parseStep(text));
  }
}

export const drawSplit: typeof drawHistory = (layout, seed) => {
  const { layout: managed } = parseHistory(layout.join(';'));
  const lines: string[] = [];
  const { findings } = withCluster(managed, (cluster) =>
    new Split(cluster, RandomStream.fromSeed(seed), lines).play(),
  );
  return { lines, findings, drawn: { faults: Infinity, operations: Infinity } };
};
