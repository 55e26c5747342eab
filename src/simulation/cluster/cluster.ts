/** The simulated cluster: hosts with one resource, and the links between them. `ManagedCluster` adds who uses it, and what is checked. */
import { type RandomStream } from '../world/random-stream';
import { type World } from '../world/world';
import { type Layout } from './layout';
import { type Node } from './node';

export interface Hardware {
  readonly dataSectors: number;
  /** Default: 1. */
  readonly volumes?: number;
}

export abstract class Cluster<N extends Node = Node> {
  abstract readonly nodes: readonly N[];
  readonly volumes: readonly number[];
  readonly garbage: RandomStream | undefined;
  /** Bytes. Beyond them the disks may differ, by `resize --assume-clean`. */
  equalBelow = Infinity;
  /** Each says at the end of a history which of its steps was not reached, if any. */
  readonly misses: (() => string | undefined)[] = [];

  constructor(
    readonly world: World,
    readonly layout: Layout,
    readonly hardware: Hardware,
  ) {
    this.volumes = Array.from({ length: hardware.volumes ?? 1 }, (_, volume) => volume);
    this.garbage = layout.hasGarbage === true ? world.random.split('garbage') : undefined;
  }

  get aliveNodes(): N[] {
    return this.nodes.filter((node) => node.alive);
  }

  get nodesWithDisks(): N[] {
    return this.nodes.filter((node) => !node.layout.diskless);
  }

  get hasPendingCommands(): boolean {
    return this.nodes.some((node) => node.pending !== 0);
  }

  get isInSync(): boolean {
    return this.nodes.every((node) => node.peers.every((peer) => node.seesInSync(peer)));
  }

  get areAllEstablished(): boolean {
    return this.nodes.every((node) => node.peers.every((peer) => node.isEstablished(peer)));
  }

  /** Each pair of nodes with a connection, the lower index first. */
  get links(): (readonly [N, N])[] {
    return this.nodes.flatMap((one) =>
      one.peers.filter((two) => one.index < two.index).map((two) => [one, two] as const),
    );
  }

  isCut(one: Node, two: Node): boolean {
    return one.linkTo(two).blackholed || two.linkTo(one).blackholed;
  }

  /** Packets are dropped in both directions, and nobody is told. */
  unplug(one: Node, two: Node): void {
    this.world.network.blackhole(one.address, two.address);
    this.world.network.blackhole(two.address, one.address);
  }

  /** Everything arrives again in this direction, and in time. */
  heal(from: Node, to: Node): void {
    const link = from.linkTo(to);
    link.loss = 0;
    link.lag.data = link.lag.control = this.usualLag(from, to);
    this.world.network.heal(from.address, to.address);
  }

  /** Sectors are tagged with their distance from the first one that an application writes to. */
  get unwrittenSectors(): number {
    return 0;
  }

  protected usualLag(_from: Node, _to: Node): number {
    return 0;
  }
}
