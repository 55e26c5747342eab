/** An administrator who reads nothing but the text of `drbdadm why --cluster`, and does what it says. */
import { Role } from '../../src/contract/states';
import { chooseKeeper } from '../../src/diagnosis/cluster/choose-keeper';
import { type ClusterPlan, planCluster } from '../../src/diagnosis/cluster/cluster-plan';
import { ClusterView } from '../../src/diagnosis/cluster/cluster-view';
import { generationOf } from '../../src/diagnosis/cluster/generations';
import { diagnoseHost } from '../../src/diagnosis/diagnose';
import { Weight } from '../../src/diagnosis/finding';
import { clusterText } from '../../src/drbdadm/why/cluster-text';
import { TroubledCluster, type Write } from './bad-states';
import { RESOURCE, type SimulatedNode } from './simulated-node';

const ROUNDS = 10;
const SETTLE = 20_000;

interface PrintedStep {
  readonly host: string;
  readonly first: string;
  readonly command: string;
  readonly lost: string | undefined;
}

function stepsIn(text: string): readonly PrintedStep[] {
  const steps = text.matchAll(
    /^ +\d+\. on (\w+):\n(?: {4}First (.*)\n)? {4}\$ (.*)\n.*\n(?: +LOST: (.*)\n)?/gm,
  );
  return [...steps].map(([, host = '', first = '', command = '', lost]) => ({ host, first, command, lost }));
}

export interface Outcome {
  /** The findings of all hosts at the beginning: what tells one bad state from another. */
  readonly state: string;
  readonly rounds: number;
  /** Flushed writes that the advice gave up, saying so. */
  readonly givenUp: number;
}

function mustComplain(node: SimulatedNode, about: string): void {
  if (diagnoseHost(node.state).every(({ weight }) => weight === Weight.Note))
    throw new Error(`why sees no problem on ${node.name}, where a write ${about}`);
}

function settle(cluster: TroubledCluster): void {
  cluster.world.run(SETTLE);
  for (const node of cluster.nodes) if (node.waiting.size > 0) mustComplain(node, 'hangs');
}

/** One more write on each Primary, which meets the faults that are there now. */
function probe(cluster: TroubledCluster): void {
  const before = cluster.nodes.map(({ failedWrites }) => failedWrites);
  cluster.write();
  for (const node of cluster.nodes)
    if (node.failedWrites !== before[node.nodeId]) mustComplain(node, 'fails');
}

/** A promotion that had no answer among the faults may take effect later, when a disk that hangs is repaired. */
function hasPromoted(faults: readonly string[], story: readonly string[]): boolean {
  return faults.some((line) => {
    const [, host, unanswered] =
      /^(\w+): .*drbdadm primary (?:--force )?r0( \(refused: NaN\))?$/.exec(line) ?? [];
    if (unanswered === undefined) return host !== undefined;
    return story.slice(story.indexOf(line)).some((later) => later.startsWith(`${host} has flushed`));
  });
}

class Administrator {
  private readonly gone: readonly string[];
  private readonly nodes: readonly SimulatedNode[];
  private readonly excused = new Set<Write>();

  constructor(private readonly cluster: TroubledCluster) {
    const stopped = cluster.nodes.filter(({ machine }) => !machine.alive);
    const [lost] = stopped;
    const hasOtherData = cluster.nodes.some((node) => node !== lost && this.isConsistent(node));
    this.gone = lost !== undefined && hasOtherData && cluster.seed % 4 === 0 ? [lost.name] : [];
    this.nodes = cluster.nodes.filter(({ name }) => !this.gone.includes(name));
    if (this.gone.length > 0) cluster.story.push(`${lost?.name} is gone for good`);
  }

  private isConsistent(node: SimulatedNode, volumes = this.cluster.shape.volumes): boolean {
    return volumes.every((volume) => {
      const generation = node.machine.alive
        ? generationOf(node.state, volume)
        : node.hasDisk
          ? node.stored(volume)
          : 'none';
      return typeof generation === 'object' && generation.isConsistent;
    });
  }

  private read(): string {
    const { nodes } = this.cluster;
    const hosts = nodes.filter(({ machine }) => machine.alive).map(({ state }) => state);
    const silent = nodes
      .filter(({ machine }) => !machine.alive)
      .map(({ name }) => ({ host: name, problem: 'no route to host' }));
    const planFor = (keep?: string): ClusterPlan =>
      planCluster(RESOURCE, hosts, silent, { gone: this.gone, keep });
    const asked = planFor();
    // All disks here are this resource's own, so the rules for a split brain choose well.
    const present = new ClusterView(
      RESOURCE,
      hosts.filter(({ host }) => !this.gone.includes(host)),
    );
    const isAskedToChoose = asked.notes.some((note) => note.startsWith('Nothing shows which data'));
    const plan = isAskedToChoose ? planFor(chooseKeeper(present)?.keeper.host) : asked;
    const text = clusterText({ name: RESOURCE, hosts, silent }, plan, '', Infinity);
    if (stepsIn(text).length !== plan.steps.length) throw new Error(`steps cannot be read from:\n${text}`);
    for (const [step, host] of text.matchAll(
      /^.*\n +\d+\. on (\w+):\n(?:.*First.*\n)?.*--discard-my-data.*/gm,
    ))
      if (!step.includes(`on ${host}: udrbd backup `))
        throw new Error(`no backup is offered before:\n${step}`);
    this.cluster.story.push(text.replace(/\nHow it came about:.*/s, ''));
    return text;
  }

