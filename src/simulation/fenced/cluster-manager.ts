import { type HelperAnswer, type HelperCall } from '../world/host-helpers';
import { type RandomStream } from '../world/random-stream';
import { type FencedHost, type Surroundings } from './fenced-host';

/** Exit codes of fence-peer (engine.md 13.2). */
const [FAILED, FENCED, SHOT] = [1, 4, 7];

/** What Pacemaker is to the fence-peer handler: who asks first has the other one banned from promotion, and with stonith powered off. */
export class ClusterManager {
  private readonly banned = new Set<FencedHost>();

  constructor(
    private readonly around: Surroundings,
    private readonly hosts: readonly FencedHost[],
    private readonly random: RandomStream,
  ) {
    for (const host of hosts) host.machine.helperScript = (call) => this.answer(host, call);
  }

  get isAllWell(): boolean {
    return this.hosts.every((host) => host.isInSync);
  }
  /** Only with stonith does a Primary stand still until the ban is there: else it may have gone on, and nobody is trusted alone. */
  mayPromote(host: FencedHost): boolean {
    if (!host.isUpToDate || this.banned.has(host)) return false;
    if (this.isAllWell) return true;
    return (
      this.shoots && this.hosts.every((other) => !other.machine.alive || (other.isIdle && !other.isPrimary))
    );
  }
  /** To be asked now and then. */
  liftBans(): void {
    if (this.isAllWell) this.banned.clear();
  }
  private get shoots(): boolean {
    return this.around.settings.net.fencing === 'resource-and-stonith';
  }
  private answer(caller: FencedHost, { command, environment }: HelperCall): HelperAnswer | undefined {
    const peer = this.hosts[Number(environment['DRBD_PEER_NODE_ID'])];
    if (command !== 'fence-peer' || peer === undefined) return undefined;
    const takes = this.random.pick([5, 100, 3000]);
    if (this.banned.has(caller)) return { exitCode: FAILED, takes };
    this.banned.add(peer);
    this.around.histogram.count(this.shoots ? 'peer shot' : 'peer fenced');
    if (this.shoots) this.around.world.later(0, () => peer.machine.stop('power-lost'));
    return { exitCode: this.shoots ? SHOT : FENCED, takes };
  }
}
