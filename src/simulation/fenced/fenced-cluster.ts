/** The mix `fenced`: several volumes, fencing policies, two Primaries and resyncs by checksum, under a cluster manager. */
import { ConnectionState } from '../../control/contract/states';
import { block, type ClusterSettings } from '../cluster/cluster-settings';
import { Histogram } from '../cluster/histogram';
import * as requests from '../cluster/requests';
import { Violation } from '../cluster/violation';
import { drawn, pauseAfterStep } from '../cluster/draw';
import { type RandomStream } from '../world/random-stream';
import { type World } from '../world/world';
import { ClusterManager } from './cluster-manager';
import { FencedHost, forVolume, type Surroundings } from './fenced-host';
import { SharedVolume } from './shared-volume';

/** What a deed is about. */
interface Cast {
  readonly host: FencedHost;
  readonly peer: FencedHost;
  readonly volume: SharedVolume;
  readonly random: RandomStream;
}
/** False: it makes no sense at this moment. */
type Deed = (cast: Cast) => boolean | void;

/** Blocks that each host writes to. */
const BLOCKS = 8;

export class FencedCluster implements Surroundings {
  readonly histogram = new Histogram();
  readonly volumes: readonly number[];
  private readonly hosts: readonly FencedHost[];
  private readonly shared: readonly SharedVolume[];
  private readonly manager: ClusterManager;
  private readonly deeds: readonly (readonly [weight: number, deed: Deed])[] = [
    [50, (cast) => this.write(cast)],
    [15, (cast) => this.read(cast)],
    [12, (cast) => this.promote(cast)],
    [2, (cast) => this.demote(cast)],
    [12, (cast) => this.mend(cast.host)],
    [1, ({ host, random }) => host.machine.stop(random.pick(['power-lost', 'process-killed']))],
    [0.5, ({ host, peer }) => this.world.network.resetStreams(host.address, peer.address)],
    [0.5, ({ host, peer }) => this.world.network.blackhole(host.address, peer.address)],
    [0.5, ({ host, peer }) => host.isIdle && host.ask([requests.disconnectRequest(peer)])],
    [3, (cast) => this.lookAfterVolume(cast)],
    [4, () => void this.world.runUntil(() => this.manager.isAllWell, 3000, 50)],
  ];

  constructor(
    readonly world: World,
    readonly settings: ClusterSettings,
    readonly protocol: number | undefined,
    private readonly random: RandomStream,
  ) {
    this.volumes = [0, 1, 2].slice(0, random.between(1, 3));
    this.shared = this.volumes.map((number) => new SharedVolume(this, number));
    this.hosts = Array.from({ length: settings.hosts }, (_, nodeId) => new FencedHost(this, nodeId));
    this.manager = new ClusterManager(this, this.hosts, random.split('handlers'));
    for (const host of this.hosts)
      host.machine.onStopped = () => {
        host.openers = [];
        for (const volume of this.shared) volume.hostStopped(host);
      };
  }

  bringUp(): void {
    for (const host of this.hosts) this.mend(host);
    this.waitFor('all connections', () => this.hosts.every((host) => host.isEstablished));
    this.hosts[0]?.ask(this.hosts[0].forAllVolumes(requests.clearBitmapRequest));
    this.waitFor('the first generation', () => this.manager.isAllWell);
  }
  step(number: number): void {
    const random = this.random.split(`step ${number}`);
    this.world.trace.line(() => `--- step ${number}`);
    this.manager.liftBans();
    for (let tries = 0; tries < 4; tries++) {
      const host = random.pick(this.hosts);
      const cast = { host, peer: random.pick(this.peersOf(host)), volume: random.pick(this.shared), random };
      if (drawn(this.deeds, random)?.(cast) !== false) break;
    }
    this.world.run(pauseAfterStep(random));
  }
  judgeAtRest(): void {
    const atPeace = (): boolean => {
      for (const host of this.hosts) this.mend(host);
      return this.manager.isAllWell && !this.hosts.some((host) => this.isInUse(host));
    };
    // A loss may not have been noticed yet.
    this.waitFor('peace', atPeace);
    this.world.run(20_000);
    this.waitFor('lasting peace', atPeace);
    for (const volume of this.shared) volume.judgeAtRest(this.hosts);
  }

  private waitFor(what: string, condition: () => boolean): void {
    if (this.world.runUntil(condition, 120_000, 50)) return;
    throw new Violation(`still waiting for ${what}: ${this.hosts.map((host) => host.describe()).join('; ')}`);
  }
  private peersOf(host: FencedHost): FencedHost[] {
    return this.hosts.filter((other) => other !== host);
  }
  private isInUse(host: FencedHost): boolean {
    return this.shared.some((volume) => volume.isUsedBy(host));
  }

  /** Two Primaries have blocks of their own: the last write of one that has stopped may still be on its way. */
  private write({ host, volume, random }: Cast): boolean | void {
    const opener = host.openers[volume.number];
    if (opener === undefined) return false;
    const first = this.settings.net['allow-two-primaries'] ? host.nodeId * BLOCKS : 0;
    if (this.peersOf(host).some((peer) => peer.isPrimary))
      this.histogram.count('write beside another Primary');
    volume.commit(host, opener, (first + random.below(BLOCKS)) * block, random.chance(0.5));
  }
  private read({ host, volume, random }: Cast): boolean | void {
    const opener = host.openers[volume.number];
    return (
      opener !== undefined && volume.read(host, opener, random.below(BLOCKS * this.hosts.length) * block)
    );
  }
  private promote({ host }: Cast): boolean | void {
    const most = this.settings.net['allow-two-primaries'] ? 2 : 1;
    if (!host.isIdle || this.hosts.filter((one) => one.isPrimary).length >= most) return false;
    return (
      !host.isPrimary &&
      this.manager.mayPromote(host) &&
      host.ask([requests.roleRequest('primary')], () => host.open())
    );
  }
  private demote({ host }: Cast): boolean | void {
    if (!host.isIdle || !host.isPrimary || this.isInUse(host)) return false;
    host.close();
    host.ask([requests.roleRequest('secondary')]);
  }
  private lookAfterVolume({ host, peer, volume, random }: Cast): boolean | void {
    const command = random.pick(['verify', 'pause-sync', 'invalidate-remote'] as const);
    if (!host.isIdle || (command === 'invalidate-remote' && (peer.isPrimary || !this.manager.isAllWell)))
      return false;
    host.ask([forVolume(requests.peerDeviceRequest(command, peer), volume.number)]);
  }
  /** The next thing that keeps this host from being in sync. */
  private mend(host: FencedHost): void {
    const { network } = this.world;
    if (!host.machine.alive) return host.start(this.peersOf(host));
    for (const peer of this.peersOf(host)) {
      if (network.link(host.address, peer.address).blackholed) network.heal(host.address, peer.address);
      const connection = host.resource?.connectionTo(peer.nodeId);
      if (connection === undefined || !host.isIdle) continue;
      const paused = connection.peerDevices.find(({ now }) => now.resyncSuspUser);
      if (connection.now.cstate === ConnectionState.StandAlone) host.ask([requests.connectRequest(peer)]);
      else if (paused)
        host.ask([forVolume(requests.peerDeviceRequest('resume-sync', peer), paused.device.vnr)]);
    }
  }
}
