/** In a cluster whose members change, each node has a drbd.conf of its own, and gets the newest one only when it is adjusted. */
import { surelyKeepsQuorum } from '../../contract/quorum';
import { type NodeLayout } from '../cluster/layout';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';

/** One version of drbd.conf: by index, whether the node has a disk. */
export type Members = ReadonlyMap<number, boolean>;
export const EDITS = ['join-disk', 'join-diskless', 'retire', 'toggle'] as const;
export type Edit = (typeof EDITS)[number];

const disksIn = (members: Members): number => [...members.values()].filter(Boolean).length;

export class ConfigFiles {
  /** The newest version. Undefined: the members of this cluster do not change node by node. */
  wanted: Members | undefined;
  /** By node: the file that it has, and the last one that `adjust` has brought it to. A spare machine has none. */
  private readonly installed = new Map<ManagedNode, Members>();
  private readonly applied = new Map<ManagedNode, Members>();
  /** The nodes in the order in which the administrator turns to them. */
  private turns: ManagedNode[] = [];

  constructor(private readonly cluster: ManagedCluster) {}

  begin(): void {
    const { nodes, layout } = this.cluster;
    if (layout.changes === undefined) return;
    const members = nodes.filter(({ index }) => !layout.spares?.includes(index));
    this.wanted = new Map(members.map((node) => [node.index, !node.layout.diskless]));
    this.turns = [...nodes];
    for (const node of nodes) node.absence = members.includes(node) ? undefined : 'removed';
    for (const node of members) this.noteApplied(node, this.install(node));
  }

  of(node: ManagedNode): Members | undefined {
    return this.installed.get(node);
  }
  isSpare(node: ManagedNode): boolean {
    return this.wanted !== undefined && !this.installed.has(node);
  }

  /** The nodes that have yet to be brought to the newest file, or to leave. */
  get stale(): ManagedNode[] {
    const { wanted } = this;
    return this.turns.filter((node) =>
      this.isSpare(node) ? wanted?.has(node.index) : this.applied.get(node) !== wanted,
    );
  }
  /** If this node's turn fails, the others come first. */
  noteTried(node: ManagedNode): void {
    this.turns = [...this.turns.filter((one) => one !== node), node];
  }
  noteApplied(node: ManagedNode, members: Members): void {
    this.applied.set(node, members);
  }
  uninstall(node: ManagedNode): void {
    this.installed.delete(node);
    this.applied.delete(node);
  }

  /** A node that could not give up its disk gets its former file back: that disk is still in use. */
  takeBack(node: ManagedNode): void {
    const former = this.applied.get(node);
    if (former?.get(node.index) === true) this.install(node, former);
  }
  /** Gives the node a file, by default the newest. */
  install(node: ManagedNode, members: Members = this.wanted ?? new Map()): Members {
    this.installed.set(node, members);
    node.layout = this.layoutFor(node.layout, node.index, members);
    return members;
  }
  /** `udrbd init` asks for a majority of the copies as soon as there are three disks. */
  private layoutFor(layout: NodeLayout, index: number, members: Members): NodeLayout {
    const byInit = this.cluster.layout.changes?.byInit === true;
    const redundancy = byInit && disksIn(members) > 2 ? 'majority' : 'off';
    return {
      ...layout,
      diskless: members.get(index) !== true,
      resource: { ...layout.resource, 'quorum-minimum-redundancy': redundancy },
      connections: layout.connections.map((one) => ({
        ...one,
        peerDevice: { ...one.peerDevice, bitmap: members.get(one.peer) === true },
      })),
    };
  }

  /** The next version of the file, if the administrator would make that edit now. */
  edited(node: ManagedNode, edit: Edit): Members | undefined {
    const { wanted } = this;
    const isNew = this.isSpare(node);
    if (wanted === undefined || isNew !== edit.startsWith('join') || wanted.has(node.index) === isNew)
      return undefined;
    if (edit === 'retire' && node.isPrimary) return undefined;
    const next = new Map(wanted);
    if (edit === 'retire') next.delete(node.index);
    else next.set(node.index, edit === 'toggle' ? wanted.get(node.index) !== true : edit === 'join-disk');
    const isReady =
      this.cluster.layout.changes?.when === 'healthy' ? this.isHealthy : this.keepsQuorum(wanted, next);
    // By hand a node may join at any time: it is a learner first.
    const joinsByHand = this.cluster.layout.changes?.when === 'degraded' && edit === 'join-disk';
    return next.size >= 3 && disksIn(next) >= 2 && (isReady || joinsByHand) ? next : undefined;
  }
  /** A node that leaves or loses its disk is adjusted first, and one that joins or gets a disk last. */
  edit(node: ManagedNode, edit: Edit): boolean {
    const next = this.edited(node, edit);
    if (next === undefined) return false;
    const others = this.cluster.nodes.filter((one) => one !== node);
    this.turns = next.get(node.index) === true || this.isSpare(node) ? [...others, node] : [node, ...others];
    this.wanted = next;
    return true;
  }

  private get isHealthy(): boolean {
    const isWell = (node: ManagedNode): boolean => node.isIdle && !node.hasCutLink && !node.hasBadDisk;
    return this.stale.length === 0 && [...this.installed.keys()].every(isWell) && this.cluster.isInSync;
  }
  /** What `udrbd apply --without` checks. */
  private keepsQuorum(wanted: Members, next: Members): boolean {
    const members = [...this.installed.keys()];
    const leader = members.find((node) => node.isIdle && node.diskIsUpToDate && node.device?.now.haveQuorum);
    if (leader === undefined || next.get(leader.index) !== true) return false;
    const present = members.filter((node) => node === leader || (node.isIdle && leader.isEstablished(node)));
    if (this.stale.some((node) => this.isSpare(node) || present.includes(node))) return false;
    const staying = present.filter(({ index }) => next.has(index));
    const all = new Set([...next.keys(), ...present.map(({ index }) => index)]);
    const disks = [...all].filter((index) => next.get(index) === true || wanted.get(index) === true).length;
    const copies = staying.filter((node) => node.diskIsUpToDate && next.get(node.index) === true).length;
    return surelyKeepsQuorum({ nodes: all.size, disks }, { nodes: staying.length, copies });
  }
}
