/** One history as it is rehearsed, from a healthy cluster to its outcome. */
import { endsSettled, type Step } from '../../simulation/history/parse-history';
import { type FindingKind } from '../../simulation/managed/finding';
import { complaints } from '../../simulation/managed/health';
import { isAsynchronous, type Layout } from '../../simulation/cluster/layout';
import { type ManagedCluster } from '../../simulation/managed/managed-cluster';
import { type ManagedNode } from '../../simulation/managed/managed-node';
import { isConnected, statusOf } from '../../simulation/managed/node-status';
import { isFault, possibleRepairs, stepOf } from '../../simulation/managed/choices';
import { playStep, withCluster } from '../../simulation/managed/play-managed';
import { type OperatorCommand, type Outcome, type Service, type Stage } from '../outcome';
import { nextCommands, runCommand, runCommands } from './operator';
import { Recorder, serversOf } from './recorder';

const OPERATOR_ROUNDS = 5;
/** Milliseconds from a commit to a fault: it is acknowledged by then, and under protocol A has not arrived yet. */
const LEAD = { synchronous: 200, asynchronous: 5 };
/** Whether `--force` helps a node, by its situation: finding out takes a run of its own. */
const forceHelps = new Map<string, boolean>();

/** Its options, its state, and those of the peers that it is connected to. */
function situationOf(node: ManagedNode): string {
  const { role, disk, quorum, peers } = statusOf(node);
  const connected = node.peers.filter(({ index }) =>
    peers.some((one) => one.peer === index && isConnected(one)),
  );
  const { resource, connections, hasFenceHandler } = node.layout;
  const links = connections.map(({ net, peerDevice }) => JSON.stringify([net, peerDevice])).sort();
  const states = connected.map((peer) => [peer.isPrimary, peer.diskState].join()).sort();
  return JSON.stringify([resource, hasFenceHandler, links, role, disk, quorum, states]);
}

export class RehearsedRun {
  readonly steps: Step[] = [];
  private readonly recorder: Recorder;
  private readonly operator: OperatorCommand[] = [];
  private afterFault: Pick<Outcome, 'servers' | 'stall'> & { readonly serves: () => Service };
  private lastServers: readonly number[];

  constructor(
    readonly cluster: ManagedCluster,
    keepsFrames = false,
  ) {
    this.recorder = new Recorder(cluster, keepsFrames);
    this.lastServers = serversOf(cluster);
    this.afterFault = { servers: this.lastServers, stall: 0, serves: () => 'at once' };
  }
  get stages(): readonly Stage[] {
    return this.recorder.stages;
  }

  /** What has happened so far and will show in the outcome. */
  get pastKey(): string {
    const { splitBrain, synced } = this.recorder;
    return [splitBrain, synced === 'whole disk', ...this.cluster.findings.map(({ kind }) => kind)].join();
  }

  play(step: Step): void {
    const { cluster, recorder } = this;
    if (isFault(step) && endsSettled(this.steps))
      playStep(cluster, {
        ...stepOf('wait'),
        pause: LEAD[isAsynchronous(cluster.layout) ? 'asynchronous' : 'synchronous'],
      });
    this.steps.push(step);
    recorder.stage(step, () => playStep(cluster, step));
    if (step.pause !== 'settle') return;
    const servers = serversOf(cluster);
    if (isFault(step)) {
      const stall = servers.length > 0 ? recorder.firstCommit : undefined;
      this.afterFault = { servers, stall, serves: this.serviceOf(servers) };
    }
    this.lastServers = servers;
  }
  private serviceOf(servers: readonly number[]): () => Service {
    const { layout, aliveNodes, fenceAgent } = this.cluster;
    if (servers.some((node) => this.lastServers.includes(node))) return () => 'at once';
    if (servers.length > 0) return () => 'after primary';
    const steps = [...this.steps];
    const candidates = aliveNodes.map((node) => ({
      index: node.index,
      key: [fenceAgent.brokenAnswer, fenceAgent.bans.has(node), situationOf(node)].join(),
    }));
    const helps = ({ index, key }: (typeof candidates)[number]): boolean => {
      const known = forceHelps.get(key) ?? servesByForce(layout, steps, index);
      forceHelps.set(key, known);
      return known;
    };
    return () => (candidates.some(helps) ? 'only with --force' : 'nobody');
  }

  /** Ends the faults that are left, and has the operator do what is needed. */
  finish(): void {
    const { cluster } = this;
    for (let left = 4 * cluster.nodes.length; left > 0; left--) {
      const [step] = possibleRepairs(cluster, false);
      if (step !== undefined) this.play(step);
    }
    for (let round = 0; round < OPERATOR_ROUNDS && complaints(cluster).length > 0; round++) {
      const commands = nextCommands(cluster, this.operator);
      if (commands.length === 0) return;
      this.operator.push(...commands);
      this.recorder.stage(commands, () => runCommands(cluster, commands));
    }
  }

  get outcome(): Outcome {
    const { cluster, recorder, afterFault } = this;
    const found = (kind: FindingKind): string | undefined =>
      cluster.findings.find((one) => one.kind === kind)?.text;
    const error = found('engine-error')?.split('\n')[0];
    const differs = found('lost-write') === undefined ? found('disks-differ') : undefined;
    return {
      ...afterFault,
      serves: afterFault.serves(),
      lostWrites: found('lost-write') !== undefined,
      staleReads: found('stale-read') !== undefined && !recorder.splitBrain,
      splitBrain: recorder.splitBrain || found('split-brain') !== undefined,
      decisions: recorder.decisions,
      operator: this.operator,
      unresolved:
        error === undefined ? (complaints(cluster)[0] ?? differs) : `udrbd itself fails here: ${error}`,
      synced: recorder.synced,
    };
  }
}

/** Undefined if the application cannot start on the layout's first Primary. */
export function rehearseRun(
  layout: Layout,
  play: (played: RehearsedRun) => void,
  keepsFrames = false,
): RehearsedRun | undefined {
  let played: RehearsedRun | undefined;
  withCluster(layout, (cluster) => play((played = new RehearsedRun(cluster, keepsFrames))));
  return played;
}

function servesByForce(layout: Layout, steps: readonly Step[], node: number): boolean {
  const played = rehearseRun(layout, (run) => {
    const { cluster } = run;
    for (const step of steps) run.play(step);
    cluster.manager.isOn = false;
    if (cluster.nodes[node]?.isPrimary) runCommand(cluster, { node, command: 'secondary --force' });
    runCommand(cluster, { node, command: 'primary --force' });
    cluster.world.run(cluster.patience);
  });
  return played !== undefined && serversOf(played.cluster).length > 0;
}
