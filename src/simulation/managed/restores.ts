/**
 * Snapshots of a node's disks and votes, and their restores. What may be restored, and who could know of it, is decided here by the writes
 * and the clock alone, and never by what the engine has stored.
 */
import { ConnectionState, DiskState } from '../../contract/states';
import { missingBy } from '../checker/ledger';
import { onHost, type Steps } from '../history/steps';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { canDestroyDisk, isDispensable } from './member-steps';
import { type Write } from './write-ledger';

/** Milliseconds without a fault after a write, from which on docs/guarantees.md promises that an earlier snapshot is detected. */
const CALM = 1500;

interface Snapshot {
  readonly disks: readonly Uint8Array[];
  readonly restoreVotes: () => void;
  /** The id of the last write that had been issued, and `witnessed` of the node. */
  readonly lastWrite: number;
  /** No request was in flight, and no write unflushed. */
  readonly isQuiet: boolean;
  readonly witnessed: number;
}

export class Restores {
  /** Something was restored or lost, and the cluster has not been healthy since. Until then its storage breaks the usual invariants. */
  isUnsettled = false;
  hasHappened = false;
  private readonly snapshots = new Map<ManagedNode, Snapshot>();
  private readonly withOldVotes = new Set<ManagedNode>();
  /** By volume: the id of the last write that was issued, and of the last that was followed by calm. */
  private readonly issued: number[] = [];
  private readonly calm: number[] = [];
  /** The id of the last calm write for which the node was connected to the Primary. It goes with the node's votes. */
  private readonly witnessed = new Map<ManagedNode, number>();

  constructor(private readonly cluster: ManagedCluster) {}

  writeIssued({ volume, id }: Write): void {
    this.issued[volume] = id;
  }
  writeCompleted(primary: ManagedNode, { volume, id }: Write): void {
    const { cluster } = this;
    if (this.snapshots.size === 0) return;
    const { changes } = cluster;
    cluster.world.later(CALM, () => {
      const isDisturbed = ({ hasCutLink, isStalled, awaitsResumeIo, hasBadDisk, machine }: ManagedNode) =>
        hasCutLink ||
        isStalled ||
        awaitsResumeIo ||
        hasBadDisk ||
        machine.votes.delay > 0 ||
        machine.votes.fails;
      if (cluster.changes !== changes || cluster.aliveNodes.some(isDisturbed)) return;
      this.calm[volume] = Math.max(this.calm[volume] ?? 0, id);
      for (const node of groupOf(primary))
        this.witnessed.set(node, Math.max(this.witnessed.get(node) ?? 0, id));
    });
  }
  settled(): void {
    this.isUnsettled = false;
    this.withOldVotes.clear();
  }

  take(node: ManagedNode): void {
    this.snapshots.set(node, {
      disks: node.layout.diskless ? [] : node.disks.map(({ medium }) => medium.readNow(0, medium.size)),
      restoreVotes: node.machine.votes.snapshot(),
      lastWrite: this.cluster.ledger.last?.id ?? 0,
      isQuiet: this.cluster.nodes.every(
        ({ application }) => !application.isWaiting && !application.hasUnflushed,
      ),
      witnessed: this.witnessed.get(node) ?? 0,
    });
  }

  canRestoreVotes(node: ManagedNode): boolean {
    return this.snapshots.has(node) && node.absence !== 'removed';
  }
  /** Another disk has all flushed writes, and the snapshot is not of the last second before the writes ended. */
  canRestoreDisks(node: ManagedNode): boolean {
    const { disks = [], lastWrite = 0, isQuiet = false } = this.snapshots.get(node) ?? {};
    const fits = node.disks.every(({ medium }, volume) => medium.size === disks[volume]?.length);
    const isOld = this.cluster.volumes.every(
      (volume) =>
        (isQuiet && (this.issued[volume] ?? 0) <= lastWrite) || (this.calm[volume] ?? 0) > lastWrite,
    );
    return (
      fits &&
      isOld &&
      node.absence !== 'removed' &&
      !node.layout.diskless &&
      !node.hasBadDisk &&
      canDestroyDisk(node)
    );
  }

  /** Powers the node off first. */
  restore(node: ManagedNode, what: { readonly disks?: true; readonly votes?: true }): boolean {
    const taken = this.snapshots.get(node);
    const hasDisks = what.disks === true && !node.layout.diskless;
    if (taken === undefined || !(hasDisks ? this.canRestoreDisks(node) : this.canRestoreVotes(node)))
      return false;
    if (node.alive) node.stop('power-lost');
    if (hasDisks && !isDispensable(node)) return true;
    this.isUnsettled = this.hasHappened = true;
    if (hasDisks) {
      for (const [volume, bytes] of taken.disks.entries()) node.disks[volume]?.medium.writeNow(0, bytes);
      // It may resync any other disk before it is found out.
      for (const one of this.cluster.nodes) one.needsFullSync = true;
    }
    if (what.votes === true) {
      taken.restoreVotes();
      this.witnessed.set(node, taken.witnessed);
      this.withOldVotes.add(node);
    }
    return true;
  }

  loseVotes(node: ManagedNode): void {
    node.machine.votes.clear();
    this.witnessed.delete(node);
    this.withOldVotes.delete(node);
  }

  /**
   * The node would serve old data, and neither it nor a connected one can know: restored votes take the place of those that did. The
   * administrator has to wait then. In every other case it is for udrbd to refuse the promotion.
   */
  cannotKnow(node: ManagedNode): boolean {
    const group = groupOf(node);
    if (!group.some((one) => this.withOldVotes.has(one))) return false;
    const disks = group.filter(({ diskState }) => diskState >= DiskState.Outdated);
    const firstLacking = disks.map((one) => missingBy(this.cluster.ledger.lacksOn(one))[0]?.id ?? Infinity);
    const oldest = Math.max(...firstLacking);
    return oldest < Infinity && group.every((one) => (this.witnessed.get(one) ?? 0) < oldest);
  }
}

const groupOf = (node: ManagedNode): ManagedNode[] => [
  node,
  ...node.peers.filter((peer) => node.viewOf(peer)?.cstate === ConnectionState.Connected),
];

export const restoreSteps: Steps<ManagedCluster> = onHost<ManagedCluster>({
  snapshot: (node) => node.cluster.restores.take(node),
  restore: (node) => node.cluster.restores.restore(node, { disks: true, votes: true }),
  'restore-disk': (node) => node.cluster.restores.restore(node, { disks: true }),
  'restore-votes': (node) => node.cluster.restores.restore(node, { votes: true }),
  'lose-votes': (node) => {
    if (node.alive) return false;
    node.cluster.restores.isUnsettled = true;
    return node.cluster.restores.loseVotes(node);
  },
});
