/** Watches a rehearsed cluster: what its policies decide, what is synced, and its states over time. */
import { DiskState } from '../../contract/states';
import { type ManagedCluster, resyncBits, type Watcher } from '../../simulation/managed/managed-cluster';
import { type ManagedNode } from '../../simulation/managed/managed-node';
import { statusOf } from '../../simulation/managed/node-status';
import { ACTIVE_BLOCKS, UNTOUCHED_BLOCKS, type Write } from '../../simulation/managed/write-ledger';
import { type Decision, type Frame, type Stage, SYNC_AMOUNTS, type SyncAmount } from '../outcome';

export const serversOf = ({ nodes }: ManagedCluster): number[] =>
  nodes.filter(({ application }) => application.isServing).map(({ index }) => index);

export class Recorder implements Watcher {
  readonly decisions: Decision[] = [];
  readonly stages: Stage[] = [];
  synced: SyncAmount = 'nothing';
  splitBrain = false;
  /** Milliseconds from the start of the stage to its first flushed write. */
  firstCommit: number | undefined;
  private stageBegan = 0;
  private syncTarget: number | undefined;
  private frames: Frame[] = [];
  private commits: Stage['commits'][number][] = [];

  /** Without `keepsFrames` a stage has none. */
  constructor(
    private readonly cluster: ManagedCluster,
    private readonly keepsFrames: boolean,
  ) {
    cluster.watcher = this;
  }

  stage(action: Stage['action'], play: () => void): void {
    const { cluster } = this;
    this.stageBegan = cluster.world.now();
    this.firstCommit = this.syncTarget = undefined;
    [this.frames, this.commits] = [[], []];
    this.addFrame();
    play();
    const cut = cluster.links
      .filter((link) => cluster.isCut(...link))
      .map(([one, two]) => [one.index, two.index] as const);
    this.stages.push({
      action,
      frames: [...this.frames],
      commits: [...this.commits],
      cut,
      servers: serversOf(cluster),
      syncTarget: this.syncTarget,
    });
  }
  private get time(): number {
    return this.cluster.world.now() - this.stageBegan;
  }
  private addFrame(): void {
    if (this.keepsFrames) this.frames.push({ time: this.time, nodes: this.cluster.nodes.map(statusOf) });
  }

  statusChanged(node: ManagedNode): void {
    this.addFrame();
    const { device, layout } = node;
    if (device === undefined) return;
    if (device.now.disk === DiskState.Failed)
      this.decide(node, `on-io-error ${layout.disk['on-io-error'] ?? 'detach'}`, 'detaches its disk');
    if (!node.isPrimary) return;
    const { onNoQuorum, onNoDataAccessible } = device.resource.options;
    const effectOf = (policy: string): string => (policy === 'io-error' ? 'fails I/O' : 'suspends I/O');
    const hasData = [device.now.disk, ...device.peerDevices.map(({ now }) => now.pdsk)].includes(
      DiskState.UpToDate,
    );
    if (!device.now.haveQuorum) this.decide(node, `on-no-quorum ${onNoQuorum}`, effectOf(onNoQuorum));
    else if (!hasData)
      this.decide(node, `on-no-data-accessible ${onNoDataAccessible}`, effectOf(onNoDataAccessible));
  }
  commitEnded(node: ManagedNode, _: Write, ok: boolean): void {
    if (ok) this.firstCommit ??= this.time;
    this.commits.push({ time: this.time, node: node.index, ok });
  }
  logged(node: ManagedNode, line: string): void {
    const bits = resyncBits(line);
    if (bits !== undefined) this.noteResync(node, bits);
    else if (line.includes('Split-Brain detected') && !line.includes('manually'))
      this.noteSplitBrain(node, line);
    else if (line.includes('force secondary!'))
      this.decide(node, 'on-suspended-primary-outdated force-secondary', 'is demoted, and its I/O fails');
    else if (line.includes('fence-peer helper')) {
      const [, code, meaning = 'no valid answer'] = /returned (\d+)(?: \((.*)\))?/.exec(line) ?? [];
      const effect = node.layout.hasFenceHandler ? `gets ${code}: ${meaning}` : 'has no handler to call';
      this.decide(node, 'fence-peer', effect);
    }
  }

  private noteResync(target: ManagedNode, bits: number): void {
    if (bits > 0) this.syncTarget ??= target.index;
    const amount = [1, ACTIVE_BLOCKS, UNTOUCHED_BLOCKS].filter((least) => bits >= least).length;
    this.synced = SYNC_AMOUNTS[Math.max(amount, SYNC_AMOUNTS.indexOf(this.synced))] ?? this.synced;
  }
  private noteSplitBrain(node: ManagedNode, line: string): void {
    this.splitBrain = true;
    const peer = node.peers.find(({ name }) => line.includes(` ${name}: `));
    const net = peer && node.connectionTo(peer)?.net;
    const primaries = Number(
      /(\d) primar/.exec(line)?.[1] ?? Number(node.isPrimary) + Number(peer?.isPrimary),
    );
    const option =
      (['after-sb-0pri', 'after-sb-1pri', 'after-sb-2pri'] as const)[primaries] ?? 'after-sb-0pri';
    const policy = `${option} ${net?.[option] ?? 'disconnect'}`;
    if (line.includes('unresolved')) this.decide(node, policy, 'drops the connection');
    else if (line.includes('from peer')) {
      const byQuorum = node.device?.now.haveQuorum !== peer?.device?.now.haveQuorum;
      this.decide(node, byQuorum ? 'quorum' : policy, 'discards its changes');
    }
  }
  private decide({ index: node }: ManagedNode, policy: string, effect: string): void {
    if (!this.decisions.some((one) => one.node === node && one.policy === policy && one.effect === effect))
      this.decisions.push({ node, policy, effect });
  }
}
