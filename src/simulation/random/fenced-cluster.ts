/** The workload `fenced`: several volumes, fencing policies, two Primaries and resyncs by checksum. */
import { DiskState, ReplicationState } from '../../contract/states';
import { type Opener } from '../../engine/application-io';
import { type PeerDevice } from '../../engine/model/objects';
import { compareDisks, throwViolation } from '../checker/compare-disks';
import { isHealthy } from '../checker/health';
import { Cluster } from '../cluster/cluster';
import { type EngineFactory } from '../cluster/engine-view';
import { FenceAgent } from '../cluster/fence-agent';
import { type ClusterSettings, layoutOf } from '../cluster/layout';
import { isDone, Node } from '../cluster/node';
import * as requests from '../cluster/requests';
import { Violation } from '../cluster/violation';
import { sectorsPerBlock as block } from '../checker/tagged-sectors';
import { type RandomStream } from '../world/random-stream';
import { type World } from '../world/world';
import { SharedVolume } from './shared-volume';
import { drawn, pauseAfterStep } from './workload';

/** Blocks that each node writes to. */
const BLOCKS = 8;

class FencedNode extends Node {
  declare readonly cluster: FencedCluster;
  /** By volume, while applications run here. */
  openers: Opener[] = [];

  override get inFlight(): number {
    return this.cluster.shared.reduce((sum, volume) => sum + volume.inFlightOn(this), 0);
  }

  protected override stopped(): void {
    this.openers = [];
    for (const volume of this.cluster.shared) volume.nodeStopped(this);
  }

  /** Of all volumes. */
  get peerDevices(): PeerDevice[] {
    return this.device?.resource.devices.flatMap((device) => device.peerDevices) ?? [];
  }

  get isUpToDate(): boolean {
    return this.device?.resource.devices.every(({ now }) => now.disk === DiskState.UpToDate) === true;
  }

  get isConnected(): boolean {
    const { peerDevices } = this;
    return (
      this.isIdle &&
      peerDevices.length > 0 &&
      peerDevices.every(({ now }) => now.repl === ReplicationState.Established)
    );
  }

  open(): void {
    this.machine.input(() => {
      for (const device of this.exports)
        device?.open({ command: 'application', pid: 1 }, true, false, {
          onOpened: (opener) => (this.openers[device.volume] = opener),
          onOpenFailed: (error) => {
            throw new Violation(`${this.name} is Primary and cannot be opened: error ${error}`);
          },
        });
    });
  }

  /** The next thing that keeps it from being in sync. */
  repair(): void {
    if (!this.alive) return this.start();
    for (const peer of this.peers) {
      if (this.cluster.isCut(this, peer)) this.cluster.heal(this, peer);
      if (!this.isIdle) continue;
      const paused = this.peerDevices.find(
        ({ now, connection }) => connection.peerNodeId === peer.nodeId && now.resyncSuspUser,
      );
      if (this.standsAlone(peer)) this.ask(requests.connectRequest(peer));
      else if (paused)
        this.ask(requests.forVolume(requests.peerDeviceRequest('resume-sync', peer), paused.device.vnr));
    }
  }
}

/** What a step is about. */
interface Draw {
  readonly node: FencedNode;
  readonly peer: FencedNode;
  readonly volume: SharedVolume;
  readonly random: RandomStream;
}

export class FencedCluster extends Cluster<FencedNode> {
  readonly nodes: readonly FencedNode[] = this.layout.nodes.map(
    (one, index) => new FencedNode(this, index, one),
  );
  readonly shared: readonly SharedVolume[] = this.volumes.map((number) => new SharedVolume(this, number));
  private readonly fenceAgent: FenceAgent;
  /** False: the step makes no sense at this moment. */
  private readonly choices: readonly (readonly [weight: number, choice: (draw: Draw) => boolean | void])[] = [
    [50, (draw) => this.write(draw)],
    [15, (draw) => this.read(draw)],
    [12, (draw) => this.promote(draw)],
    [2, (draw) => this.demote(draw)],
    [12, ({ node }) => node.repair()],
    [1, ({ node, random }) => node.stop(random.pick(['power-lost', 'process-killed']))],
    [0.5, ({ node, peer }) => this.world.network.resetStreams(node.address, peer.address)],
    [0.5, ({ node, peer }) => this.world.network.blackhole(node.address, peer.address)],
    [0.5, ({ node, peer }) => node.isIdle && node.ask(requests.disconnectRequest(peer))],
    [3, (draw) => this.lookAfterVolume(draw)],
    [4, () => void this.world.runUntil(() => this.isHealthy, 3000, 50)],
  ];

