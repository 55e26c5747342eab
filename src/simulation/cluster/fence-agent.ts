/** What a fence-peer handler answers (engine.md 13.2). A working one reaches the peer by another way than DRBD's link. */
import { type HelperAnswer, type HelperCall } from '../world/host-helpers';
import { type Node } from './node';
import { deviceRequest } from './requests';

const [FAILED, FENCED, PEER_IS_PRIMARY, SHOT] = [1, 4, 6, 7];

export class FenceAgent {
  /** The exit code of an agent that does nothing else; undefined: it works. */
  brokenAnswer: number | undefined;
  /** Who may not be promoted, and the node that has asked for that. */
  readonly bans = new Map<Node, Node>();

  /** Milliseconds of one call. */
  takes = 50;

  constructor(nodes: readonly Node[]) {
    for (const node of nodes) node.machine.helperScript = (call) => this.answer(node, call);
  }

  /** As the unfence-peer handler does: a ban ends when its node is in sync with the one that asked for it. */
  liftBans(): void {
    for (const [node, by] of this.bans)
      if (by.viewOf(node)?.pdsk === node.healthyDisk && node.diskState === node.healthyDisk)
        this.bans.delete(node);
  }

  private answer(caller: Node, { command, environment }: HelperCall): HelperAnswer | undefined {
    const peer = caller.peers.find(({ nodeId }) => String(nodeId) === environment['DRBD_PEER_NODE_ID']);
    if (command !== 'fence-peer' || peer === undefined || !caller.layout.hasFenceHandler) return undefined;
    return { exitCode: this.brokenAnswer ?? this.fence(caller, peer), takes: this.takes };
  }

  private fence(caller: Node, peer: Node): number {
    if (this.bans.has(caller)) return FAILED;
    if (peer.isPrimary && !caller.isPrimary) return PEER_IS_PRIMARY;
    const shoots = caller.connectionTo(peer)?.net.fencing === 'resource-and-stonith';
    this.bans.set(peer, caller);
    caller.cluster.world.later(0, () => {
      if (!peer.alive) return;
      if (shoots) peer.stop('power-lost');
      else peer.runAll(peer.forAllVolumes([deviceRequest('outdate')]));
    });
    return shoots ? SHOT : FENCED;
  }
}
