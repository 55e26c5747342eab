import { DiskState, ReplicationState } from '../../contract/states';
import { type RandomStream } from '../world/random-stream';
import { type CheckedCluster } from '../checker/checked-cluster';
import { type CheckedNode } from '../checker/checked-node';
import { sectorsPerBlock as block } from '../checker/tagged-sectors';

/** Of all runs: the others are left alone. */
const AFFECTED_RUNS = 0.4;
/** Of the ends in such a run, so that the same two hosts meet with it again and again. */
const LATE_ENDS = 0.8;

/**
 * The end of a resync that its source does not hear of: the connection is lost first, and applications go on writing. The source believes
 * in a target that is Inconsistent, which is UpToDate.
 */
export class UnheardResyncEnds {
  /** Only during the steps of a run, not while the cluster converges. */
  enabled = false;
  private readonly targets = new Set<CheckedNode>();

  constructor(
    private readonly cluster: CheckedCluster,
    private readonly random: RandomStream,
  ) {
    if (!random.chance(AFFECTED_RUNS)) return;
    const { world } = cluster;
    const before = world.observer;
    world.observer = () => {
      before();
      this.observe();
    };
  }

  private observe(): void {
    for (const target of this.cluster.nodes) {
      if (target.diskState === DiskState.Inconsistent) this.targets.add(target);
      else if (this.targets.delete(target) && target.diskIsUpToDate && this.enabled) this.resyncEnded(target);
    }
  }
  private resyncEnded(target: CheckedNode): void {
    const source = target.peers.find((peer) => peer.viewOf(target)?.repl === ReplicationState.SyncSource);
    if (source === undefined || !this.random.chance(LATE_ENDS)) return;
    const { world, histogram } = this.cluster;
    const link = target.linkTo(source);
    if (link.blackholed) return;
    histogram.count('the end of a resync is not heard');
    world.network.blackhole(link.from, link.to);
    const patience = this.random.fraction() * 3000;
    for (let i = this.random.between(0, 12); i > 0; i--)
      world.later(this.random.fraction() * patience, () => this.write());
    world.later(patience, () => {
      // It was healed: the run is over, perhaps.
      if (!link.blackholed) return;
      world.network.resetStreams(link.from, link.to);
      world.later(1, () => world.network.heal(link.from, link.to));
    });
  }
  private write(): void {
    if (!this.enabled) return;
    const node = this.cluster.nodes.find(({ alive, application }) => alive && application.isOpen);
    if (node === undefined || node.application.inFlight > 64) return;
    node.application.write(this.random.pick(this.cluster.settings.hotSectors), block, 'write');
  }
}