  constructor(
    world: World,
    private readonly settings: ClusterSettings,
    makeEngine: EngineFactory,
    private readonly random: RandomStream,
  ) {
    super(world, layoutOf(settings), {
      makeEngine,
      dataSectors: settings.dataSectors,
      volumes: random.between(1, 3),
    });
    const delays = random.split('handlers');
    this.fenceAgent = new FenceAgent(this.nodes, () => delays.pick([5, 100, 3000]));
  }

  private get isHealthy(): boolean {
    return this.nodes.every((node) => node.isIdle) && isHealthy(this);
  }

  bringUp(): void {
    for (const node of this.nodes) node.start();
    this.waitFor('all connections', () => this.nodes.every((node) => node.isConnected), 50);
    this.nodes[0]?.run(this.nodes[0].forAllVolumes([requests.clearBitmapRequest]));
    this.waitFor('the first UUID', () => this.isHealthy, 50);
  }

  step(number: number): void {
    const random = this.random.split(`step ${number}`);
    this.world.trace.line(() => `--- step ${number}`);
    if (this.isHealthy) this.fenceAgent.bans.clear();
    for (let tries = 0; tries < 4; tries++) {
      const node = random.pick(this.nodes);
      const draw = { node, peer: random.pick(node.peers), volume: random.pick(this.shared), random };
      if (drawn(this.choices, random)?.(draw) !== false) break;
    }
    this.world.run(pauseAfterStep(random));
  }

  checkConverged(): void {
    const hasConverged = (): boolean => {
      for (const node of this.nodes) node.repair();
      return this.isHealthy && this.nodes.every(({ inFlight }) => inFlight === 0);
    };
    // A loss may not have been noticed yet.
    this.waitFor('convergence', hasConverged, 50);
    this.world.run(20_000);
    this.waitFor('lasting convergence', hasConverged, 50);
    compareDisks(
      this,
      this.shared.map(({ ledger }) => ledger),
      throwViolation,
    );
  }

  /** Two Primaries have blocks of their own: the last write of one that has stopped may still be on its way. */
  private write({ node, volume, random }: Draw): boolean | void {
    const opener = node.openers[volume.number];
    if (opener === undefined) return false;
    const first = this.settings.net['allow-two-primaries'] ? node.nodeId * BLOCKS : 0;
    if (node.peers.some((peer) => peer.isPrimary)) this.histogram.count('write beside another Primary');
    volume.commit(node, opener, (first + random.below(BLOCKS)) * block, random.chance(0.5));
  }

  private read({ node, volume, random }: Draw): boolean | void {
    const opener = node.openers[volume.number];
    return (
      opener !== undefined && volume.read(node, opener, random.below(BLOCKS * this.nodes.length) * block)
    );
  }

  /** Only with stonith does a Primary stand still until the ban is there: else it may have newer data, and no node is trusted alone. */
  private promote({ node }: Draw): boolean | void {
    const { fencing, 'allow-two-primaries': allowsTwo } = this.settings.net;
    if (!node.isIdle || node.isPrimary || !node.isUpToDate || this.fenceAgent.bans.has(node)) return false;
    if (this.nodes.filter((one) => one.isPrimary).length >= (allowsTwo ? 2 : 1)) return false;
    const isFenced =
      fencing === 'resource-and-stonith' && this.aliveNodes.every((one) => one.isIdle && !one.isPrimary);
    return (
      (this.isHealthy || isFenced) &&
      node.ask(requests.roleRequest('primary'), (reply) => isDone(reply) && node.open())
    );
  }

  private demote({ node }: Draw): boolean | void {
    if (!node.isIdle || !node.isPrimary || node.inFlight > 0) return false;
    node.machine.input(() => node.openers.splice(0).forEach((opener) => opener.close()));
    node.ask(requests.roleRequest('secondary'));
  }

  private lookAfterVolume({ node, peer, volume, random }: Draw): boolean | void {
    const command = random.pick(['verify', 'pause-sync', 'invalidate-remote'] as const);
    if (!node.isIdle || (command === 'invalidate-remote' && (peer.isPrimary || !this.isHealthy)))
      return false;
    node.ask(requests.forVolume(requests.peerDeviceRequest(command, peer), volume.number));
  }
}
