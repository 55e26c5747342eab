/** What a fence-peer handler answers (engine.md 13.2). A working one reaches the peer by another way than DRBD's link. */
import { DiskState } from '../../control/contract/states';
import { minor } from '../cluster/requests';
import { type HelperAnswer, type HelperCall } from '../world/host-helpers';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';

const [FAILED, FENCED, PEER_IS_PRIMARY, SHOT] = [1, 4, 6, 7];
/** Milliseconds. */
const TAKES = 50;

export class FenceAgent {
  /** The exit code of an agent that does nothing else; undefined: it works. */
  brokenAnswer: number | undefined;
  /** Who may not be promoted, and the node that has asked for that. */
  private readonly bans = new Map<ManagedNode, ManagedNode>();

  constructor(private readonly cluster: ManagedCluster) {}

  isBanned(node: ManagedNode): boolean {
    return this.bans.has(node);
  }
  /** As the unfence-peer handler does: a ban ends when its node is in sync with the one that asked for it. */
  liftBans(): void {
    for (const [node, by] of this.bans) {
      const whole = node.layout.diskless ? DiskState.Diskless : DiskState.UpToDate;
      if (by.viewOf(node)?.now.pdsk === whole && node.diskState === whole) this.bans.delete(node);
    }
  }
  answer(caller: ManagedNode, { command, environment }: HelperCall): HelperAnswer | undefined {
    const peer = caller.peers.find(({ nodeId }) => String(nodeId) === environment['DRBD_PEER_NODE_ID']);
    if (command !== 'fence-peer' || peer === undefined || !caller.layout.hasFenceHandler) return undefined;
    return { exitCode: this.brokenAnswer ?? this.fence(caller, peer), takes: TAKES };
  }
  private fence(caller: ManagedNode, peer: ManagedNode): number {
    if (this.isBanned(caller)) return FAILED;
    if (peer.isPrimary && !caller.isPrimary) return PEER_IS_PRIMARY;
    const shoots = caller.viewOf(peer)?.connection.options.fencing === 'resource-and-stonith';
    this.bans.set(peer, caller);
    this.cluster.world.later(0, () => {
      if (!peer.alive) return;
      if (shoots) this.cluster.stop(peer, 'power-lost');
      else peer.ask({ command: 'outdate', minor });
    });
    return shoots ? SHOT : FENCED;
  }
}