  private prepare(node: SimulatedNode, first: string): void {
    const { cluster } = this;
    const unreached = /^(?:repair the network|remove the reason).* does not reach (\w+)/.exec(first)?.[1];
    if (unreached !== undefined) cluster.link(node, cluster.node(unreached), 'heal');
    else if (/^repair (or replace )?the disk|^free space|^remove the cause.* IO error/.test(first))
      cluster.mendDisks(node);
    else if (/^start \w+, or make it reachable/.test(first)) node.boot();
    else if (first.startsWith('stop ')) node.stopPrograms();
    else if (
      !/^$|^make protocol the same|^make sure that (all disks are empty|\w+ is switched off)/.test(first)
    )
      throw new Error(`nobody can: ${first}`);
  }

  private follow(steps: readonly PrintedStep[]): void {
    const { cluster } = this;
    const firstLoss = steps.findIndex(({ lost }) => lost !== undefined);
    if (firstLoss >= 0 && steps.slice(firstLoss).some(({ lost }) => lost === undefined))
      throw new Error('a harmless step comes after one that gives up data');
    if (firstLoss >= 0 && this.nodes.some(({ machine }) => !machine.alive))
      throw new Error('data is given up while a host is not known');
    for (const { host, first, command, lost } of steps) {
      const node = cluster.node(host);
      this.prepare(node, first);
      const keeper = /^all (?:writes|data) on .* that (\w+) lacks/.exec(lost ?? '')?.[1];
      for (const write of cluster.flushed)
        if (keeper !== undefined && !cluster.holds(cluster.node(keeper), write)) this.excused.add(write);
      if (cluster.type(node, command) !== 0) return;
    }
  }

  /** When no step is left a host can be Primary, and its writes complete. */
  private useIt(): void {
    const { cluster, nodes } = this;
    // A fault that no request has met yet is nothing that why could know of.
    nodes.forEach((one) => cluster.mendDisks(one));
    const secondaries = nodes.filter(({ snapshot }) => snapshot?.info.role !== Role.Primary);
    secondaries.forEach((one) => one.stopPrograms());
    const node = secondaries.length === nodes.length ? nodes.find(({ hasDisk }) => hasDisk) : undefined;
    if (node !== undefined && cluster.type(node, 'drbdadm primary r0') !== 0)
      throw new Error('no step is advised, and no host can be promoted');
    const failed = (): number => nodes.reduce((sum, one) => sum + one.failedWrites, 0);
    const before = failed();
    cluster.write();
    cluster.world.run(1000);
    if (failed() > before) throw new Error('no step is advised, and a write fails');
    if (nodes.some(({ waiting }) => waiting.size > 0))
      throw new Error('no step is advised, and a write hangs');
  }

  repair(): Outcome {
    const { cluster, nodes } = this;
    const state = nodes
      .map((node) =>
        node.machine.alive
          ? diagnoseHost(node.state)
              .map(({ title }) => title)
              .join()
          : 'off',
      )
      .join('; ');
    // What the faults have destroyed, or left on Inconsistent disks only, no advice brings back.
    const saved = cluster.flushed.filter((write) =>
      nodes.some((node) => this.isConsistent(node, [write.volume]) && cluster.holds(node, write)),
    );
    const faults = [...cluster.story];
    const before = cluster.flushed.length;
    if (!nodes.some(({ machine }) => machine.alive)) nodes[0]?.boot();
    const plans: string[] = [];
    for (let steps = stepsIn(this.read()); steps.length > 0; steps = stepsIn(this.read())) {
      const plan = JSON.stringify(steps);
      if (plans.at(-1) === plan) throw new Error('the same plan is printed twice');
      if (plans.push(plan) > ROUNDS) throw new Error(`not healthy after ${ROUNDS} plans`);
      this.follow(steps);
      settle(cluster);
    }
    if (!cluster.isHealthy(nodes)) throw new Error('no step is advised, and the cluster is not healthy');
    this.useIt();
    const missing = [...saved, ...cluster.flushed.slice(before)].filter((write) =>
      nodes.some((node) => node.hasDisk && !cluster.holds(node, write)),
    );
    const unannounced = missing.filter((write) => !this.excused.has(write));
    if (unannounced.length > 0)
      throw new Error(`flushed writes are lost unannounced: ${JSON.stringify(unannounced)}`);
    if (!hasPromoted(faults, cluster.story) && missing.length > 0)
      throw new Error('flushed writes were given up, and there was no conflict');
    return { state, rounds: plans.length, givenUp: missing.length };
  }
}

/** Throws, with the whole story, unless the cluster ends healthy with every flushed write that the advice did not give up. */
export function followAdvice(seed: number, mistake?: (cluster: TroubledCluster) => void): Outcome {
  const cluster = new TroubledCluster(seed);
  try {
    cluster.makeTrouble();
    probe(cluster);
    mistake?.(cluster);
    settle(cluster);
    return new Administrator(cluster).repair();
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    throw new Error(`seed ${seed}: ${message}\n${cluster.story.join('\n')}`, { cause: error });
  }
}
